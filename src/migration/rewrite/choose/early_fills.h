// early_fills.h - follows the UPDATEs of a release that run only once, before the deployment. Old code's later inserts
// lack their values, so a SET NOT NULL must repeat them (pieces/required_fills.h). Pure; PostgreSQL only.
#pragma once

#include <cstddef>
#include <string>
#include <vector>

#include "migration/schema/schema.h"

namespace syzygy::migration {

struct EarlyFill {
  ObjectName table;
  std::string column;
  std::string statement;
  std::size_t distance = 0;     // of the earliest migration that it relies on; 0 is the current one
  bool is_only_source = false;  // old code cannot know the column, and nothing else fills it
  bool can_repeat = true;       // what it reads still exists, and means the same
};

class EarlyFills {
 public:
  // Ignores a statement that cannot give a value to a NULL.
  void add(EarlyFill fill, const Action& update, const Schema& schema);
  // Call it for every statement, before add().
  void follow(const Analysis& analysis);
  // Settings and temporary tables end with their migration.
  void end_migration() { has_session_state_ = false; }

  // In the order in which they run.
  [[nodiscard]] std::vector<EarlyFill> of(const ObjectName& table, const std::string& column) const;

 private:
  std::vector<EarlyFill> fills_;
  bool has_session_state_ = false;
};

}  // namespace syzygy::migration
