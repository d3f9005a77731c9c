#include "workflow/check/live_schema.h"

#include <libpq-fe.h>

#include <cstdlib>
#include <initializer_list>
#include <map>
#include <memory>
#include <set>
#include <string_view>

#include "db/connection.h"
#include "db/postgres/connect.h"
#include "db/quote.h"
#include "migration/sql/analysis.h"

namespace syzygy::workflow {
namespace {

constexpr Duration kConnectMax{10'000};

constexpr const char* kWorkingNames = R"sql(
WITH working AS (SELECT oid FROM pg_catalog.pg_namespace WHERE nspname = pg_catalog.current_schema())
SELECT relname FROM pg_catalog.pg_class WHERE relnamespace = (TABLE working)
UNION SELECT typname FROM pg_catalog.pg_type WHERE typnamespace = (TABLE working))sql";

// Runs queries until one fails. The later ones then return no rows.
class CatalogQueries {
 public:
  explicit CatalogQueries(PGconn* connection) : connection_(connection) {}

  // NULL reads as "".
  db::Rows run(const char* sql) {
    if (!error_.empty()) return {};
    const std::unique_ptr<PGresult, decltype(&PQclear)> result(PQexec(connection_, sql), PQclear);
    const auto status = PQresultStatus(result.get());
    if (status != PGRES_TUPLES_OK && status != PGRES_COMMAND_OK) error_ = PQerrorMessage(connection_);
    db::Rows rows;
    db::append_rows(result.get(), rows);
    return rows;
  }

  // For rows that name objects. Each of `schemas` is the position of a schema, which the object's name follows.
  db::Rows run(const char* sql, std::initializer_list<std::size_t> schemas) {
    db::Rows rows = run(sql);
    for (const std::size_t at : schemas) {
      for (db::Row& row : rows) {
        if (row[at] == omitted_schema_) row[at].clear();
      }
      std::erase_if(rows, [&](const db::Row& row) { return row[at] == "public" && hidden_.contains(row[at + 1]); });
    }
    return rows;
  }

  // Sets the search path of the address, and returns the working schema.
  std::string enter_working_schema(const db::PostgresAddress& address) {
    for (const auto& [name, value] : address.settings) {
      if (name != "search_path") continue;
      run(("SELECT pg_catalog.set_config('search_path', " + db::quoted_literal(value) + ", true)").c_str());
    }
    const db::Rows rows = run("SELECT pg_catalog.current_schema()");
    return rows.empty() ? "" : rows.front()[0];
  }

  // The later rows have CatalogNames::kUnqualified.
  void omit_working_schema(const db::PostgresAddress& address) {
    omitted_schema_ = enter_working_schema(address);
    for (const db::Row& row : run(kWorkingNames)) hidden_.insert(row[0]);
  }

  // Makes the server qualify every name in a definition, except those of an omitted schema.
  void qualify_definitions() { run(("SET LOCAL search_path = " + db::quoted_literal(omitted_schema_)).c_str()); }

  [[nodiscard]] const std::string& error() const { return error_; }

