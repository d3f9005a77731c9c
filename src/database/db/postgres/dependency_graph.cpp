#include "db/postgres/dependency_graph.h"

namespace syzygy::db {
namespace {

using GraphDefinition = migration::graph::Definition;
using migration::graph::lookup;

// The functions that print definitions lock the tables concerned, so these queries read pg_depend instead. Objects
// with an OID below 16384 belong to the system. The first column of the first four is an object's key in pg_depend.

// An array counts as its element type.
constexpr const char* kGraphEdges = R"(select array[d.classid, d.objid, d.objsubid::pg_catalog.oid],
  c.relname, a.attname, coalesce(element.typname, t.typname), p.proname, n.nspname, d.objsubid > 0 and d.deptype = 'a'
from pg_catalog.pg_depend d
left join pg_catalog.pg_class c on d.refclassid = c.tableoid and d.refobjid = c.oid
left join pg_catalog.pg_attribute a on a.attrelid = c.oid and a.attnum = d.refobjsubid
left join pg_catalog.pg_type t on d.refclassid = t.tableoid and d.refobjid = t.oid
left join pg_catalog.pg_type element on element.oid = t.typelem and element.typarray = t.oid
left join pg_catalog.pg_proc p on d.refclassid = p.tableoid and d.refobjid = p.oid
left join pg_catalog.pg_collation l on d.refclassid = l.tableoid and d.refobjid = l.oid
left join pg_catalog.pg_namespace n on n.oid = l.collnamespace
where d.objid >= 16384 and d.refobjid >= 16384 and coalesce(c.oid, t.oid, p.oid, n.oid) is not null
  and (d.deptype = 'n' or d.classid <> 'pg_catalog.pg_proc'::pg_catalog.regclass))";

// The inputs of a generated column are dependencies of its row in pg_attrdef, and before PostgreSQL 15 of the column.
constexpr const char* kGraphParts = R"(select array[r.tableoid, r.oid, 0],
  case when r.rulename = '_RETURN' then 'view' else 'rule' end, c.relname, nullif(r.rulename, '_RETURN'),
  c.relpersistence, r.ev_action::text like '%:varattno 0 %'
from pg_catalog.pg_rewrite r join pg_catalog.pg_class c on c.oid = r.ev_class where c.oid >= 16384
union all select distinct array[d.classid, d.objid, d.objsubid::pg_catalog.oid], case when c.relkind = 'c' then 'type'
  when a.attgenerated <> '' then 'generated' when def.oid is null then 'column' else 'default' end,
  c.relname, a.attname, c.relpersistence, false
from pg_catalog.pg_depend d left join pg_catalog.pg_attrdef def on d.classid = def.tableoid and d.objid = def.oid
join pg_catalog.pg_class c on c.oid = coalesce(def.adrelid, d.objid)
join pg_catalog.pg_attribute a on a.attrelid = c.oid and a.attnum = coalesce(def.adnum, d.objsubid)
where d.objid >= 16384 and d.refobjid >= 16384 and (def.oid is null or a.attgenerated <> '' or not c.relispartition)
union all select array[tableoid, oid, 0], 'type', typname, null, null, false
from pg_catalog.pg_type where oid >= 16384 and typtype in ('d', 'r', 'm')
union all select array[k.tableoid, k.oid, 0], case when c.oid is null then 'domain check' else 'constraint' end,
  coalesce(c.relname, t.typname), null, c.relpersistence, false
from pg_catalog.pg_constraint k left join pg_catalog.pg_class c on c.oid = k.conrelid
left join pg_catalog.pg_type t on t.oid = k.contypid where k.oid >= 16384 and k.contype = 'c'
union all select null, 'constraint', c.relname, i.relname, c.relpersistence, false
from pg_catalog.pg_index x join pg_catalog.pg_class i on i.oid = x.indexrelid
join pg_catalog.pg_class c on c.oid = x.indrelid where c.oid >= 16384 and x.indisunique)";

