#include "rows/tables.h"

#include "db/quote.h"
#include "migration/sql/analysis.h"
#include "migration/sql/clause_text.h"

namespace syzygy::rows {
namespace {

constexpr const char* kSchemaOfName = R"sql(
select nspname from pg_catalog.pg_class c join pg_catalog.pg_namespace n on n.oid = relnamespace
where relname = $1 and (nspname = $2 or pg_catalog.pg_table_is_visible(c.oid)) order by nspname <> $2)sql";

// Joins instead of to_regclass(), which fails for a schema that the role may not use.
constexpr const char* kRelationNamed = R"sql(
select c.oid, pg_catalog.format('%I.%I', nspname, relname), relname, relkind = 'p',
  relkind not in ('r', 'p', 'm') or relhasrules or
    exists (select from pg_catalog.pg_trigger where tgrelid = c.oid and not tgisinternal) or
    exists (select from pg_catalog.pg_inherits where c.oid in (inhrelid, inhparent)),
  exists (select from pg_catalog.pg_constraint where confrelid = c.oid and confdeltype in ('c', 'n', 'd')),
  coalesce(pg_catalog.pg_partition_root(c.oid)::pg_catalog.oid::pg_catalog.text,
           (select 'inheritance' from pg_catalog.pg_inherits where c.oid in (inhrelid, inhparent) limit 1))
from pg_catalog.pg_class c join pg_catalog.pg_namespace n on n.oid = relnamespace where nspname = $1 and relname = $2)sql";

constexpr const char* kColumnsOfTable = R"sql(
select attname, typname || coalesce(substring(pg_catalog.format_type(atttypid, atttypmod) from '\([-0-9,]+\)'), ''),
  attnotnull, attgenerated <> '',
  exists (select from pg_catalog.pg_depend left join pg_catalog.pg_index on indexrelid = objid
          where refclassid = 'pg_catalog.pg_class'::pg_catalog.regclass and refobjid = attrelid and refobjsubid = attnum
            and (indisunique or (select contype <> 'n' from pg_catalog.pg_constraint k
                                 where classid = k.tableoid and k.oid = objid))),
  exists (select from pg_catalog.pg_constraint
          where confrelid = attrelid and attnum = any (confkey) and confupdtype in ('c', 'n', 'd')),
  (select pg_catalog.array_position(conkey, attnum) from pg_catalog.pg_constraint
   where conrelid = attrelid and contype = 'p') as key_position
from pg_catalog.pg_attribute join pg_catalog.pg_type t on t.oid = atttypid
where attrelid = $1 and attnum > 0 and not attisdropped order by key_position)sql";

constexpr const char* kConstraintsOfTable = R"sql(
select conname, case when not convalidated then pg_catalog.pg_get_constraintdef(oid) end
from pg_catalog.pg_constraint where conrelid = $1)sql";

constexpr const char* kColumnsOfIndex = R"sql(
select attname from pg_catalog.pg_index join pg_catalog.pg_class c on c.oid = indexrelid
  join pg_catalog.pg_namespace n on n.oid = relnamespace
  cross join pg_catalog.unnest(indkey) with ordinality key (number, position)
  left join pg_catalog.pg_attribute on attrelid = indrelid and attnum = number
where relname = $2 and (nspname = $1 or ($1 = '' and pg_catalog.pg_table_is_visible(c.oid)))
  and indisvalid and position <= indnkeyatts order by position)sql";

// By name alone, because parsing a type that does not exist yet can fail.
constexpr const char* kDomainNamed = "select from pg_catalog.pg_type where typname = $1 and typtype = 'd'";
constexpr const char* kVolatileNamed = "select from pg_catalog.pg_proc where proname = $1 and provolatile = 'v'";

