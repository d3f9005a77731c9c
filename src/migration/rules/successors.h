// successors.h - finds the new columns that take the place of dropped ones without getting their values.
//
// That is how Prisma writes a rename, and TypeORM a type change. Pure; refers to the analyses that it was built from.
#pragma once

#include <map>
#include <optional>
#include <set>
#include <span>
#include <string>
#include <unordered_map>
#include <vector>

#include "migration/sql/analysis.h"
#include "migration/sql/references.h"
#include "migration/sql/statements.h"

namespace syzygy::migration {

class Successors {
 public:
  Successors(Dialect dialect, std::span<const Statement> statements, std::span<const Analysis> analyses);

  // A column that the migration adds and keeps, under its final name.
  struct Column {
    std::string name;
    const Action* added = nullptr;
    bool derived = false;  // generated, or filled from a column that the migration drops
  };

  // Neither function returns anything if the migration copies the dropped values into a new column.
  // The column that gets the name of the dropped one; nullptr if there is none.
  [[nodiscard]] const Column* with_name_of(const Action& drop) const;
  // The columns of that type, whatever its length or precision, that replace no other column. Nullopt: of any type.
  [[nodiscard]] std::span<const Column* const> with_type(const Action& drop,
                                                         const std::optional<std::string>& type) const;

 private:
  struct Table {
    std::set<std::string> dropped;
    std::map<std::string, Column> added;
    std::map<std::string, std::string> renamed;  // the original name of an existing column, by its current one
    std::set<std::string> carried;               // the columns from which new ones have been filled so far
    std::set<std::string> saved;                 // the columns that have been copied to another table so far
    bool all_saved = false;
    bool refilled = false;  // a new column is filled from another table
    std::vector<const Column*> free;
    std::map<std::string, std::vector<const Column*>> free_by_type;
  };
  struct Drop {
    const Table* table = nullptr;
    std::string name;  // before the migration
    bool carried = false;
    bool saved = false;
  };

  [[nodiscard]] std::string folded(const std::string& name) const;
  [[nodiscard]] std::string type_key(const std::string& type) const;
  Table* find(const ObjectName& table);
  void follow(const Action& action, const Statement& statement, bool in_block);
  void note_rename(Table& table, const Action& rename) const;
  void note_drop(Table& table, const Action& drop);
  void note_fill(Table& table, const Action& fill, const Statement& statement, bool in_block) const;
  void note_copy(const SqlReferences& copy, bool of_rebuild);
  void list_free_columns(Table& table) const;
  [[nodiscard]] const Drop* lost(const Action& drop) const;

  Dialect dialect_;
  std::map<std::string, Table> tables_;  // those that lose a column, by key_of()
  std::unordered_map<const Action*, Drop> drops_;
};

}  // namespace syzygy::migration
