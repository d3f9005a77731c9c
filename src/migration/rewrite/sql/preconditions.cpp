// All SQL in this file is written into steps, and is in their checksums: its queries, messages, hints and comments.
// Stored steps keep their text. After a change here, `split` therefore writes other steps for the same migration, and
// refuses to correct one that may have run them (workflow/edit/stored_steps.h). Some messages and hints are also read
// back, by sql/generated/guard_text.cpp and by the Django package's online/runner.py and online/messages.py.
//
// The results of unsupported_feature() and its helpers are only printed, and can be reworded.
#include "migration/rewrite/sql/preconditions.h"

#include <fmt/format.h>
#include <fmt/ranges.h>

#include <algorithm>
#include <set>

#include "base/join.h"
#include "base/sha256.h"
#include "base/text.h"
#include "migration/rewrite/sql/deparse.h"
#include "migration/rewrite/sql/swap.h"
#include "migration/sql/generated/split_output.h"

namespace syzygy::migration {
namespace {

using Recipe = Preconditions::Recipe;

std::vector<const KnownTable*> table_and_partitions(const Schema& schema, const ObjectName& name) {
  std::vector<const KnownTable*> parts;
  if (const KnownTable* table = schema.find_table(name)) parts.push_back(table);
  for (std::size_t i = 0; i < parts.size(); ++i) {
    for (const KnownTable* partition : schema.partitions_of(parts[i]->name)) {
      if (std::ranges::find(parts, partition) == parts.end()) parts.push_back(partition);
    }
  }
  return parts;
}

// What keeps new code from writing an existing column through a copy of it.
std::string unsupported_use(const Schema& schema, const KnownTable& table, const std::string& column) {
  if (std::ranges::count(table.placed_by, column) > 0) return "the column is part of the partition key";
  for (const KnownTrigger* trigger : schema.triggers().of(table.name)) {
    const auto& columns = trigger->definition.fires_on_update;
    if (columns && std::ranges::count(*columns, column) > 0)
      return "trigger " + trigger->name + " fires on UPDATE OF the column";
  }
  return {};
}

std::string unsupported_synchronized(const Schema& schema, const std::vector<const KnownTable*>& parts,
                                     const Preconditions& preconditions) {
  for (const std::string& column : preconditions.synchronized) {
    for (const KnownTable* part : parts) {
      if (const std::string found = unsupported_use(schema, *part, column); !found.empty())
        return found + " (" + column + ")";
    }
  }
  return {};
}

// What would be dropped together with the column.
std::string known_dependent(const Schema& schema, const KnownTable& table, const Preconditions& preconditions) {
  const std::string& column = preconditions.column;
  const auto is_lost = [&](const std::string& name) { return std::ranges::count(preconditions.handled, name) == 0; };
  if (const auto* names = look_up(table.on_column, column)) {
    const auto lost = std::ranges::find_if(*names, is_lost);
    if (lost != names->end()) return "constraint " + *lost + " depends on the column";
  }
  const KnownTable::Indexes* indexes = look_up(table.indexed, column);
  if (indexes == nullptr) return {};
  for (const std::string& key : indexes->keys) {
    const KnownIndex* index = schema.index({ObjectKind::kIndex, table.name.schema, key.substr(key.find('\n') + 1)});
    // The schema keeps the former name of an index that a constraint has taken.
    if (index == nullptr || !is_lost(index->name.name) || is_split_helper(index->name.name)) continue;
    for (const auto* columns : {&index->columns, &index->computed_from, &index->included}) {
      if (std::ranges::count(*columns, column) > 0) return "index " + index->name.name + " depends on the column";
    }
  }
  const bool has_unnamed = preconditions.handled.empty() && (indexes->all > 0 || indexes->computed > 0);
  return has_unnamed ? "an index depends on the column" : "";
}

std::string text_array(const std::vector<std::string>& values) {
  const std::string items = join_text(values, ", ", as_sql_text);
  return "ARRAY[" + items + "]::text[]";
}

// Each query selects a description of what it finds. They see the relations of with_column_sql().
using Queries = std::vector<std::string>;

constexpr const char* kInheritance =
    R"(SELECT format('table %s is a foreign table or uses inheritance', id::regclass) FROM part JOIN pg_class ON oid = id
      WHERE relkind NOT IN ('r', 'p') OR (id <> {table}::regclass AND NOT relispartition))";
constexpr const char* kRowSecurity =
    R"(SELECT 'row-level security would hide rows from the backfill' FROM pg_class
      WHERE oid = {table}::regclass AND relforcerowsecurity AND row_security_active(oid))";
