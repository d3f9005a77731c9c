// withdraw.h - `syzygy withdraw`: empties merged migrations, or states that their files are corrections.
#pragma once

#include <string>
#include <vector>

#include "workflow/failure.h"

namespace syzygy::workflow {

struct Withdrawal {
  std::vector<std::string> ids;
  std::vector<std::string> written;         // paths
  std::vector<std::string> removed_steps;   // the steps files of the withdrawn migrations
  std::vector<std::string> split_commands;  // that write the steps of the corrected ones again
};

// It only edits files, and none unless it can amend every migration.
Attempt<Withdrawal> withdraw_migrations(const Context& context, const WithdrawOptions& args);

}  // namespace syzygy::workflow
