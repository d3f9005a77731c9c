// dependents.h - the indexes and constraints of each table, with enough of their text to create them again.
//
// Schema says what they mean, but not how they were written. This replays the migrations for that text, and follows
// later renames. The database may differ, so generated SQL must compare what it creates with what it replaces. Pure.
#pragma once

#include <optional>
#include <span>
#include <string>
#include <string_view>
#include <vector>

#include "migration/rewrite/constraint_text.h"
#include "migration/rewrite/split.h"
#include "migration/schema/schema.h"
#include "migration/sql/statements.h"

namespace syzygy::migration {

struct Dependent {
  ObjectName table;
  std::string name;
  ConstraintKind kind = ConstraintKind::kNone;  // kNone: an index that is not unique
  bool is_constraint = false;
  bool deferrable = false;
  std::vector<std::string> key;      // "" for an expression
  std::vector<std::string> columns;  // all that it uses of `table`
  // What follows the table in the CREATE INDEX of an index or key, the word CHECK, or a foreign key's referenced
  // columns. Nullopt if it is not known.
  std::optional<std::string> body;
  ObjectName other;  // that a foreign key refers to
  std::vector<std::string> referenced;

  [[nodiscard]] bool is_unique() const {
    return kind == ConstraintKind::kUnique || kind == ConstraintKind::kPrimaryKey;
  }
  [[nodiscard]] bool is_index() const { return kind == ConstraintKind::kNone || is_unique(); }
  [[nodiscard]] bool uses(const ObjectName& of, const std::string& column) const;
  [[nodiscard]] bool is_called(const ObjectName& of, std::string_view wanted) const;
  [[nodiscard]] std::string description() const;  // "index users_email"
  // The same definition after RENAME COLUMN.
  [[nodiscard]] Dependent with_column(const ObjectName& of, const std::string& from, const std::string& to) const;
};

class Dependents {
 public:
  // As they are before the migration that is split. `directory` is the schema of SplitOptions::earlier.
  static Dependents before(const SplitOptions& options, const Schema& directory);

  // `own` is Migration::schema. Statements inside DO blocks count as if they ran.
  void apply(std::span<const Statement> statements, const Schema& directory, std::string_view own);

  // Includes the foreign keys that refer to the column. In the order of their creation.
  [[nodiscard]] std::vector<Dependent> on(const ObjectName& table, const std::string& column) const;
  [[nodiscard]] const Dependent* find(const ObjectName& table, std::string_view name) const;

 private:
  void apply(std::string_view statement, const Analysis& analysis);
  void add_index(std::string_view statement, const Action& action);
  void add_constraint(const ConstraintText& text, const Action& owner);
  void drop(const Action& action);
  void rename(const Action& action);
  [[nodiscard]] std::vector<std::string> primary_key_of(const ObjectName& table) const;

  std::vector<Dependent> all_;
};

}  // namespace syzygy::migration
