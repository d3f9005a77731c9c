// The tools that store only the version or name of each applied migration: Diesel, sql-migrate and node-pg-migrate.
#include <set>

#include "history/foreign/tool.h"
#include "history/ledger.h"

namespace syzygy::history {
namespace {

// A version is any text.
db::Sql<void> read_diesel(db::Driver& db, ForeignHistory& history) {
  history.versions = SYZYGY_TRY(ask_list(db, history.table, "select version from {table} order by version"));
  return {};
}
std::vector<db::Query> keep_diesel(const KeptStep& kept) { return replace_row(kept, "version", kept.step.id.value); }

bool has_file(const KnownStep& step) { return !step.script.empty(); }

db::Sql<void> read_files(db::Driver& db, ForeignHistory& history) {
  return read_names(db, history, "select id from {table} order by id");
}
std::vector<db::Query> keep_file(const KeptStep& kept) {
  return replace_row(kept, "id", kept.step.script,
                     {"insert into {table} (id, applied_at) values ($1, current_timestamp)", {kept.step.script}});
}

db::Sql<void> read_stems(db::Driver& db, ForeignHistory& history) {
  return read_names(db, history, "select name from {table} order by run_on, id");
}
RowKey key_of_stem(const KnownStep& step) {
  return {step.script.substr(0, step.script.rfind('.')), key_of_name(step).loose};
}
std::vector<db::Query> keep_stem(const KeptStep& kept) {
  const auto row_of = [&](const KnownStep& step) {
    const std::string name = key_of_stem(step).exact;
    return replace_row(kept, "name", name,
                       {"insert into {table} (name, run_on) values ($1, current_timestamp)", {name}});
  };
  std::vector<db::Query> queries = row_of(kept.step);
  if (!kept.up) return queries;
  // The tool requires rows in file order, so the steps that ran ahead of a deferred one are reinserted after it.
  std::set<std::string> applied;
  for (const StepId& id : kept.applied) applied.insert(step_key(id));
  bool later = false;
  for (const KnownStep& step : kept.directory) {
    if (later && applied.contains(step_key(step.id))) {
      for (db::Query& query : row_of(step)) queries.push_back(std::move(query));
    }
    later = later || same_id(step.id, kept.step.id);
  }
  return queries;
}

}  // namespace

const ForeignTool kDieselTable{
    .name = "Diesel", .columns = "run_on version", .only_these = true, .read = read_diesel, .keep = keep_diesel};
const ForeignTool kSqlMigrateTable{.name = "sql-migrate",
                                   .columns = "applied_at id",
                                   .only_these = true,
                                   .read = read_files,
                                   .keep = keep_file,
                                   .knows = has_file,
                                   .key_of = key_of_name};
const ForeignTool kNodePgMigrateTable{.name = "node-pg-migrate",
                                      .columns = "run_on id name",
                                      .only_these = true,
                                      .read = read_stems,
                                      .keep = keep_stem,
                                      .knows = has_file,
                                      .key_of = key_of_stem};

}  // namespace syzygy::history