// A body in standard SQL is not stored as text. Its dependencies do not say what it writes, if it is volatile.
constexpr const char* kGraphRoutines = R"(select array[p.tableoid, p.oid, 0], p.proname, p.prosrc,
  case when p.prosrc <> '' or p.provolatile <> 'v' then l.lanname end,
  exists (select from pg_catalog.pg_depend d where d.classid = p.tableoid and d.objid = p.oid and d.deptype in ('e', 'i')),
  p.prorettype = 'pg_catalog.trigger'::pg_catalog.regtype
from pg_catalog.pg_proc p join pg_catalog.pg_language l on l.oid = p.prolang where p.oid >= 16384)";

constexpr const char* kGraphTriggers = R"(select array[t.tableoid, t.oid, 0], c.relname, t.tgname, c.relpersistence,
  p.proname, pg_catalog.replace(pg_catalog.encode(t.tgargs, 'escape'), E'\\000', ' '),
  t.tgtype & 4 > 0, t.tgtype & 16 > 0, t.tgtype & 40 > 0, t.tgenabled = 'D' or
  exists (select from pg_catalog.pg_depend d where d.classid = t.tableoid and d.objid = t.oid and d.deptype = 'P')
from pg_catalog.pg_trigger t join pg_catalog.pg_class c on c.oid = t.tgrelid
join pg_catalog.pg_proc p on p.oid = t.tgfoid where not t.tgisinternal and t.tgname !~ '^~syzygy_keep_'
order by t.tgname)";

constexpr const char* kGraphKeys = R"(select k.oid, c.relname, parent.relname, a.attname, referenced.attname,
  k.confdeltype, k.confupdtype
from pg_catalog.pg_constraint k join pg_catalog.pg_class c on c.oid = k.conrelid and c.relpersistence <> 't'
join pg_catalog.pg_class parent on parent.oid = k.confrelid
join pg_catalog.pg_attribute a on a.attrelid = c.oid and a.attnum = any (k.conkey)
join pg_catalog.pg_attribute referenced on referenced.attrelid = parent.oid and referenced.attnum = any (k.confkey))";

constexpr const char* kGraphMembers = R"(select case when n.oid is null then 'extension' else 'schema' end,
  coalesce(n.nspname, e.extname), coalesce(c.relname, t.typname, p.proname), p.oid is not null, c.relpersistence
from pg_catalog.pg_depend d
left join pg_catalog.pg_namespace n on d.refclassid = n.tableoid and d.refobjid = n.oid
left join pg_catalog.pg_extension e on d.refclassid = e.tableoid and d.refobjid = e.oid and d.deptype = 'e'
left join pg_catalog.pg_class c on d.classid = c.tableoid and d.objid = c.oid
left join pg_catalog.pg_type t on d.classid = t.tableoid and d.objid = t.oid
left join pg_catalog.pg_proc p on d.classid = p.tableoid and d.objid = p.oid
where d.objid >= 16384 and coalesce(n.oid, e.oid) is not null and coalesce(c.oid, t.oid, p.oid) is not null
union all select 'table', parent.relname, child.relname, false, child.relpersistence from pg_catalog.pg_inherits i
join pg_catalog.pg_class parent on parent.oid = i.inhparent join pg_catalog.pg_class child on child.oid = i.inhrelid
where child.relkind in ('r', 'p', 'f'))";

constexpr const char* kGraphColumns = R"(select c.relname, a.attname from pg_catalog.pg_class c
left join pg_catalog.pg_attribute a on a.attrelid = c.oid and not a.attisdropped and not c.relispartition
where c.oid >= 16384 and c.relkind in ('r', 'p', 'v', 'm', 'f', 'S'))";

void read_edge(const Row& row, GraphDefinition& from) {
  if (!row[1].empty()) from.bound.relations.insert(row[1]);
  if (!row[2].empty()) from.bound.columns.insert({row[1], row[2]});
  if (!row[3].empty()) from.bound.types.insert(row[3]);
  if (!row[4].empty()) from.bound.routines.insert(row[4]);
  if (!row[5].empty()) from.bound.schemas.insert(row[5]);
  if (row[6] == "t") from.drops_with_inputs = true;
}

