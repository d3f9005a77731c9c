// syzygy verify: checks a workload against the pending migrations on a scratch server, and reports like lint.
#include "verify/verify.h"

#include <fmt/format.h>

#include <algorithm>
#include <array>
#include <boost/json.hpp>
#include <fstream>
#include <optional>
#include <utility>

#include "address/address.h"
#include "base/escaping.h"
#include "base/text_decoding.h"
#include "client/cli/commands/commands.h"
#include "client/cli/lint/report.h"
#include "client/cli/output/exit_codes.h"
#include "client/cli/run/migrations.h"
#include "client/cli/run/process_exit.h"
#include "migration/source/formats.h"
#include "migration/sql/builtins.h"
#include "verify/findings.h"
#include "workload/mentions.h"

namespace syzygy::cli {
namespace {

constexpr std::size_t kUncheckedShownMax = 10;  // on standard error; the JSON report has all

// Reads to the end instead of asking for the size, so that the dump can come from a pipe.
Result<migration::PlannedStep> read_schema_file(const std::string& path) {
  const auto unreadable = [&](const std::string& why) {
    return failure(ErrorCode::kInvalidArgument, "SCHEMA_UNREADABLE",
                   "--schema " + shown(path) + " " + why + ". Pass the plain output of pg_dump --schema-only");
  };
  std::ifstream file(path, std::ios::binary);
  std::string bytes;
  std::array<char, 1 << 16> chunk{};
  while (file && bytes.size() <= migration::kMigrationFileBytesMax) {
    file.read(chunk.data(), chunk.size());
    bytes.append(chunk.data(), static_cast<std::size_t>(file.gcount()));
  }
  if (bytes.size() > migration::kMigrationFileBytesMax) return unreadable("exceeds the limit of 256 MiB");
  if (!file.eof()) return unreadable("cannot be read");
  auto text = decode_text(bytes);
  if (!text) return unreadable("is not a text file");
  return verify::read_dump(std::move(*text), path);
}

Result<std::vector<std::string>> applied_for_verification(const VerifyArgs& args, const workload::Workload& workload,
                                                          const std::vector<migration::Migration>& directory) {
  if (!args.from.empty()) return verify::ids_up_to(directory, args.from);
  if (workload.history_known) return workload.applied;
  return failure(ErrorCode::kInvalidArgument, "HISTORY_UNKNOWN",
                 shown(args.workload) +
                     " does not list the applied migrations. Pass the id of the last one with --from, or --from zero "
                     "if none is applied");
}

struct VerificationInput {
  workload::Workload workload;
  verify::Steps steps;
  migration::ProjectSchemas schemas;
};

Result<VerificationInput> read_verification_input(const Context& context, const VerifyArgs& args) {
  auto workload = workload::read_workload(args.workload);
  if (!workload) return std::unexpected(workload.error());
  std::vector<std::string> notes;
  const migration::SourceOptions source = source_options(context.settings, &notes);
  const auto listing = migration::list_directory(context.settings.dir, source);
  if (!listing) return std::unexpected(listing.error());
  auto directory = migration::read_listing(*listing, source);
  for (const std::string& note : notes) context.reporter.info(note);
  if (!directory) return std::unexpected(directory.error());
  const auto applied = applied_for_verification(args, *workload, *directory);
  if (!applied) return std::unexpected(applied.error());
  std::optional<migration::PlannedStep> dump;
  if (!args.schema.empty()) {
    auto read = read_schema_file(args.schema);
    if (!read) return std::unexpected(read.error());
    dump = std::move(*read);
  }
  auto steps = verify::choose_steps(std::move(*directory), *applied, std::move(dump), plan_request(context.settings));
  if (!steps) return std::unexpected(steps.error());
  if (const std::size_t left_out = verify::leave_out_migrations(*steps, *workload); left_out > 0) {
    context.reporter.info(fmt::format("statements left out because only applied migrations sent them: {}", left_out));
  }
  return VerificationInput{std::move(*workload), std::move(*steps), migration::project_of(*listing, source).schemas};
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
  presentation.command = "verify";
  presentation.rules = verify::verification_rules();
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

}  // namespace

int run_command(const Context& context, const VerifyArgs& args) {
  const Settings& settings = context.settings;
  if (const int code = require(context, settings.dir, "--dir", "migrations")) return code;
  if (const int code = require(context, args.workload, "--workload", "workload.json")) return code;
  if (const int code = require(context, args.scratch, "--scratch", "postgresql://postgres@localhost/postgres"))
    return code;
  if (address::kind_of(args.scratch) != address::Kind::kPostgres) {
    return fail(context, kExitUsage, "--scratch is not a PostgreSQL URL. Use postgresql://user@host:5432/database");
  }
  end_on_signal(true);
  const auto input = read_verification_input(context, args);
  if (!input) return fail(context, kExitUsage, input.error());

  end_on_signal(false);  // the temporary database must be removed first
  const verify::ScratchOptions scratch{args.scratch, settings.password_command, input->schemas, context.quit,
                                       [&](const std::string& line) { context.reporter.warn(shown(line)); }};
  const auto verification = verify::verify_workload(input->steps, input->workload, scratch);
  end_on_signal(true);
  if (context.stop.signal() != 0) {
    return fail(context, kExitSignalBase + context.stop.signal(), "interrupted by a signal; nothing was verified");
  }
  if (!verification) {
    Error error = verification.error();
    error.message = shown(error.message);  // it quotes the server
    return fail(context, kExitUsage, error);
  }

  migration::LintReport report = verify::report_of(*verification, input->steps, input->workload, args.workload);
  const Presentation presentation = presentation_of(*verification, input->workload, report);
  print_unchecked(context, *verification, input->workload);
  if (verification->checked == 0) {
    return fail(context, kExitUsage,
                "nothing was verified: " + presentation.coverage +
                    ". Check that the workload comes from this application's database, that --from names the last "
                    "applied migration, and that --scratch has the application's search_path");
  }
  // The other formats have no place for these.
  if ((settings.output != "text" && settings.output != "json") || !args.write_baseline.empty()) {
    for (const std::string& assumption : report.assumptions) context.reporter.info("assumed: " + assumption);
    context.reporter.info(presentation.coverage);
  }
  const int code = report_findings(context, report, presentation,
                                   {settings.dir, args.baseline, args.write_baseline, args.warnings_as_errors});
  const std::uint64_t coverage = call_coverage(*verification, input->workload);
  if (code != kExitOk || coverage >= args.min_coverage || !args.write_baseline.empty()) return code;
  // The report is the only output, so that JSON stays one document.
  context.reporter.info(fmt::format(
      "error: only {}% of the calls were checked, and --min-coverage is {}. If the unchecked statements name existing "
      "tables, add the application's ?search_path= to --scratch, or pass --schema. If they are outdated, remove their "
      "entries and export again. To accept this, pass --min-coverage {}",
      coverage, args.min_coverage, coverage));
  return kExitUsage;
}

}  // namespace syzygy::cli
