// mentions.h - the objects that a statement or a function's body refers to, by name. Pure; accepts any bytes.
//
// Names are unqualified, because the statistics do not record the search path, and PostgreSQL 18 counts the tables of
// two schemas under one entry. When in doubt, a name is included.
#pragma once

#include <set>
#include <string>
#include <string_view>

namespace syzygy::workload {

struct ColumnMention {
  std::string relation;  // empty: any of the statement's relations
  std::string column;    // empty: all columns, as with *, a whole row, or INSERT without a column list

  friend auto operator<=>(const ColumnMention&, const ColumnMention&) = default;
};

struct Mentions {
  using Names = std::set<std::string>;

  Names relations;  // and types, which share their namespace
  Names routines;
  Names schemas;
  std::set<ColumnMention> columns;
  bool writes = false;    // it may fire triggers
  bool internal = false;  // it refers to Syzygy's tables, or reads only the catalog

  // Known only if the statement was parsed.
  Names tables;           // the relations that must exist: not types, and not WITH queries
  Names created;          // tables that it creates
  Names labels;           // aliases, which look like columns
  Names ambiguous;        // columns whose qualifier stands for several relations
  bool computed = false;  // columns may also come from a subquery, a function or a WITH query
};

// DDL, LOCK and maintenance commands mention nothing. A statement that the parser rejects is read as by words_of().
Mentions mentions_of(std::string_view statement);

// For code in any language: every word may name anything, including the words in strings, which may be dynamic SQL.
Mentions words_of(std::string_view code);

// Equal for a statement and for its normalised form in pg_stat_statements.
std::string shape_of(std::string_view statement);

}  // namespace syzygy::workload
