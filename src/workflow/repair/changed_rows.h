// changed_rows.h - `syzygy dropped restore MIGRATION`: restores the rows that it has changed, and says what is left.
#pragma once

#include <string>
#include <vector>

#include "dropped/changes/restore.h"
#include "workflow/failure.h"

namespace syzygy::workflow {

struct ChangesReport {
  std::string migration;
  dropped::ChangesRestored restored;
  std::vector<dropped::Gap> gaps;
  std::vector<std::string> notes;  // sentences

  // This run has left moved values in place. Or it has returned no row, and either an obstacle remains, or something is
  // missing and no run has returned one.
  [[nodiscard]] bool has_failed() const;
};

// `logs` are among `copies`. Errors: those of dropped::restore_changes().
Result<ChangesReport> restore_changed_rows(const Context& context, dropped::CopySession& session,
                                           const std::vector<dropped::Copy>& copies,
                                           const std::vector<dropped::Copy>& logs, const DroppedOptions& options);

}  // namespace syzygy::workflow
