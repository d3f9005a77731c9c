// syzygy abandon: takes back the applied steps of a half-finished migration, under the fence and without a daemon.
#include "client/cli/commands/commands.h"
#include "client/cli/output/run_result.h"
#include "client/cli/reason.h"
#include "client/cli/run/process_exit.h"
#include "workflow/run/take_back.h"

namespace syzygy::cli {

Exit run_command(const Context& given, const AbandonArgs& args) {
  SYZYGY_TRY(require_project(given));
  const auto coordinated = SYZYGY_TRY(from_plan(is_coordinated(given)));
  Settings settings = given.settings;
  settings.local = !coordinated;
  if (settings.local) {
    settings.target.clear();
  } else {
    SYZYGY_TRY(require_reason(settings, "the conversion fails on old rows"));
  }
  const Context context = given.with(settings);
  auto opened = SYZYGY_TRY(from_plan(workflow::Migrations::open(context)));
  end_on_signal(false);
  return finish_direct(context, run_abandon(context, opened, args));
}

}  // namespace syzygy::cli