constexpr const char* kRules =
    R"(SELECT format('rule %I rewrites UPDATE', rulename) FROM pg_rewrite WHERE ev_class = {table}::regclass AND ev_type = '2')";
constexpr const char* kFiredTriggers =
    R"(SELECT format('the backfill would fire trigger %I, which split --allow-triggers has not accepted', tgname)
      FROM pg_trigger JOIN part ON tgrelid = id
      WHERE NOT tgisinternal AND tgenabled {firing} AND tgtype & 16 <> 0 AND tgattr::text = ''
        AND tgname !~ '^[!~]syzygy_' AND tgname::text <> ALL ({names}))";
// A publication with a column list sends no new column. Before PostgreSQL 15, the catalog has no such lists.
constexpr const char* kPublications =
    R"(SELECT format('publication %I would send column %I, and stop each subscriber that lacks it; add it there, and split with --allow-published', pubname, {helper})
      FROM pg_publication_tables JOIN part ON id = (SELECT oid FROM pg_class WHERE relname = tablename AND relnamespace = quote_ident(schemaname)::regnamespace)
        JOIN pg_publication USING (pubname)
      WHERE NOT EXISTS (SELECT FROM pg_publication_rel AS listed
        WHERE prpubid = pg_publication.oid AND prrelid = id AND to_jsonb(listed) ->> 'prattrs' IS NOT NULL))";
constexpr const char* kFunctionAhead =
    R"sql(SELECT format('trigger function %I already uses the name %I, where it would find an outdated value', proname, {helper})
      FROM pg_trigger JOIN part ON tgrelid = id JOIN pg_proc ON pg_proc.oid = tgfoid,
        regexp_matches(regexp_replace(prosrc, '--[^[:cntrl:]]*', '', 'g'), '[[:<:]](?:new|old)[.](?:"([^"]+)"|([[:alnum:]_]+))', 'gi') AS field
      WHERE tgname !~ '^[!~]syzygy_' AND NOT EXISTS (SELECT FROM pg_trigger WHERE tgfoid = pg_proc.oid AND tgrelid NOT IN (TABLE part))
      GROUP BY proname HAVING bool_or(coalesce(field[1], lower(field[2])) = {helper}) AND every(coalesce(field[1], lower(field[2])) <> {column}))sql";
constexpr const char* kTriggerOrder =
    R"(SELECT format('trigger %I would not fire between the triggers that copy the column', tgname) FROM pg_trigger JOIN part ON tgrelid = id
      WHERE tgtype & 3 = 3 AND tgname !~ '^[!~]syzygy_' AND ascii(tgname) NOT BETWEEN ascii('"') AND ascii('}}'))";
constexpr const char* kPositionalTriggers =
    R"(SELECT format('trigger %I copies whole rows by position, which an added column breaks', tgname)
      FROM pg_trigger JOIN part ON tgrelid = id JOIN pg_proc ON pg_proc.oid = tgfoid
      WHERE tgenabled <> 'D' AND tgname !~ '^[!~]?syzygy_'
        AND prosrc ~* '(select|values[[:space:]]*[(]|,)[[:space:]]*(new|old)[.][*]')";
constexpr const char* kUnsupportedColumn =
    R"(SELECT 'the column is generated or inherited' FROM col WHERE attgenerated <> '' OR (attrelid = {table}::regclass AND attinhcount > 0))";
constexpr const char* kPartitionKey =
    R"(SELECT 'the column is part of the partition key' FROM col JOIN pg_depend ON objid = attrelid AND objsubid = attnum
      WHERE classid = 'pg_class'::regclass AND deptype = 'i')";
