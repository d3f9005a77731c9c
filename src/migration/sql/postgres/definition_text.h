// definition_text.h - reads how an index or constraint is written, so that it can be created again.
#pragma once

#include <cstddef>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "migration/sql/operations.h"
#include "migration/sql/postgres/json.h"

namespace syzygy::migration::postgres {

// The text of a statement. Empty for one inside another, whose end the tree does not show.
struct SourceText {
  std::string_view statement;
  std::size_t origin = 0;  // its location in the script that was parsed
};

// As in op::Constraint::body. `added` has the constraint's other fields.
std::optional<std::string> constraint_body(const JsonValue& constraint, const op::AddConstraint& added,
                                           const SourceText& source);
std::optional<std::string> index_body(const SourceText& source);

// As in op::CreateIndex::name_parts.
std::vector<std::string> index_name_parts(const JsonValue& index);

}  // namespace syzygy::migration::postgres
