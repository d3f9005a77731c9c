#include "workload/catalog.h"

#include <string>
#include <utility>

namespace syzygy::workload {
namespace {

// Objects with an OID below 16384 belong to the system.
constexpr const char* kColumnsQuery = R"(select c.relname, a.attname from pg_catalog.pg_class c
left join pg_catalog.pg_attribute a on a.attrelid = c.oid and not a.attisdropped and not c.relispartition
where c.oid >= 16384 and c.relkind in ('r', 'p', 'v', 'm', 'f', 'S'))";

// Unlike pg_get_viewdef(), pg_depend takes no locks.
constexpr const char* kBoundQuery = R"(select v.relname, p.proname, coalesce(c.relname, t.typname), a.attname, f.proname
from pg_catalog.pg_depend d
left join pg_catalog.pg_rewrite r on d.classid = r.tableoid and d.objid = r.oid and r.rulename = '_RETURN'
left join pg_catalog.pg_class v on v.oid = r.ev_class
left join pg_catalog.pg_proc p on d.classid = p.tableoid and d.objid = p.oid
left join pg_catalog.pg_class c on d.refclassid = c.tableoid and d.refobjid = c.oid
left join pg_catalog.pg_attribute a on a.attrelid = c.oid and a.attnum = d.refobjsubid
left join pg_catalog.pg_type t on d.refclassid = t.tableoid and d.refobjid = t.oid
left join pg_catalog.pg_proc f on d.refclassid = f.tableoid and d.refobjid = f.oid
where d.deptype = 'n' and d.objid >= 16384 and coalesce(v.oid, p.oid) is not null)";

// The bodies of extensions' functions do not know the application's tables.
constexpr const char* kBodiesQuery = R"(select p.proname, pg_catalog.string_agg(p.prosrc, pg_catalog.chr(10) || ';'),
  pg_catalog.count(*) > 1
from pg_catalog.pg_proc p where p.oid >= 16384 and not exists
  (select from pg_catalog.pg_depend d where d.classid = p.tableoid and d.objid = p.oid and d.deptype = 'e')
group by p.proname)";

// The copies of a trigger on partitions are left out, because they are dropped with it.
constexpr const char* kTriggersQuery = R"(select t.tgname, c.relname, p.proname from pg_catalog.pg_trigger t
join pg_catalog.pg_class c on c.oid = t.tgrelid join pg_catalog.pg_proc p on p.oid = t.tgfoid
where not t.tgisinternal and t.tgparentid = 0 and t.tgenabled <> 'D')";

constexpr const char* kMembersQuery = R"(select case when n.oid is null then 'extension' else 'schema' end,
  coalesce(n.nspname, e.extname), p.oid is not null, coalesce(c.relname, t.typname, p.proname)
from pg_catalog.pg_depend d
left join pg_catalog.pg_namespace n on d.refclassid = n.tableoid and d.refobjid = n.oid
left join pg_catalog.pg_extension e on d.refclassid = e.tableoid and d.refobjid = e.oid and d.deptype = 'e'
left join pg_catalog.pg_class c on d.classid = c.tableoid and d.objid = c.oid
left join pg_catalog.pg_type t on d.classid = t.tableoid and d.objid = t.oid
left join pg_catalog.pg_proc p on d.classid = p.tableoid and d.objid = p.oid
where d.objid >= 16384 and coalesce(n.oid, e.oid) is not null and coalesce(c.oid, t.oid, p.oid) is not null
union all select 'table', parent.relname, false, child.relname from pg_catalog.pg_inherits i
join pg_catalog.pg_class parent on parent.oid = i.inhparent join pg_catalog.pg_class child on child.oid = i.inhrelid
where child.relkind in ('r', 'p', 'f'))";

// Since PostgreSQL 15, the dependencies of a generated column are those of its row in pg_attrdef. An array counts as
// its element type.
constexpr const char* kDerivedQuery = R"(select coalesce(c.relname, own.typname), a.attname, d.deptype = 'a',
  coalesce(element.typname, t.typname), input.attname, f.proname, n.nspname