constexpr const char* kColumnTriggers =
    R"(SELECT format('trigger %I fires on UPDATE OF the column', tgname) FROM col JOIN pg_trigger ON tgrelid = attrelid
      WHERE attnum = ANY (tgattr))";
constexpr const char* kSynchronizedColumns =
    R"(SELECT format('trigger %I fires on UPDATE OF column %I, and would miss a copied write', tgname, attname)
      FROM pg_attribute JOIN part ON attrelid = id JOIN pg_trigger ON tgrelid = id AND attnum = ANY (tgattr)
      WHERE attname::text = ANY ({names}) AND tgname !~ '^[!~]syzygy_'
    UNION ALL SELECT format('column %I is part of the partition key', attname)
      FROM pg_attribute JOIN part ON attrelid = id JOIN pg_partitioned_table ON partrelid = id AND attnum = ANY (partattrs)
      WHERE attname::text = ANY ({names}))";
constexpr const char* kDependents =
    R"(SELECT {description} || ' depends on the column and would be lost with it'
      FROM col JOIN pg_depend ON refclassid = 'pg_class'::regclass AND refobjid = attrelid AND refobjsubid = attnum
      WHERE NOT EXISTS (SELECT FROM pg_attrdef WHERE classid = 'pg_attrdef'::regclass AND oid = objid AND adnum = attnum)
        AND NOT EXISTS (SELECT FROM pg_trigger WHERE classid = 'pg_trigger'::regclass AND oid = objid AND tgname ~ '^!syzygy_')
        AND NOT EXISTS (SELECT FROM pg_constraint WHERE classid = 'pg_constraint'::regclass AND oid = objid
          AND (contype = 'n' OR conname = {own})))";
constexpr const char* kExceptHandled = R"(
        AND NOT EXISTS (SELECT FROM pg_constraint WHERE classid = 'pg_constraint'::regclass AND oid = objid AND conname::text = ANY ({names}))
        AND NOT EXISTS (SELECT FROM pg_class WHERE classid = 'pg_class'::regclass AND oid = objid
          AND relkind = 'i' AND (relname::text = ANY ({names}) OR relname ~ '^syzygy_')))";
constexpr const char* kExceptViews = R"(
        AND NOT EXISTS (SELECT FROM pg_rewrite JOIN pg_class ON pg_class.oid = ev_class
          WHERE classid = 'pg_rewrite'::regclass AND pg_rewrite.oid = objid AND relname::text = ANY ({names})))";
constexpr const char* kExceptSequence = R"(
        AND NOT EXISTS (SELECT FROM pg_sequence WHERE classid = 'pg_class'::regclass AND seqrelid = objid))";
constexpr const char* kForeignGrantor =
    R"(SELECT format('role %s granted a privilege on the column', grantor::regrole)
      FROM col JOIN pg_class ON oid = attrelid, aclexplode(attacl) WHERE grantor <> relowner)";
constexpr const char* kNotNull =
    R"(SELECT format('the column is NOT NULL in %s, which split did not know', attrelid::regclass) FROM col WHERE attnotnull)";
constexpr const char* kNullable =
    R"(SELECT format('the column is nullable in %s, which split did not know', attrelid::regclass) FROM col WHERE NOT attnotnull)";
constexpr const char* kGeneratedSource =
    R"(SELECT format('a trigger cannot read generated column %I', attname) FROM pg_attribute
      WHERE attrelid = {table}::regclass AND attname::text = ANY ({names}) AND attgenerated <> '')";
constexpr const char* kSessionType =
    R"(SELECT format('converting column %I may depend on the session', attname) FROM pg_attribute
      JOIN pg_type AS own ON own.oid = atttypid JOIN pg_type AS inner_type ON inner_type.oid IN (own.oid, own.typelem, own.typbasetype)
      WHERE attrelid = {table}::regclass AND attname::text = ANY ({names})
        AND (inner_type.typcategory IN ('D', 'T', 'R') OR inner_type.typname IN ('float4', 'float8', 'bytea', 'money')))";
