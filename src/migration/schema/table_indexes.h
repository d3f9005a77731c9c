// table_indexes.h - the known indexes of a table. Pure.
#pragma once

#include <string>
#include <vector>

#include "migration/schema/schema.h"

namespace syzygy::migration {

// An index is listed once for each of its columns. The indexes of constraints are not listed.
inline std::vector<const KnownIndex*> indexes_of(const Schema& schema, const KnownTable& table) {
  std::vector<const KnownIndex*> found;
  for (const auto& [column, indexes] : table.indexed) {
    for (const std::string& key : indexes.keys) {
      const KnownIndex* index = schema.index({ObjectKind::kIndex, table.name.schema, key.substr(key.find('\n') + 1)});
      if (index != nullptr) found.push_back(index);
    }
  }
  return found;
}

}  // namespace syzygy::migration
