#include "db/postgres/visibility.h"

#include <fmt/format.h>

#include "db/postgres/row_guard.h"
#include "db/quote.h"

namespace syzygy::db {
namespace {

constexpr const char* kSchemaExists = "exists (select from pg_catalog.pg_namespace where nspname = $1)";
constexpr int kIdentifiedTablesMax = 16;

}  // namespace

std::string PostgresVisibility::working_schema() const {
  const bool chosen = db_.asks_for("search_path") || !schemas_.first.empty();
  return fmt::format(
      "select coalesce(pg_catalog.current_schema()::text, '') as schema, {}::text as default_of, "
      "pg_catalog.current_schemas(false)::text[] as path, exists (select from pg_catalog.pg_depend "
      "where refclassid = 'pg_catalog.pg_namespace'::pg_catalog.regclass and classid = "
      "'pg_catalog.pg_class'::pg_catalog.regclass "
      "and refobjid = (select oid from pg_catalog.pg_namespace where nspname = pg_catalog.current_schema())) as "
      "occupied",
      chosen ? "''" : "current_user");
}

std::string PostgresVisibility::empty_search_path() const {
  return fmt::format(
      "select w.schema from (select coalesce(nullif(s.schema, ''), 'public') as schema, s.path from ({}) s) w "
      "where not exists (select from pg_catalog.unnest(w.path || w.schema) as p (name) where {})",
      working_schema(), has_tables("p.name"));
}

std::string PostgresVisibility::has_tables(std::string_view schema) const {
  // Each step asks while it holds its locks. pg_depend has an index by schema, and pg_class has none.
  return fmt::format(
      "exists (select from pg_catalog.pg_depend d where d.refclassid = 'pg_catalog.pg_namespace'::pg_catalog.regclass "
      "and d.refobjid = (select oid from pg_catalog.pg_namespace where nspname = {}) "
      "and d.classid = 'pg_catalog.pg_class'::pg_catalog.regclass and not exists (select from pg_catalog.pg_depend e "
      "where e.classid = d.classid and e.objid = d.objid and e.deptype = 'e' offset 0))",
      schema);
}

// An array of OIDs: the schema's, then the tables'. Partitions come and go without a migration.
std::string PostgresVisibility::identities_in(std::string_view schema) const {
  return fmt::format(
      "(select (n.oid || array(select c.oid from pg_catalog.pg_depend d join pg_catalog.pg_class c on c.oid = d.objid "
      "where d.refclassid = 'pg_catalog.pg_namespace'::pg_catalog.regclass and d.refobjid = n.oid "
      "and d.classid = 'pg_catalog.pg_class'::pg_catalog.regclass and c.relkind in ('r', 'p') and not c.relispartition "
      "and not exists (select from pg_catalog.pg_depend e where e.classid = d.classid and e.objid = d.objid "
      "and e.deptype = 'e' offset 0) order by c.oid limit {}))::text from pg_catalog.pg_namespace n where n.nspname = "
      "{})",
      kIdentifiedTablesMax, schema);
}

// A schema that had no tables has lost none.
std::string PostgresVisibility::has_table_of(std::string_view schema, std::string_view identities) const {
  return fmt::format(
      "(pg_catalog.cardinality({1}::pg_catalog.oid[]) = 1 or exists (select from pg_catalog.pg_class c "
      "join pg_catalog.pg_namespace n on n.oid = c.relnamespace "
      "where c.oid = any (({1}::pg_catalog.oid[])[2:]) and n.nspname = {0}))",
      schema, identities);
}

std::string PostgresVisibility::is_schema_of(std::string_view schema, std::string_view identities) const {
  return fmt::format(
      "exists (select from pg_catalog.pg_namespace where nspname = {} and oid = ({}::pg_catalog.oid[])[1])", schema,
      identities);
}

std::string PostgresVisibility::identity_of(std::string_view table) const {
  return fmt::format("pg_catalog.to_regclass({})::pg_catalog.oid::text", migration::as_sql_text(table));
}

Sql<bool> PostgresVisibility::has_schema(const std::string& name) {
  auto rows = SYZYGY_TRY(db_.query(std::string("select ") + kSchemaExists, {name}));
  return rows.front()[0] == "t";
}

Sql<void> PostgresVisibility::make_schema(const std::string& schema, const std::string& role) {
  const std::string create = "CREATE SCHEMA " + quoted_identifier(schema);
  if (!schemas_.create) {
    return std::unexpected(
        SqlError{SqlError::Kind::kRefused,
                 "the schema " + schema +
                     " does not exist, and createSchemas=false is set in the project's settings. Run: " + create,
                 "3F000", 0});
  }
  auto made = db_.script(create);
  if (!made && made.error().kind == SqlError::Kind::kPermissionDenied) {
    made.error().message += ". The project's settings name the schema " + schema +
                            ", which does not exist. An administrator can run: " + create + " AUTHORIZATION " + role;
  }
  return made;
}

Sql<void> PostgresVisibility::make_project_schemas() {
  bool all = true;
  for (const std::string& schema : schemas_.all) {
    if (schemas_seen_) {  // saves a round trip per step
      SYZYGY_TRY(db_.require({kSchemaExists, {schema}}));
      continue;
    }
    auto rows =
        SYZYGY_TRY(db_.query(fmt::format("select {}, pg_catalog.quote_ident(current_user)", kSchemaExists), {schema}));
    if (rows.front()[0] == "t") continue;
    all = false;
    SYZYGY_TRY(make_schema(schema, rows.front()[1]));
  }
  schemas_seen_ = all;
  return {};
}

Sql<void> PostgresVisibility::begin_row_guard(const RowAccess& access, const Origin& origin) {
  const SettingScope scope = db_.in_transaction() ? SettingScope::kTransaction
                             : db_.pooled()       ? SettingScope::kNone
                                                  : SettingScope::kSession;
  return db_.defer(as_do_block(row_guard_block(access, scope)), origin);
}

Sql<void> PostgresVisibility::end_row_guard() {
  if (!db_.in_transaction() && db_.pooled()) return {};
  return db_.defer(row_guard_end(db_.in_transaction() ? SettingScope::kTransaction : SettingScope::kSession), {});
}

Sql<bool> PostgresVisibility::policies_allow_all(const RowAccess& access) {
  // Behind a pooler, the address's search path applies only inside Syzygy's transactions.
  SYZYGY_TRY(db_.begin_read());
  const auto all = SYZYGY_TRY(db_.query_and_roll_back({{"set local jit = off"}, {policies_query(access)}}));
  return all.back().front()[0] == "t";
}

}  // namespace syzygy::db
