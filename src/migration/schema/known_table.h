// known_table.h - value types for what is known about one table: its columns, constraints and indexes.
#pragma once

#include <cstddef>
#include <cstdint>
#include <functional>
#include <map>
#include <optional>
#include <set>
#include <string>
#include <string_view>
#include <vector>

#include "migration/sql/analysis.h"

namespace syzygy::migration {

struct KnownColumn {
  std::string name = {};
  std::string type = {};  // as op::ColumnType spells it
  bool not_null = false;
  bool has_default = false;
  std::optional<std::string> collation = {};  // empty: the type's own; nullopt: not known
  std::size_t since = 0;                      // the migration that added it; 0: the table came with it
  std::size_t nullable_since = 0;             // the migration that dropped its NOT NULL
  std::size_t default_since = 0;              // the migration that gave it a default, where it had none
  bool perhaps = false;                       // added IF NOT EXISTS to a partly known table
  bool constant_default = false;              // it was added with one and still has it
  bool generated = false;                     // GENERATED ALWAYS AS (...)
  bool owns_sequence = false;                 // serial or identity
  std::string not_null_name = {};             // of its NOT NULL constraint; empty: the server has chosen it
  // It is split's converted copy of a column with a default, which the swap moves to it with dynamic SQL. The stages
  // in the plan hash of 0.8.0 ignore that, so only Schema::is_omittable() follows it.
  bool took_default = false;
  std::size_t order = 0;           // ascends with its position in the table; KnownTable::add() sets it
  op::Default default_value = {};  // DefaultKind::kNone also if a migration does not show it
};

struct KnownConstraint {
  // What it takes to create the constraint again. The stages in the plan hash of 0.8.0 ignore a rename of a key's
  // index or of a referenced table, and the drop of such a table, so only these fields follow them.
  struct Definition {
    std::size_t order = 0;  // of creation, among all definitions; 0: it has none
    std::string name = {};
    std::string schema = {};               // of its table, as the statement spelled it
    std::optional<std::string> body = {};  // as in op::Constraint
    // What it uses besides `columns`: a foreign key's referenced columns, or a key's INCLUDE columns.
    ObjectName target = {};
    std::vector<std::string> target_columns = {};
  };

  std::string name = {};                        // as written, or as the server generates it
  ConstraintKind kind = ConstraintKind::kNone;  // kNone: dropped, and never seen before
  std::vector<std::string> columns = {};
  std::string only_not_null = {};
  ObjectName other = {};
  bool valid = true;
  bool null_passes = false;
  bool cascade = false;  // a foreign key with a referential action
  bool deferrable = false;
  std::string check = {};      // its condition, for implies()
  std::size_t since = 0;       // the migration that added it
  std::string on_delete = {};  // as in op::AddConstraint
  Definition definition = {};
};

ConstraintKind constraint_kind_of(char type);  // from pg_constraint.contype

struct KnownIndex {
  ObjectName name = {};
  ObjectName table = {};
  std::vector<std::string> columns = {};
  bool unique = false;
  bool null_passes = true;
  std::vector<std::string> computed_from = {};
  std::string check = {};                  // its WHERE
  std::vector<std::string> included = {};  // INCLUDE
  std::string method = {};                 // as in op::CreateIndex
  std::size_t order = 0;  // as in KnownConstraint::Definition, which replaces these two in an index of a key
  std::optional<std::string> body = {};
  // It is unnamed, and has an expression or a numbered name. The stages in the plan hash of 0.8.0 ignore it, so only
  // the queries for a Dependent see it.
  bool guessed = false;
  std::vector<std::string> spared_by = {};  // as in op::Constraint
};

// An index or constraint, with enough of its text to create it again. The database may differ, so generated SQL must
// compare what it creates with what it replaces.
struct Dependent {
  ObjectName table;
  std::string name;
  ConstraintKind kind = ConstraintKind::kNone;  // kNone: an index that is not unique
  bool is_constraint = false;
  bool deferrable = false;
  std::vector<std::string> key = {};      // "" for an expression
  std::vector<std::string> columns = {};  // all that it uses of `table`
  std::optional<std::string> body = {};   // as in op::Constraint
  ObjectName other = {};                  // that a foreign key refers to
  std::vector<std::string> referenced = {};

