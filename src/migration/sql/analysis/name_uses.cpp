#include "migration/sql/analysis/name_uses.h"

#include <algorithm>
#include <optional>
#include <utility>

#include "migration/sql/generated/split_output.h"
#include "migration/sql/text/tokens.h"
#include "migration/sql/uses/dynamic_sql.h"

namespace syzygy::migration {
namespace {

// kNone if such objects have no name of their own in a schema.
ObjectKind catalog_of(ObjectKind kind) {
  using enum ObjectKind;
  if (kind == kTable || kind == kView || kind == kMaterializedView || kind == kIndex || kind == kSequence)
    return kTable;
  if (kind == kType || kind == kDomain) return kType;
  return kind == kFunction ? kFunction : kNone;
}

void add_name_use(NameUse::Kind kind, ObjectName object, std::vector<NameUse>& uses) {
  object.kind = catalog_of(object.kind);
  if (object.kind != ObjectKind::kNone && !object.name.empty()) uses.push_back({kind, std::move(object)});
}

void add_changed_names(const Action& action, std::vector<NameUse>& uses) {
  using enum NameUse::Kind;
  if (action.is<op::Select, op::Session, op::Call, op::Maintenance, op::Reindex, op::Grant>()) return;
  add_name_use(kChange, action.on, uses);
  if (action.is<op::Create>()) {
    add_name_use(kCreation, action.object, uses);
  } else if (action.is<op::RenameObject, op::SetSchema>()) {
    add_name_use(kRemoval, action.object, uses);
    add_name_use(kCreation, name_after(action), uses);
  } else if (action.is<op::AlterSequence, op::CommentOnColumn>()) {
    add_name_use(kChange, action.other, uses);
  } else {
    add_name_use(action.is<op::Drop>() ? kRemoval : kChange, action.object, uses);
  }
  const auto add_sequence = [&](const Action& part) {
    const auto* const column = part.as<op::AddColumn>();
    if (column == nullptr || !(column->serial || column->identity)) return;
    add_name_use(kCreation,
                 {ObjectKind::kSequence, action.object.schema, action.object.name + "_" + part.part + "_seq"}, uses);
  };
  add_sequence(action);
  if (action.is<op::CreateTable>()) std::ranges::for_each(parts_of(action), add_sequence);
}

// The text between the tags of the statement's first dollar quote; the statement itself if it has none.
std::string_view dollar_quoted_code(std::string_view statement) {
  Lexer lexer(Dialect::kPostgres, statement);
  while (const auto token = lexer.next_visible()) {
    if (token->kind != LexemeKind::kString || !token->text.starts_with('$')) continue;
    const std::size_t tag = token->text.find('$', 1) + 1;
    return token->text.substr(tag, token->text.size() - 2 * tag);
  }
  return statement;
}

// Only the strings that the server resolves as names. to_regclass() merely asks whether one exists.
void add_names_in_strings(std::string_view code, std::vector<NameUse>& uses) {
  const TokenList tokens(Dialect::kPostgres, code);
  for (std::size_t i = 0; i < tokens.size(); ++i) {
    if (tokens[i].kind != LexemeKind::kString) continue;
    const bool is_cast = tokens[i + 1].text == ":" && tokens[i + 3].is("REGCLASS");
    const bool is_argument = tokens[i - 1].text == "(" && tokens[i + 1].text != "|" &&
                             tokens[i - 2].is_any({"NEXTVAL", "CURRVAL", "SETVAL", "PG_GET_SERIAL_SEQUENCE"});
    if (!is_cast && !is_argument) continue;
    const ObjectName relation = relation_named(string_value(tokens[i]).value_or(""));
    if (relation.name.empty()) continue;
    add_name_use(tokens[i - 2].is("SETVAL") ? NameUse::Kind::kChange : NameUse::Kind::kReference, relation, uses);
  }
}

// The body does not run now, and a function may well write to a shared table.
void add_names_in_routine(const op::CreateRoutine& routine, std::vector<NameUse>& uses) {
  std::vector<NameUse> inner;
  for (const Action& action : routine.parts) {
    add_name_use(NameUse::Kind::kReference, action.table(), inner);
    add_name_use(NameUse::Kind::kReference, action.other, inner);
  }
  add_names_in_strings(routine.body, inner);
  for (const NameUse& use : inner) {
    if (!use.object.schema.empty()) add_name_use(NameUse::Kind::kReference, use.object, uses);
  }
}

// As in EXECUTE format('ALTER TABLE public.%I ...').
void add_names_in_dynamic_sql(std::string_view code, std::vector<NameUse>& uses) {
  constexpr std::string_view kUnknown = "%I";
  constexpr std::string_view kStandIn = "\"...\"";
  std::vector<NameUse> inner;
  for (BuiltString& built : strings_built_by(code)) {
    std::string& sql = built.value;
    if (!sql.contains('.')) continue;
    for (std::size_t found = sql.find(kUnknown); found != std::string::npos; found = sql.find(kUnknown, found))
      sql.replace(found, kUnknown.size(), kStandIn);
    const Analysis analysis = analyze_statement(Dialect::kPostgres, sql);
    for (const Action& action : analysis.actions) add_changed_names(action, inner);
    for (const ObjectName& name : analysis.names) add_name_use(NameUse::Kind::kReference, name, inner);
  }
  for (NameUse& use : inner) {
    if (!use.object.schema.empty() && !use.object.schema.contains("...")) uses.push_back(std::move(use));
  }
}

// `split` replaces DROP ... IF EXISTS of an unknown object by a block that looks for it with COMMENT ON.
std::optional<Lexeme> name_in_absence_guard(std::string_view statement) {
  if (!is_split_block(statement)) return std::nullopt;
  const TokenList tokens(Dialect::kPostgres, dollar_quoted_code(statement));
  if (!tokens[0].is("BEGIN") || !tokens[1].is("COMMENT")) return std::nullopt;
  const std::size_t name = tokens[5].is("ON") ? 6 : tokens[3].is("MATERIALIZED") ? 5 : 4;
  return tokens.is_name(name) && tokens[name + 1].text != "." ? std::optional(tokens[name]) : std::nullopt;
}

// The tokens point into the statement.
std::vector<Lexeme> optional_names(std::string_view statement) {
  const Lexeme keyword = Lexer(Dialect::kPostgres, statement).next_visible().value_or(Lexeme{});
  if (!keyword.is_any({"DO", "DROP", "ALTER"})) return {};
  if (const auto name = name_in_absence_guard(statement)) return {*name};
  const TokenList tokens(Dialect::kPostgres, keyword.is("DO") ? dollar_quoted_code(statement) : statement);
  std::vector<Lexeme> names;
  const auto take = [&](std::size_t i) {
    if (tokens.is_name(i) && tokens[i + 1].text != ".") names.push_back(tokens[i]);
  };
  for (std::size_t i = 0; i < tokens.size(); ++i) {
    if (!tokens[i].is("IF") || !tokens[i + 1].is("EXISTS")) continue;
    if (tokens[i - 1].is_any({"TRIGGER", "POLICY", "RULE"}) && tokens[i + 3].is("ON")) take(i + 4);
    if (!tokens[i - 1].is_any({"TABLE", "VIEW", "INDEX", "CONCURRENTLY", "SEQUENCE", "TYPE", "DOMAIN", "FUNCTION",
                               "PROCEDURE", "ROUTINE", "AGGREGATE"}))
      continue;
    take(tokens[i + 2].is("ONLY") ? i + 3 : i + 2);
    if (!tokens[i - 2].is("DROP") && !tokens[i - 3].is("DROP")) continue;
    for (int depth = 0; i < tokens.size() && tokens[i].text != ";"; ++i) {
      depth += tokens.nesting(i);
      if (depth == 0 && tokens[i].text == ",") take(i + 1);
    }
  }
  return names;
}

// A dollar sign could end the quote around a block.
std::string name_without_dollars(std::string_view name) {
  if (!name.contains('$')) return sql_name(name);
  std::string escaped = "U&\"";
  for (const char c : name) escaped += c == '$' ? "\\0024" : std::string(c == '"' || c == '\\' ? 2 : 1, c);
  return escaped + '"';
}

}  // namespace

std::vector<NameUse> name_uses(std::string_view statement, const Analysis& analysis) {
  std::vector<NameUse> uses;
  const std::string_view code = analysis.is_block ? dollar_quoted_code(statement) : statement;
  for (const Action& action : analysis.actions) {
    add_changed_names(action, uses);
    if (const auto* const routine = action.as<op::CreateRoutine>()) add_names_in_routine(*routine, uses);
    if (action.is<op::HiddenCode>()) add_names_in_dynamic_sql(code, uses);
  }
  if (const auto name = name_in_absence_guard(statement)) {
    for (const ObjectKind kind : {ObjectKind::kTable, ObjectKind::kType, ObjectKind::kFunction})
      add_name_use(NameUse::Kind::kReference, {kind, "", name_of(Dialect::kPostgres, *name)}, uses);
  }
  for (const Lexeme& name : optional_names(statement)) {
    for (NameUse& use : uses)
      use.is_optional |= use.object.schema.empty() && spells(Dialect::kPostgres, name, use.object.name);
  }
  for (const ObjectName& name : analysis.names) add_name_use(NameUse::Kind::kReference, name, uses);
  add_names_in_strings(code, uses);
  return uses;
}

ObjectName relation_named(std::string_view regclass) {
  const TokenList tokens(Dialect::kPostgres, regclass);
  std::size_t first = 0;
  return tokens.is_name(first) ? tokens.qualified_name(first) : ObjectName{};
}

std::string with_optional_names_in(std::string_view schema, const std::set<std::string>& names,
                                   std::string_view statement) {
  std::string text;
  std::size_t copied = 0;
  for (const Lexeme& name : optional_names(statement)) {
    const auto offset = static_cast<std::size_t>(name.text.data() - statement.data());
    if (offset < copied || !names.contains(name_of(Dialect::kPostgres, name))) continue;
    text.append(statement.substr(copied, offset - copied)).append(" " + name_without_dollars(schema) + ".");
    copied = offset;
  }
  return text.append(statement.substr(copied));
}

}  // namespace syzygy::migration
