// outcome.h - the result of one check of existing rows. Plain values.
#pragma once

#include <cstddef>
#include <cstdint>
#include <optional>
#include <string>

namespace syzygy::rows {

// Something that a pending statement demands of existing rows.
struct RowCheck {
  enum class Outcome : std::uint8_t { kUnknown, kSatisfied, kViolated };

  std::string file;
  std::size_t line = 0;
  std::string subject;     // "NOT NULL on users.email"
  std::string query = {};  // counts the violating rows; empty if there is none
  Outcome outcome = Outcome::kUnknown;
  std::optional<std::uint64_t> rows = std::nullopt;  // absent if the query did not finish
  std::string why = {};                              // it did not
  std::string reversed = {};                         // the column, if it asks whether a reverse gives its values back
};

}  // namespace syzygy::rows
