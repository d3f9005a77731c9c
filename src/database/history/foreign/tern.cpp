// tern: one row with the number of the last migration (0 for none), which implies all lower ones.
#include "history/foreign.h"
#include "history/foreign/tool.h"

namespace syzygy::history {
namespace {

bool fits_tern(const db::Driver::ForeignTable& table) { return table.types.front() == "integer"; }

db::Sql<void> read_tern(db::Driver& db, ForeignHistory& history) {
  history.cumulative = true;
  return read_versions(db, history, "select version from {table} where version > 0 order by version");
}

std::vector<db::Query> keep_tern(const KeptStep& kept) {
  const ForeignVersion version = foreign_version(kept.directory, kept.applied);
  if (!version.possible) return {};
  return {db::Query{"update {table} set version = $1", {version.version.value_or("0")}}};
}

}  // namespace

const ForeignTool kTernTable{
    .name = "tern", .columns = "version", .only_these = true, .fits = fits_tern, .read = read_tern, .keep = keep_tern};

}  // namespace syzygy::history
