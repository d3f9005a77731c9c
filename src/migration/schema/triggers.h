// triggers.h - the part of the Schema that knows the triggers of each table, and the code that they run.
//
// It follows renames and cascades as the server does; a test compares it with pg_trigger. Code that cannot be read
// never removes a trigger. Renaming, replacing or dropping a routine is linear in the number of triggers. Pure.
#pragma once

#include <cstddef>
#include <map>
#include <string>
#include <unordered_map>
#include <vector>

#include "migration/sql/action.h"

namespace syzygy::migration {

class Schema;

struct KnownTrigger {
  // As in pg_trigger.tgenabled.
  enum class Mode : char { kOrigin = 'O', kDisabled = 'D', kReplica = 'R', kAlways = 'A' };

  ObjectName table;
  std::string name;
  op::CreateTrigger definition = {};  // with the current names of its function and columns
  std::string code = {};              // the body of its function; empty if that is not known
  std::size_t since = 0;              // the migration that created it, as the Schema numbers them
  Mode mode = Mode::kOrigin;
  bool is_dropped = false;

  [[nodiscard]] bool fires_for_application() const { return mode == Mode::kOrigin || mode == Mode::kAlways; }
  [[nodiscard]] bool fires_in_replica() const { return mode == Mode::kReplica || mode == Mode::kAlways; }
  // Whether its UPDATE OF or its WHEN has the column.
  [[nodiscard]] bool depends_on(const std::string& column) const;
};

class KnownTriggers {
 public:
  using Id = std::size_t;  // an index into history()

  // `before` has the partitions of a table that the action drops.
  void apply(const Action& action, const Schema& before, std::size_t migration);
  void add(KnownTrigger trigger);

  // Sorted by name, without those that a partition inherits.
  [[nodiscard]] std::vector<const KnownTrigger*> of(const ObjectName& table) const;
  [[nodiscard]] const KnownTrigger* find(const ObjectName& table, const std::string& name) const;
  // In the order of their creation, without those that `split` writes.
  [[nodiscard]] std::vector<const KnownTrigger*> of_application() const;
  // The body that was last given to a routine of that name, in any schema; empty if there is none.
  [[nodiscard]] std::string body_of(const std::string& routine) const;
  // The function of a trigger that uses the row's field `to` in place of `from`; empty if there is none.
  [[nodiscard]] std::string function_ahead_of_rename(const ObjectName& table, const std::string& from,
                                                     const std::string& to) const;

  // Every trigger that has existed.
  [[nodiscard]] const std::vector<KnownTrigger>& history() const { return triggers_; }
  // Gains an entry whenever a trigger is created, dropped, enabled or disabled, or gets other code.
  [[nodiscard]] const std::vector<Id>& changes() const { return changes_; }

 private:
  struct Body {
    ObjectName routine;
    std::string signature;
    std::string text;
  };

  [[nodiscard]] std::vector<Id> ids_of(const ObjectName& table) const;
  void create(const Action& action, std::size_t migration);
  void define(const Action& action);
  void drop(const Action& action, const Schema& before);
  void drop_table(const ObjectName& table, const Schema& before);
  void rename(const Action& action);
  void change_table(const Action& action);
  void move(Id id, ObjectName table, std::string name);
  void end(Id id);

  std::vector<KnownTrigger> triggers_;
  std::vector<Id> changes_;
  std::unordered_map<std::string, std::map<std::string, Id>> tables_;  // by key_of(), then by name
  std::unordered_map<std::string, std::vector<Body>> bodies_;          // by name; the latest is last
};

}  // namespace syzygy::migration
