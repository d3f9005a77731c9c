#include "applier/row_access.h"

#include <algorithm>
#include <set>
#include <string>
#include <utility>
#include <vector>

#include "db/quote.h"
#include "migration/effects/operation_traits.h"
#include "migration/schema/builtin_types.h"
#include "migration/schema/names.h"
#include "migration/sql/builtins.h"
#include "migration/sql/generated/split_output.h"
#include "migration/sql/text/keywords.h"
#include "migration/sql/uses/references.h"

namespace syzygy::applier {
namespace {

namespace op = migration::op;

template <class... Kinds>
bool has_action(const migration::Analysis& analysis) {
  return std::ranges::any_of(analysis.actions, &migration::Action::is<Kinds...>);
}

bool adds_literal_rows(const migration::Action& action) {
  const auto* const insert = action.as<op::Insert>();
  return insert != nullptr && insert->only_values;
}

void add_written_table(const migration::Action& action, db::RowAccess& access) {
  const std::string& table = action.object.name;
  if (action.is<op::Insert>()) access.inserted.insert(table);
  if (action.is<op::Update, op::Refresh>()) access.updated.insert(table);
  const auto* const update = action.as<op::Update>();
  const bool may_be_merge = update != nullptr && update->assigned.empty();
  if (action.is<op::Delete>() || may_be_merge) access.deleted.insert(table);
  if (action.is<op::ChangeRows, op::ReadInBody>()) access.read.insert(table);
}

// references_of() would take ALTER TABLE t for the query TABLE t.
std::string without_altered_tables(std::string code) {
  constexpr auto kDialect = migration::Dialect::kPostgres;
  for (std::size_t at = 0;;) {
    const std::size_t alter = find_keyword(kDialect, std::string_view(code).substr(at), "ALTER");
    if (alter == std::string_view::npos) return code;
    at += alter + std::string_view("ALTER").size();
    const std::string_view rest = std::string_view(code).substr(at);
    if (!has_keyword_at(kDialect, rest, 0, {"TABLE"})) continue;
    code[at + find_keyword(kDialect, rest, "TABLE")] = '_';
  }
}

// A block also names the tables of its DDL, and a statement the one that it creates or inserts into.
void add_read_tables(const std::vector<std::string>& code, const migration::Analysis& analysis, db::RowAccess& access) {
  std::set<std::string> in_from;
  for (const std::string& text : code) {
    for (const migration::ObjectName& name :
         references_of(migration::Dialect::kPostgres, without_altered_tables(text)).read)
      in_from.insert(name.name);
  }
  for (const migration::ObjectName& name : analysis.names) {
    if (!migration::is_relation(name.kind) || migration::is_of_catalogue(name)) continue;
    const auto acts_on_it = [&](const migration::Action& action) { return action.object.name == name.name; };
    if (in_from.contains(name.name) || (!analysis.is_block && std::ranges::none_of(analysis.actions, acts_on_it)))
      access.read.insert(name.name);
  }
}

// The server validates a foreign key with a query, and so would overlook an orphan that a policy hides.
void add_validated_table(const migration::Action& action, db::RowAccess& access) {
  const auto* const added = action.as<op::AddConstraint>();
  if (added != nullptr && added->kind == migration::ConstraintKind::kForeignKey && !added->not_valid)
    access.validated.emplace(db::quoted_name(action.object), "");
  if (action.is<op::ValidateConstraint>() && migration::is_relation(action.object.kind))
    access.validated.emplace(db::quoted_name(action.object), action.part);
}

// Follows a transaction, to find the foreign keys on columns that it has added and left NULL. Those have no orphan.
class UnusedKeys {
 public:
  void read(const migration::Action& action, bool is_certain) {
    if (may_fill_or_rename(action)) *this = {};
    if (!is_certain) return;
    const auto* const column = action.as<op::AddColumn>();
    // A domain may have a default of its own.
    const bool starts_null = column != nullptr && !column->fills_itself &&
                             migration::is_servers_own(migration::type_named(column->type).name);
    if (starts_null && !action.if_exists) columns_.emplace(action.object, action.part);
    const auto* const key = action.as<op::AddConstraint>();
    if (key != nullptr && key->not_valid && is_on_null_columns(action)) keys_.emplace(action.object, action.part);
  }

  [[nodiscard]] bool has(const migration::Action& action) const {
    return action.is<op::ValidateConstraint>() ? keys_.contains({action.object, action.part})
                                               : is_on_null_columns(action);
  }