 private:
  PGconn* connection_;
  std::string error_;
  std::string omitted_schema_;
  std::set<std::string> hidden_;  // the names in it
};

migration::Action default_of(const migration::ObjectName& domain, const std::string& expression) {
  migration::Action set =
      migration::analyze_statement(migration::Dialect::kPostgres, "ALTER DOMAIN d SET DEFAULT " + expression)
          .actions.front();
  set.object = domain;
  return set;
}

std::unexpected<Error> unreachable(const std::string& why) {
  std::string line = why;
  while (!line.empty() && line.back() == '\n') line.pop_back();
  return failure(
      ErrorCode::kUnavailable, "DATABASE_UNREACHABLE",
      "cannot read the database catalog: " + line + "; check --database, or omit it to lint the files alone");
}

// Types as the parser spells them: "varchar(20)", "int4", "text[]".
constexpr const char* kColumns = R"sql(
SELECT c.oid, n.nspname, c.relname, c.relkind = 'p', pg_catalog.pg_total_relation_size(c.oid), a.attname,
       CASE WHEN pg_catalog.pg_type_is_visible(t.oid) THEN '' ELSE tn.nspname || '.' END || coalesce(e.typname, t.typname)
         || coalesce(substring(pg_catalog.format_type(a.atttypid, a.atttypmod) from '\([0-9,]+\)'), '')
         || CASE WHEN e.oid IS NULL THEN '' ELSE '[]' END,
       a.attnotnull, a.atthasdef OR a.attidentity <> '', coalesce(a.attnum = ANY (p.partattrs::int2[]), false),
       a.attgenerated <> '',
       EXISTS (SELECT FROM pg_catalog.pg_depend d JOIN pg_catalog.pg_sequence s ON s.seqrelid = d.objid
               WHERE d.classid = c.tableoid AND d.refclassid = c.tableoid AND d.refobjid = c.oid AND d.refobjsubid = a.attnum),
       c.relrowsecurity, c.relforcerowsecurity
FROM pg_catalog.pg_class c
JOIN pg_catalog.pg_namespace n ON n.oid = c.relnamespace
LEFT JOIN pg_catalog.pg_attribute a ON a.attrelid = c.oid AND a.attnum > 0 AND NOT a.attisdropped
LEFT JOIN pg_catalog.pg_partitioned_table p ON p.partrelid = c.oid
LEFT JOIN pg_catalog.pg_type t ON t.oid = a.atttypid
LEFT JOIN pg_catalog.pg_namespace tn ON tn.oid = t.typnamespace
LEFT JOIN pg_catalog.pg_type e ON e.oid = t.typelem AND t.typcategory = 'A'
WHERE c.relkind IN ('r', 'p') AND n.nspname NOT IN ('pg_catalog', 'information_schema') AND n.nspname NOT LIKE 'pg_toast%'
  AND n.nspname NOT LIKE 'pg_temp%'
ORDER BY c.oid, a.attnum)sql";

constexpr const char* kIndexes = R"sql(
SELECT n.nspname, c.relname, tn.nspname, t.relname, i.indisunique,
       (SELECT string_agg(coalesce(a.attname, ''), chr(1) ORDER BY k.n)
          FROM unnest(i.indkey) WITH ORDINALITY AS k(attnum, n)
          LEFT JOIN pg_catalog.pg_attribute a ON a.attrelid = t.oid AND a.attnum = k.attnum),
       (SELECT string_agg(DISTINCT a.attname, chr(1))
          FROM pg_catalog.pg_depend d JOIN pg_catalog.pg_attribute a ON a.attrelid = d.refobjid AND a.attnum = d.refobjsubid
          WHERE (i.indexprs IS NOT NULL OR i.indpred IS NOT NULL) AND d.objid = i.indexrelid AND d.refobjid = t.oid
            AND d.classid = 'pg_catalog.pg_class'::regclass AND d.refclassid = d.classid)
FROM pg_catalog.pg_index i
JOIN pg_catalog.pg_class c ON c.oid = i.indexrelid
JOIN pg_catalog.pg_namespace n ON n.oid = c.relnamespace
JOIN pg_catalog.pg_class t ON t.oid = i.indrelid
JOIN pg_catalog.pg_namespace tn ON tn.oid = t.relnamespace
WHERE n.nspname NOT IN ('pg_catalog') AND n.nspname NOT LIKE 'pg_toast%')sql";

constexpr const char* kConstraints = R"sql(
SELECT o.conrelid, o.conname, o.contype, o.convalidated,
       (SELECT string_agg(a.attname, chr(1) ORDER BY k.n)
          FROM unnest(o.conkey) WITH ORDINALITY AS k(attnum, n)
          JOIN pg_catalog.pg_attribute a ON a.attrelid = o.conrelid AND a.attnum = k.attnum),
       pg_catalog.pg_get_constraintdef(o.oid), fn.nspname, f.relname
FROM pg_catalog.pg_constraint o
LEFT JOIN pg_catalog.pg_class f ON f.oid = o.confrelid
LEFT JOIN pg_catalog.pg_namespace fn ON fn.oid = f.relnamespace
WHERE o.conrelid <> 0 AND o.contype <> 'n')sql";

// pg_get_indexdef() qualifies the table whatever the search path is.
constexpr const char* kDefinitions = R"sql(
SELECT replace(definition, format(' %I.%I USING ', n.nspname, c.relname), format(' %s USING ', c.oid::regclass)),
       n.nspname, c.relname, n.nspname, (SELECT relname FROM pg_catalog.pg_class WHERE oid = d.index_id)
FROM (SELECT conrelid, 0::oid, format('ALTER TABLE %s ADD CONSTRAINT %I %s', conrelid::regclass, conname, pg_catalog.pg_get_constraintdef(oid))
        FROM pg_catalog.pg_constraint WHERE contype IN ('c', 'f', 'p', 'u')
      UNION ALL SELECT indrelid, indexrelid, pg_catalog.pg_get_indexdef(indexrelid) FROM pg_catalog.pg_index
        WHERE NOT EXISTS (SELECT FROM pg_catalog.pg_constraint WHERE conindid = indexrelid AND contype <> 'f')) AS d (id, index_id, definition)
