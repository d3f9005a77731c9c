// table_move.h - recognises a migration that moves columns to a new table, with at most one row for each of their own.
//
// The rule copy-loses-writes and the recipe of `split` both ask it, so that `check` advises what works. Pure;
// PostgreSQL only.
#pragma once

#include <cstddef>
#include <expected>
#include <optional>
#include <span>
#include <string>
#include <vector>

#include "migration/rules/diagnostics/diagnostic.h"
#include "migration/schema/schema.h"

namespace syzygy::migration {

struct TableMove {
  struct Columns {
    std::vector<std::string> of_parent;
    std::vector<std::string> of_child;  // in the same order
  };

  ObjectName parent = {};
  ObjectName child = {};
  Columns key = {};
  Columns values = {};
  bool has_every_row = false;                      // the copy includes the rows without a value
  std::vector<std::size_t> late_definitions = {};  // the statements below the copy that complete the child
};

// The move whose copy is statements[index], or what its author must change. Nullopt if that statement copies nothing
// into a new table that belongs to its source. `schema` is the one before the statement.
std::optional<std::expected<TableMove, Fix>> table_move_at(std::span<const Statement> statements,
                                                           std::span<const Analysis> analyses, std::size_t index,
                                                           const Schema& schema);

// For a move that no triggers can keep current. `place` is where the values go: "a link table".
Fix move_over_releases(const std::string& place);

}  // namespace syzygy::migration
