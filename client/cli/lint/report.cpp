#include "client/cli/lint/report.h"

#include <cstdio>
#include <fstream>
#include <map>

#include "client/cli/lint/baseline.h"
#include "client/cli/output/result.h"
#include "client/cli/run/process_exit.h"
#include "workflow/check/git.h"

namespace syzygy::cli {
namespace {

void name_by_repository(std::deque<migration::Finding>& findings, const std::string& directory) {
  std::map<std::string, std::string> names;
  for (migration::Finding& finding : findings) {
    const auto [name, added] = names.try_emplace(finding.file);
    if (added) name->second = workflow::path_in_repository(finding.file, directory);
    finding.file = name->second;
  }
}

// Hides the findings that are ignored or `known`, and counts each kind.
void count_findings(const migration::LintReport& report, const Fingerprints& known, LintView& view) {
  for (std::size_t i = 0; i < report.findings.size(); ++i) {
    const migration::Finding& finding = report.findings[i];
    view.shown[i] =
        !finding.ignored_because && !known.contains(finding.fingerprint) && !known.contains(finding.other_fingerprint);
    auto& count = finding.ignored_because                             ? view.counts.ignored
                  : !view.shown[i]                                    ? view.counts.known
                  : finding.severity == migration::Severity::kError   ? view.counts.errors
                  : finding.severity == migration::Severity::kWarning ? view.counts.warnings
                                                                      : view.counts.notes;
    ++count;
  }
}

Exit save_baseline(const Context& context, const migration::LintReport& report, const LintCounts& counts,
                   const std::string& path) {
  end_on_signal(false);
  std::ofstream file(path, std::ios::trunc);
  if (!(file << baseline_of(report)).flush()) {
    return exit_with(kExitUsage, "cannot write baseline " + path + "; check that its directory exists and is writable");
  }
  const auto recorded = counts.errors + counts.warnings + counts.known;
  if (context.settings.output == "json") print_result(context.settings, {{"baseline_findings", recorded}}, "");
  context.reporter.info("wrote " + std::to_string(recorded) + " findings to " + path + "; pass --baseline " + path +
                        " from now on");
  return kExitOk;
}

}  // namespace

Exit report_findings(const Context& context, migration::LintReport& report, const Presentation& presentation,
                     const ReportOptions& options) {
  const Settings& settings = context.settings;
  LintView view{report, std::vector<bool>(report.findings.size(), true), {}, presentation};
  Fingerprints known;
  if (!options.baseline.empty()) {
    known = SYZYGY_TRY(or_exit(kExitUsage, without_reason(read_baseline(options.baseline))));
  }
  count_findings(report, known, view);
  if (!options.write_baseline.empty()) return save_baseline(context, report, view.counts, options.write_baseline);
  if (settings.output != "text" && settings.output != "json") name_by_repository(report.findings, options.directory);
  if (settings.output == "sarif" && view.counts.errors + view.counts.warnings + view.counts.notes > kCodeScanningMax) {
    context.reporter.warn(
        "GitHub code scanning shows at most " + std::to_string(kCodeScanningMax) +
        " findings per run, so the report contains only the most severe; use --output text to see all");
  }
  bool written = true;
  render(view, settings.output, [&](std::string_view piece) {
    written = written && std::fwrite(piece.data(), 1, piece.size(), stdout) == piece.size();
  });
  if (!written || std::fflush(stdout) != 0) {
    return exit_with(kExitUsage, "cannot write the findings to standard output; check the pipe or the free disk space");
  }
  const bool bad = view.counts.errors > 0 || (options.warnings_as_errors && view.counts.warnings > 0);
  return bad ? kExitFindings : kExitOk;
}

}  // namespace syzygy::cli
