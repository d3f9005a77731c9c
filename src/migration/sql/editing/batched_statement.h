// batched_statement.h - an UPDATE or DELETE that runs one range of keys at a time (-- syzygy:backfill). Pure.
//
// This is what the statement's text shows. What depends on its table is checked in batch_key.h.
#pragma once

#include <cstddef>
#include <expected>
#include <set>
#include <string>
#include <string_view>
#include <vector>

#include "migration/sql/analysis.h"
#include "migration/sql/dialect.h"
#include "migration/sql/uses/references.h"

namespace syzygy::migration {

struct BatchedStatement {
  bool deletes = false;
  bool only = false;  // UPDATE ONLY t
  ObjectName table;
  std::string table_sql;           // as written
  std::string qualifier;           // its alias or its name, as written
  std::set<std::string> assigned;  // the columns of SET
  SqlReferences references;
  std::string head;       // everything before WHERE
  std::string condition;  // everything behind it; empty: none

  // The statement, limited to the rows for which `range` is true. Its lines keep their numbers.
  [[nodiscard]] std::string within(std::string_view range) const;
};

// The error says why the statement cannot run in batches, and what to do.
std::expected<BatchedStatement, std::string> read_batched(Dialect dialect, std::string_view statement);

// The reason and the advice for a statement that depends on SqlReferences::clock; for example "uses now(), which ...".
std::string uses_clock_text(Dialect dialect, std::string_view clock);
// The same for SqlReferences::unrepeatable: "has random(), so ...".
std::string unrepeatable_text(std::string_view what);

// The values of a key's columns, each an SQL literal. They are row data, and must not be logged.
using KeyValues = std::vector<std::string>;

std::string join_key(const KeyValues& values);  // "'a', 1"
KeyValues split_key(Dialect dialect, std::string_view joined);

// "(a, b) > ('x', 1)". `columns` are SQL.
std::string compare_key(const std::vector<std::string>& columns, std::string_view comparison, const KeyValues& values);

// The rows above `after` and up to `last`, in a form for which an index scan reads little else. An empty `after` is
// the start of the table. REQUIRES: `last` has a value for each column.
std::string key_range(const std::vector<std::string>& columns, const KeyValues& after, const KeyValues& last);

}  // namespace syzygy::migration
