// tables.h - the database's tables as the pending statements so far will have left them.
//
// A table is read from the catalog when it is first named. A column that is added or renamed has an expression for its
// value in the rows that are stored today, so that its constraints can be checked before it exists. Belongs to the
// connection's thread. A failed query is remembered, and later results are meaningless.
#pragma once

#include <map>
#include <memory>
#include <optional>
#include <set>
#include <string>
#include <utility>
#include <vector>

#include "db/connection.h"
#include "migration/sql/object_name.h"
#include "rows/clauses.h"

namespace syzygy::rows {

struct Column {
  std::string value;  // SQL
  std::string type;   // as the parser spells it: "int4", "varchar(20)"
  bool not_null = false;
  bool generated = false;
  bool constrained = false;     // by a key or a CHECK
  bool cascades = false;        // a foreign key changes other rows when it is updated
  std::string changed_by = {};  // the statement after which its values are unknown, as "file:line"
};

struct Table {
  std::string stored = {};       // its name today, as SQL; empty: a pending statement creates it
  std::string stored_name = {};  // the same, unqualified and unquoted
  bool partitioned = false;
  bool has_side_effects = false;  // writing to it may change other relations, as triggers and inheritance do
  bool deletes_cascade = false;
  std::string changed_by = {};                 // the statement after which its rows are unknown
  std::map<std::string, Column> columns = {};  // of a new table, only those that were added later
  std::vector<std::string> primary_key = {};
  std::map<std::string, Constraint> not_valid = {};
  std::set<std::string> valid = {};  // names of constraints
};

class Tables {
 public:
  explicit Tables(db::Connection& database) : database_(database) {}

  // nullptr if it does not exist at this point.
  Table* find(const migration::ObjectName& name);
  Table& create(const migration::ObjectName& name);
  void drop(const migration::ObjectName& name);
  void rename(const migration::ObjectName& from, const migration::ObjectName& to);

  // The columns of an index that exists today, with "" for an expression; nullopt if there is none.
  std::optional<std::vector<std::string>> index_columns(const migration::ObjectName& index);
  // `type` is SQL.
  bool is_domain(const std::string& type);
  // One of these functions that has a volatile overload, or "".
  std::string volatile_among(const std::set<std::string>& functions);

  [[nodiscard]] const std::optional<db::SqlError>& failure() const { return failure_; }

 private:
  using Slot = std::unique_ptr<Table>;  // null: no such table

  Slot& slot(const migration::ObjectName& name);
  Slot load(const db::Row& relation);
  db::Rows query(const char* sql, const std::vector<std::string>& params);

  db::Connection& database_;
  std::map<std::pair<std::string, std::string>, Slot> tables_;  // by schema and name
  std::map<std::string, std::string> schemas_;                  // of unqualified names
  std::optional<db::SqlError> failure_;
};

}  // namespace syzygy::rows
