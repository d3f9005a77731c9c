#include "rows/tables.h"

#include "db/quote.h"
#include "migration/sql/editing/clause_text.h"
#include "rows/constraints.h"

namespace syzygy::rows {
namespace {

using migration::ObjectKind;
using migration::ObjectName;

constexpr const char* kSchemaOfName = R"sql(
select nspname from pg_catalog.pg_class c join pg_catalog.pg_namespace n on n.oid = relnamespace
where relname = $1 and (nspname = $2 or pg_catalog.pg_table_is_visible(c.oid)) order by nspname <> $2)sql";

// Joins instead of to_regclass(), which fails for a schema that the role may not use.
constexpr const char* kRelationNamed = R"sql(
select c.oid, pg_catalog.format('%I.%I', nspname, relname), relname, relkind = 'p',
  relkind not in ('r', 'p', 'm') or relhasrules or
    exists (select from pg_catalog.pg_trigger where tgrelid = c.oid and not tgisinternal
              and tgname !~ '^~syzygy_keep_') or
    exists (select from pg_catalog.pg_inherits where c.oid in (inhrelid, inhparent)),
  exists (select from pg_catalog.pg_constraint where confrelid = c.oid and confdeltype in ('c', 'n', 'd')),
  coalesce(pg_catalog.pg_partition_root(c.oid)::pg_catalog.oid::pg_catalog.text,
           (select 'inheritance' from pg_catalog.pg_inherits where c.oid in (inhrelid, inhparent) limit 1))
from pg_catalog.pg_class c join pg_catalog.pg_namespace n on n.oid = relnamespace where nspname = $1 and relname = $2)sql";

constexpr const char* kColumnsOfTable = R"sql(
select attname, typname || coalesce(substring(pg_catalog.format_type(atttypid, atttypmod) from '\([-0-9,]+\)'), ''),
  attnotnull, attgenerated <> '',
  exists (select from pg_catalog.pg_constraint
          where confrelid = attrelid and attnum = any (confkey) and confupdtype in ('c', 'n', 'd'))
from pg_catalog.pg_attribute join pg_catalog.pg_type t on t.oid = atttypid
where attrelid = $1 and attnum > 0 and not attisdropped)sql";

// A row for each column of each constraint.
constexpr const char* kConstraintsOfTable = R"sql(
select conname, contype, attname, case when not convalidated then pg_catalog.pg_get_constraintdef(k.oid) end
from pg_catalog.pg_constraint k left join pg_catalog.pg_attribute on attrelid = conrelid and attnum = any (conkey)
where conrelid = $1 order by pg_catalog.array_position(conkey, attnum))sql";

// A row for each key of each index, and then for each other column that it uses.
constexpr const char* kIndexesOfTable = R"sql(
select relname, indisunique, attname, position <= indnkeyatts
from pg_catalog.pg_index join pg_catalog.pg_class c on c.oid = indexrelid
  cross join pg_catalog.unnest(indkey::int2[] || array(
    select refobjsubid::int2 from pg_catalog.pg_depend
    where classid = 'pg_catalog.pg_class'::pg_catalog.regclass
      and objid = indexrelid and refobjid = indrelid and refobjsubid <> all (indkey)))
    with ordinality key (number, position)
  left join pg_catalog.pg_attribute on attrelid = indrelid and attnum = number
where indrelid = $1 and indisvalid order by position)sql";

constexpr const char* kTableOfIndex = R"sql(
select t.relname from pg_catalog.pg_index join pg_catalog.pg_class t on t.oid = indrelid
  join pg_catalog.pg_class c on c.oid = indexrelid join pg_catalog.pg_namespace n on n.oid = c.relnamespace
where nspname = $1 and c.relname = $2)sql";

// By name alone, because parsing a type that does not exist yet can fail.
constexpr const char* kDomainNamed = "select from pg_catalog.pg_type where typname = $1 and typtype = 'd'";
constexpr const char* kVolatileNamed = "select from pg_catalog.pg_proc where proname = $1 and provolatile = 'v'";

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

// `definition` is from pg_get_constraintdef(). CREATE TABLE also keeps a constraint that is NOT ENFORCED.
void Tables::add_unvalidated(const ObjectName& table, const std::string& name, const std::string& definition) {
  const migration::Analysis created =
      migration::analyze_statement(migration::Dialect::kPostgres, "CREATE TABLE t (" + definition + ")");
  for (migration::Action part : migration::parts_of(created.actions.front())) {
    auto* const added = part.as<migration::op::AddConstraint>();
    if (added == nullptr || !constraint_of(part)) continue;
    added->not_valid = true;
    part.object = table;
    part.part = name;
    part.other = qualified(part.other);
    schema_.apply(part);
  }
}

