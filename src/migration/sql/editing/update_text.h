// update_text.h - the assignments and the condition of PostgreSQL's UPDATE, as text from which other statements can be
// written. Pure; accepts any bytes.
#pragma once

#include <optional>
#include <span>
#include <string>
#include <string_view>
#include <vector>

namespace syzygy::migration {

// Values and the condition name the table's columns without a qualifier, as a CHECK on a partitioned table must. That
// can change the meaning of a subquery.
struct UpdateText {
  struct Assignment {
    std::string column;
    std::string written;  // "total = o.price * 100"
    std::string value;
    bool reads_assigned = false;  // the value may read a column that the statement assigns
    std::string wrapper;          // "coalesce" in c = coalesce(c, 0), if nothing else in it reads an assigned column
    std::string written_value = {};
  };

  std::string head;  // as written, up to SET
  std::vector<Assignment> assignments;
  std::string tail;    // FROM and WHERE, as written
  std::string joined;  // the list after FROM, as written

  bool is_simple = false;  // it has no ONLY and no FROM, and does not use its alias as a value
  // WHERE is the conjunction of `condition`, which may be empty, and IS NULL for each of these assigned columns.
  std::vector<std::string> null_columns;
  std::string condition;
  bool condition_reads_assigned = false;

  // Whether each assignment would have the same effect in a statement of its own.
  [[nodiscard]] bool is_separable() const;
  // The statement with only these assignments.
  [[nodiscard]] std::string with_only(std::span<const Assignment> kept) const;
};

// Nullopt for any other statement, and for an UPDATE with WITH or RETURNING, or that assigns anything but single, whole
// columns.
std::optional<UpdateText> read_update_text(std::string_view statement);

}  // namespace syzygy::migration