constexpr const char* kMutableFunction =
    R"(SELECT format('function %I is not IMMUTABLE', proname) FROM pg_proc WHERE proname::text = ANY ({names}) AND provolatile <> 'i')";
constexpr const char* kUnverified = R"(SELECT 'its values have not been verified by the previous migration'
      WHERE NOT EXISTS (SELECT FROM pg_constraint WHERE conrelid = {table}::regclass AND conname = {own} AND convalidated))";

std::string raise_on_first(const Preconditions& preconditions, const std::string& column, const Queries& queries,
                           const std::string& summary, const std::string& hint) {
  return fmt::format(R"(  {}
  SELECT reason INTO problem FROM (
    {}
  ) AS problems (reason) LIMIT 1;
  IF problem IS NOT NULL THEN
    RAISE EXCEPTION '%: %', {}, problem
      USING HINT = {};
  END IF;
)",
                     with_column_sql(preconditions.table_sql, column), fmt::join(queries, "\n    UNION ALL "),
                     as_sql_text(summary), as_sql_text(hint));
}

std::string backfill_refusal(const Preconditions& preconditions) {
  return "cannot backfill column " + preconditions.column + " of " + preconditions.table_sql;
}

std::string dependents_query(const Preconditions& preconditions, const std::string& own_constraint) {
  // Calling pg_describe_object() makes a file opaque to the planner, so later migrations could not run ahead of it.
  // The last file of a type change is opaque in any case; that of a rename need not be.
  constexpr const char* kWithoutFunction = R"(coalesce(
        (SELECT 'index ' || relname FROM pg_class WHERE classid = 'pg_class'::regclass AND oid = objid),
        (SELECT 'constraint ' || conname FROM pg_constraint WHERE classid = 'pg_constraint'::regclass AND oid = objid),
        (SELECT 'view ' || ev_class::regclass FROM pg_rewrite WHERE classid = 'pg_rewrite'::regclass AND oid = objid),
        format('object %s in %s', objid, classid::regclass)))";
  const char* description =
      preconditions.recipe == Recipe::kConvert ? "pg_describe_object(classid, objid, objsubid)" : kWithoutFunction;
  std::string query = fmt::format(fmt::runtime(kDependents), fmt::arg("description", description),
                                  fmt::arg("own", as_sql_text(own_constraint)));
  if (!preconditions.handled.empty())
    query += fmt::format(fmt::runtime(kExceptHandled), fmt::arg("names", text_array(preconditions.handled)));
  if (!preconditions.recreated_views.empty())
    query += fmt::format(fmt::runtime(kExceptViews), fmt::arg("names", text_array(preconditions.recreated_views)));
  return query + (preconditions.moves_sequence ? kExceptSequence : "");
}

// Matches the name in a regular expression of PostgreSQL, whatever characters it has.
std::string name_pattern(const std::string& name) {
  std::string pattern;
  for (const char c : to_lower(name)) {
    const bool plain = (c >= 'a' && c <= 'z') || (c >= '0' && c <= '9') || c == '_' || (c & 0x80) != 0;
    pattern += plain ? std::string(1, c) : ".{1,2}";
  }
  return pattern;
}

// Describes each routine that the change would break, by the rules of uses_by_position().
std::string positional_routines_query(const LayoutChange& change, const std::string& table_sql) {
  const std::string name = name_pattern(change.table);
  const std::string table = "([^ ]+[.])?\"?" + name + "\"?";
  const std::string list = "(select|distinct|values ?[(]|,) ?([[:alnum:]_\"]+[.])?[*]";
  std::string copies = fmt::format("([[:<:]](insert|union)[[:>:]][^;]*{0}|{0}[^;]* union )", list);
  if (change.moves) copies += "|[*] into (strict )?[^ ,]+ ?,|insert into " + table + " (values|select)";
  return fmt::format(
      R"(SELECT format('function %I uses the table''s columns by position; name the columns in its body', proname)
      FROM pg_proc, regexp_replace(lower(prosrc), '([[:space:]]|--[^[:cntrl:]]*|exists *[(][[:space:]]*select *[*])+', ' ', 'g') AS body
      WHERE pronamespace::regnamespace::text NOT IN ('pg_catalog', 'information_schema', 'syzygy') AND proname !~ '^syzygy_'
        AND body ~ {0} AND (body ~ {1}
          OR (prorettype = 'record'::regtype AND body ~ {2})
          OR (prorettype = (SELECT reltype FROM pg_class WHERE oid = {3}::regclass) AND body ~ '^[^*]*select[^*]*$')))",
      as_sql_text("(^|[^[:alnum:]_'])" + name + "($|[^[:alnum:]_])"), as_sql_text(copies),
      as_sql_text(list + " from " + table + "($|[ ;)])"), as_sql_text(table_sql));
}

