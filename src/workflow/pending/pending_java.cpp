#include "workflow/pending/pending_java.h"

#include <algorithm>
#include <string>

#include "base/escaping.h"
#include "history/record_ahead.h"
#include "migration/source/steps.h"

namespace syzygy::workflow {
namespace {

// "1.0" and "1" are one version to Flyway.
auto compare_flyway_versions(std::string_view a, std::string_view b) {
  for (std::string_view* version : {&a, &b}) {
    *version = migration::without_baseline_suffix(*version);
    while (version->ends_with(".0")) version->remove_suffix(2);
  }
  return compare_ids(a, b);
}

bool has_run(const migration::JavaMigration& java, const history::ForeignHistory& table) {
  if (java.version.empty()) {
    return std::ranges::any_of(table.repeatables, [&](const auto& row) {
      return ("." + row.first).ends_with("." + java.path.stem().string());
    });
  }
  const auto is_it = [&](const std::string& version) { return compare_flyway_versions(version, java.version) == 0; };
  return std::ranges::any_of(table.versions, is_it) ||
         (!table.baseline.empty() && compare_flyway_versions(java.version, table.baseline) <= 0);
}

bool is_pending_java(const migration::JavaMigration& java, const std::vector<migration::Migration>& directory,
                     const history::Snapshot& snapshot) {
  const bool keeps_one = std::ranges::any_of(snapshot.foreign, &history::ForeignHistory::kept);
  for (const history::ForeignHistory& table : snapshot.foreign) {
    if (table.tool == "Flyway" && (table.kept || !keeps_one) && has_run(java, table)) return false;
  }
  return java.version.empty() || std::ranges::none_of(directory, [&](const migration::Migration& one) {
           return one.baseline && compare_flyway_versions(java.version, one.id.value) <= 0 &&
                  (snapshot.applied.empty() || history::StepStates(snapshot).is_applied(one.id));
         });
}

std::string how_to_run(const migration::JavaMigration& java, const std::vector<migration::Migration>& directory,
                       const history::Snapshot& snapshot, const migration::CommandFlags& flags) {
  const history::StepStates states(snapshot);
  std::string unfinished;  // the last earlier migration, which Flyway would run in one stage
  bool is_overtaken = false;
  for (const migration::Migration& one : directory) {
    if (one.repeatable) continue;
    const std::string version = migration::migration_id(one.id).value;
    if (!java.version.empty() && compare_flyway_versions(version, java.version) > 0) {
      is_overtaken = is_overtaken || states.is_applied(one.id);
    } else if (one.baseline) {
      if (states.is_applied(one.id)) unfinished.clear();
    } else if (!states.is_applied(one.id)) {
      unfinished = version;
    }
  }
  std::string text;
  if (!unfinished.empty()) {
    text =
        "\nFirst finish the earlier migrations; if old code is running, do that in both stages, with --pre-deploy and "
        "--post-deploy: " +
        migration::suggest(migration::suggested::kMigrate, flags, {"--to", unfinished});
  }
  if (is_overtaken) text += "\nLater migrations are already applied, so check that this one still works.";
  return text + "\nRun Flyway with the application's classes, and then rerun this command: flyway migrate" +
         (java.version.empty() ? "" : " -target=" + java.version) + (is_overtaken ? " -outOfOrder=true" : "") +
         "\nIf no database needs this migration, add its file name to exclude in syzygy.toml.";
}

}  // namespace

Result<void> check_no_pending_java(const std::vector<migration::JavaMigration>& all,
                                   const std::vector<migration::Migration>& directory,
                                   const history::Snapshot& snapshot, const migration::PlanRequest& request) {
  if (request.revert_to) return {};
  for (const migration::JavaMigration& java : all) {
    const bool is_later =
        request.to &&
        (java.version.empty() || compare_flyway_versions(migration::migration_id(*request.to).value, java.version) < 0);
    if (is_later || !is_pending_java(java, directory, snapshot)) continue;
    const std::string path = sanitize_line(java.path.string());
    return failure(ErrorCode::kFailedPrecondition, "JAVA_MIGRATION",
                   path + ": this pending migration is written in " + migration::jvm_language_of(java.path) +
                       ", so only Flyway can run it. Nothing was applied." +
                       how_to_run(java, directory, snapshot, request.command_flags),
                   {{"file", path}});
  }
  return {};
}

}  // namespace syzygy::workflow