// From the output of pg_get_constraintdef(). CREATE TABLE also keeps a constraint that is NOT ENFORCED.
std::optional<Constraint> printed_constraint(const std::string& definition) {
  const migration::Analysis table =
      migration::analyze_statement(migration::Dialect::kPostgres, "CREATE TABLE t (" + definition + ")");
  const auto parts = migration::parts_of(table.actions.front());
  return parts.empty() ? std::nullopt : constraint_of(parts.front());
}

}  // namespace

db::Rows Tables::query(const char* sql, const std::vector<std::string>& params) {
  if (failure_) return {};
  // In a transaction, so that the session's settings also apply behind a pooler.
  auto done = database_.begin_read();
  auto rows = done ? database_.query(sql, params) : std::unexpected(done.error());
  database_.rollback();
  if (rows) return std::move(*rows);
  failure_ = std::move(rows.error());
  return {};
}

Tables::Slot Tables::load(const db::Row& relation) {
  auto table = std::make_unique<Table>(
      Table{relation[1], relation[2], relation[3] == "t", relation[4] == "t", relation[5] == "t", relation[6]});
  if (const auto changed = changed_families_.find(table->family); changed != changed_families_.end()) {
    table->changed_by = changed->second;
  }
  for (const db::Row& row : query(kColumnsOfTable, {relation[0]})) {
    table->columns[row[0]] = {
        db::quoted_identifier(row[0]), row[1], row[2] == "t", row[3] == "t", row[4] == "t", row[5] == "t"};
    if (!row[6].empty()) table->primary_key.push_back(row[0]);
  }
  for (const db::Row& row : query(kConstraintsOfTable, {relation[0]})) {
    if (row[1].empty()) {
      table->valid.insert(row[0]);
    } else if (auto constraint = printed_constraint(row[1])) {
      table->not_valid.emplace(row[0], std::move(*constraint));
    }
  }
  return table;
}

Tables::Slot& Tables::slot(const migration::ObjectName& name) {
  if (name.schema.empty() && !schemas_.contains(name.name)) {
    const db::Rows found = query(kSchemaOfName, {name.name, working_schema_});
    schemas_[name.name] = found.empty() ? working_schema_ : found[0][0];
  }
  const std::string& schema = name.schema.empty() ? schemas_[name.name] : name.schema;
  const auto [entry, added] = tables_.try_emplace({schema, name.name});
  if (!added) return entry->second;
  if (const db::Rows found = query(kRelationNamed, {schema, name.name}); !found.empty()) entry->second = load(found[0]);
  return entry->second;
}

Table* Tables::find(const migration::ObjectName& name) { return slot(name).get(); }

Table& Tables::create(const migration::ObjectName& name) { return *(slot(name) = std::make_unique<Table>()); }

void Tables::drop(const migration::ObjectName& name, const std::string& where) {
  if (const Slot table = std::move(slot(name))) change_relatives(*table, where);
}

void Tables::change_relatives(const Table& table, const std::string& where) {
  if (table.family.empty()) return;
  changed_families_.try_emplace(table.family, where);
  for (const auto& [name, other] : tables_) {
    if (other != nullptr && other.get() != &table && other->family == table.family) other->changed_by = where;
  }
}

void Tables::rename(const migration::ObjectName& from, const migration::ObjectName& to) {
  Slot table = std::move(slot(from));
  if (table != nullptr) slot(to) = std::move(table);
}

std::optional<std::vector<std::string>> Tables::index_columns(const migration::ObjectName& index) {
  std::vector<std::string> columns;
  for (db::Row& row : query(kColumnsOfIndex, {index.schema, index.name})) columns.push_back(std::move(row[0]));
  if (columns.empty()) return std::nullopt;
  return columns;
}

bool Tables::is_domain(const std::string& type) {
  for (const std::string& name : migration::references_in(type).names) {
    if (!query(kDomainNamed, {name}).empty()) return true;
  }
  return false;
}

std::string Tables::volatile_among(const std::set<std::string>& functions) {
  for (const std::string& name : functions) {
    if (!query(kVolatileNamed, {name}).empty()) return name;
  }
  return "";
}

}  // namespace syzygy::rows