JOIN pg_catalog.pg_class c ON c.oid = d.id
JOIN pg_catalog.pg_namespace n ON n.oid = c.relnamespace
WHERE c.relkind IN ('r', 'p') AND n.nspname NOT IN ('pg_catalog', 'information_schema')
ORDER BY definition)sql";

// A partition's triggers also count for the partitioned table, since an UPDATE of that table fires them.
constexpr const char* kUpdateTriggers = R"sql(
SELECT owner.id, t.tgname,
       (SELECT string_agg(a.attname, chr(1)) FROM pg_catalog.pg_attribute a WHERE a.attrelid = t.tgrelid AND a.attnum = ANY (t.tgattr))
FROM pg_catalog.pg_trigger t,
     LATERAL (SELECT t.tgrelid UNION SELECT relid::oid FROM pg_catalog.pg_partition_ancestors(t.tgrelid)) AS owner (id)
WHERE NOT t.tgisinternal AND t.tgname !~ '^~syzygy_keep_' AND t.tgtype & 16 <> 0)sql";

constexpr const char* kChildren = R"sql(
SELECT i.inhparent, n.nspname, c.relname
FROM pg_catalog.pg_inherits i
JOIN pg_catalog.pg_class c ON c.oid = i.inhrelid AND NOT c.relispartition
JOIN pg_catalog.pg_namespace n ON n.oid = c.relnamespace)sql";

constexpr const char* kDomains = R"sql(
SELECT n.nspname, t.typname,
       b.typname || coalesce(substring(pg_catalog.format_type(t.typbasetype, t.typtypmod) from '\([0-9,]+\)'), ''),
       t.typnotnull OR EXISTS (SELECT FROM pg_catalog.pg_constraint o WHERE o.contypid = t.oid),
       t.typdefault
FROM pg_catalog.pg_type t
JOIN pg_catalog.pg_namespace n ON n.oid = t.typnamespace
JOIN pg_catalog.pg_type b ON b.oid = t.typbasetype
WHERE t.typtype = 'd' AND n.nspname <> 'information_schema')sql";

constexpr const char* kEnums = R"sql(
SELECT n.nspname, t.typname, string_agg(e.enumlabel || chr(1), '' ORDER BY e.enumsortorder)
FROM pg_catalog.pg_enum e
JOIN pg_catalog.pg_type t ON t.oid = e.enumtypid
JOIN pg_catalog.pg_namespace n ON n.oid = t.typnamespace
GROUP BY n.nspname, t.typname)sql";

// The grants on views, other than to their owners. A row without a view is a default privilege.
constexpr const char* kViewGrants = R"sql(
SELECT granted.nspname, granted.relname,
       CASE WHEN acl.grantee = 0 THEN '' ELSE pg_catalog.pg_get_userbyid(acl.grantee) END, lower(acl.privilege_type)
FROM (SELECT n.nspname::text, c.relname::text, c.relowner, c.relacl
        FROM pg_catalog.pg_class c JOIN pg_catalog.pg_namespace n ON n.oid = c.relnamespace
        WHERE c.relkind IN ('v', 'm') AND n.nspname NOT IN ('pg_catalog', 'information_schema')
      UNION ALL SELECT '', '', defaclrole, defaclacl FROM pg_catalog.pg_default_acl WHERE defaclobjtype = 'r') AS granted,
     pg_catalog.aclexplode(granted.relacl) AS acl
WHERE acl.grantee <> granted.relowner AND acl.privilege_type <> 'MAINTAIN')sql";

std::vector<std::string> split(std::string_view text) {
  std::vector<std::string> parts;
  while (!text.empty()) {
    const auto end = std::min(text.find('\x01'), text.size());
    parts.emplace_back(text.substr(0, end));
    text.remove_prefix(std::min(end + 1, text.size()));
  }
  return parts;
}

// Each function below takes a row of the query that it names.

void add_column_row(const db::Row& row, migration::KnownTable& table) {  // kColumns
  table.name = {migration::ObjectKind::kTable, row[1], row[2]};
  table.partitioned = row[3] == "t";
  // A partitioned table is as large as its partitions, which are not added up here.
  if (!table.partitioned) table.bytes = std::strtoll(row[4].c_str(), nullptr, 10);
  table.row_security = row[12] == "t";
  table.forces_row_security = row[13] == "t";
  if (row[5].empty()) return;  // the table has no columns
  if (row[9] == "t") table.placed_by.push_back(row[5]);
  table.add(migration::KnownColumn{.name = row[5],
                                   .type = row[6],
                                   .not_null = row[7] == "t",
                                   .has_default = row[8] == "t",
                                   .generated = row[10] == "t",
                                   .owns_sequence = row[11] == "t"});
}