std::string query_for(const char* query, const Preconditions& preconditions, const Tolerated& tolerated,
                      const std::vector<std::string>& names = {}) {
  return fmt::format(fmt::runtime(query), fmt::arg("table", as_sql_text(preconditions.table_sql)),
                     fmt::arg("column", as_sql_text(preconditions.column)),
                     fmt::arg("helper", as_sql_text(preconditions.helper)),
                     fmt::arg("firing", tolerated.skipped_triggers ? "IN ('A', 'R')" : "<> 'D'"),
                     fmt::arg("names", text_array(names)));
}

// These search all routines and publications, so their time grows with the database. A lock on the table would keep
// neither from changing.
Queries database_queries(const Preconditions& preconditions, const Tolerated& tolerated) {
  const auto change = layout_change(preconditions);
  if (!change) return {};
  Queries queries{positional_routines_query(*change, preconditions.table_sql)};
  if (!tolerated.publications) queries.push_back(query_for(kPublications, preconditions, tolerated));
  return queries;
}

Queries table_queries(const Preconditions& preconditions, const Tolerated& tolerated) {
  Queries queries;
  const auto add = [&](const char* query, const std::vector<std::string>& names = {}) {
    queries.push_back(query_for(query, preconditions, tolerated, names));
  };
  const Recipe recipe = preconditions.recipe;
  const Conversion& conversion = preconditions.conversion;
  for (const char* query : {kInheritance, kRowSecurity, kRules}) add(query);
  if (!tolerated.any_trigger) add(kFiredTriggers, tolerated.triggers);
  if (layout_change(preconditions)) {
    for (const char* query : {kTriggerOrder, kPositionalTriggers}) add(query);
  }
  if (recipe == Recipe::kRename) add(kFunctionAhead);
  if (recipe == Recipe::kRename || recipe == Recipe::kConvert) {
    for (const char* query : {kUnsupportedColumn, kPartitionKey, kColumnTriggers}) add(query);
  }
  if (recipe == Recipe::kConvert) {
    queries.push_back(dependents_query(preconditions, ""));
    add(kForeignGrantor);
    if (!preconditions.not_null) add(kNotNull);
  }
  if (!preconditions.synchronized.empty()) add(kSynchronizedColumns, preconditions.synchronized);
  if (!conversion.columns.empty()) add(kGeneratedSource, conversion.columns);
  if (!conversion.untyped.empty()) add(kSessionType, conversion.untyped);
  if (!conversion.functions.empty()) add(kMutableFunction, conversion.functions);
  return queries;
}

// Runs `guard` once per transaction: in the block's preparation (see kPrepareSwapSetting), or else with the block.
std::string before_the_lock(const Preconditions& preconditions, const std::string& guard) {
  constexpr std::size_t kHashDigits = 12;
  const std::string subject = preconditions.table_sql + '\n' + preconditions.helper;
  const std::string passed = std::string(kGuardSettingPrefix) + sha256_hex(subject).substr(0, kHashDigits);
  return fmt::format(R"(-- syzygy migrate does this part first, before it locks the table.
IF current_setting('{passed}', true) IS DISTINCT FROM 'on' THEN
{guard}END IF;
IF current_setting('{prepares}', true) = 'on' THEN
  PERFORM set_config('{passed}', 'on', true);
  RETURN;
END IF;
)",
                     fmt::arg("passed", passed), fmt::arg("guard", guard), fmt::arg("prepares", kPrepareSwapSetting));
}

