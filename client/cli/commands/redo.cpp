// syzygy redo: reverts the last migration of a development database and applies it again, in one local run.
#include "client/cli/commands/commands.h"
#include "client/cli/output/result.h"
#include "client/cli/run/process_exit.h"
#include "workflow/run/take_back.h"

namespace syzygy::cli {

int run_command(const Context& context, const RedoArgs&) {
  if (const int code = require_project(context)) return code;
  auto opened = workflow::Migrations::open(context);
  if (!opened) return fail_to_plan(context, opened.error());
  end_on_signal(false);
  return finish_direct(context, run_redo(context, *opened));
}

}  // namespace syzygy::cli