migration::KnownConstraint constraint_of_row(const db::Row& row) {  // kConstraints
  migration::KnownConstraint constraint{.name = row[1],
                                        .kind = migration::constraint_kind_of(row[2].front()),
                                        .columns = split(row[4]),
                                        .only_not_null = {},
                                        .other = {},
                                        .valid = row[3] == "t"};
  if (constraint.kind == migration::ConstraintKind::kCheck && constraint.columns.size() == 1 &&
      row[5].starts_with("CHECK ((" + constraint.columns.front() + " IS NOT NULL))")) {
    constraint.only_not_null = constraint.columns.front();
  }
  if (constraint.kind == migration::ConstraintKind::kForeignKey)
    constraint.other = {migration::ObjectKind::kTable, row[6], row[7]};
  return constraint;
}

migration::KnownIndex index_of_row(const db::Row& row) {  // kIndexes
  return {.name = {migration::ObjectKind::kIndex, row[0], row[1]},
          .table = {migration::ObjectKind::kTable, row[2], row[3]},
          .columns = split(row[5]),
          .unique = row[4] == "t",
          .computed_from = split(row[6])};
}

migration::Action enum_of_row(const db::Row& row) {  // kEnums
  return migration::Action(migration::op::CreateEnum{{}, split(row[2])},
                           {migration::ObjectKind::kType, row[0], row[1]});
}

migration::Action grant_of_row(const db::Row& row) {  // kViewGrants
  migration::op::Rights rights;
  rights.roles = {row[2]};
  rights.privileges = {row[3]};
  migration::Action grant(migration::op::Grant{{}, rights});
  grant.on = {migration::ObjectKind::kTable, row[0], row[1]};
  if (grant.on.name.empty()) grant.operation = migration::op::DefaultPrivileges{{}, rights};
  return grant;
}

// By OID.
std::map<std::string, migration::KnownTable> query_tables(CatalogQueries& queries) {
  std::map<std::string, migration::KnownTable> tables;
  for (const db::Row& row : queries.run(kColumns, {1})) add_column_row(row, tables[row[0]]);
  for (const db::Row& row : queries.run(kChildren, {1})) {
    if (tables.contains(row[0])) tables[row[0]].children.push_back({migration::ObjectKind::kTable, row[1], row[2]});
  }
  for (const db::Row& row : queries.run(kConstraints, {6})) {
    if (tables.contains(row[0])) tables[row[0]].add(constraint_of_row(row));
  }
  return tables;
}

}  // namespace

Result<LiveSchema> read_live_schema(const std::string& database_url, const std::string& password_command,
                                    CatalogNames names) {
  auto address = SYZYGY_TRY(db::read_postgres_url(database_url, kConnectMax));
  address.password_command = password_command;
  const auto connected = db::connect_postgres(address, {});
  if (!connected) return unreachable(connected.error().message);

  LiveSchema live;
  live.server = PQserverVersion(connected->connection.get()) / 10'000;
  CatalogQueries queries(connected->connection.get());
  queries.run("SET statement_timeout = '20s'");
  queries.run("BEGIN TRANSACTION ISOLATION LEVEL REPEATABLE READ, READ ONLY");
  queries.run("SET LOCAL jit = off");  // compiling a query would take longer than running it
  if (names == CatalogNames::kUnqualified) queries.omit_working_schema(address);
  for (const db::Row& row : queries.run(kEnums, {0})) live.schema.apply(enum_of_row(row));
  live.schema.begin_migration();  // so that they do not count as new
  auto tables = query_tables(queries);
  for (const db::Row& row : queries.run(kUpdateTriggers)) {
    if (!tables.contains(row[0])) continue;
    migration::KnownTrigger trigger{tables[row[0]].name, row[1]};
    trigger.definition.fires_on_update = split(row[2]);
    live.schema.add(std::move(trigger));
  }
  for (auto& [oid, table] : tables) live.schema.add(std::move(table));
  for (const db::Row& row : queries.run(kIndexes, {0, 2})) live.schema.add(index_of_row(row));
  for (const db::Row& row : queries.run(kDomains, {0})) {
    const migration::ObjectName domain{migration::ObjectKind::kDomain, row[0], row[1]};
    live.schema.add_domain(domain, row[2], row[3] == "t");
    if (!row[4].empty()) live.schema.apply(default_of(domain, row[4]));
  }
  for (const db::Row& row : queries.run(kViewGrants, {0})) live.schema.apply(grant_of_row(row));
  live.working_schema = queries.enter_working_schema(address);
  queries.qualify_definitions();
  for (const db::Row& row : queries.run(kDefinitions, {1, 3})) live.definitions.push_back(row[0]);
  if (!queries.error().empty()) return unreachable(queries.error());
  return live;
}

}  // namespace syzygy::workflow
