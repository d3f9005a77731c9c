// used_columns.h - the columns that a stored query or expression refers to, and on which PostgreSQL makes it depend.
//
// A name counts only if it certainly is a column of a known table, so the result may be incomplete. Pure.
#pragma once

#include <string>
#include <vector>

#include "migration/schema/names.h"
#include "migration/sql/analysis.h"
#include "migration/sql/postgres/json.h"

namespace syzygy::migration {

class Schema;

struct UsedColumn {
  ObjectName table;
  std::string name;

  [[nodiscard]] bool is(const ObjectName& of, const std::string& column) const {
    return name == column && same_object(table, of);
  }
};

// The name that a relation or function of the statement's tree has in its analysis, which knows the search path.
ObjectName resolved_in(const Analysis& analysis, const ObjectName& written);

// `node` is a part of the statement's tree. `row` is the table whose row it sees, if any: by the table's name, or as
// NEW and OLD.
std::vector<UsedColumn> used_columns(const JsonValue& node, const ObjectName& row, const Analysis& analysis,
                                     const Schema& schema);

}  // namespace syzygy::migration