  [[nodiscard]] bool is_unique() const {
    return kind == ConstraintKind::kUnique || kind == ConstraintKind::kPrimaryKey;
  }
  [[nodiscard]] bool is_index() const { return kind == ConstraintKind::kNone || is_unique(); }
  [[nodiscard]] bool uses(const ObjectName& of, const std::string& column) const;
  [[nodiscard]] bool is_called(const ObjectName& of, std::string_view wanted) const;
  [[nodiscard]] std::string description() const;  // "index users_email"
  // Its body after RENAME COLUMN.
  [[nodiscard]] std::optional<std::string> body_with(const std::string& from, const std::string& to) const;
};

struct KnownTable {
  ObjectName name = {};
  std::map<std::string, KnownColumn, std::less<>> columns = {};
  std::map<std::string, KnownConstraint, std::less<>> constraints = {};
  bool partitioned = false;
  std::vector<std::string> placed_by = {};  // the partition key columns
  std::set<std::string> partitions = {};    // by key_of()
  std::string default_partition = {};       // one of them
  ObjectName parent = {};                   // of a partition
  std::optional<std::int64_t> bytes = {};   // including indexes; only from the catalog
  bool whole = true;                        // false: created elsewhere, so only later changes are known
  bool row_security = false;
  bool forces_row_security = false;
  std::size_t seeded_in = 0;  // the first migration that inserted literal rows

  std::vector<ObjectName> children = {};  // tables that INHERIT from it; some may have been dropped since
  // Columns missing from `columns` that an INSERT may omit, because a migration dropped NOT NULL or set a default.
  std::set<std::string, std::less<>> omittable = {};

  // Whether no partitioning, inheritance or row-level security decides which rows a statement on it reaches.
  [[nodiscard]] bool is_plain() const {
    return !partitioned && parent.name.empty() && children.empty() && !row_security;
  }

  [[nodiscard]] const KnownColumn* column(std::string_view name) const;
  void add(KnownColumn column);
  KnownConstraint& add(KnownConstraint constraint);
  // The constraint whose definition has that name; nullptr if there is none.
  [[nodiscard]] const KnownConstraint* defined(std::string_view name) const;

  void remove_constraint(std::string_view name);
  void remove_column(std::string_view name);
  void note_dropped(KnownConstraint constraint, std::size_t migration);
  void count_index(const KnownIndex& index, int by);

  // Maintained by the functions above and by Schema.
  std::size_t last_column_order = 0;
  std::map<std::string, std::set<std::string>, std::less<>> on_column = {};  // -> the constraints that name it
  std::map<std::string, std::string, std::less<>> listed_as = {};  // a definition's name -> another in `constraints`
  struct Indexes {
    int all = 0;
    int unique = 0;    // on this column alone
    int computed = 0;  // expression or partial: rebuilt when a column's type changes
    // The keys of all indexes that ever used the column. Callers must check that they still do.
    std::vector<std::string> keys = {};
  };
  std::map<std::string, Indexes, std::less<>> indexed = {};  // by column, or "" for an expression
  // Constraints and unique indexes dropped by the migration `dropped_in`.
  std::map<std::string, KnownConstraint, std::less<>> dropped = {};
  std::size_t dropped_in = 0;

  // How many tables have an index, an expression or partial index, and a valid CHECK on a column.
  struct ColumnUse {
    int indexed = 0;
    int computed = 0;
    int checked = 0;
  };
  using ColumnUses = std::map<std::string, ColumnUse, std::less<>>;  // "": an expression whose columns are not known
  [[nodiscard]] ColumnUses column_uses() const;                      // of this table alone
  ColumnUses in_partitions = {};                                     // the sum over its partitions
  ColumnUses in_parent = {};                                         // its share of its parent's sum
};

// Looks up a key in one of a table's maps; nullptr if it is absent.
template <class Map>
auto look_up(Map& map, std::string_view key) -> decltype(&map.begin()->second) {
  const auto found = map.find(key);
  return found != map.end() ? &found->second : nullptr;
}

}  // namespace syzygy::migration