// `acls` selects whether the object is the stand-in, how GRANT names the original, and the ACL. A grant option counts
// as a privilege of its own. The owner needs no entry, and the entries of a table appear only with its first GRANT.
std::string privileges_in(const std::string& acls, const std::string& table) {
  return fmt::format(R"(({}) AS acls (is_stand_in, target, acl), aclexplode(acl),
        (VALUES (false), (true)) AS options (is_option),
        LATERAL (SELECT privilege_type || ' ' || target, coalesce(nullif(grantee, 0)::regrole::text, 'PUBLIC')) AS named (privilege, who)
        WHERE (is_grantable OR NOT is_option) AND grantee <> (SELECT relowner FROM pg_class WHERE oid = {}::regclass))",
                     acls, as_sql_text(table));
}

}  // namespace

std::string unsupported_feature(const Schema& schema, const Preconditions& preconditions) {
  const std::vector<const KnownTable*> parts = table_and_partitions(schema, preconditions.table);
  if (parts.empty()) return {};
  const KnownTable& table = *parts.front();
  if (table.row_security && table.forces_row_security) return "the table has forced row-level security";
  for (const ObjectName& child : table.children) {
    if (schema.exists(child)) return describe(child) + " inherits from the table";
  }
  for (const std::string& source : preconditions.conversion.columns) {
    const KnownColumn* known = table.column(source);
    if (known != nullptr && known->generated) return "column " + source + " is generated";
  }
  if (std::string found = unsupported_synchronized(schema, parts, preconditions); !found.empty()) return found;
  if (preconditions.recipe != Recipe::kRename && preconditions.recipe != Recipe::kConvert) return {};

  const bool converts = preconditions.recipe == Recipe::kConvert;
  const KnownColumn* column = table.column(preconditions.column);
  if (column != nullptr && column->generated) return "the column is generated";
  for (const KnownTable* part : parts) {
    std::string found = unsupported_use(schema, *part, preconditions.column);
    if (found.empty() && converts) found = known_dependent(schema, *part, preconditions);
    if (!found.empty()) return found;
  }
  const bool loses_sequence = converts && column != nullptr && column->owns_sequence && !preconditions.moves_sequence;
  return loses_sequence ? "the column owns a sequence" : "";
}

std::optional<LayoutChange> layout_change(const Preconditions& preconditions) {
  if (preconditions.recipe == Recipe::kDefault || preconditions.recipe == Recipe::kExport) return std::nullopt;
  return LayoutChange{preconditions.table.name, preconditions.recipe == Recipe::kConvert};
}

std::vector<std::string> update_triggers(const Schema& schema, const ObjectName& table) {
  std::set<std::string> names;
  for (const KnownTable* part : table_and_partitions(schema, table)) {
    for (const KnownTrigger* trigger : schema.triggers().of(part->name)) {
      const std::string& name = trigger->name;
      const auto& columns = trigger->definition.fires_on_update;
      const bool ours = name.starts_with("!syzygy_") || name.starts_with("~syzygy_");
      if (columns && columns->empty() && !ours) names.insert(name);
    }
  }
  return {names.begin(), names.end()};
}

std::vector<const KnownConstraint*> checks_in_the_way(const KnownTable& table, std::span<const std::string> filled) {
  std::vector<const KnownConstraint*> checks;
  for (const auto& [name, check] : table.constraints) {
    if (check.kind != ConstraintKind::kCheck || check.valid || is_split_helper(name)) continue;
    if (std::ranges::find_first_of(check.columns, filled) == check.columns.end()) checks.push_back(&check);
  }
  return checks;
}

std::string with_column_sql(const std::string& table_sql, const std::string& column) {
  return fmt::format(
      R"(WITH RECURSIVE part (id) AS (SELECT {}::regclass::oid UNION SELECT inhrelid FROM pg_inherits JOIN part ON inhparent = id),
    col AS (SELECT pg_attribute.* FROM pg_attribute JOIN part ON attrelid = id WHERE attname = {}))",
      as_sql_text(table_sql), as_sql_text(column));
}

