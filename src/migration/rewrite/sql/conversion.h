// conversion.h - expressions that compute one column of a row from the others.
//
// A trigger evaluates such an expression in the application's sessions and at other times than the original statement
// would. That gives the same result only if the expression depends on nothing but the row. Pure.
#pragma once

#include <cstdint>
#include <string>
#include <string_view>
#include <vector>

#include "migration/schema/schema.h"

namespace syzygy::migration {

struct Conversion {
  // Why the result may depend on more than the row, as in "depends on the session's TimeZone"; empty if it does not.
  std::string problem;
  bool varies = false;  // it reads the clock or calls a volatile function, so two evaluations differ
  bool has_subquery = false;
  bool only_copies = false;          // it is a single column, and every value of that fits the type, so it cannot fail
  std::vector<std::string> columns;  // that it reads
  std::vector<std::string> untyped;  // those among them whose type is not known
  std::vector<std::string> functions;  // user-defined ones; only the database can confirm that they are IMMUTABLE
};

// Whether the caller accepts now() and its kin, which are fixed for a statement. They still set Conversion::varies.
enum class ClockUse : std::uint8_t { kRefused, kAccepted };

// Analyses assigning `expression`, over a row of `table`, to a column of `type` (spelled as in op::ColumnType).
// Whatever is not known to be safe is a problem.
Conversion analyze_conversion(const Schema& schema, const ObjectName& table, std::string_view expression,
                              std::string_view type, ClockUse clock = ClockUse::kRefused);

// Conditions that hold where a copy is correct. They compare text, because json and other types have no equality
// operator, and they are never NULL.
std::string same_value(std::string_view copy, std::string_view value);
// An explicit cast to varchar(n) truncates silently, so same_value() alone would accept a truncated copy. Assignment
// may still drop trailing spaces.
std::string not_truncated(std::string_view copy, std::string_view source, bool array);

}  // namespace syzygy::migration
