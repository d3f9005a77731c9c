// later_drops.h - the tables and columns that a release drops after the deployment, for the rules about their last
// values. A drop before the deployment does not count: its author has said that old code no longer uses the object.
#pragma once

#include <cstddef>
#include <map>
#include <string>
#include <unordered_map>

#include "migration/schema/schema.h"
#include "migration/sql/analysis.h"

namespace syzygy::migration {

class Drops {
 public:
  // `migration` is its index in the directory. Call both in ascending order.
  void note(const Action& action, const Schema& before, std::size_t migration);
  void add(const Drops& later);

 private:
  friend class LaterDrops;
  // Each number is one more than the index of the last migration that drops it.
  std::unordered_map<std::string, std::size_t> tables_;   // by key_of(); without a name: all of a schema's
  std::unordered_map<std::string, std::size_t> columns_;  // by key_of() their table, and their name
  std::map<ObjectName, std::size_t> in_use_;              // the dropped tables that are known to have existed before
};

// The drops of one migration and of those that follow it.
class LaterDrops {
 public:
  LaterDrops(const Drops& drops, std::size_t migration, const Schema& schema)
      : drops_(drops), migration_(migration), schema_(schema) {}

  [[nodiscard]] const Schema& schema() const { return schema_; }  // as the release leaves it
  [[nodiscard]] bool has_column(const ObjectName& table, const std::string& column) const;
  [[nodiscard]] bool has_table(const ObjectName& table) const;
  // The first dropped table of the schema that is known to be in use; nullptr if there is none.
  [[nodiscard]] const ObjectName* table_in(const std::string& schema) const;

 private:
  const Drops& drops_;
  std::size_t migration_;
  const Schema& schema_;
};

}  // namespace syzygy::migration
