// Prisma: a row for each attempt at a migration, named after its folder.
#include "base/sha256.h"
#include "history/foreign/tool.h"
#include "migration/source/formats.h"

namespace syzygy::migration {
namespace {

Sql<void> read_prisma(Driver& db, ForeignHistory& history) {
  return read_versions(
      db, history,
      "select migration_name from {table} where finished_at is not null and rolled_back_at is null order by "
      "migration_name",
      "select migration_name from {table} where finished_at is null and rolled_back_at is null order by "
      "migration_name");
}

bool knows_prisma(const KnownStep& step) { return step.checksum.starts_with(kPrismaSum); }

// Formatted as a UUID. Prisma only requires it to be unique.
std::string row_id(const KnownStep& step) {
  std::string id = sha256_hex(step.script + step.checksum).substr(0, 32);
  for (const std::size_t at : {8, 13, 18, 23}) id.insert(at, "-");
  return id;
}

Sql<void> keep_prisma(Driver& db, const KeptStep& kept) {
  const KnownStep& step = kept.step;
  if (!knows_prisma(step)) return {};  // the directory is not Prisma's any more
  if (auto gone = write(db, kept.table, "delete from {table} where migration_name = $1 and rolled_back_at is null",
                        {step.script});
      !gone || !kept.up) {
    return gone;
  }
  return write(
      db, kept.table,
      "insert into {table} (id, checksum, finished_at, migration_name, started_at, applied_steps_count) values "
      "($1, $2, current_timestamp, $3, current_timestamp, 1)",
      {row_id(step), step.checksum.substr(kPrismaSum.size()), step.script});
}

}  // namespace

const ForeignTool kPrismaTable{.name = "Prisma",
                               .columns = "migration_name rolled_back_at finished_at checksum applied_steps_count",
                               .read = read_prisma,
                               .keep = keep_prisma,
                               .knows = knows_prisma,
                               .clears_mark = "`prisma migrate resolve`"};

}  // namespace syzygy::migration