Tables::Slot Tables::load(const ObjectName& name, const db::Row& relation) {
  auto table = std::make_unique<Table>(
      Table{name, relation[1], relation[2], relation[3] == "t", relation[4] == "t", relation[5] == "t", relation[6]});
  if (const auto changed = changed_families_.find(table->family); changed != changed_families_.end()) {
    table->changed_by = changed->second;
  }
  migration::KnownTable known{.name = name};
  for (const db::Row& row : query(kColumnsOfTable, {relation[0]})) {
    table->columns[row[0]] = {db::quoted_identifier(row[0]), row[4] == "t"};
    known.add(
        migration::KnownColumn{.name = row[0], .type = row[1], .not_null = row[2] == "t", .generated = row[3] == "t"});
  }
  std::map<std::string, migration::KnownConstraint> valid;
  std::map<std::string, std::string> unvalidated;
  for (const db::Row& row : query(kConstraintsOfTable, {relation[0]})) {
    if (!row[3].empty()) {
      unvalidated[row[0]] = row[3];
      continue;
    }
    valid[row[0]].name = row[0];
    valid[row[0]].kind = migration::constraint_kind_of(row[1].front());
    if (row[1] != "n") valid[row[0]].columns.push_back(row[2]);  // NOT NULL is a property of its column
  }
  for (auto& [its_name, constraint] : valid) known.add(std::move(constraint));
  schema_.add(std::move(known));
  for (const auto& [its_name, definition] : unvalidated) add_unvalidated(name, its_name, definition);
  std::map<std::string, migration::KnownIndex> indexes;
  for (const db::Row& row : query(kIndexesOfTable, {relation[0]})) {
    migration::KnownIndex& index = indexes[row[0]];
    index.name = {ObjectKind::kIndex, name.schema, row[0]};
    index.table = name;
    index.unique = row[1] == "t";
    (row[3] == "t" ? index.columns : index.computed_from).push_back(row[2]);
  }
  for (auto& [its_name, index] : indexes) schema_.add(std::move(index));
  return table;
}

ObjectName Tables::qualified(ObjectName name) {
  if (name.name.empty() || !name.schema.empty()) return name;
  if (!schemas_.contains(name.name)) {
    const db::Rows found = query(kSchemaOfName, {name.name, working_schema_});
    schemas_[name.name] = found.empty() ? working_schema_ : found[0][0];
  }
  name.schema = schemas_[name.name];
  return name;
}

Tables::Slot& Tables::slot(const ObjectName& name) {
  const ObjectName table = qualified({ObjectKind::kTable, name.schema, name.name});
  const auto [entry, added] = tables_.try_emplace(migration::key_of(table));
  if (!added) return entry->second;
  if (const db::Rows found = query(kRelationNamed, {table.schema, table.name}); !found.empty())
    entry->second = load(table, found[0]);
  return entry->second;
}

Table* Tables::find(const ObjectName& name) { return slot(name).get(); }

const migration::KnownIndex* Tables::find_index(const ObjectName& name) {
  const ObjectName index = qualified(name);
  if (indexes_read_.insert(migration::key_of(index)).second) {
    for (const db::Row& row : query(kTableOfIndex, {index.schema, index.name}))
      slot({ObjectKind::kTable, index.schema, row[0]});
  }
  return schema_.index(index);
}

void Tables::resolve(ObjectName& name) {
  if (name.name.empty() || !migration::is_relation(name.kind) || name.kind == ObjectKind::kSequence) return;
  name = qualified(name);
  if (name.kind == ObjectKind::kIndex) find_index(name);
  if (name.kind != ObjectKind::kIndex) slot(name);
}

void Tables::apply(migration::Action action) {
  namespace op = migration::op;
  const bool creates = action.is<op::Create>();
  if (!creates && action.is<op::Session, op::Query, op::Adjust, op::Rights, op::Reindex, op::Maintenance>()) return;
  resolve(action.on);
  resolve(action.other);
  if (action.is<op::CreateIndex>()) {
    action.object.schema = action.on.schema;
  } else {
    resolve(action.object);
    if (!creates && !schema_.exists(action.object)) return;  // it is skipped by IF EXISTS, or fails
  }
  // An index is in its table's schema, which need not be the working one.
  if (action.object.kind == ObjectKind::kIndex) schemas_[migration::name_after(action).name] = action.object.schema;
  if (auto* const whole = action.as<op::Parts>(); whole != nullptr && action.object.kind == ObjectKind::kTable) {
    for (migration::Action& part : whole->parts) {
      part.object = action.object;
      part.other = qualified(part.other);
    }
  }
  if (action.is<op::AddConstraint>() && !action.part.empty()) {
    // An earlier one of that name may have been dropped indirectly, as by CASCADE.
    migration::Action drop(op::DropConstraint{}, action.object);
    drop.part = action.part;
    if (schema_.constraint(action.object, action.part) != nullptr) schema_.apply(drop);
  }
  schema_.apply(action);
}

Table& Tables::create(const ObjectName& name) {
  return *(slot(name) = std::make_unique<Table>(Table{qualified(name)}));
}

void Tables::drop(const ObjectName& name, const std::string& where) {
  if (const Slot table = std::move(slot(name))) change_relatives(*table, where);
}

void Tables::change_relatives(const Table& table, const std::string& where) {
  if (table.family.empty()) return;
  changed_families_.try_emplace(table.family, where);
  for (const auto& [name, other] : tables_) {
    if (other != nullptr && other.get() != &table && other->family == table.family) other->changed_by = where;
  }
}

void Tables::rename(const migration::Action& action) {
  Slot table = std::move(slot(action.object));
  if (table == nullptr) return;
  const ObjectName after = migration::name_after(action);
  table->name.name = after.name;
  if (!after.schema.empty()) table->name.schema = after.schema;
  if (after.schema.empty()) schemas_[after.name] = table->name.schema;
  Slot& renamed = slot(table->name);
  renamed = std::move(table);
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
