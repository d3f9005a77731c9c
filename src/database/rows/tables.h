// tables.h - where the rows of each table are stored today, and whether the pending statements so far may change them.
//
// What a table looks like at that point is in schema(). A table is read into it from the catalog when it is first
// named, without a lock unless it has a constraint that is NOT VALID. A column that is added or renamed has an
// expression for its value in today's rows, so that its constraints can be checked before it exists. Belongs to the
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
#include "migration/schema/schema.h"

namespace syzygy::rows {

struct Column {
  std::string value;              // SQL
  bool cascades = false;          // a foreign key changes other rows when it is updated
  std::string changed_by = {};    // the statement after which its values are unknown, as "file:line"
  std::string written_type = {};  // as SQL, if a pending statement adds the column
};

struct Table {
  migration::ObjectName name;     // in the schema
  std::string stored = {};        // its name today, as SQL; empty: a pending statement creates it
  std::string stored_name = {};   // the same, unqualified and unquoted
  bool partitioned = false;       // today
  bool has_side_effects = false;  // writing to it may change other relations, as triggers and inheritance do
  bool deletes_cascade = false;
  std::string family = {};  // equal for tables that may share rows, by partitioning or inheritance; empty: none does
  std::string changed_by = {};                 // the statement after which its rows are unknown
  std::map<std::string, Column> columns = {};  // of a new table, only those that were added later
  bool has_doubtful_drop = false;  // a block may have kept a constraint or index that the schema has dropped
};

class Tables {
 public:
  // `working_schema` is the first of the migrations' search path, which this session may be unable to use.
  Tables(db::Connection& database, std::string working_schema)
      : database_(database), working_schema_(std::move(working_schema)) {}

  [[nodiscard]] const migration::Schema& schema() const { return schema_; }
  // Applies it to the schema. Call it after the functions below have followed the action.
  void apply(migration::Action action);

  // nullptr if it does not exist at this point.
  Table* find(const migration::ObjectName& name);
  const migration::KnownIndex* find_index(const migration::ObjectName& name);
  Table& create(const migration::ObjectName& name);
  void drop(const migration::ObjectName& name, const std::string& where);
  void rename(const migration::Action& action);
  // Makes the rows of the other tables of its family unknown. `where` is the statement's place.
  void change_relatives(const Table& table, const std::string& where);

  // `type` is SQL.
  bool is_domain(const std::string& type);
  // One of these functions that has a volatile overload, or "".
  std::string volatile_among(const std::set<std::string>& functions);

  [[nodiscard]] const std::optional<db::SqlError>& failure() const { return failure_; }

 private:
  using Slot = std::unique_ptr<Table>;  // null: no such table

  migration::ObjectName qualified(migration::ObjectName name);
  void resolve(migration::ObjectName& name);  // qualifies a relation, and reads it
  Slot& slot(const migration::ObjectName& name);
  Slot load(const migration::ObjectName& name, const db::Row& relation);
  void add_unvalidated(const migration::ObjectName& table, const std::string& name, const std::string& definition);
  db::Rows query(const char* sql, const std::vector<std::string>& params);

  db::Connection& database_;
  const std::string working_schema_;
  migration::Schema schema_;
  std::map<std::string, std::string> changed_families_;  // with the statement, for the tables that are read later
  std::map<std::string, Slot> tables_;                   // by key_of()
  std::map<std::string, std::string> schemas_;           // of unqualified names
  std::set<std::string> indexes_read_;                   // by key_of()
  std::optional<db::SqlError> failure_;
};

}  // namespace syzygy::rows
