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
#include "rows/constraints.h"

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
  std::string family =
      {};  // equal for the tables that may share rows, by partitioning or inheritance; empty: none does
  std::string changed_by = {};                 // the statement after which its rows are unknown
  std::map<std::string, Column> columns = {};  // of a new table, only those that were added later
  std::vector<std::string> primary_key = {};
  std::map<std::string, Constraint> not_valid = {};
  std::set<std::string> valid = {};  // names of constraints
};

class Tables {
 public:
  // `working_schema` is the first of the migrations' search path, which this session may be unable to use.
  Tables(db::Connection& database, std::string working_schema)
      : database_(database), working_schema_(std::move(working_schema)) {}

  // nullptr if it does not exist at this point.
  Table* find(const migration::ObjectName& name);
  Table& create(const migration::ObjectName& name);
  void drop(const migration::ObjectName& name, const std::string& where);
  void rename(const migration::ObjectName& from, const migration::ObjectName& to);
  // Makes the rows of the other tables of its family unknown. `where` is the statement's place.
  void change_relatives(const Table& table, const std::string& where);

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
  const std::string working_schema_;
  std::map<std::string, std::string> changed_families_;  // with the statement, for the tables that are read later
  std::map<std::pair<std::string, std::string>, Slot> tables_;  // by schema and name
  std::map<std::string, std::string> schemas_;                  // of unqualified names
  std::optional<db::SqlError> failure_;
};

}  // namespace syzygy::rows
