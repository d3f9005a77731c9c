// queries.h - the query that counts the rows which violate a constraint or do not fit a type. Pure.
#pragma once

#include <expected>
#include <optional>
#include <string>
#include <vector>

#include "migration/sql/editing/clause_text.h"
#include "rows/constraints.h"
#include "rows/tables.h"

namespace syzygy::rows {

// The SQL, or why the rows are unknown.
using Counting = std::expected<std::string, std::string>;

// A table as a statement names it.
struct Subject {
  const Table& table;
  std::string name;   // unqualified; its expressions may use that
  bool only = false;  // without the tables that inherit from it
};

Counting count_where(const Subject& subject, const std::string& condition);
Counting count_nulls(const Subject& subject, const std::string& value);
Counting count_failures(const Subject& subject, const std::string& check);
// Every row of a group of duplicates counts.
Counting count_duplicates(const Subject& subject, const Unique& unique);
// The key must list the referenced columns, if they are known.
Counting count_orphans(const Table& child, const Table& parent, const ForeignKey& key);

// Types are spelled as in KnownColumn.
// Whether every value of the first type is one of the second too.
bool is_widening(const std::string& from, const std::string& to);
// Whether two values that convert are equal afterwards exactly if they were before.
bool keeps_values(const std::string& from, const std::string& to);
// The condition that the column's value, or else that of the conversion, cannot be stored in the new type. For most
// types it is false or raises an error. nullopt if a cast would accept what ALTER TABLE refuses.
std::optional<std::string> does_not_fit(const std::string& column, const std::string& from, const std::string& to,
                                        const migration::NewType& change, bool only_casts);

}  // namespace syzygy::rows
