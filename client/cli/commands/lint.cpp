// syzygy lint DIR: prints the findings of the linter.
#include <malloc.h>

#include <memory>

#include "client/cli/commands/commands.h"
#include "client/cli/lint/report.h"
#include "client/cli/run/process_exit.h"
#include "workflow/lint/lint.h"

namespace syzygy::cli {
namespace {

// The parser allocates and frees blocks for every statement; do not return them to the system each time.
void keep_freed_memory() {
#ifdef __GLIBC__
  ::mallopt(M_TRIM_THRESHOLD, 256 << 20);
  ::mallopt(M_TOP_PAD, 16 << 20);
  ::mallopt(M_MMAP_THRESHOLD, 32 << 20);  // glibc's maximum
  ::mallopt(M_MXFAST, 0);
#endif
}

}  // namespace

Exit run_command(const Context& context, const LintArgs& args) {
  keep_freed_memory();
  const bool fingerprints = context.settings.output != "text" || !args.baseline.empty() || !args.write_baseline.empty();
  const auto result = std::make_shared<Result<workflow::Linted>>(lint_directory(context, args, fingerprints));
  keep(result);  // freeing it would take 5% of the run time
  Result<workflow::Linted>& linted = *result;
  if (!linted) return exit_with(kExitUsage, linted.error().message);
  Presentation presentation;
  presentation.format = linted->advice_format;
  return report_findings(context, linted->report, presentation,
                         {linted->path, args.baseline, args.write_baseline, args.warnings_as_errors});
}

}  // namespace syzygy::cli
