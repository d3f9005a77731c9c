// holders.h - finds the tables and columns of a Trace by the names that they have at one point of the directory. Pure.
//
// What no migration has created may exist nevertheless, so a lookup adds it.
#pragma once

#include <map>
#include <optional>
#include <string>
#include <vector>

#include "migration/rules/drops/trace.h"
#include "migration/schema/schema.h"

namespace syzygy::migration::drop_rule {

class Holders {
 public:
  struct Names {
    std::map<std::string, std::map<std::string, HolderId>> tables;  // by name, then by schema
    std::map<std::pair<HolderId, std::string>, HolderId> columns;
    std::set<ObjectName> vacant_tables;
    std::set<std::pair<HolderId, std::string>> vacant_columns;
    std::set<std::pair<HolderId, std::string>> guarded_drops;
  };

  // The caller keeps `schema` at the same point.
  Holders(Dialect dialect, const Schema& schema, std::vector<Holder>& holders, Names& names)
      : dialect_(dialect), schema_(schema), holders_(holders), names_(names) {}

  HolderId table(const ObjectName& name);
  HolderId column(HolderId table, const std::string& name);
  // The tables that a name without a schema may mean; at least one.
  std::vector<HolderId> candidates(const ObjectName& name);
  [[nodiscard]] std::vector<HolderId> tables() const;
  // Nullptr unless all of its columns are known.
  [[nodiscard]] const KnownTable* known(HolderId table) const;
  [[nodiscard]] bool may_have(HolderId table, const std::string& column) const {
    return may_have(table, known(table), column);
  }
  // Whether it was dropped, and nothing has taken its name. The schema still lists what a CASCADE has dropped.
  [[nodiscard]] bool is_vacant(const ObjectName& table) const { return names_.vacant_tables.contains(folded(table)); }
  [[nodiscard]] bool is_vacant(HolderId table, const std::string& column) const {
    return names_.vacant_columns.contains({table, folded(column)});
  }
  // `own` is the table of a trigger, whose rows the code reads without naming it.
  Reading resolve(const NamesRead& names, std::optional<HolderId> own, std::size_t order);

  HolderId add_table(const ObjectName& name, const Site& site);
  HolderId add_column(HolderId table, const std::string& name, const Site& site);
  void rename(HolderId table, const ObjectName& name);
  void rename(HolderId column, const std::string& name);
  void drop(HolderId id, const Site& site);
  // A block may have skipped its drop of the column, so later statements can still read it.
  void note_guarded_drop(HolderId table, const std::string& column) { names_.guarded_drops.emplace(table, column); }
  // Gives the name back to a dropped column, whose values `copy` has taken.
  void replace(HolderId dropped, HolderId copy, const Site& site);

 private:
  [[nodiscard]] std::string folded(const std::string& name) const;
  [[nodiscard]] ObjectName folded(const ObjectName& name) const;
  [[nodiscard]] bool may_have(HolderId table, const KnownTable* definition, const std::string& column) const;
  void forget(HolderId id);
  void add_relatives(HolderId table, std::set<HolderId>& tables);

  Dialect dialect_;
  const Schema& schema_;
  std::vector<Holder>& holders_;
  Names& names_;
};

}  // namespace syzygy::migration::drop_rule
