// code.h - what the code of a statement, view or routine does, beyond references.h. Pure; accepts any bytes.
//
// It reads tokens, so it serves both dialects and PL/pgSQL, and errs towards finding too much.
#pragma once

#include "migration/sql/graph/graph.h"
#include "migration/sql/text/keywords.h"
#include "migration/sql/uses/references.h"

namespace syzygy::migration::graph {

// The contents of its strings, each followed by a semicolon. The body of a block or routine is among them.
std::string strings_in(Dialect dialect, std::string_view code);
// By TABLE t, by NATURAL JOIN, or by naming a table, its alias or a trigger's row on its own.
bool reads_whole_row(Dialect dialect, std::string_view code, const SqlReferences& references);

struct Writes {
  std::vector<std::pair<std::string, RowChanges>> tables;
  std::set<std::string> assigned;     // by UPDATE, or as a column of NEW
  std::vector<std::string> executed;  // the constant strings that it executes
  bool dynamic = false;               // it also executes other strings
  bool uses_defaults = false;
  bool has_ddl = false;
};
Writes writes_of(Dialect dialect, std::string_view code);

// For PostgreSQL code in any language, where every word may name anything. So may the words in strings, which may be
// dynamic SQL; they are read down to `depth` levels of strings within strings.
inline constexpr int kStringDepthMax = 4;
void add_words(std::string_view code, int depth, Uses& uses);

// Whether the strings in the body of a PostgreSQL statement, or if it is `unread` also the rest, drop or rename a kind
// of object that statements name.
bool hides_removal(std::string_view statement, bool unread);

}  // namespace syzygy::migration::graph
