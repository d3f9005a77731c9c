// lost_writes.h - what the rules about a copy whose source is dropped have in common. Pure.
#pragma once

#include <set>
#include <string>
#include <vector>

#include "migration/rules/rule.h"
#include "migration/rules/trigger_code.h"

namespace syzygy::migration {

// A table in use from which a statement may copy values. It outlives the Subject.
class CopySource {
 public:
  // `write` is the statement's action that stores the values.
  CopySource(ObjectName table, const Action& write, const Subject& subject);

  [[nodiscard]] const ObjectName& table() const { return table_; }
  // Whether a trigger may keep the copy current, although that is not evident.
  [[nodiscard]] bool may_be_forwarded() const { return forwarding_.is_possible; }
  // "table users" or "column fax of table users": what the release drops of the values that are copied, and that no
  // trigger passes on. Empty if there is nothing, or if the columns of the copy are dropped too.
  [[nodiscard]] std::string dropped(const LaterDrops& later) const;

 private:
  void read_columns(const Action& write, const Subject& subject);

  ObjectName table_;
  ObjectName target_;
  std::vector<std::string> assigned_;  // of `target_`, by an UPDATE
  Forwarding forwarding_;
  bool all_columns_ = false;
  std::set<std::string> columns_;
  std::set<std::string> excluded_;  // old code does not write them, or they are the copy
};

// The other tables in use that the write's statement reads, also through views.
std::vector<CopySource> other_sources_of(const Action& write, const Subject& subject);

// Whether this release adds a column that the UPDATE assigns. Otherwise old code may already write it as well.
bool assigns_new_column(const Action& update, const Subject& subject);

// The end of a message about a copy before the deployment; empty if nothing is lost.
std::string loss_of_old_writes(const CopySource& source, const LaterDrops& later);

}  // namespace syzygy::migration
