// syzygy abandon: takes back the applied steps of a half-finished migration, under the fence and without a daemon.
#include "client/cli/commands/commands.h"
#include "client/cli/output/result.h"
#include "client/cli/run/process_exit.h"
#include "workflow/run/take_back.h"

namespace syzygy::cli {

int run_command(const Context& given, const AbandonArgs& args) {
  if (const int code = require_project(given)) return code;
  const auto coordinated = is_coordinated(given);
  if (!coordinated) return fail_to_plan(given, coordinated.error());
  Settings settings = given.settings;
  settings.local = !*coordinated;
  if (settings.local) {
    settings.target.clear();
  } else if (const int code = require(given, settings.reason, "--reason", "the conversion fails on old rows")) {
    return code;
  }
  const Context context = given.with(settings);
  auto opened = workflow::Migrations::open(context);
  if (!opened) return fail_to_plan(context, opened.error());
  end_on_signal(false);
  return finish_direct(context, run_abandon(context, *opened, args));
}

}  // namespace syzygy::cli
