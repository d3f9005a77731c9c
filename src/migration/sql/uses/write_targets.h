// write_targets.h - the tables and columns that SQL or PL/pgSQL writes. Pure; accepts any bytes.
//
// Ask this reader whether code writes a column; row_writes.h follows where the written values come from. It reads
// tokens, so it serves both dialects, and errs towards finding too much. It does not read strings.
#pragma once

#include <cstddef>
#include <cstdint>
#include <optional>
#include <set>
#include <string>
#include <string_view>
#include <vector>

#include "migration/sql/dialect.h"
#include "migration/sql/object_name.h"

namespace syzygy::migration {

// A branch follows the target of its statement, and has the same table.
struct WriteTarget {
  enum class Form : std::uint8_t {
    kStatement,
    kConflictBranch,  // ON CONFLICT ... DO UPDATE
    kMergeBranch,     // WHEN ... THEN
    kTriggerRow,      // an assignment to NEW, which has no table
  };

  Form form = Form::kStatement;
  ObjectName table = {};
  std::size_t token = 0;  // the position of its first word among the visible tokens
  bool inserts = false;
  bool updates = false;
  bool deletes = false;
  std::vector<std::string> inserted = {};  // in the order written
  std::vector<std::string> assigned = {};  // likewise
  // An INSERT without a column list fills the first columns of its table.
  bool inserts_by_position = false;
  std::optional<std::size_t> value_count = {};  // how many it fills; nullopt if a query or a * decides that

  [[nodiscard]] bool names(std::string_view column) const;
};

std::vector<WriteTarget> write_targets(Dialect dialect, std::string_view code);

// The columns that the code updates in a table of that name, or assigns to NEW.
std::set<std::string> columns_assigned(Dialect dialect, std::string_view code, std::string_view table);

// The names in the WHERE of a trigger's write, without their qualifiers and COALESCE.
struct EquatedNames {
  std::set<std::string> of_trigger_row = {};  // those after OLD or NEW
  std::set<std::string> others = {};

  bool operator==(const EquatedNames&) const = default;
};

// `code` is PL/pgSQL. Empty unless one equals sign is the condition's only operator.
EquatedNames names_equated_by(std::string_view code, const WriteTarget& write);

}  // namespace syzygy::migration
