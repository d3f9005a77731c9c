// orm_facts.h - how each library behaves while the schema changes under it. The rules and `split` read these facts to
// ask a project only what concerns it. Pure.
//
// A fact is true only if a test has shown it with the real library, in tests/frameworks or tests/e2e/capture.
// Those of a language are what its usual drivers do.
#pragma once

#include <cstdint>
#include <string_view>

#include "migration/source/orm.h"

namespace syzygy::migration {

// Whether a query fails on NULL in a column that the model requires.
enum class RejectsNull : std::uint8_t { kNever, kInPrimitives, kAlways };

// How the application receives a bigint or a numeric.
enum class LargeNumbers : std::uint8_t {
  kUnknown,
  kAsNumbers,
  kAsStrings,
  kAsStringsIfSerial,  // the model parses the strings of its other integer columns
};

struct OrmFacts {
  std::string_view name = {};
  bool reads_catalog = false;  // for its columns, defaults, keys and sequences, once in each process
  RejectsNull rejects_null = RejectsNull::kNever;
  bool rejects_unknown_enum_value = false;  // a query fails on a value that the model lacks
  bool casts_to_enum = false;               // so a filter fails while the column is still text
  bool survives_new_result_type = false;    // it keeps no prepared statements
  bool accepts_newer_history = false;       // its migration command ignores recorded migrations that it lacks
  std::string_view required_setting = {};   // a sentence for `init` to print
  LargeNumbers large_numbers = LargeNumbers::kUnknown;
  bool selects_star = false;        // unless a query names its columns
  bool is_language = false;         // so the project's own library may be more tolerant
  bool renames_sequences = false;   // with their table or column, and its queries never name them
  bool fills_history_gaps = false;  // it records each migration, and can run one although later ones are recorded

  // `type` is spelled as in op::ColumnType.
  [[nodiscard]] bool rejects_null_in(std::string_view type) const;
};

OrmFacts facts_of(Orm orm);

// Whether the tool of this captured migration still runs it after later ones have been recorded.
bool may_be_recorded_late(const Captured& captured);

}  // namespace syzygy::migration
