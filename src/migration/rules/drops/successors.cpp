#include "migration/rules/drops/successors.h"

#include <vector>

#include "base/join.h"
#include "base/text.h"
#include "migration/rules/common/messages.h"
#include "migration/rules/fails_release/text_to_enum.h"
#include "migration/schema/types.h"
#include "migration/source/formats.h"
#include "migration/source/orm_facts.h"
#include "migration/sql/analysis/clauses.h"

namespace syzygy::migration::drop_rule {
namespace {

constexpr const char* kReplaceBothWith = "replace the drop and the addition with: ";
constexpr const char* kCopyBeforeDrop = "fill the new column with an UPDATE, below the addition and above the drop";

// Whether ALTER COLUMN can give another column all of this definition.
bool is_reachable(const DeclaredColumn& declared) {
  const op::AddColumn& column = declared.definition;
  return !declared.text.type.empty() && !column.type.contains("...") && column.parts.empty() && !column.serial &&
         !column.identity && !column.generated;
}

// ADD COLUMN gives every row the default. After a rename, SET NOT NULL would fail on the NULLs, once new code runs.
bool needs_default_for_nulls(const KnownColumn& old, const DeclaredColumn& declared) {
  return declared.definition.not_null && !declared.text.default_value.empty() && !old.not_null &&
         old.nullable_since == 0;
}

// For the conversions whose cast would depend on the session's TimeZone, which split refuses.
std::optional<std::string> conversion_in_utc(const std::string& column, const std::string& from,
                                             const std::string& to) {
  if (from.empty() || from.ends_with("[]") || to.ends_with("[]")) return std::nullopt;
  const auto is = [&](std::string_view source, std::string_view target) {
    return type_named(from).name == source && type_named(to).name == target;
  };
  if (is("timestamp", "timestamptz") || is("timestamptz", "timestamp")) return column + " AT TIME ZONE 'UTC'";
  if (is("date", "timestamptz")) return column + "::timestamp AT TIME ZONE 'UTC'";
  if (is("timestamptz", "date")) return "(" + column + " AT TIME ZONE 'UTC')::date";
  return std::nullopt;
}

// What follows ALTER COLUMN name. A cast to a text type is left to the server, because an explicit one truncates.
std::string retype_clause(const Schema& schema, const std::string& column, const std::string& from,
                          const DeclaredColumn& declared) {
  const std::string& to = declared.definition.type;
  std::string clause = " TYPE " + type_sql(to);
  if (!declared.text.collation.empty()) clause += " COLLATE " + declared.text.collation;
  const std::string name = type_named(to).name;
  const bool is_enum = schema.parts_of(type_named(to)) != nullptr;
  if (name == "text" || name == "varchar" || name == "bpchar") return clause;
  if (const auto value = conversion_in_utc(column, from, to)) return clause + " USING " + *value;
  if (!is_enum && !from.empty() && type_change(schema, from, type_sql(to)).alike) return clause;
  const char* through = !is_enum ? "" : to.ends_with("[]") ? "::text[]" : "::text";
  return clause + " USING " + column + through + "::" + type_sql(to);
}

// The statements, each after a space, that give `old` the declared default and nullability, in the order of their
// stages.
std::string attribute_changes(const std::string& alter_column, const KnownColumn& old, const DeclaredColumn& declared) {
  std::string sql;
  // It may be a step of this very drop that has made the column nullable.
  const bool may_be_required = old.not_null || old.nullable_since != 0;
  if (!declared.definition.not_null && may_be_required) sql += " " + alter_column + " DROP NOT NULL;";
  if (!declared.text.default_value.empty()) {
    sql += " " + alter_column + " SET DEFAULT " + declared.text.default_value + ";";
  } else if (old.has_default) {
    sql += " " + alter_column + " DROP DEFAULT;";
  }
  if (declared.definition.not_null && !old.not_null) sql += " " + alter_column + " SET NOT NULL;";
  return sql;
}

}  // namespace

const KnownColumn* Successors::column_of(const Removal& drop) const {
  const KnownColumn* live = catalogue_ != nullptr ? catalogue_->column(drop.action.object, drop.action.part) : nullptr;
  if (live != nullptr) return live;
  return drop.column ? &*drop.column : nullptr;
}

std::optional<std::string> Successors::type_of(const Removal& drop) const {
  if (const KnownColumn* known = column_of(drop)) return known->type;
  const auto* const dropped = drop.action.as<op::DropColumn>();
  return dropped != nullptr ? dropped->type : std::nullopt;
}

DeclaredColumn Successors::declaration_of(const Holder& added) const {
  const Script& script = *trace_.runs[added.added.value().run].original;
  const auto [entry, is_first_use] = declarations_.try_emplace(&script);
  Declarations& declarations = entry->second;
  if (is_first_use && dialect_ == Dialect::kPostgres) {
    for (const Statement& statement : statements_of(dialect_, script).value_or(std::vector<Statement>{})) {
      const Analysis analysis = analyze_statement(dialect_, statement.text);
      Clauses clauses(dialect_, statement.text);
      for (const Action& action : analysis.actions) {
        if (analysis.is_block || !action.is<op::AddColumn>()) continue;
        const std::size_t begin = clauses.begin_of(action);
        const std::string clause = statement.text.substr(begin, clause_end(dialect_, statement.text, begin) - begin);
        declarations[{action.object.name, action.part}] = {action.get<op::AddColumn>(), read_new_column(clause)};
      }
    }
  }
  const auto found = declarations.find({added.addition->object.name, added.addition->part});
  return found != declarations.end() ? found->second : DeclaredColumn{added.addition->get<op::AddColumn>()};
}

std::string Successors::alter_table(const Removal& drop) const {
  const ObjectName& last_name = trace_.holders[trace_.holders[drop.holder].table].name;
  return "ALTER TABLE " + sql_name(drop.action.is<op::DropColumn>() ? drop.action.object : last_name);
}

std::string Successors::bare_rename(const Removal& drop, const Holder& successor) const {
  return alter_table(drop) + " RENAME COLUMN " + sql_name(trace_.holders[drop.holder].column) + " TO " +
         sql_name(successor.column) + ";";
}

std::optional<std::string> Successors::exact_rename(const Removal& drop, const Holder& successor) const {
  const KnownColumn* old = column_of(drop);
  const DeclaredColumn declared = declaration_of(successor);
  if (old == nullptr || old->owns_sequence || !is_reachable(declared)) return std::nullopt;
  // Split cannot both rename and convert a column in one release, but it can copy to a column of another type.
  const TypeChange change = type_change(schema_, old->type, declared.definition.type);
  const bool only_loosens = change.alike && !change.rewrites && !change.narrows;
  if (!only_loosens || old->collation.value_or("") != declared.definition.collation) return std::nullopt;

  const std::string alter_column = alter_table(drop) + " ALTER COLUMN ";
  std::string sql;
  if (type_sql(old->type) != type_sql(declared.definition.type))
    sql = alter_column + sql_name(old->name) + retype_clause(schema_, sql_name(old->name), old->type, declared) + "; ";
  return sql + bare_rename(drop, successor) +
         attribute_changes(alter_column + sql_name(successor.column), *old, declared);
}

std::string Successors::way_to_rename(const Removal& drop, std::span<const Holder* const> successors) const {
  const std::optional<std::string> type = type_of(drop);
  std::string exact;
  std::string bare;
  std::string copy = kCopyBeforeDrop;
  const KnownColumn* old = column_of(drop);
  for (const Holder* successor : successors) {
    if (old != nullptr && needs_default_for_nulls(*old, declaration_of(*successor))) {
      copy = std::string(kCopyBeforeDrop) + ", and replace NULLs with coalesce()";
    } else if (const auto sql = exact_rename(drop, *successor)) {
      append_item(exact, " or with: ", *sql);
    } else if (!type || equals_ignoring_case(*type, successor->addition->get<op::AddColumn>().type)) {
      append_item(bare, " or with: ", bare_rename(drop, *successor));
    }
  }
  if (!exact.empty()) return kReplaceBothWith + exact;
  if (bare.empty()) return copy;
  return copy + ". Or, if both columns have the same definition, " + kReplaceBothWith + bare;
}

std::string Successors::way_to_retype(const Removal& drop, const Holder& successor, Orm orm) const {
  if (dialect_ == Dialect::kSqlite)
    return "keep the column, and change its definition by rebuilding the table with a copy of every column";
  const std::string from = type_of(drop).value_or("");
  const DeclaredColumn declared = declaration_of(successor);
  if (facts_of(orm).casts_to_enum && is_text_to_enum(schema_, from, declared.definition.type)) return kEnumUnderNewName;
  if (!from.empty() && type_sql(from) == type_sql(declared.definition.type))
    return "keep the column, and change its default or constraints with ALTER TABLE ... ALTER COLUMN";

  const std::string column = sql_name(successor.column);
  const std::string alter_column = alter_table(drop) + " ALTER COLUMN " + column;
  std::string sql = alter_column + retype_clause(schema_, column, from, declared) + ";";
  const KnownColumn* old = column_of(drop);
  const std::string proviso = conversion_in_utc(column, from, declared.definition.type)
                                  ? "check that UTC is the right time zone for them; then "
                                  : "";
  if (old == nullptr || old->owns_sequence || !is_reachable(declared))
    return proviso + "keep the column, adjust its default and constraints, and change its type with: " + sql;
  KnownColumn converted = *old;
  if (old->has_default && !type_change(schema_, from, declared.definition.type).alike) {
    sql.insert(0, alter_column + " DROP DEFAULT; ");  // USING does not convert it
    converted.has_default = false;
  }
  return proviso + kReplaceBothWith + sql + attribute_changes(alter_column, converted, declared);
}

}  // namespace syzygy::migration::drop_rule
