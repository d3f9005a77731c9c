// mentions.h - the objects that a statement refers to, by name. Pure; accepts any bytes.
//
// Names are unqualified, because the statistics do not record the search path, and PostgreSQL 18 counts the tables of
// two schemas under one entry. When in doubt, a name is included.
#pragma once

#include <string>
#include <string_view>

#include "migration/sql/graph/graph.h"

namespace syzygy::workload {

struct Mentions : migration::graph::Uses {
  bool internal = false;  // it refers to Syzygy's tables, or reads only the catalog

  // Known only if the statement was parsed.
  Names tables;           // the relations that must exist: not types, and not WITH queries
  Names created;          // tables that it creates
  Names labels;           // aliases, which look like columns
  Names ambiguous;        // columns whose qualifier stands for several relations
  bool computed = false;  // columns may also come from a subquery, a function or a WITH query
};

// DDL, LOCK and maintenance commands mention nothing. A statement that the parser rejects is read word by word.
Mentions mentions_of(std::string_view statement);

// Equal for a statement and for its normalised form in pg_stat_statements.
std::string shape_of(std::string_view statement);

}  // namespace syzygy::workload
