// step_work.h - what a step does, as a value. The applier and `abandon` act on this, and not on the step's SQL.
//
// A steps file of format 2 records it. For every other file, released_steps.h recognises it.
#pragma once

#include <cstddef>
#include <map>
#include <string>
#include <variant>

#include "migration/source/step_kind.h"
#include "migration/sql/generated/backfill.h"
#include "migration/sql/generated/validation.h"

namespace syzygy::migration {

// A statement that the applier runs in its own way: in batches, or with each of its parts behind the fence.
using TypedStatement = std::variant<std::monostate, Backfill, Validation>;

inline StepKind kind_of(const Validation& validation) {
  if (!validation.replaces) return StepKind::kAddKey;
  return validation.is_foreign_key ? StepKind::kVerifyKey : StepKind::kVerify;
}

// The kind is that of the first statement that is not a setting. Statements of kMaintenance may follow an index.
struct StepWork {
  StepKind kind = StepKind::kTransaction;
  TypedStatement statement = {};  // of kBackfill, and of the kinds that verifies() accepts

  friend bool operator==(const StepWork&, const StepWork&) = default;
};

// How to take back one step of a change that is abandoned.
struct Undo {
  std::string sql = {};       // empty: the step leaves nothing to remove
  bool in_use = false;        // the new release may rely on what `sql` removes
  std::string obstacle = {};  // why the step cannot be taken back, as a predicate: "adds column a of table t"
  std::string index = {};     // as SQL, if `sql` only drops the index that the step builds
  std::map<std::size_t, Validation> validations = {};  // the statements of `sql` that are one, by their offset

  // Adds statements that run afterwards. REQUIRES: neither has an obstacle.
  void append(const Undo& more) {
    if (!more.sql.empty()) index = sql.empty() ? more.index : "";
    for (const auto& [offset, validation] : more.validations) validations.emplace(sql.size() + offset, validation);
    sql += more.sql;
    in_use = in_use || more.in_use;
  }

  friend bool operator==(const Undo&, const Undo&) = default;
};

}  // namespace syzygy::migration