// The statement is tried, because hosted services grant it in ways that the catalog does not show. A role that does not
// own the table is not the one that migrates.
std::string skipping_triggers_guard(const Preconditions& preconditions) {
  return fmt::format(R"(  BEGIN
    SET LOCAL session_replication_role FROM CURRENT;
  EXCEPTION WHEN insufficient_privilege THEN
    IF EXISTS (SELECT FROM (SELECT {0}::regclass UNION SELECT relid FROM pg_partition_tree({0}::regclass)) AS part (id)
        JOIN pg_class ON oid = id WHERE pg_has_role(relowner, 'USAGE') AND pg_relation_size(id) > 0) THEN
      RAISE EXCEPTION '%: this role cannot skip the table''s triggers; run GRANT SET ON PARAMETER session_replication_role TO %, or split with --allow-triggers',
        {1}, quote_ident(current_user);
    END IF;
  END;
)",
                     as_sql_text(preconditions.table_sql), as_sql_text(backfill_refusal(preconditions)));
}

std::string guard_sql(const Preconditions& preconditions, const Tolerated& tolerated) {
  const std::string summary = backfill_refusal(preconditions);
  const auto guard = [&](const Queries& queries) {
    return raise_on_first(
        preconditions, preconditions.column, queries, summary,
        "Remove the cause and rerun this migration, or split the original migration again with --database.");
  };
  const Queries searches = database_queries(preconditions, tolerated);
  return (searches.empty() ? "" : before_the_lock(preconditions, guard(searches))) +
         guard(table_queries(preconditions, tolerated)) +
         (tolerated.skipped_triggers && preconditions.updates_rows ? skipping_triggers_guard(preconditions) : "");
}

std::string drop_guard_sql(const Preconditions& preconditions, const std::string& dropped,
                           const std::string& constraint, const std::string& further) {
  Queries queries{fmt::format(fmt::runtime(kUnverified), fmt::arg("table", as_sql_text(preconditions.table_sql)),
                              fmt::arg("own", as_sql_text(constraint))),
                  dependents_query(preconditions, constraint)};
  if (preconditions.recipe == Recipe::kConvert) {
    queries.emplace_back(kForeignGrantor);
    queries.emplace_back(preconditions.not_null ? kNullable : kNotNull);
  }
  if (!further.empty()) queries.push_back(further);
  return raise_on_first(preconditions, dropped, queries,
                        "cannot drop column " + dropped + " of " + preconditions.table_sql,
                        "Both columns are intact. Remove the cause and rerun this migration.");
}

PrivilegeWatch PrivilegeWatch::of_column(const std::string& table, const std::string& original, const std::string& copy,
                                         const std::string& function) {
  PrivilegeWatch watch;
  watch.commented_ = "FUNCTION " + function + "()";
  watch.address_ = "classoid = 'pg_proc'::regclass AND objoid = " + as_sql_text(function + "()") + "::regprocedure";
  watch.original_ = {"column " + sql_name(original), "(" + sql_name(original) + ") ON " + table};
  watch.stand_in_ = {"column " + sql_name(copy), "(" + sql_name(copy) + ") ON " + table};
  // One transaction has added the column and the function.
  watch.is_edited_ = fmt::format(R"((SELECT xmin FROM pg_attribute WHERE attrelid = {}::regclass AND attname = {})
            <> (SELECT xmin FROM pg_proc WHERE oid = {}::regprocedure))",
                                 as_sql_text(table), as_sql_text(copy), as_sql_text(function + "()"));
  watch.held_ = privileges_in(
      fmt::format(R"(SELECT attname = {0}, {1}::text, attacl FROM pg_attribute
          WHERE attrelid = {2}::regclass AND attname IN ({0}, {3}))",
                  as_sql_text(copy), as_sql_text(watch.original_.object), as_sql_text(table), as_sql_text(original)),
      table);
  return watch;
}