GraphDefinition read_part(const Row& row, GraphDefinition part) {
  using enum GraphDefinition::Kind;
  static const std::map<std::string, GraphDefinition::Kind> kKinds = {{"view", kView},
                                                                      {"rule", kRule},
                                                                      {"type", kType},
                                                                      {"domain check", kDomainCheck},
                                                                      {"column", kColumn},
                                                                      {"default", kDefault},
                                                                      {"generated", kGeneratedColumn},
                                                                      {"constraint", kConstraint}};
  part.kind = kKinds.at(row[1]);
  part.name = row[3];
  part.temporary = row[4] == "t";
  part.whole_row = row[5] == "t";
  return part;
}

GraphDefinition read_routine(const Row& row, GraphDefinition routine) {
  routine.kind = GraphDefinition::Kind::kRoutine;
  routine.body = row[2];
  routine.language = row[3];
  routine.from_extension = row[4] == "t";
  routine.returns_trigger = row[5] == "t";
  return routine;
}

GraphDefinition read_trigger(const Row& row, GraphDefinition trigger) {
  trigger.kind = GraphDefinition::Kind::kTrigger;
  trigger.name = row[2];
  trigger.temporary = row[3] == "t";
  trigger.function = row[4];
  trigger.text = row[5];
  trigger.fires_on = {row[6] == "t", row[7] == "t", row[8] == "t"};
  trigger.secondary = row[9] == "t";
  return trigger;
}

// A key has a row for each combination of a column and a referenced column.
void read_keys(const Rows& rows, migration::DependencyGraph& graph) {
  using enum migration::graph::ForeignKey::Effect;
  const auto effect = [](const std::string& action, auto cascade) {
    return action == "c" ? cascade : action == "n" || action == "d" ? kSets : kNone;
  };
  std::map<std::string, migration::graph::ForeignKey> keys;
  for (const Row& row : rows) {
    const migration::graph::ForeignKey first{row[1], row[2], {}, {}, effect(row[5], kDeletes), effect(row[6], kSets)};
    migration::graph::ForeignKey& key = keys.try_emplace(row[0], first).first->second;
    key.columns.insert(row[3]);
    key.referenced.insert(row[4]);
  }
  for (const auto& [oid, key] : keys) graph.add(key);
}

void read_member(const Row& row, migration::DependencyGraph& graph) {
  if (row[0] == "table") {
    graph.children[row[1]].insert(row[2]);
    if (row[4] != "t") graph.relate(row[2], row[1]);
  } else {
    migration::graph::Uses& members = (row[0] == "schema" ? graph.schemas : graph.extensions)[row[1]];
    (row[3] == "t" ? members.routines : members.relations).insert(row[2]);
  }
}

}  // namespace

Sql<migration::DependencyGraph> read_dependency_graph(Connection& db) {
  const auto results = SYZYGY_TRY(db.query_all({{kGraphEdges},
                                                {kGraphParts},
                                                {kGraphRoutines},
                                                {kGraphTriggers},
                                                {kGraphKeys},
                                                {kGraphMembers},
                                                {kGraphColumns}}));
  std::map<std::string, GraphDefinition> bound;  // by key, with only what its edges say
  for (const Row& row : results[0]) read_edge(row, bound[row[0]]);
  migration::DependencyGraph graph(migration::Dialect::kPostgres);
  for (const Row& row : results[1]) graph.add(row[2], read_part(row, lookup(bound, row[0])));
  for (const Row& row : results[2]) graph.add(row[1], read_routine(row, lookup(bound, row[0])));
  for (const Row& row : results[3]) graph.add(row[1], read_trigger(row, lookup(bound, row[0])));
  read_keys(results[4], graph);
  for (const Row& row : results[5]) read_member(row, graph);
  for (const Row& row : results[6]) {
    std::set<std::string>& columns = graph.columns[row[0]];
    if (!row[1].empty()) columns.insert(row[1]);
  }
  return graph;
}

}  // namespace syzygy::db
