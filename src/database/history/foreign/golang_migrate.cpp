// golang-migrate: one row with the highest version, which implies all lower ones.
#include "history/foreign.h"
#include "history/foreign/tool.h"

namespace syzygy::history {
namespace {

db::Sql<void> read_golang_migrate(db::Driver& db, ForeignHistory& history) {
  history.cumulative = true;
  const auto all = SYZYGY_TRY(ask_all(
      db, history.table, {"select version from {table} order by version", "select version from {table} where dirty"}));
  history.versions = first_column(all.front());
  history.dirty = !all.back().empty();
  return {};
}

std::vector<db::Query> keep_golang_migrate(const KeptStep& kept) {
  const ForeignVersion version = foreign_version(kept.directory, kept.applied);
  if (!version.possible) return {};
  std::vector<db::Query> queries{db::Query{"delete from {table}"}};
  if (version.version)
    queries.push_back({"insert into {table} (version, dirty) values ($1, false)", {*version.version}});
  return queries;
}

// Harbor adds a column of its own.
bool fits_golang_migrate(const db::Driver::ForeignTable& table) {
  return table.columns.size() == 2 || has_history_name(table);
}

}  // namespace

const ForeignTool kGolangMigrateTable{.name = "golang-migrate",
                                      .columns = "dirty version",
                                      .fits = fits_golang_migrate,
                                      .read = read_golang_migrate,
                                      .keep = keep_golang_migrate,
                                      .clears_mark = "its `force` command"};

}  // namespace syzygy::history
