#include "workflow/check/verification.h"

#include <fmt/format.h>

#include <algorithm>
#include <filesystem>
#include <utility>

#include "base/escaping.h"
#include "migration/source/steps.h"
#include "migration/sql/builtins.h"
#include "verify/findings.h"
#include "workflow/check/git.h"
#include "workflow/failure.h"
#include "workload/mentions.h"

namespace syzygy::workflow {
namespace {

constexpr std::size_t kUncheckedShownMax = 10;  // on standard error; the JSON report has all

// The migrations that this branch does not add.
Result<std::vector<std::string>> merged_ids(const std::string& path, const schema::Directory& directory) {
  const auto base = default_base(path);
  auto files = base ? branch_files(path, *base) : std::unexpected(base.error());
  if (!files) {
    return failure(ErrorCode::kInvalidArgument, "HISTORY_UNKNOWN",
                   "git cannot tell which migrations are new, because it finds no default branch. Pass the id of the "
                   "last applied one with --from, or --from zero to check all");
  }
  std::vector<std::string> ids;
  for (const migration::Migration& one : directory) {
    const std::string name = std::filesystem::path(original_of(one).up.path).lexically_relative(path).string();
    if (!files->added.contains(name)) ids.push_back(one.id.value);
  }
  return ids;
}

Result<std::vector<std::string>> applied_for_verification(const Config& config, const VerifyOptions& args,
                                                          const VerificationInput& input) {
  if (!args.from.empty()) return verify::ids_up_to(input.files.directory, args.from);
  if (!input.workload) return merged_ids(config.dir, input.files.directory);
  if (input.workload->history_known) return input.workload->applied;
  return failure(ErrorCode::kInvalidArgument, "HISTORY_UNKNOWN",
                 sanitize_line(args.workload) +
                     " does not list the applied migrations. Pass the id of the last one with --from, or --from zero "
                     "if none is applied");
}

// A health check such as SELECT 1 says nothing about the schema, however often it is called.
long double relevant_calls(const workload::WorkloadStatement& statement) {
  const workload::Mentions mentions = workload::mentions_of(statement.text);
  const auto is_own = [](const std::string& routine) { return !migration::volatility_of(routine); };
  if (mentions.relations.empty() && std::ranges::none_of(mentions.routines, is_own)) return 0;
  return std::max<std::uint64_t>(statement.calls, 1);
}

// The percentage of the workload's calls whose statements were checked. Each one of a .sql file counts once.
std::uint64_t call_coverage(const verify::Verification& verification, const workload::Workload& workload) {
  long double all = 0;
  long double unchecked = 0;
  for (const verify::Unchecked& one : verification.unchecked) unchecked += relevant_calls(*one.statement);
  if (unchecked == 0) return 100;
  for (const workload::WorkloadStatement& statement : workload.statements) all += relevant_calls(statement);
  return static_cast<std::uint64_t>(100 * (all - unchecked) / all);
}

WorkloadResult workload_result(const verify::Verification& verification, const workload::Workload& workload,
                               const migration::LintReport& report) {
  WorkloadResult result{
      verification.checked, report.statements - verification.checked, call_coverage(verification, workload), {}, {}};
  for (const verify::Regression& one : verification.regressions) result.regressed.push_back(*one.statement);
  for (const verify::Unchecked& one : verification.unchecked) {
    result.unchecked_queries.push_back(
        {*one.statement, sanitize_line(one.why), verify::reset_commands(workload, *one.statement)});
  }
  return result;
}

void report_unchecked(Reporter& reporter, std::span<const UncheckedQuery> unchecked, std::size_t withheld) {
  for (const UncheckedQuery& one : unchecked.first(std::min(unchecked.size(), kUncheckedShownMax))) {
    reporter.info("unchecked: " + one.why + "; query: " + verify::abbreviated(one.statement.text));
    if (!one.reset.empty()) reporter.info("if that text is outdated, remove its entry as a superuser: " + one.reset);
  }
  if (unchecked.size() > kUncheckedShownMax) {
    reporter.info(fmt::format("unchecked: {} more, which --output json lists", unchecked.size() - kUncheckedShownMax));
  }
  if (withheld > 0) reporter.info(fmt::format("unchecked: {} that cannot be prepared, such as DO and COPY", withheld));
}

schema::ReplayOptions verification_options(const Context& context, const VerificationInput& input) {
  schema::ReplayOptions options = replay_options(context, input.files);
  options.scratch.password_command = context.config.password_command;
  if (input.workload) options.scratch.version.major = input.workload->server_version / 10'000;
  return options;
}

Result<void> add_workload(const Context& context, const VerifyOptions& args, VerificationInput& input,
                          Verified& result) {
  workload::Workload& workload = *input.workload;
  auto steps =
      SYZYGY_TRY(verify::choose_steps(input.files.directory, input.applied, input.dump, replay_request(context)));
  if (input.files.setup && !input.dump) steps.applied.insert(steps.applied.begin(), *input.files.setup);
  if (const std::size_t left_out = verify::leave_out_migrations(steps, workload); left_out > 0) {
    context.reporter.info(fmt::format("statements left out because only applied migrations sent them: {}", left_out));
  }
  const auto verification =
      SYZYGY_TRY(verify::verify_workload(steps, workload, verification_options(context, input).scratch));
  result.report = verify::report_of(verification, steps, workload, args.workload);
  const WorkloadResult& found = result.workload.emplace(workload_result(verification, workload, result.report));
  result.coverage = fmt::format("{} statement{} checked, {} unchecked", found.checked, found.checked == 1 ? "" : "s",
                                found.unchecked);
  report_unchecked(context.reporter, found.unchecked_queries, workload.withheld);
  if (verification.checked > 0) return {};
  return std::unexpected(
      plain_error("nothing was verified: " + result.coverage +
                  ". Check that the workload comes from this application's database, that --from names the last "
                  "applied migration, and that --scratch has the application's search_path"));
}

Result<void> add_downs(const Context& context, VerificationInput& input, Verified& result) {
  schema::Directory& directory = input.files.directory;
  std::vector<migration::AppliedStep> history;
  for (const std::string& id : input.applied) history.push_back({StepId{id}, "", std::nullopt});
  migration::match_history(directory, history);
  // A down migration reverts the whole migration.
  directory = migration::as_written(std::move(directory));
  std::erase_if(history, [](const migration::AppliedStep& row) { return migration::is_later_step(row.id); });
  const migration::PlanRequest request = replay_request(context);
  const auto current = SYZYGY_TRY(input.dump ? schema::Steps{} : schema::steps_of_history(directory, history, request));
  const auto pending = SYZYGY_TRY(schema::pending_steps(directory, history, request));
  schema::ReplayOptions options = verification_options(context, input);
  options.dump = input.dump;
  const auto proof = SYZYGY_TRY(schema::prove_downs(directory, current, pending, request, options));

  for (const schema::DownProblem& problem : proof.problems) result.report.findings.push_back(finding_of(problem));
  result.report.migrations = pending.size();
  result.coverage += fmt::format("{}{} down migration{} checked, {} without one", input.workload ? ", " : "",
                                 proof.checked, proof.checked == 1 ? "" : "s", proof.without_down);
  result.downs = proof;
  return {};
}

}  // namespace

Result<VerificationInput> read_verification_input(const Context& context, const VerifyOptions& args) {
  VerificationInput input;
  if (!args.workload.empty()) input.workload = SYZYGY_TRY(workload::read_workload(args.workload));
  input.files = SYZYGY_TRY(read_project(context));
  input.applied = SYZYGY_TRY(applied_for_verification(context.config, args, input));
  if (!args.schema.empty()) input.dump = SYZYGY_TRY(read_sql_file("--schema", args.schema));
  return input;
}

Result<Verified> verify_pending(const Context& context, const VerifyOptions& args, VerificationInput input) {
  Verified result;
  if (input.workload) SYZYGY_TRY(add_workload(context, args, input, result));
  if (args.down) SYZYGY_TRY(add_downs(context, input, result));
  return result;
}

}  // namespace syzygy::workflow
