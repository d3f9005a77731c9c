// child_fill.h - the trigger function that copies a parent's columns to its row in another table, the child, and the
// INSERT with which the applier backfills that table. Pure.
//
// As `split` writes it, that backfill assigns each column to itself, and leaves the copy to the function. Any tool can
// run that, but it rewrites every parent. The INSERT only locks them.
#pragma once

#include <cstdint>
#include <optional>
#include <string>
#include <string_view>

#include "migration/sql/generated/backfill.h"

namespace syzygy::migration {

// PL/pgSQL with the placeholders that rewrite/sql/table_bridge.cpp fills in.
//
// A REPEATABLE READ transaction cannot see a child that was inserted after its snapshot, and would leave the old value
// there when it clears the parent's. It must get a serialization failure instead. PostgreSQL raises that if the
// backfill has rewritten the parent, and otherwise the function has to.
std::string copy_to_child_body();

// A backfill's statement, without its condition.
struct FillStatement {
  std::string before;
  std::string after = {};
  bool updates_table = true;

  [[nodiscard]] std::string where(const std::string& condition) const { return before + " WHERE " + condition + after; }
};

// Whether the backfill assigns columns only to themselves.
bool only_touches(const Backfill& backfill);

// Nullopt unless `function_body` is the unedited function that this backfill relies on, and detects a hidden child.
// REQUIRES: only_touches(backfill).
std::optional<FillStatement> child_insert(const Backfill& backfill, std::string_view function_body);

}  // namespace syzygy::migration
