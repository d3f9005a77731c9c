// syzygy check: prints whether a branch can ship in one release, and the lint findings of its migrations.
#include <algorithm>
#include <cstdio>
#include <utility>

#include "client/cli/commands/check.h"
#include "client/cli/commands/commands.h"
#include "client/cli/output/check_report.h"
#include "client/cli/output/terminal.h"
#include "client/cli/run/process_exit.h"
#include "workflow/database_access.h"

namespace syzygy::cli {
namespace {

Attempt<void> add_schema_check(const Context& context, const workflow::CheckOptions& options,
                               workflow::CheckReport& report) {
  end_on_signal(false);  // a temporary database must be removed first
  auto checked = check_schema(context, options, report);
  end_on_signal(true);
  return checked;
}

Exit print_report(const Context& context, workflow::CheckReport report) {
  const int code = exit_code(report);
  advise_init(context, report.problems);
  const std::string text = render_check(std::move(report), context.settings.output, terminal_columns(STDOUT_FILENO));
  if (std::fwrite(text.data(), 1, text.size(), stdout) != text.size() || std::fflush(stdout) != 0) {
    return exit_with(kExitUsage, "cannot write to standard output; check the pipe or the free disk space");
  }
  return code;
}

}  // namespace

void advise_init(const Context& context, std::span<const workflow::CheckProblem> problems) {
  const auto offers_split = [](const workflow::CheckProblem& problem) {
    return std::ranges::count(problem.diagnostic.fixes, migration::Fix::Kind::kSplit, &migration::Fix::kind) > 0;
  };
  const Settings& settings = context.settings;
  const bool is_configured = settings.has_configuration || !settings.format.empty();  // as the Django client calls it
  if (is_configured || settings.output != "text" || std::ranges::none_of(problems, offers_split)) return;
  context.reporter.info(
      "note: without a syzygy.toml, split replaces the migration. To keep it and get steps beside it, first run:\n"
      "      syzygy init");
}

Exit finish_check(const Context& context, const workflow::CheckOptions& options, workflow::CheckReport report) {
  SYZYGY_TRY(add_schema_check(context, options, report));
  return print_report(context, std::move(report));
}

Exit run_command(const Context& given, const CheckArgs& args) {
  Settings settings = given.settings;
  if (!args.directory.empty()) settings.dir = args.directory;
  if (settings.dir.empty()) settings.dir = SYZYGY_TRY(or_exit(kExitUsage, without_reason(find_directory(settings))));
  const Context context = given.with(settings);
  if (args.rows) SYZYGY_TRY(or_exit(kExitUsage, context.database.require("--rows")));
  auto report = check_branch(context, args);
  if (!report) return exit_with(report.error().exit_code, report.error().error.message);
  SYZYGY_TRY(add_schema_check(context, args, *report));
  if (args.rows) {
    SYZYGY_TRY(require_project(context));
    SYZYGY_TRY(context.database.check_rows(context, args.rows_timeout, *report));
  }
  if (args.rows || !args.database.empty()) context.database.check_privileges(context);
  return print_report(context, std::move(*report));
}

}  // namespace syzygy::cli
