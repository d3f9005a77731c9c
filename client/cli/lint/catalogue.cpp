#include "client/cli/lint/catalogue.h"

#include <libpq-fe.h>

#include <cstdlib>
#include <map>
#include <memory>
#include <string_view>

#include "db/postgres/connect.h"
#include "migration/sql/analysis.h"

namespace syzygy::cli {
namespace {

constexpr Duration kConnectMax{10'000};

struct Close {
  void operator()(PGresult* result) const { PQclear(result); }
};
using Rows = std::unique_ptr<PGresult, Close>;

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
       a.attgenerated <> '', a.attidentity <> '', c.relrowsecurity, c.relforcerowsecurity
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

// A partition's triggers also count for the partitioned table, since an UPDATE of that table fires them.
constexpr const char* kUpdateTriggers = R"sql(
SELECT owner.id, t.tgname,
       (SELECT string_agg(a.attname, chr(1)) FROM pg_catalog.pg_attribute a WHERE a.attrelid = t.tgrelid AND a.attnum = ANY (t.tgattr))
FROM pg_catalog.pg_trigger t,
     LATERAL (SELECT t.tgrelid UNION SELECT relid::oid FROM pg_catalog.pg_partition_ancestors(t.tgrelid)) AS owner (id)
WHERE NOT t.tgisinternal AND t.tgtype & 16 <> 0)sql";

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

migration::ConstraintKind kind_of(char type) {
  switch (type) {
    case 'c':
      return migration::ConstraintKind::kCheck;
    case 'f':
      return migration::ConstraintKind::kForeignKey;
    case 'u':
      return migration::ConstraintKind::kUnique;
    case 'p':
      return migration::ConstraintKind::kPrimaryKey;
    case 'x':
      return migration::ConstraintKind::kExclude;
    default:
      return migration::ConstraintKind::kTrigger;
  }
}

}  // namespace

Result<Catalogue> read_catalogue(const std::string& database_url, const std::string& password_command) {
  auto address = db::read_postgres_url(database_url, kConnectMax);
  if (!address) return std::unexpected(address.error());
  address->password_command = password_command;
  const auto connected = db::connect_postgres(*address, {});
  if (!connected) return unreachable(connected.error().message);
  const db::PostgresConnection& connection = connected->connection;
  Catalogue catalogue;
  catalogue.server = PQserverVersion(connection.get()) / 10'000;
  std::string wrong;
  const auto query = [&](const char* sql) {
    Rows rows(PQexec(connection.get(), sql));
    const auto status = PQresultStatus(rows.get());
    if (status != PGRES_TUPLES_OK && status != PGRES_COMMAND_OK && wrong.empty()) {
      wrong = PQerrorMessage(connection.get());
    }
    return rows;
  };
  const auto text = [](const Rows& rows, int row, int column) {
    return std::string(PQgetvalue(rows.get(), row, column));
  };
  const auto yes = [&](const Rows& rows, int row, int column) { return text(rows, row, column) == "t"; };
  query("SET statement_timeout = '20s'");
  query("BEGIN TRANSACTION ISOLATION LEVEL REPEATABLE READ, READ ONLY");
  const Rows columns = query(kColumns);
  const Rows constraints = query(kConstraints);
  const Rows indexes = query(kIndexes);
  const Rows domains = query(kDomains);
  const Rows triggers = query(kUpdateTriggers);
  const Rows children = query(kChildren);
  const Rows grants = query(kViewGrants);
  if (!wrong.empty()) return unreachable(wrong);

  std::map<std::string, migration::KnownTable> tables;  // by oid
  for (int row = 0; row < PQntuples(columns.get()); ++row) {
    migration::KnownTable& table = tables[text(columns, row, 0)];
    table.name = {migration::ObjectKind::kTable, text(columns, row, 1), text(columns, row, 2)};
    table.partitioned = yes(columns, row, 3);
    // A partitioned table is as large as its partitions, which are not added up here.
    if (!table.partitioned) table.bytes = std::strtoll(text(columns, row, 4).c_str(), nullptr, 10);
    table.row_security = yes(columns, row, 12);
    table.forces_row_security = yes(columns, row, 13);
    if (yes(columns, row, 9)) table.placed_by.push_back(text(columns, row, 5));
    if (PQgetisnull(columns.get(), row, 5) == 0) {
      table.add(migration::KnownColumn{.name = text(columns, row, 5),
                                       .type = text(columns, row, 6),
                                       .not_null = yes(columns, row, 7),
                                       .has_default = yes(columns, row, 8),
                                       .generated = yes(columns, row, 10),
                                       .owns_sequence = yes(columns, row, 11)});
    }
  }
  for (int row = 0; row < PQntuples(triggers.get()); ++row) {
    const auto table = tables.find(text(triggers, row, 0));
    if (table != tables.end()) table->second.update_triggers[text(triggers, row, 1)] = split(text(triggers, row, 2));
  }
  for (int row = 0; row < PQntuples(children.get()); ++row) {
    const auto table = tables.find(text(children, row, 0));
    if (table == tables.end()) continue;
    table->second.children.push_back({migration::ObjectKind::kTable, text(children, row, 1), text(children, row, 2)});
  }
  for (int row = 0; row < PQntuples(constraints.get()); ++row) {
    const auto table = tables.find(text(constraints, row, 0));
    if (table == tables.end()) continue;
    migration::KnownConstraint constraint{.name = text(constraints, row, 1),
                                          .kind = kind_of(text(constraints, row, 2).front()),
                                          .columns = split(text(constraints, row, 4)),
                                          .only_not_null = {},
                                          .other = {},
                                          .valid = yes(constraints, row, 3)};
    const std::string definition = text(constraints, row, 5);
    if (constraint.kind == migration::ConstraintKind::kCheck && constraint.columns.size() == 1 &&
        definition.starts_with("CHECK ((" + constraint.columns.front() + " IS NOT NULL))")) {
      constraint.only_not_null = constraint.columns.front();
    }
    if (constraint.kind == migration::ConstraintKind::kForeignKey) {
      constraint.other = {migration::ObjectKind::kTable, text(constraints, row, 6), text(constraints, row, 7)};
    }
    table->second.add(std::move(constraint));
  }
  for (auto& [oid, table] : tables) catalogue.schema.add(std::move(table));
  for (int row = 0; row < PQntuples(indexes.get()); ++row) {
    catalogue.schema.add(
        migration::KnownIndex{.name = {migration::ObjectKind::kIndex, text(indexes, row, 0), text(indexes, row, 1)},
                              .table = {migration::ObjectKind::kTable, text(indexes, row, 2), text(indexes, row, 3)},
                              .columns = split(text(indexes, row, 5)),
                              .unique = yes(indexes, row, 4),
                              .computed_from = split(text(indexes, row, 6))});
  }
  for (int row = 0; row < PQntuples(domains.get()); ++row) {
    const migration::ObjectName domain{migration::ObjectKind::kDomain, text(domains, row, 0), text(domains, row, 1)};
    catalogue.schema.add_domain(domain, text(domains, row, 2), yes(domains, row, 3));
    if (const std::string value = text(domains, row, 4); !value.empty())
      catalogue.schema.apply(default_of(domain, value));
  }
  for (int row = 0; row < PQntuples(grants.get()); ++row) {
    migration::op::Rights rights;
    rights.roles = {text(grants, row, 2)};
    rights.privileges = {text(grants, row, 3)};
    migration::Action grant(migration::op::Grant{{}, rights});
    grant.on = {migration::ObjectKind::kTable, text(grants, row, 0), text(grants, row, 1)};
    if (grant.on.name.empty()) grant.operation = migration::op::DefaultPrivileges{{}, rights};
    catalogue.schema.apply(grant);
  }
  return catalogue;
}

}  // namespace syzygy::cli
