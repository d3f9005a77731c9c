// changes.h - what the pending statements so far have done to rows, types and functions.
//
// It marks written tables and columns in `tables`. Other objects are known by their unqualified names. `where` is the
// place of a statement, as "file:line". When unsure, it assumes that everything has changed.
#pragma once

#include <map>
#include <set>
#include <string>
#include <vector>

#include "migration/sql/action.h"
#include "rows/tables.h"

namespace syzygy::rows {

class Changes {
 public:
  explicit Changes(Tables& tables) : tables_(tables) {}

  // `any_column`: an op::Update may do more than assign its columns, as MERGE does.
  void follow(const migration::Action& action, bool any_column, const std::string& where);
  void lose_track(const std::string& where);

  // The first statement after which no row is known, or "".
  [[nodiscard]] const std::string& all_changed_by() const { return all_changed_by_; }
  // Empty unless a pending statement has created that enum, and none has altered it.
  [[nodiscard]] std::vector<std::string> new_enum_values(const std::string& name) const;
  bool is_domain(const std::string& type);
  // Why an expression of a migration cannot be evaluated today, or "". A migration that is only being checked must not
  // run code with side effects.
  std::string obstacle_in(const std::string& sql);

 private:
  void change_rows(const migration::ObjectName& name, const std::string& where);
  void follow_write(Table* table, const migration::Action& action, bool any_column, const std::string& where);
  void follow_definition(const migration::Action& action, const std::string& where);

  Tables& tables_;
  std::string all_changed_by_;
  std::map<std::string, std::string> redefined_;  // types and functions, with the statement
  std::map<std::string, std::vector<std::string>> enums_;
  std::set<std::string> domains_;
};

}  // namespace syzygy::rows
