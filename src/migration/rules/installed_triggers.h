// installed_triggers.h - the application's triggers that exist after the migrations so far, and the functions that
// they call. It forgets a trigger that it cannot follow, so that no rule objects to one that is gone. PostgreSQL; pure.
#pragma once

#include <cstddef>
#include <span>
#include <string>
#include <vector>

#include "migration/sql/analysis.h"
#include "migration/sql/statements.h"

namespace syzygy::migration {

struct InstalledTrigger {
  ObjectName table;
  std::string name;
  std::string function;    // without its schema
  std::string definition;  // the statement that created it
  std::size_t since = 0;   // the number of that migration in the Schema
};

class InstalledTriggers {
 public:
  void apply(std::span<const Statement> statements, std::span<const Analysis> analyses, std::size_t migration);

  // Without those that `split` writes.
  [[nodiscard]] std::span<const InstalledTrigger> all() const { return triggers_; }

 private:
  void rename(const Action& action);

  std::vector<InstalledTrigger> triggers_;
};

}  // namespace syzygy::migration
