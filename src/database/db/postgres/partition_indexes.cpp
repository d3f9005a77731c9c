#include "db/postgres/partition_indexes.h"

#include <fmt/format.h>

#include "db/postgres/message.h"
#include "db/quote.h"

namespace syzygy::db {
namespace {

// $1: the table, $2: the index's name.
constexpr std::string_view kSchemaOfPartitioned = R"sql(
select t.relnamespace::pg_catalog.regnamespace::text from pg_catalog.pg_class t
where t.oid = pg_catalog.to_regclass($1) and t.relkind = 'p'
  and not exists (select from pg_catalog.pg_class where relname = $2 and relnamespace = t.relnamespace))sql";

// A row for each index that no parent has taken: its table, itself, and its definition without those two names.
constexpr std::string_view kUnattachedIndexes = R"sql(
select indrelid, indexrelid, indisvalid, indisunique::text || pg_catalog.substr(pg_catalog.pg_get_indexdef(indexrelid),
    pg_catalog.length(pg_catalog.format('CREATE %sINDEX %I ON %s.%I ', case when indisunique then 'UNIQUE ' end, i.relname,
      t.relnamespace::pg_catalog.regnamespace, t.relname))) as definition
from pg_catalog.pg_index join pg_catalog.pg_class i on i.oid = indexrelid join pg_catalog.pg_class t on t.oid = indrelid
where not i.relispartition)sql";

// Only the server can say how it spells a definition, so the index is built on an empty table, and both are discarded.
constexpr std::string_view kSpellDefinition = R"sql(
declare
  spelled text;
begin
  begin
    execute {create_table};
    execute {create_index};
    select definition into spelled from ({indexes} and indrelid = {probe}::pg_catalog.regclass) found;
    raise sqlstate 'SZ0IX';
  exception when sqlstate 'SZ0IX' then
    perform pg_catalog.set_config('syzygy.index_definition', spelled, true);
  end;
end)sql";

// $1: the table.
constexpr std::string_view kPartitions = R"sql(
select relid::text, found.indexrelid::pg_catalog.regclass::text, found.indisvalid
from pg_catalog.pg_partition_tree($1::pg_catalog.regclass) join pg_catalog.pg_class leaf on leaf.oid = relid
left join lateral (select * from ({indexes} and indrelid = relid) own
                   where definition = pg_catalog.current_setting('syzygy.index_definition')
                   order by indisvalid, indexrelid limit 1) found on true
where leaf.relkind = 'r' and pg_catalog.pg_relation_size(relid) > 0
order by leaf.oid)sql";

}  // namespace

Sql<std::vector<PartitionIndex>> read_partition_indexes(Connection& db, const migration::Action& create) {
  const auto& index = create.get<migration::op::CreateIndex>();
  const std::string table = quoted_name(create.on);
  const Rows schema = SYZYGY_TRY(db.query(kSchemaOfPartitioned, {table, create.object.name}));
  if (schema.empty() || !index.body) return std::vector<PartitionIndex>{};
  const auto statement = [&, body = *index.body](std::string_view how, std::string_view on) {
    const bool is_unique = index.kind == migration::ConstraintKind::kUnique;
    return fmt::format("CREATE {}INDEX {}ON {} {}", is_unique ? "UNIQUE " : "", how, on, body);
  };
  const std::string probe = schema.front()[0] + ".syzygy_index_probe";
  const std::string spell = fmt::format(
      kSpellDefinition, fmt::arg("create_table", quoted_literal("CREATE TABLE " + probe + " (LIKE " + table + ")")),
      fmt::arg("create_index", quoted_literal(statement("", probe))), fmt::arg("indexes", kUnattachedIndexes),
      fmt::arg("probe", quoted_literal(probe)));
  SYZYGY_TRY(db.prepare_outside(Duration{0}));
  const auto all = SYZYGY_TRY(db.query_all(
      {{as_do_block(spell)}, {fmt::format(kPartitions, fmt::arg("indexes", kUnattachedIndexes)), {table}}}));
  std::vector<PartitionIndex> parts;
  for (const Row& row : all.back()) {
    parts.push_back({.partition = row[0],
                     .build = statement("CONCURRENTLY ", row[0]),
                     .drop = row[1].empty() ? "" : "DROP INDEX CONCURRENTLY IF EXISTS " + row[1],
                     .is_valid = row[2] == "t"});
  }
  return parts;
}

}  // namespace syzygy::db
