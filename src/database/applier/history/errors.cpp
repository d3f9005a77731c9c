#include "applier/history/errors.h"

#include <utility>

namespace syzygy::applier {

Error history_error(std::string reason, std::string message) {
  return {ErrorCode::kFailedPrecondition, std::move(reason), std::move(message), {}, std::nullopt};
}

Error step_runs(const std::string& place, const std::string& what) {
  return history_error("STEP_RUNS", "A migration is still running in " + place +
                                        ". Wait for it to end; if it is not in the history then, " + what + " again.");
}

}  // namespace syzygy::applier
