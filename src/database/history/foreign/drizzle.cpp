// Drizzle: a row for each migration, with the SHA-256 of its file and the time of its journal entry.
#include "history/foreign/tool.h"
#include "migration/source/formats.h"

namespace syzygy::history {
namespace {

// Version 1.0 adds two columns.
bool fits_drizzle(const db::Driver::ForeignTable& table) {
  return has_history_name(table) && (table.columns.size() == 3 || table.name.contains("drizzle"));
}

db::Sql<void> read_drizzle(db::Driver& db, ForeignHistory& history) {
  const auto all = SYZYGY_TRY(ask_all(db, history.table, {"select created_at, hash from {table} order by created_at"}));
  for (const db::Row& row : all.front()) history.rows.push_back({row[0], row[1]});
  return {};
}

bool knows_drizzle(const KnownStep& step) { return step.checksum.starts_with(migration::kDrizzleSum); }

// The hash finds a migration whose time was edited in the journal, or that is read in another format.
RowKey key_in_drizzle(const KnownStep& step) {
  if (step.checksum.starts_with(migration::kPrismaSum)) return {"", step.checksum.substr(migration::kPrismaSum.size())};
  if (!knows_drizzle(step)) return {"", step.content};
  const std::string rest = step.checksum.substr(migration::kDrizzleSum.size());
  return {rest.substr(0, rest.find(':')), rest.substr(rest.find(':') + 1)};
}

std::vector<db::Query> keep_drizzle(const KeptStep& kept) {
  const auto [when, hash] = key_in_drizzle(kept.step);
  if (kept.up) return {db::Query{"insert into {table} (hash, created_at) values ($1, $2)", {hash, when}}};
  // Two entries can have one time, and an applied file can have been edited.
  return {
      db::Query{"delete from {table} where created_at = $1 and (hash = $2 or 1 = (select count(*) from {table} where "
                "created_at = $1))",
                {when, hash}}};
}

db::Query refresh_drizzle(const KeptStep& kept) {
  const auto [when, hash] = key_in_drizzle(kept.step);
  return {
      "update {table} set hash = $2 where created_at = $1 and 1 = (select count(*) from {table} where created_at = $1)",
      {when, hash}};
}

}  // namespace

const ForeignTool kDrizzleTable{.name = "Drizzle",
                                .columns = "hash id created_at",
                                .fits = fits_drizzle,
                                .read = read_drizzle,
                                .keep = keep_drizzle,
                                .refresh = refresh_drizzle,
                                .knows = knows_drizzle,
                                .key_of = key_in_drizzle,
                                .reverts = false};

}  // namespace syzygy::history
