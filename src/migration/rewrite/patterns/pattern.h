// pattern.h - a recipe for several statements. It restates them as equivalent ones that are safe, or have recipes.
//
// The files of this folder define them, and patterns.h lists them. They run before the migration is cut into pieces.
// Pure; PostgreSQL only.
#pragma once

#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "migration/rewrite/choose/restate.h"

namespace syzygy::migration {

// What the patterns have to say besides their statements.
struct PatternReport {
  // For a statement that resembles the pattern. If split then refuses it, the refusal has this reason as a note.
  void decline(const Restated& one, std::string why) { declined.push_back({one.statement.place.line, std::move(why)}); }

  std::vector<Declined> declined;
  std::vector<std::string> notes;
  std::vector<std::string> decisions;  // see SplitResult
  std::vector<ReplacedIndex> indexes;  // see RemovedStatements
};

struct Pattern {
  std::string_view purpose;  // completes "Split cannot ..."
  // Returns whether it has changed the statements, or a question.
  Result<bool> (*apply)(const SplitDraft& draft, std::vector<Restated>& statements, PatternReport& report);
  bool removes = false;         // statements, so those of a down migration could not be matched with what is left
  bool reorders = false;        // statements, so a name must mean the same throughout the file
  bool is_last_resort = false;  // only for a migration that is refused as it is written
};

}  // namespace syzygy::migration