PrivilegeWatch PrivilegeWatch::of_view(const std::string& table, const std::string& view) {
  PrivilegeWatch watch;
  watch.commented_ = "VIEW " + view;
  watch.address_ = "classoid = 'pg_class'::regclass AND objsubid = 0 AND objoid = " + as_sql_text(view) + "::regclass";
  watch.original_ = {"table " + table, "ON " + table};
  watch.stand_in_ = {"view " + view, "ON " + view};
  // The view's rule is as old as the view. A column that the table has gained since then is not in the view.
  watch.is_edited_ = fmt::format(
      R"(EXISTS (SELECT FROM pg_rewrite AS rule JOIN pg_class AS view ON view.oid = ev_class JOIN pg_attribute AS col ON attrelid = ev_class
              WHERE ev_class = {0}::regclass AND rulename = '_RETURN' AND (view.xmin <> rule.xmin OR col.xmin <> rule.xmin))
            AND target IN (SELECT {1} UNION SELECT format('(%I) %s', attname, {1}) FROM pg_attribute WHERE attrelid = {0}::regclass))",
      as_sql_text(view), as_sql_text(watch.original_.object));
  watch.held_ = privileges_in(
      fmt::format(
          R"(SELECT oid = {0}::regclass, {1}::text, relacl FROM pg_class WHERE oid IN ({0}::regclass, {2}::regclass)
          UNION ALL SELECT attrelid = {0}::regclass, format('(%I) %s', attname, {1}), attacl FROM pg_attribute
            WHERE attrelid IN ({0}::regclass, {2}::regclass) AND attnum > 0 AND NOT attisdropped)",
          as_sql_text(view), as_sql_text(watch.original_.object), as_sql_text(table)),
      table);
  return watch;
}

std::string PrivilegeWatch::record_prefix() const {
  return "  EXECUTE format('COMMENT ON %s IS %L', " + as_sql_text(commented_) + ",";
}

std::string PrivilegeWatch::record() const {
  return fmt::format(R"({} (
      SELECT string_agg(ROW(privilege, who, is_option)::text, ' ')
      FROM {} AND is_stand_in));
)",
                     record_prefix(), held_);
}

// Each remedy changes one side to match the other. One that only revokes comes first, because it exposes nothing.
std::string PrivilegeWatch::lost_changes() const {
  return fmt::format(
      R"(SELECT 'privileges were granted or revoked under only one name; ' || string_agg(remedy, ' or ' ORDER BY grants, remedy)
      FROM (SELECT bool_or(is_held = keeps_stand_in), 'to keep those of ' || kept || ', run: ' || string_agg(CASE
          WHEN is_held = keeps_stand_in THEN 'GRANT ' || changed || ' TO ' || who || CASE WHEN is_option THEN ' WITH GRANT OPTION;' ELSE ';' END
          ELSE 'REVOKE ' || CASE WHEN is_option THEN 'GRANT OPTION FOR ' ELSE '' END || changed || ' FROM ' || who || ';' END,
          ' ' ORDER BY is_held = keeps_stand_in, who, privilege, is_option)
        FROM (SELECT privilege, target, who, is_option, bool_or(is_stand_in) AS is_held
          FROM {held}
          GROUP BY privilege, target, who, is_option HAVING count(DISTINCT is_stand_in) = 1) AS differences,
          LATERAL (VALUES (true, {stand_in}, privilege),
            (false, {original}, left(privilege, -length({on_original})) || {on_stand_in})) AS sides (keeps_stand_in, kept, changed)
        WHERE is_held <> EXISTS (SELECT FROM pg_description WHERE {address}
            AND strpos(description, ROW(privilege, who, is_option)::text) > 0)
          OR {is_edited}
        GROUP BY kept) AS remedies (grants, remedy)
      HAVING count(*) > 0)",
      fmt::arg("held", held_), fmt::arg("address", address_), fmt::arg("is_edited", is_edited_),
      fmt::arg("stand_in", as_sql_text(stand_in_.name)), fmt::arg("original", as_sql_text(original_.name)),
      fmt::arg("on_stand_in", as_sql_text(stand_in_.object)), fmt::arg("on_original", as_sql_text(original_.object)));
}

}  // namespace syzygy::migration
