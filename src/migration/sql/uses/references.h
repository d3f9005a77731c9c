// references.h - what a statement, view or routine refers to, read from its tokens. Pure; accepts any bytes.
//
// It serves both dialects and needs no grammar, so it errs towards finding too much. It cannot see into dynamic SQL.
#pragma once

#include <set>
#include <string>
#include <string_view>
#include <vector>

#include "migration/sql/analysis.h"
#include "migration/sql/dialect.h"

namespace syzygy::migration {

// Names are as name_of() gives them.
struct SqlReferences {
  std::vector<ObjectName> read;              // the relations in FROM, JOIN and USING
  std::vector<ObjectName> changed;           // the targets of UPDATE, DELETE and INSERT
  std::set<std::string> functions;           // without their schemas
  std::set<std::string> subquery_functions;  // those of them that a subquery or a FROM list calls
  std::set<std::string> words;               // the other names, which include every column
  bool all_columns = false;                  // SELECT * or t.*
  bool whole_rows = false;                   // that, except in EXISTS; also TABLE t, or a row as a value: to_jsonb(t)
  std::string changed_row;                   // the name or alias by which it uses a row of `changed` as a value
  std::string clock;         // the first value that is fixed for one statement, such as "now()"; empty: none
  std::string unrepeatable;  // what lets a subquery give another result each time, such as "random()"
};
SqlReferences references_of(Dialect dialect, std::string_view sql);

// Whether the two consist of the same tokens, so that they differ only in comments and white space.
bool same_tokens(Dialect dialect, std::string_view one, std::string_view other);

}  // namespace syzygy::migration
