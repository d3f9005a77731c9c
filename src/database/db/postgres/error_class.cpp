#include "db/postgres/error_class.h"

#include <array>
#include <utility>

namespace syzygy::db {

ErrorClass classify_sqlstate(std::string_view state) {
  // A prefix of two characters is a whole class of codes.
  static constexpr auto kClasses = std::to_array<std::pair<std::string_view, ErrorClass>>({
      {"22", ErrorClass::kInvalidData},  // data_exception
      {"23", ErrorClass::kInvalidData},  // integrity_constraint_violation
      {"40001", ErrorClass::kSerializationFailure},
      {"40P01", ErrorClass::kDeadlock},
      {"42501", ErrorClass::kInsufficientPrivilege},
      {"42701", ErrorClass::kDuplicateObject},  // duplicate_column
      {"42710", ErrorClass::kDuplicateObject},
      {"42723", ErrorClass::kDuplicateObject},  // duplicate_function
      {"42P01", ErrorClass::kUndefinedTable},
      {"42P06", ErrorClass::kDuplicateObject},  // duplicate_schema
      {"42P07", ErrorClass::kDuplicateObject},  // duplicate_table
      {"57014", ErrorClass::kQueryCanceled},
      {"P0001", ErrorClass::kRaised},
      {"SY003", ErrorClass::kCopyTooLarge},
  });
  for (const auto& [prefix, error_class] : kClasses) {
    if (state.starts_with(prefix)) return error_class;
  }
  return ErrorClass::kOther;
}

}  // namespace syzygy::db
