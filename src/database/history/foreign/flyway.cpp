// Flyway: a row for every operation, with the file's checksum. Repeatable migrations have no version.
#include <algorithm>

#include "history/foreign/tool.h"

namespace syzygy::history {
namespace {

// The types of `flyway baseline` and of B files, across Flyway versions. Each covers everything up to its version.
constexpr std::string_view kBaselines =
    "('BASELINE', 'SQL_BASELINE', 'JDBC_BASELINE', 'SQL_STATE_SCRIPT', 'JDBC_STATE_SCRIPT')";

db::Sql<void> read_flyway(db::Driver& db, ForeignHistory& history) {
  const std::string baselines(kBaselines);
  const std::string repeatables =
      "select script, checksum, case when installed_rank = (select max(installed_rank) from {table} g where g.version "
      "is null and g.script = f.script and g.success) then 'last' else '' end from {table} f where success and version "
      "is null and type in ('SQL', 'JDBC') order by installed_rank";
  const auto all = SYZYGY_TRY(ask_all(
      db, history.table,
      {"select version from {table} f where success and version is not null and type not in " + baselines +
           " and type <> 'DELETE' and type not like 'UNDO%' and installed_rank = (select max(installed_rank) from "
           "{table} g where g.version = f.version and g.success) order by installed_rank",
       "select version from {table} where success and type in " + baselines + " order by installed_rank desc",
       repeatables, "select version from {table} where not success",
       "select version from {table} where version is not null and type in ('JDBC', 'SPRING_JDBC', 'CUSTOM')"}));
  const db::Rows& baseline = all[1];
  const db::Rows& failed = all[3];
  history.versions = first_column(all.front());
  history.programs = first_column(all[4]);
  if (!baseline.empty()) history.baseline = baseline.front()[0];
  for (const db::Row& row : all[2]) {
    if (row[2] == "last") {
      history.repeatables.emplace_back(row[0], row[1]);
    } else {
      history.replaced_repeatables.emplace(row[0], row[1]);
    }
  }
  history.dirty = !failed.empty();
  if (history.dirty) history.dirty_version = failed.front()[0];
  return {};
}

// Flyway's checksum is a number, followed by refinery's.
std::string sum_of(const KnownStep& step) { return step.checksum.substr(0, step.checksum.find(' ')); }

bool knows_flyway(const KnownStep& step) {
  const std::string sum = sum_of(step);
  return is_number(sum.substr(sum.starts_with('-') ? 1 : 0));
}

std::vector<db::Query> keep_flyway(const KeptStep& kept) {
  const KnownStep& step = kept.step;
  const std::string version(migration::without_baseline_suffix(step.id.value));
  const bool baseline = step.id.value.ends_with(migration::kBaselineSuffix);
  if (!kept.up && step.repeatable) {
    return {
        db::Query{"delete from {table} where checksum = cast($2 as integer) and installed_rank = "
                  "(select max(installed_rank) from {table} where version is null and script = $1)",
                  {step.script, sum_of(step)}}};
  }
  if (!kept.up) return replace_row(kept, "version", version);
  std::string description = step.name;
  std::ranges::replace(description, '_', ' ');
  std::vector<std::string> params{description, step.script, sum_of(step), std::string(kept.who.substr(0, 100))};
  if (!step.repeatable) params.push_back(version);
  return {
      db::Query{"insert into {table} (installed_rank, version, description, type, script, checksum, installed_by, "
                "execution_time, success) select coalesce(max(installed_rank), 0) + 1, " +
                    std::string(step.repeatable ? "null" : "$5") + ", $1, '" + (baseline ? "SQL_BASELINE" : "SQL") +
                    "', $2, cast($3 as integer), $4, cast(" + kept.took_ms + " as integer), true from {table}",
                params}};
}

db::Query refresh_flyway(const KeptStep& kept) {
  return {
      "update {table} set checksum = cast($2 as integer) where version = $1 and type = 'SQL' and installed_rank = "
      "(select max(installed_rank) from {table} where version = $1)",
      {kept.step.id.value, sum_of(kept.step)}};
}

}  // namespace

const ForeignTool kFlywayTable{.name = "Flyway",
                               .columns = "installed_rank version type script checksum success",
                               .read = read_flyway,
                               .keep = keep_flyway,
                               .refresh = refresh_flyway,
                               .knows = knows_flyway,
                               .clears_mark = "`flyway repair`"};

}  // namespace syzygy::history
