// footprint_relations.h - what each operation on a table, view, index or sequence needs and changes. Pure.
#pragma once

#include <map>
#include <string>
#include <unordered_set>
#include <vector>

#include "migration/plan/footprint_marks.h"

namespace syzygy::migration::marking {

// Follows the actions of one footprint in their order. `marks` must outlive it.
class RelationMarks {
 public:
  explicit RelationMarks(Marks& marks) : marks_(marks) {}

  void follow(const Action& action);

 private:
  void create(const Action& action);
  void drop(const Action& action);
  void rename(const Action& action);
  void add_column(const Action& action);
  void alter_column(const Action& action);
  void add_constraint(const Action& action, const op::AddConstraint& added);
  void write_rows(const Action& action);
  void change_as_a_whole(const Action& action);
  void change_column(const ObjectName& table, const std::string& column);
  void free_constraints(const ObjectName& table, const std::string& column);
  // Its indexes are dropped with it, and a dependent view would prevent the drop.
  void take(const ObjectName& object);
  // Of a new column or constraint.
  void note_keys(const Action& action);
  // `foreign_key` is a constraint, or a new column with its constraints.
  void refer(const Action& foreign_key);
  // `columns` is empty if they are not known. A key that replaces another affects the foreign keys of that one too.
  void add_key(const ObjectName& table, ConstraintKind kind, const std::vector<std::string>& columns);
  [[nodiscard]] const KnownIndex* last_index(const ObjectName& name) const;
  // Empty if they are not known, which stands for all columns.
  [[nodiscard]] std::vector<std::string> columns_of_key_index(const Action& key) const;

  Marks& marks_;
  const Schema& before_ = marks_.before();
  std::unordered_set<std::string> lost_key_;  // the tables that may have lost a key so far, by key_of()
  std::map<std::string, std::vector<std::string>, std::less<>> built_;  // the columns of each new index, by its name
};

}  // namespace syzygy::migration::marking
