// syzygy verify: checks a workload against the pending migrations, or proves their down migrations, in a temporary
// database. It reports like lint.
#include "verify/verify.h"

#include <fmt/format.h>

#include <algorithm>
#include <boost/json.hpp>
#include <filesystem>
#include <iterator>
#include <optional>
#include <utility>

#include "base/escaping.h"
#include "client/cli/commands/commands.h"
#include "client/cli/lint/report.h"
#include "client/cli/output/result.h"
#include "client/cli/run/process_exit.h"
#include "migration/source/steps.h"
#include "migration/sql/builtins.h"
#include "schema/down.h"
#include "verify/findings.h"
#include "workflow/check/git.h"
#include "workflow/check/replay_setup.h"
#include "workflow/pending/migrations.h"
#include "workload/mentions.h"

namespace syzygy::cli {
namespace {

constexpr std::size_t kUncheckedShownMax = 10;  // on standard error; the JSON report has all

// The migrations that this branch does not add.
Result<std::vector<std::string>> merged_ids(const std::string& path, const schema::Directory& directory) {
  const auto base = workflow::default_base(path);
  auto files = base ? workflow::branch_files(path, *base) : std::unexpected(base.error());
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

struct VerificationInput {
  workflow::ProjectFiles files;
  std::optional<workload::Workload> workload = std::nullopt;
  std::vector<std::string> applied = {};
  std::optional<migration::PlannedStep> dump = std::nullopt;
};

Result<std::vector<std::string>> applied_for_verification(const Settings& settings, const VerifyArgs& args,
                                                          const VerificationInput& input) {
  if (!args.from.empty()) return verify::ids_up_to(input.files.directory, args.from);
  if (!input.workload) return merged_ids(settings.dir, input.files.directory);
  if (input.workload->history_known) return input.workload->applied;
  return failure(ErrorCode::kInvalidArgument, "HISTORY_UNKNOWN",
                 shown(args.workload) +
                     " does not list the applied migrations. Pass the id of the last one with --from, or --from zero "
                     "if none is applied");
}

Result<VerificationInput> read_verification_input(const Context& context, const VerifyArgs& args) {
  VerificationInput input;
  if (!args.workload.empty()) input.workload = SYZYGY_TRY(workload::read_workload(args.workload));
  input.files = SYZYGY_TRY(read_project(context));
  input.applied = SYZYGY_TRY(applied_for_verification(context.settings, args, input));
  if (!args.schema.empty()) input.dump = SYZYGY_TRY(workflow::read_sql_file("--schema", args.schema));
  return input;
}

boost::json::object query_fields(const workload::WorkloadStatement& statement) {
  boost::json::object fields;
  fields["query"] = statement.text;
  if (!statement.role.empty()) fields["role"] = statement.role;
  if (statement.calls > 0) fields["calls"] = statement.calls;
  if (statement.line > 0) fields["queryLine"] = statement.line;
  return fields;
}

// A health check such as SELECT 1 says nothing about the schema, however often it is called.
long double relevant_calls(const workload::WorkloadStatement& statement) {
  if (statement.calls == 0) return 0;
  const workload::Mentions mentions = workload::mentions_of(statement.text);
  const auto is_own = [](const std::string& routine) { return !migration::volatility_of(routine); };
  return mentions.relations.empty() && std::ranges::none_of(mentions.routines, is_own) ? 0 : statement.calls;
}

// The percentage of the workload's calls whose statements were checked. A .sql file has no calls, and gets 100.
std::uint64_t call_coverage(const verify::Verification& verification, const workload::Workload& workload) {
  long double all = 0;
  long double unchecked = 0;
  for (const verify::Unchecked& one : verification.unchecked) unchecked += relevant_calls(*one.statement);
  if (unchecked == 0) return 100;
  for (const workload::WorkloadStatement& statement : workload.statements) all += relevant_calls(statement);
  return static_cast<std::uint64_t>(100 * (all - unchecked) / all);
}

Presentation presentation_of(const verify::Verification& verification, const workload::Workload& workload,
                             const migration::LintReport& report) {
  const std::size_t unchecked = report.statements - verification.checked;
  Presentation presentation;
  presentation.coverage = fmt::format("{} statement{} checked, {} unchecked", verification.checked,
                                      verification.checked == 1 ? "" : "s", unchecked);
  boost::json::array queries;
  for (const verify::Unchecked& one : verification.unchecked) {
    boost::json::object fields = query_fields(*one.statement);
    fields["reason"] = shown(one.why);
    if (!one.statement->entries.empty()) fields["reset"] = verify::reset_commands(workload, *one.statement);
    queries.push_back(std::move(fields));
  }
  presentation.fields["checked"] = verification.checked;
  presentation.fields["unchecked"] = unchecked;
  presentation.fields["callCoverage"] = call_coverage(verification, workload);
  presentation.fields["uncheckedQueries"] = std::move(queries);
  for (const verify::Regression& regression : verification.regressions) {
    presentation.finding_fields.push_back(query_fields(*regression.statement));
  }
  presentation.finding_fields.resize(report.findings.size());  // a skipped statement has no query
  return presentation;
}

void print_unchecked(const Context& context, const verify::Verification& verification,
                     const workload::Workload& workload) {
  const std::size_t listed = std::min(verification.unchecked.size(), kUncheckedShownMax);
  for (const verify::Unchecked& one : std::span(verification.unchecked).first(listed)) {
    context.reporter.info("unchecked: " + shown(one.why) + "; query: " + verify::abbreviated(one.statement->text));
    if (const std::string reset = verify::reset_commands(workload, *one.statement); !reset.empty()) {
      context.reporter.info("if that text is outdated, remove its entry as a superuser: " + reset);
    }
  }
  if (const std::size_t rest = verification.unchecked.size() - listed; rest > 0) {
    context.reporter.info(fmt::format("unchecked: {} more, which --output json lists", rest));
  }
  if (workload.withheld > 0) {
    context.reporter.info(fmt::format("unchecked: {} that cannot be prepared, such as DO and COPY", workload.withheld));
  }
}

// What the workload and the down migrations have shown so far.
struct VerifyResult {
  migration::LintReport report;
  Presentation presentation;
  std::uint64_t call_coverage = 100;
};

schema::ReplayOptions verification_options(const Context& context, const VerificationInput& input) {
  schema::ReplayOptions options = replay_options(context, input.files);
  options.scratch.password_command = context.settings.password_command;
  if (input.workload) options.scratch.version.major = input.workload->server_version / 10'000;
  return options;
}

Result<void> add_workload(const Context& context, const VerifyArgs& args, VerificationInput& input,
                          VerifyResult& result) {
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
  result.presentation = presentation_of(verification, workload, result.report);
  result.call_coverage = call_coverage(verification, workload);
  print_unchecked(context, verification, workload);
  if (verification.checked > 0) return {};
  return std::unexpected(
      plain_error("nothing was verified: " + result.presentation.coverage +
                  ". Check that the workload comes from this application's database, that --from names the last "
                  "applied migration, and that --scratch has the application's search_path"));
}

Result<void> add_downs(const Context& context, VerificationInput& input, VerifyResult& result) {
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
  Presentation& presentation = result.presentation;
  presentation.coverage += fmt::format("{}{} down migration{} checked, {} without one", input.workload ? ", " : "",
                                       proof.checked, proof.checked == 1 ? "" : "s", proof.without_down);
  presentation.fields["downsChecked"] = proof.checked;
  presentation.fields["withoutDown"] = proof.without_down;
  presentation.finding_fields.resize(result.report.findings.size());
  return {};
}

int report_verification(const Context& context, const VerifyArgs& args, VerifyResult& result) {
  const Settings& settings = context.settings;
  std::vector<const migration::Rule*> rules;
  if (!args.workload.empty()) std::ranges::copy(verify::verification_rules(), std::back_inserter(rules));
  if (args.down) std::ranges::copy(schema::down_rules(), std::back_inserter(rules));
  result.presentation.command = "verify";
  result.presentation.rules = rules;
  // The other formats have no place for these.
  if ((settings.output != "text" && settings.output != "json") || !args.write_baseline.empty()) {
    for (const std::string& assumption : result.report.assumptions) context.reporter.info("assumed: " + assumption);
    context.reporter.info(result.presentation.coverage);
  }
  const int code = report_findings(context, result.report, result.presentation,
                                   {settings.dir, args.baseline, args.write_baseline, args.warnings_as_errors});
  if (code != kExitOk || result.call_coverage >= args.min_coverage || !args.write_baseline.empty()) return code;
  // The report is the only output, so that JSON stays one document.
  context.reporter.info(fmt::format(
      "error: only {0}% of the calls were checked, and --min-coverage is {1}. If the unchecked statements name "
      "existing "
      "tables, add the application's ?search_path= to --scratch, or pass --schema. If they are outdated, remove their "
      "entries and export again. To accept this, pass --min-coverage {0}",
      result.call_coverage, args.min_coverage));
  return kExitUsage;
}

}  // namespace

int run_command(const Context& context, const VerifyArgs& args) {
  if (const int code = require(context, context.settings.dir, "--dir", "migrations")) return code;
  if (const int code = args.down ? 0 : require(context, args.workload, "--workload", "workload.json")) return code;
  if (dialect_of(context.settings) == migration::Dialect::kSqlite && !(args.workload.empty() && args.schema.empty())) {
    return fail(context, kExitUsage, "--workload and --schema need PostgreSQL. For SQLite, pass only --down");
  }
  end_on_signal(true);
  auto input = read_verification_input(context, args);
  if (!input) return fail(context, kExitUsage, input.error());

  end_on_signal(false);  // the temporary database must be removed first
  VerifyResult result;
  auto done = input->workload ? add_workload(context, args, *input, result) : Result<void>{};
  if (done && args.down) done = add_downs(context, *input, result);
  end_on_signal(true);
  if (context.stop.signal() != 0) {
    return fail(context, kExitSignalBase + context.stop.signal(), "interrupted by a signal; nothing was verified");
  }
  if (done) return report_verification(context, args, result);
  done.error().message = shown(done.error().message);  // it quotes the server
  return fail(context, kExitUsage, done.error());
}

}  // namespace syzygy::cli
