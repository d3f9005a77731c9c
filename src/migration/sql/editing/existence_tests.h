// existence_tests.h - reads and writes SQL that only runs statements if objects exist, or do not. Pure; accepts any
// bytes.
#pragma once

#include <cstdint>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

namespace syzygy::migration {

// [NOT] EXISTS (SELECT FROM catalog WHERE name = '...')
struct ExistenceTest {
  enum class Kind : std::uint8_t { kRelation, kType, kColumn, kConstraint };

  Kind kind = Kind::kRelation;
  bool wants_it = false;
  std::string name = {};
  std::string table = {};  // each is empty if the query does not restrict it
  std::string schema = {};
};

struct GuardedStatements {
  std::vector<ExistenceTest> tests = {};     // all must hold
  bool ignores_duplicate = false;            // EXCEPTION WHEN duplicate_... THEN NULL
  std::vector<std::string> statements = {};  // each begins with ALTER, COMMENT, CREATE, DROP or UPDATE
};

// Nullopt if the block has anything else, such as a variable, an ELSE or another condition.
std::optional<std::vector<GuardedStatements>> read_guarded_block(std::string_view statement);

// Adds IF [NOT] EXISTS, unless it is there. REQUIRES: it only adds a column, or drops a column, constraint or index.
std::string with_existence_test(const std::string& statement);

}  // namespace syzygy::migration