 private:
  // More than runs_unknown_code(): a key must not trust a column that any call may have filled.
  static bool may_fill_or_rename(const migration::Action& action) {
    return may_read_rows(action) || runs_unknown_code(action) || migration::sets(action, "search_path") ||
           action.is<op::Write, op::Call, op::AlterColumnType, op::RenameColumn, op::RenameObject, op::SetSchema,
                     op::Attach>();
  }

  [[nodiscard]] bool is_on_null_columns(const migration::Action& action) const {
    const auto* const key = action.as<op::AddConstraint>();
    const auto is_null = [&](const std::string& column) { return columns_.contains({action.object, column}); };
    return key != nullptr && !key->columns.empty() && std::ranges::all_of(key->columns, is_null);
  }

  std::set<std::pair<migration::ObjectName, std::string>> columns_;
  std::set<std::pair<migration::ObjectName, std::string>> keys_;  // that are NOT VALID
};

// Those of that statement, without the keys that cannot have an orphan.
db::RowAccess validations_in_transaction(const migration::PlannedStep& step, std::size_t index) {
  db::RowAccess access;
  UnusedKeys unused;
  for (std::size_t i = step.step.atomic ? 0 : index; i <= index; ++i) {
    for (const migration::Action& action : step.analyses[i].actions) {
      if (i == index && !unused.has(action)) add_validated_table(action, access);
      unused.read(action, !step.analyses[i].is_block);
    }
  }
  return access;
}

bool catches_refusals(const std::string& body) {
  return std::ranges::any_of(migration::names_in(migration::Dialect::kPostgres, body), [](const std::string& word) {
    return word == "others" || word == "insufficient_privilege";
  });
}

// `access` has only the statement's validations so far.
std::optional<db::RowAccess> with_queries(db::RowAccess access, std::string_view statement,
                                          const migration::Analysis& analysis) {
  if (migration::is_split_block(statement) && !has_action<op::Write>(analysis))
    return access.validated.empty() ? std::nullopt : std::optional(std::move(access));
  // Unlike runs_unknown_code(), this omits a call, whose routine the catalog shows, and an extension's scripts, which
  // do not know the application's tables.
  access.unknown = has_action<op::HiddenCode, op::Unknown>(analysis);
  const bool queries = std::ranges::any_of(analysis.actions, [](const migration::Action& action) {
    return action.is<op::Call>() || (may_read_rows(action) && !runs_unknown_code(action));
  });
  const bool runs_functions = queries || has_action<op::AddColumn, op::AlterColumnType>(analysis);
  for (const migration::ObjectName& name : analysis.names) {
    if (!name.schema.empty()) access.schemas.insert(name.schema);
    if (runs_functions && name.kind == migration::ObjectKind::kFunction && !migration::volatility_of(name.name))
      access.functions.insert(name.name);
  }
  for (const migration::Action& action : analysis.actions) add_written_table(action, access);
  const auto writes_more = [](const migration::Action& one) {
    return one.is<op::Write, op::Refresh>() && !adds_literal_rows(one);
  };
  const bool only_literals = std::ranges::all_of(analysis.actions, adds_literal_rows);
  if (analysis.is_block) {
    const std::vector<std::string> code = migration::string_values(migration::Dialect::kPostgres, statement);
    add_read_tables(code, analysis, access);
    access.catches_errors = std::ranges::any_of(code, catches_refusals);
  } else if (queries && !only_literals) {
    add_read_tables({std::string(statement)}, analysis, access);
  }
  const bool may_skip = access.unknown || !access.read.empty() || !access.functions.empty() ||
                        !access.validated.empty() || std::ranges::any_of(analysis.actions, writes_more);
  return may_skip ? std::optional(std::move(access)) : std::nullopt;
}

}  // namespace

std::optional<db::RowAccess> row_access(std::string_view statement, const migration::Analysis& analysis) {
  db::RowAccess access;
  for (const migration::Action& action : analysis.actions) add_validated_table(action, access);
  return with_queries(std::move(access), statement, analysis);
}

std::optional<db::RowAccess> row_access(const migration::PlannedStep& step, std::size_t index) {
  if (index >= step.analyses.size()) return std::nullopt;
  const std::string& text = step.statements[index].text;
  auto access = row_access(text, step.analyses[index]);
  if (!access || access->validated.empty()) return access;
  return with_queries(validations_in_transaction(step, index), text, step.analyses[index]);
}

}  // namespace syzygy::applier
