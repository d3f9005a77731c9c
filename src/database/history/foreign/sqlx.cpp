// sqlx: a row for each version, with the SHA-384 of its file.
#include <algorithm>

#include "history/foreign/tool.h"
#include "history/ledger.h"
#include "migration/source/formats.h"

namespace syzygy::history {
namespace {

db::Sql<void> read_sqlx(db::Driver& db, ForeignHistory& history) {
  return read_versions(db, history, "select version from {table} where success order by version",
                       "select version from {table} where not success order by version");
}

bool knows_sqlx(const KnownStep& step) {
  return step.checksum.starts_with(migration::kSqlxSum) && is_number(step_key(step.id));
}

std::string sum_for_sqlx(const KeptStep& kept) {
  return kept.db.bytes(std::string_view(kept.step.checksum).substr(migration::kSqlxSum.size()));
}

std::vector<db::Query> keep_sqlx(const KeptStep& kept) {
  const std::string version = step_key(kept.step.id);
  std::string description = kept.step.name;
  std::ranges::replace(description, '_', ' ');
  return replace_row(
      kept, "version", version,
      {"insert into {table} (version, description, installed_on, success, checksum, execution_time) values ($1, "
       "$2, current_timestamp, true, " +
           sum_for_sqlx(kept) + ", " + kept.took_ms + " * 1000000)",
       {version, description}});
}

db::Query refresh_sqlx(const KeptStep& kept) {
  return {"update {table} set checksum = " + sum_for_sqlx(kept) + " where version = $1", {step_key(kept.step.id)}};
}

}  // namespace

const ForeignTool kSqlxTable{.name = "sqlx",
                             .columns = "installed_on version description success checksum execution_time",
                             .only_these = true,
                             .read = read_sqlx,
                             .keep = keep_sqlx,
                             .refresh = refresh_sqlx,
                             .knows = knows_sqlx,
                             .clears_mark = "`delete from _sqlx_migrations where not success`"};

}  // namespace syzygy::history
