// steps.h - puts the steps of a steps file in the place of their migration, or the reverse. Pure.
//
// read_directory() returns each step as a Migration of its own, so planning, the gate and the applier need not know of
// steps. A database runs the original or its steps, never both: match_steps() restores the original wherever the
// history has it.
#pragma once

#include <functional>
#include <string>
#include <vector>

#include "migration/source/formats.h"
#include "migration/source/order.h"
#include "migration/source/step_identity.h"
#include "migration/source/steps_file.h"

namespace syzygy::migration {

// For read_listing(). REQUIRES: the migrations have their order and IDs.
void take_steps_files(const Listing& listing, Dialect dialect, std::vector<Migration>& migrations);

bool has_steps_files(const std::vector<Migration>& migrations);

// The migration as its author wrote it. Its ID and dependencies may be outdated.
const Migration& original_of(const Migration& migration);

// The directory with the originals in place of the steps: all of them, or those whose ID `chosen` accepts.
std::vector<Migration> as_written(std::vector<Migration> migrations,
                                  const std::function<bool(const StepId&)>& chosen = {});

// The directory with the steps in place of all originals.
std::vector<Migration> as_steps(std::vector<Migration> migrations);

// As assign_ids(). Then each migration is replaced by its steps, unless `history` has its original. Pointers into
// `migrations` stay valid if its size does.
void match_steps(std::vector<Migration>& migrations, const std::vector<RecordedId>& history);

// The paths of the up migration and of its steps file, if it has one.
std::vector<std::string> files_of(const Migration& migration);

// A steps file whose migration is gone.
struct OrphanedSteps {
  std::string source;  // the first digits of that migration's checksum
  Error error;         // STEPS_ORPHANED
};
std::vector<OrphanedSteps> orphaned_steps(const Listing& listing, const SourceOptions& options,
                                          const std::vector<Migration>& migrations);

}  // namespace syzygy::migration
