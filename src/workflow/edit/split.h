// split.h - `syzygy split`: splits migrations in memory. The caller shows or writes the files.
#pragma once

#include <filesystem>
#include <functional>
#include <optional>
#include <string>
#include <vector>

#include "migration/rewrite/layout.h"
#include "workflow/failure.h"

namespace syzygy::workflow {

struct SplitFiles {
  std::filesystem::path directory;
  std::vector<migration::LaidFile> files = {};
  std::vector<std::string> obsolete = {};  // the steps files of migrations that no longer need any
  bool any_refused = false;
};

// Asks for the default that old code needs for a new "table.column". nullopt: there is no answer.
using AskDefault = std::function<std::optional<std::string>(const std::string& column)>;

// Splits `args.file`, or the migrations that were added since `args.since`. A migration that is refused is reported and
// stays as it is; it does not hold back the others.
Attempt<SplitFiles> split_files(const Context& context, const SplitRequest& args, const AskDefault& ask);

}  // namespace syzygy::workflow
