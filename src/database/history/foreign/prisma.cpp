// Prisma: a row for each attempt at a migration, named after its folder.
#include "base/sha256.h"
#include "history/foreign/tool.h"
#include "migration/source/formats.h"

namespace syzygy::history {
namespace {

db::Sql<void> read_prisma(db::Driver& db, ForeignHistory& history) {
  const auto failed = SYZYGY_TRY(
      ask_list(db, history.table,
               "select migration_name from {table} where finished_at is null and rolled_back_at is null order by "
               "migration_name"));
  history.dirty = !failed.empty();
  if (history.dirty) history.dirty_version = failed.front();
  return read_names(
      db, history,
      "select distinct migration_name from {table} where finished_at is not null and rolled_back_at is null order by "
      "migration_name");
}

bool knows_prisma(const KnownStep& step) { return step.checksum.starts_with(migration::kPrismaSum); }

// Formatted as a UUID. Prisma only requires it to be unique.
std::string row_id(const KnownStep& step) {
  std::string id = sha256_hex(step.script + step.checksum).substr(0, 32);
  for (const std::size_t at : {8, 13, 18, 23}) id.insert(at, "-");
  return id;
}

std::vector<db::Query> keep_prisma(const KeptStep& kept) {
  const KnownStep& step = kept.step;
  return replace_row(
      kept, "rolled_back_at is null and migration_name", step.script,
      {"insert into {table} (id, checksum, finished_at, migration_name, started_at, applied_steps_count) values "
       "($1, $2, current_timestamp, $3, current_timestamp, 1)",
       {row_id(step), step.checksum.substr(migration::kPrismaSum.size()), step.script}});
}

db::Query refresh_prisma(const KeptStep& kept) {
  return {"update {table} set checksum = $2 where rolled_back_at is null and migration_name = $1",
          {kept.step.script, kept.step.checksum.substr(migration::kPrismaSum.size())}};
}

}  // namespace

const ForeignTool kPrismaTable{.name = "Prisma",
                               .columns = "migration_name rolled_back_at finished_at checksum applied_steps_count",
                               .read = read_prisma,
                               .keep = keep_prisma,
                               .refresh = refresh_prisma,
                               .knows = knows_prisma,
                               .key_of = key_of_name,
                               .clears_mark = "`prisma migrate resolve`"};

}  // namespace syzygy::history
