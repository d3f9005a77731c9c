// history_edits.h - `syzygy history adopt`, `accept` and `mark-applied`: they change the history, and run no migration.
#pragma once

#include <string>

#include "workflow/failure.h"
#include "workflow/pending/migrations.h"

namespace syzygy::workflow {

// Takes over another tool's history, or with `at`, records the migrations up to that one.
Attempt<applier::Adoption> adopt_history(const Context& context, Migrations& migrations, const std::string& at);

struct AcceptedFile {
  StepId id;
  std::string content;
  std::optional<std::string> previous_content;  // nullopt: it had only begun, and is pending again
};
// Records the checksum of an edited migration.
Attempt<AcceptedFile> accept_file(const Config& config, Migrations& migrations, const std::string& id);

// Records a migration whose changes the database already has. `required`, unless it is empty, must be applied.
Attempt<Step> mark_applied(const Config& config, Migrations& migrations, const std::string& id,
                           const std::string& required);

}  // namespace syzygy::workflow
