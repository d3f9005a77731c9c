// additions.h - whether SQL only adds to the schema, in a way that depends on no existing row. Pure.
//
// Such SQL has the same result before and after a program that changes rows.
#pragma once

#include <set>
#include <span>
#include <string>
#include <utility>

#include "migration/sql/analysis.h"

namespace syzygy::migration::planning {

// Follows consecutive migrations, so that a later one may complete what an earlier one has added.
class Additions {
 public:
  // Whether all these statements are additions. Remembers what they add in either case.
  bool follow(std::span<const Analysis> analyses);

 private:
  using Part = std::pair<std::string, std::string>;  // key_of() a table, and a name in it

  [[nodiscard]] bool is_addition(const Action& action) const;
  [[nodiscard]] bool holds_for_existing_rows(const ObjectName& table, const op::Constraint& constraint) const;
  void note(const Action& action);

  std::set<std::string> tables_;  // by key_of()
  std::set<Part> columns_;
  std::set<Part> empty_columns_;  // those of them that are NULL in every existing row
  std::set<Part> constraints_;
};

}  // namespace syzygy::migration::planning
