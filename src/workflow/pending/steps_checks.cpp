#include "workflow/pending/steps_checks.h"

#include "migration/rules/rules.h"
#include "workflow/keep_changed.h"

#include <filesystem>
#include <utility>

#include "base/escaping.h"
#include "base/name.h"
#include "migration/plan/tenant_flag.h"
#include "migration/rewrite/missing_steps.h"
#include "migration/rewrite/write/steps_binding.h"
#include "migration/source/steps.h"
#include "workflow/project.h"

namespace syzygy::workflow {
namespace {

Error steps_fault(std::string reason, const std::string& path, const std::string& what) {
  return failure(ErrorCode::kFailedPrecondition, std::move(reason), sanitize_line(path) + ": " + what, {{"file", path}})
      .error();
}

}  // namespace

bool changes_steps(const Config& config, const BranchFiles& branch, const migration::Migration& migration) {
  const std::string source =
      std::filesystem::path(migration::original_of(migration).up.path).lexically_relative(config.dir).string();
  const auto is_changed = [&](bool hidden) {
    const std::string name = migration::steps_file_name(source, hidden);
    return branch.added.contains(name) || branch.changed.contains(name) || branch.removed.contains(name);
  };
  return is_changed(false) || is_changed(true);
}

std::vector<Error> faults_of_steps_files(const Config& config, const BranchFiles& branch,
                                         const migration::Listing& listing,
                                         const std::vector<migration::Migration>& migrations) {
  std::vector<Error> faults;
  for (migration::OrphanedSteps& orphan : migration::orphaned_steps(listing, source_options(config), migrations))
    faults.push_back(std::move(orphan.error));
  for (const migration::Migration& migration : migrations) {
    if (migration.step != 1 || !changes_steps(config, branch, migration)) continue;
    const migration::StepsFile& file = *migration.steps_file;
    if (file.edited && !file.refusal) {
      faults.push_back(steps_fault("STEPS_EDITED", file.path, "it was edited by hand. " + edit_advice(file)));
    } else if (!config.steps_files) {
      faults.push_back(steps_fault("STEPS_UNDECLARED", file.path,
                                   "an earlier version of syzygy would ignore this file, and run the migration as it "
                                   "is. Add to the top of syzygy.toml: steps_files = true"));
    }
  }
  return faults;
}

std::string stale_steps_advice(migration::Dialect dialect, const std::vector<migration::Migration>& directory,
                               const StepId& failed) {
  const migration::Migration* step = migration::find_migration(directory, failed);
  if (step == nullptr || step->step == 0) return "";
  const auto is_it = [&](const migration::Migration& one) { return one.steps_file == step->steps_file; };
  if (migration::with_stale_steps(dialect, migration::as_written(directory), is_it).empty()) return "";
  return "\n" + sanitize_line(step->steps_file->path) +
         " was written before an earlier migration changed its tables. Deploy new steps instead; to write them, run: " +
         step->steps_file->split_command();
}

std::vector<migration::Fix> fixes_for_guard(const migration::StepsFile& file, migration::GuardCause cause,
                                            const migration::CommandFlags& flags) {
  constexpr auto kCommand = migration::Fix::Kind::kCommand;
  // `split` takes no --tenant. The URL is missing from the flags if it has a secret, and comes from the environment.
  const std::string database = migration::for_all_tenants(flags.database);
  const std::string command =
      file.split_command(database.contains("--database") ? database : " --database URL" + database);
  std::vector<migration::Fix> fixes{{kCommand, "to write steps for this database, run", command}};
  if (const std::string flag(flag_accepting(cause)); !flag.empty() && !file.answers.contains(flag))
    fixes.push_back({kCommand, "to also accept what the message describes, run", command + " " + flag});
  return fixes;
}

std::string guard_advice(const std::vector<migration::Migration>& directory, const StepId& failed,
                         migration::GuardCause cause, const migration::CommandFlags& flags) {
  const migration::Migration* step = migration::find_migration(directory, failed);
  if (step == nullptr || step->step == 0) return "";
  std::string advice;
  if (step->step > 1) {
    advice = "\nhint: before you split the migration again, take back its applied steps: " +
             suggest(migration::suggested::kAbandon, flags, {migration::migration_id(failed).value});
  }
  for (const migration::Fix& fix : fixes_for_guard(*step->steps_file, cause, flags))
    advice += "\nhint: " + fix.words + ": " + fix.code;
  return advice;
}

Result<std::map<std::string, migration::Severity>> chosen_severities(const Config& config,
                                                                     const std::vector<std::string>& flags) {
  std::map<std::string, migration::Severity> chosen;
  const auto set = [&](const std::string& name, const std::string& level) -> Result<void> {
    const migration::Rule* rule = migration::find_rule(name);
    const auto severity = migration::severity_of(level);
    if (rule == nullptr) {
      return failure(
          ErrorCode::kInvalidArgument, "RULE_UNKNOWN",
          "cannot set the severity of unknown rule \"" + ascii_excerpt(name) + "\"; syzygy explain lists the rules");
    }
    if (!severity) {
      return failure(
          ErrorCode::kInvalidArgument, "SEVERITY_UNKNOWN",
          "\"" + ascii_excerpt(level) + "\" is not a valid severity for " + name + "; use off, note, warning or error");
    }
    chosen[std::string(rule->id)] = *severity;
    return {};
  };
  // These ask about copies.
  if (config.keep_dropped.count() == 0) chosen.emplace(migration::kDroppedSecret.id, migration::Severity::kOff);
  if (!keeps_changed_rows(config)) chosen.emplace(migration::kOverwrittenSecret.id, migration::Severity::kOff);
  for (const auto& [name, level] : config.lint_severities) SYZYGY_TRY(set(name, level));
  for (const std::string& given : flags) {
    const auto equals = given.find('=');
    const std::string level = equals == std::string::npos ? "" : given.substr(equals + 1);
    SYZYGY_TRY(set(given.substr(0, equals), level));
  }
  return chosen;
}

migration::VerdictOptions verdict_options(const Config& config) {
  migration::VerdictOptions options{.dialect = dialect_of(config), .stages = config.stages};
  options.blocking = config.steps_files && options.dialect == migration::Dialect::kPostgres;
  // `check` and `lint` report a wrong severity; it must not stop a deployment.
  if (auto severities = chosen_severities(config, {})) options.severities = std::move(*severities);
  return options;
}

migration::ReleaseVerdict project_verdict(const std::vector<migration::Migration>& migrations,
                                          const std::vector<bool>& pending, const migration::VerdictOptions& options) {
  migration::ReleaseVerdict verdict = migration::judge_release(migrations, pending, options);
  if (!options.blocking) return verdict;
  migration::find_missing_steps(migrations, options, verdict);
  migration::offer_both_stages(migrations, options, verdict);
  return verdict;
}

}  // namespace syzygy::workflow
