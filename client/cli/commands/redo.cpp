// syzygy redo: reverts the last migration of a development database and applies it again, in one local run.
#include "client/cli/commands/commands.h"
#include "client/cli/output/run_result.h"
#include "client/cli/run/process_exit.h"
#include "workflow/run/take_back.h"

namespace syzygy::cli {

Exit run_command(const Context& context, const RedoArgs&) {
  SYZYGY_TRY(require_project(context));
  auto opened = SYZYGY_TRY(from_plan(workflow::Migrations::open(context)));
  end_on_signal(false);
  return finish_direct(context, run_redo(context, opened));
}

}  // namespace syzygy::cli
