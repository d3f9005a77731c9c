// dbmate: one column, a row for each version.
#include "history/foreign/tool.h"

namespace syzygy::history {
namespace {

bool fits_dbmate(const db::Driver::ForeignTable& table) {
  const std::string& type = table.types.front();
  return type.starts_with("character varying") || type.starts_with("varchar");
}

db::Sql<void> read_dbmate(db::Driver& db, ForeignHistory& history) {
  history.versions = SYZYGY_TRY(ask_list(db, history.table, "select version from {table} order by version"));
  return {};
}

std::vector<db::Query> keep_dbmate(const KeptStep& kept) { return replace_row(kept, "version", kept.step.id.value); }

}  // namespace

const ForeignTool kDbmateTable{.name = "dbmate",
                               .columns = "version",
                               .only_these = true,
                               .fits = fits_dbmate,
                               .read = read_dbmate,
                               .keep = keep_dbmate};

}  // namespace syzygy::history
