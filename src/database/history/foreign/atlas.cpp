// Atlas: a row for each version, with how many of its statements were run.
#include "history/foreign/tool.h"

namespace syzygy::history {
namespace {

db::Sql<void> read_atlas(db::Driver& db, ForeignHistory& history) {
  // As in Atlas, only the last row can be partly applied, and not after `atlas migrate set`.
  const std::string half_done =
      "applied <> total and type <> 1 and (type & 4) = 0 and version = (select max(version) from {table} where version "
      "not like '.%')";
  history.versions =
      SYZYGY_TRY(ask_list(db, history.table,
                          "select version from {table} where type <> 1 and version not like '.%' and not (" +
                              half_done + ") order by version"));
  auto baseline =
      SYZYGY_TRY(ask_list(db, history.table, "select version from {table} where type = 1 order by version desc"));
  if (!baseline.empty()) history.baseline = baseline.front();
  auto unfinished = SYZYGY_TRY(ask_list(db, history.table, "select version from {table} where " + half_done));
  history.dirty = !unfinished.empty();
  if (history.dirty) history.dirty_version = unfinished.front();
  return {};
}

bool knows_atlas(const KnownStep& step) { return !step.checksum.empty() && !step.checksum.contains(':'); }

std::vector<db::Query> keep_atlas(const KeptStep& kept) {
  const KnownStep& step = kept.step;
  const std::string count = std::to_string(step.statements);
  return replace_row(
      kept, "version", step.id.value,
      {"insert into {table} (version, description, type, applied, total, executed_at, execution_time, hash, "
       "operator_version) values ($1, $2, 2, $3, $4, current_timestamp, " +
           kept.took_ms + " * 1000000, $5, 'Syzygy')",
       {step.id.value, step.name, count, count, step.checksum}});
}

db::Query refresh_atlas(const KeptStep& kept) {
  const std::string count = std::to_string(kept.step.statements);
  return {"update {table} set hash = $2, applied = $3, total = $4 where version = $1",
          {kept.step.id.value, kept.step.checksum, count, count}};
}

}  // namespace

const ForeignTool kAtlasTable{.name = "Atlas",
                              .columns = "total version type applied hash",
                              .read = read_atlas,
                              .keep = keep_atlas,
                              .refresh = refresh_atlas,
                              .knows = knows_atlas};

}  // namespace syzygy::history
