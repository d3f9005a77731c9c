// syzygy verify: prints what a workload and the down migrations show of the pending migrations. It reports like lint.
#include <fmt/format.h>

#include <algorithm>
#include <boost/json.hpp>
#include <iterator>
#include <utility>

#include "base/escaping.h"
#include "client/cli/commands/commands.h"
#include "client/cli/lint/report.h"
#include "client/cli/run/process_exit.h"
#include "verify/findings.h"
#include "workflow/check/verification.h"
#include "workflow/pending/migrations.h"

namespace syzygy::cli {
namespace {

boost::json::object query_fields(const workload::WorkloadStatement& statement) {
  boost::json::object fields;
  fields["query"] = statement.text;
  if (!statement.role.empty()) fields["role"] = statement.role;
  if (statement.calls > 0) fields["calls"] = statement.calls;
  if (statement.line > 0) fields["queryLine"] = statement.line;
  return fields;
}

Presentation presentation_of(const workflow::Verified& result) {
  Presentation presentation;
  presentation.command = "verify";
  presentation.coverage = result.coverage;
  if (result.workload) {
    boost::json::array queries;
    for (const workflow::UncheckedQuery& one : result.workload->unchecked_queries) {
      boost::json::object fields = query_fields(one.statement);
      fields["reason"] = one.why;
      if (!one.statement.entries.empty()) fields["reset"] = one.reset;
      queries.push_back(std::move(fields));
    }
    presentation.fields["checked"] = result.workload->checked;
    presentation.fields["unchecked"] = result.workload->unchecked;
    presentation.fields["callCoverage"] = result.workload->call_coverage;
    presentation.fields["uncheckedQueries"] = std::move(queries);
    std::ranges::transform(result.workload->regressed, std::back_inserter(presentation.finding_fields), query_fields);
  }
  if (result.downs) {
    presentation.fields["downsChecked"] = result.downs->checked;
    presentation.fields["withoutDown"] = result.downs->without_down;
  }
  presentation.finding_fields.resize(result.report.findings.size());  // the other findings have no query
  return presentation;
}

Exit report_verification(const Context& context, const VerifyArgs& args, workflow::Verified& result) {
  const Settings& settings = context.settings;
  std::vector<const migration::Rule*> rules;
  if (!args.workload.empty()) std::ranges::copy(verify::verification_rules(), std::back_inserter(rules));
  if (args.down) std::ranges::copy(schema::down_rules(), std::back_inserter(rules));
  Presentation presentation = presentation_of(result);
  presentation.rules = rules;
  // The other formats have no place for these.
  if ((settings.output != "text" && settings.output != "json") || !args.write_baseline.empty()) {
    for (const std::string& assumption : result.report.assumptions) context.reporter.info("assumed: " + assumption);
    context.reporter.info(result.coverage);
  }
  const int code =
      SYZYGY_TRY(report_findings(context, result.report, presentation,
                                 {settings.dir, args.baseline, args.write_baseline, args.warnings_as_errors}));
  const std::uint64_t coverage = result.workload ? result.workload->call_coverage : 100;
  if (code != kExitOk || coverage >= args.min_coverage || !args.write_baseline.empty()) return code;
  // The report is the only output, so that JSON stays one document.
  const bool is_query_file =
      result.workload &&
      std::ranges::any_of(result.workload->unchecked_queries, [](const auto& one) { return one.statement.line > 0; });
  context.reporter.info(fmt::format(
      "error: only {0}% of the {2} were checked, and --min-coverage is {1}. If the unchecked statements name "
      "existing tables, add the application's ?search_path= to --scratch, or pass --schema. {3}. To accept this, pass "
      "--min-coverage {0}",
      coverage, args.min_coverage, is_query_file ? "queries" : "calls",
      is_query_file ? "Write parameters as $1 and $2, not as ?, :name or %s"
                    : "If they are outdated, remove their entries and export again"));
  return kExitUsage;
}

}  // namespace

Exit run_command(const Context& context, const VerifyArgs& args) {
  SYZYGY_TRY(require(context.settings.dir, "--dir", "migrations"));
  if (!args.down) SYZYGY_TRY(require(args.workload, "--workload", "workload.json"));
  if (dialect_of(context.settings) == migration::Dialect::kSqlite && !(args.workload.empty() && args.schema.empty())) {
    return exit_with(kExitUsage, "--workload and --schema need PostgreSQL. For SQLite, pass only --down");
  }
  end_on_signal(true);
  auto input = SYZYGY_TRY(or_exit(kExitUsage, read_verification_input(context, args)));

  end_on_signal(false);  // the temporary database must be removed first
  auto done = verify_pending(context, args, std::move(input));
  end_on_signal(true);
  if (context.stop.signal() != 0) {
    return exit_with(kExitSignalBase + context.stop.signal(), "interrupted by a signal; nothing was verified");
  }
  if (done) return report_verification(context, args, *done);
  done.error().message = sanitize_line(done.error().message);  // it quotes the server
  return exit_with(kExitUsage, done.error());
}

}  // namespace syzygy::cli
