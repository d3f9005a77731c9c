#include "client/cli/run/process_exit.h"

#include <unistd.h>

#include <atomic>
#include <cstdio>
#include <utility>
#include <vector>

#include "base/sanitized.h"
#include "workflow/exit_codes.h"

namespace syzygy::cli {
namespace {

std::atomic<bool> ends_anywhere{false};
static_assert(std::atomic<bool>::is_always_lock_free);  // a signal handler reads it

}  // namespace

void keep(std::shared_ptr<void> what) {
  if (kSanitized) return;
  static auto* const kept = new std::vector<std::shared_ptr<void>>;
  kept->push_back(std::move(what));
}

int end(int code) {
  if (kSanitized) return code;
  // Errors are ignored, as in exit(): callers that depend on their output have already checked it.
  std::fflush(nullptr);
  ::_exit(code);
}

void end_on_signal(bool anywhere) { ends_anywhere = anywhere; }

void end_if_signalled(int signal) {
  if (ends_anywhere) ::_exit(workflow::kExitSignalBase + signal);
}

}  // namespace syzygy::cli
