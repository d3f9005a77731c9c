// The tools that store only the version or name of each applied migration: Diesel, Supabase, sql-migrate and
// node-pg-migrate.
#include <algorithm>
#include <set>

#include "history/foreign/tool.h"
#include "history/ledger.h"

namespace syzygy::migration {
namespace {

Sql<void> replace_row(Driver& db, const KeptStep& kept, const std::string& column, const std::string& value,
                      const std::string& insert) {
  if (auto gone = write(db, kept.table, "delete from {table} where " + column + " = $1", {value}); !gone || !kept.up) {
    return gone;
  }
  return write(db, kept.table, insert, {value});
}

Sql<void> read_by_version(Driver& db, ForeignHistory& history) {
  return read_versions(db, history, "select version from {table} order by version");
}
Sql<void> keep_by_version(Driver& db, const KeptStep& kept) {
  return replace_row(db, kept, "version", kept.step.id.value, "insert into {table} (version) values ($1)");
}

bool has_file(const KnownStep& step) { return !step.script.empty(); }

// Builds ids as source/sql_migrate.cpp does: of several files with one number, the first has that number as its id.
Sql<void> read_files(Driver& db, ForeignHistory& history) {
  auto names = ask_list(db, history.table, "select id from {table}");
  if (!names) return std::unexpected(names.error());
  std::ranges::sort(*names);
  std::set<std::string> numbers;
  for (const std::string& name : *names) {
    const std::string number = version_in(name);
    const bool first = numbers.insert(step_key(StepId{number})).second;
    const std::string rest = name.substr(std::min(number.size() + 1, name.size()));
    history.versions.push_back(first ? number : number + "-" + rest.substr(0, rest.rfind('.')));
  }
  history.scripts = std::move(*names);
  return {};
}
Sql<void> keep_file(Driver& db, const KeptStep& kept) {
  if (!has_file(kept.step)) return {};
  return replace_row(db, kept, "id", kept.step.script,
                     "insert into {table} (id, applied_at) values ($1, current_timestamp)");
}

Sql<void> read_names(Driver& db, ForeignHistory& history) {
  return read_versions(db, history, "select name from {table} order by run_on, id");
}
Sql<void> keep_name(Driver& db, const KeptStep& kept) {
  if (!has_file(kept.step)) return {};
  const auto write_row = [&](const KnownStep& step) {
    return replace_row(db, kept, "name", step.script.substr(0, step.script.rfind('.')),
                       "insert into {table} (name, run_on) values ($1, current_timestamp)");
  };
  auto done = write_row(kept.step);
  if (!kept.up) return done;
  // The tool requires rows in file order, so the steps that ran ahead of a deferred one are reinserted after it.
  std::set<std::string> ahead;
  for (const StepId& id : kept.applied) {
    if (compare_ids(id.value, kept.step.id.value) > 0) ahead.insert(step_key(id));
  }
  for (const KnownStep& step : kept.directory) {
    if (done && !ahead.empty() && ahead.contains(step_key(step.id))) done = write_row(step);
  }
  return done;
}

}  // namespace

const ForeignTool kDieselTable{.name = "Diesel",
                               .columns = "run_on version",
                               .only_these = true,
                               .read = read_by_version,
                               .keep = keep_by_version};
const ForeignTool kSupabaseTable{
    .name = "Supabase", .columns = "statements version", .read = read_by_version, .keep = keep_by_version};
const ForeignTool kSqlMigrateTable{.name = "sql-migrate",
                                   .columns = "applied_at id",
                                   .only_these = true,
                                   .read = read_files,
                                   .keep = keep_file,
                                   .knows = has_file};
const ForeignTool kNodePgMigrateTable{.name = "node-pg-migrate",
                                      .columns = "run_on id name",
                                      .only_these = true,
                                      .read = read_names,
                                      .keep = keep_name,
                                      .knows = has_file};

}  // namespace syzygy::migration
