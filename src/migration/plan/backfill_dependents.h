// backfill_dependents.h - finds the migrations that must wait until a background backfill is complete. Pure.
//
// A migration may run first only if the outcome is the same in either order. Where that cannot be shown, it waits.
#pragma once

#include <optional>
#include <span>
#include <string>
#include <string_view>
#include <vector>

#include "base/ids.h"
#include "migration/plan/reach.h"
#include "migration/source/source.h"
#include "migration/sql/analysis.h"
#include "migration/sql/text/statements.h"

namespace syzygy::migration {

class BackfillDependents {
 public:
  // `key` is empty if the database has not chosen one yet. `definitions` describe the schema on which it runs.
  void add(const StepId& id, std::string_view statement, const std::vector<std::string>& key,
           const DependencyGraph& definitions);

  struct Dependency {
    StepId backfill;
    std::string why;  // "it drops or changes column price"
  };
  // `definitions` include the migration's own. `-- syzygy:depends` overrides the inference, except for drops, renames
  // and constraints.
  [[nodiscard]] std::optional<Dependency> find(const Migration& migration, std::span<const Statement> statements,
                                               std::span<const Analysis> analyses,
                                               const DependencyGraph& definitions) const;

 private:
  class Conflicts;
  struct Entry {
    StepId id;
    std::string table;
    std::vector<std::string> key;
    Reach reach;
  };
  std::vector<Entry> backfills_;
};

}  // namespace syzygy::migration