from pg_catalog.pg_depend d
left join pg_catalog.pg_attrdef def on d.classid = def.tableoid and d.objid = def.oid
left join pg_catalog.pg_class c on c.oid = coalesce(def.adrelid, d.objid) and (def.oid is not null or d.objsubid > 0)
left join pg_catalog.pg_attribute a on a.attrelid = c.oid and a.attnum = coalesce(def.adnum, d.objsubid)
  and (def.oid is null or a.attgenerated <> '')
left join pg_catalog.pg_type own on d.classid = own.tableoid and d.objid = own.oid and own.typtype in ('d', 'r', 'm')
left join pg_catalog.pg_type t on d.refclassid = t.tableoid and d.refobjid = t.oid
left join pg_catalog.pg_type element on element.oid = t.typelem and element.typarray = t.oid
left join pg_catalog.pg_attribute input on d.refclassid = c.tableoid and input.attrelid = d.refobjid
  and input.attnum = d.refobjsubid and input.attrelid = c.oid and input.attnum <> a.attnum
left join pg_catalog.pg_proc f on d.refclassid = f.tableoid and d.refobjid = f.oid
left join pg_catalog.pg_collation l on d.refclassid = l.tableoid and d.refobjid = l.oid
left join pg_catalog.pg_namespace n on n.oid = l.collnamespace
where d.objid >= 16384 and d.refobjid >= 16384 and coalesce(a.attrelid, own.oid) is not null
  and coalesce(t.oid, input.attrelid, f.oid, n.oid) is not null)";

ObjectCatalog::Derived derived_of(const db::Row& row) {
  using Link = ObjectCatalog::Derived::Link;
  const Link link = row[2] == "t" ? Link::kAutomatic : row[3].empty() ? Link::kCascade : Link::kType;
  Mentions source;
  if (!row[3].empty() || !row[4].empty()) {  // a whole value of a type, or another column of the same table
    const std::string relation = row[3].empty() ? row[0] : row[3];
    source.relations.insert(relation);
    source.columns.insert({relation, row[4]});
  }
  if (!row[5].empty()) source.routines.insert(row[5]);
  if (!row[6].empty()) source.schemas.insert(row[6]);
  return {row[0], row[1], link, std::move(source)};
}

}  // namespace

Result<ObjectCatalog> read_object_catalog(db::Driver& db) {
  const auto results = db.query_all(
      {{kColumnsQuery}, {kBoundQuery}, {kBodiesQuery}, {kTriggersQuery}, {kMembersQuery}, {kDerivedQuery}});
  if (!results) return std::unexpected(db::to_error(results.error(), db, "read the catalog"));
  ObjectCatalog catalog;
  for (const db::Row& row : (*results)[0]) {
    auto& columns = catalog.columns[row[0]];
    if (!row[1].empty()) columns.insert(row[1]);
  }
  for (const db::Row& row : (*results)[1]) {
    Mentions& mentions = row[0].empty() ? catalog.routines[row[1]].bound : catalog.views[row[0]];
    if (!row[2].empty()) mentions.relations.insert(row[2]);
    if (!row[3].empty()) mentions.columns.insert({row[2], row[3]});
    if (!row[4].empty()) mentions.routines.insert(row[4]);
  }
  for (const db::Row& row : (*results)[2]) {
    ObjectCatalog::Routine& routine = catalog.routines[row[0]];
    routine.body = words_of(row[1]);
    routine.overloaded = row[2] == "t";
  }
  for (const db::Row& row : (*results)[3]) catalog.triggers.push_back({row[0], row[1], row[2]});
  for (const db::Row& row : (*results)[4]) {
    const NameKind container = row[0] == "schema"      ? NameKind::kSchema
                               : row[0] == "extension" ? NameKind::kExtension
                                                       : NameKind::kRelation;
    catalog.members.push_back({container, row[1], row[2] == "t" ? NameKind::kRoutine : NameKind::kRelation, row[3]});
  }
  for (const db::Row& row : (*results)[5]) catalog.derived.push_back(derived_of(row));
  return catalog;
}

}  // namespace syzygy::workload
