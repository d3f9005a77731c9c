#include "db/postgres/dependents.h"

#include <fmt/format.h>

#include <string_view>

#include "db/quote.h"

namespace syzygy::db {
namespace {

// A view depends on nothing itself, but owns a rule that does. A trigger, default, constraint, policy or index belongs
// to its table by an automatic dependency. The array and OFFSET 0 make the planner use indexes,
// whatever it estimates.
constexpr std::string_view kDependents = R"(with recursive affected (class, id, part) as ({}
  union select more.* from affected a cross join lateral (
    select classid, objid, objsubid from pg_catalog.pg_depend
      where refclassid = a.class and refobjid = a.id and a.part in (0, refobjsubid)
    union all select refclassid, refobjid, 0 from pg_catalog.pg_depend
      where classid = a.class and objid = a.id and deptype = 'i') more)
select oid from pg_catalog.pg_class where relkind in ('r', 'p', 'v', 'm', 'f', 'S') and oid = any (array(
  select id from affected where class = 'pg_catalog.pg_class'::pg_catalog.regclass
  union select refobjid from affected cross join lateral (
    select refobjid from pg_catalog.pg_depend where classid = class and objid = id
      and deptype = 'a' and refclassid = 'pg_catalog.pg_class'::pg_catalog.regclass offset 0) owner)))";

// Selects the class, OID and column number of the object. A function stands for all of its name, and a role for the
// relations that it owns.
std::string object_query(const migration::TableLock& lock) {
  const std::string name = quoted_literal(quoted_name(lock.table));
  const auto from = [](std::string_view catalog, const std::string& condition) {
    return fmt::format("select tableoid, oid, 0 from pg_catalog.{} where {}", catalog, condition);
  };
  const std::string last_part = fmt::format(
      "(select part from pg_catalog.unnest(pg_catalog.parse_ident({})) with ordinality p (part, n) "
      "order by n desc limit 1)::name",
      name);
  const migration::ObjectKind kind = lock.table.kind;
  if (kind == migration::ObjectKind::kFunction) return from("pg_proc", "proname = " + last_part);
  if (kind == migration::ObjectKind::kRole) {
    const std::string role = lock.table.name.empty() ? "current_user" : quoted_literal(lock.table.name);
    return from("pg_class", "relowner = (select oid from pg_catalog.pg_roles where rolname = " + role + ")");
  }
  if (kind == migration::ObjectKind::kSchema) return from("pg_namespace", "nspname = " + last_part);
  if (kind == migration::ObjectKind::kExtension) return from("pg_extension", "extname = " + last_part);
  if (kind == migration::ObjectKind::kType || kind == migration::ObjectKind::kDomain) {
    return from("pg_type", "oid = pg_catalog.to_regtype(" + name + ")");
  }
  if (lock.part.empty()) return from("pg_class", "oid = pg_catalog.to_regclass(" + name + ")");
  return fmt::format(
      "select 'pg_catalog.pg_class'::pg_catalog.regclass::pg_catalog.oid, attrelid, attnum::int "
      "from pg_catalog.pg_attribute where attrelid = pg_catalog.to_regclass({}) and attname = {}",
      name, quoted_literal(lock.part));
}

}  // namespace

std::string dependents_query(const migration::TableLock& lock) { return fmt::format(kDependents, object_query(lock)); }

}  // namespace syzygy::db
