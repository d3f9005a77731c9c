// advice.h - the words of a question about a drop, and the ways to keep the values. Pure.
#pragma once

#include <optional>
#include <string>
#include <vector>

#include "migration/rules/drops/doubts.h"
#include "migration/rules/drops/drop_rule.h"

namespace syzygy::migration::drop_rule {

struct History;

// Sets the question's rule, words and fixes. REQUIRES: its `migration` is set.
void advise(Dialect dialect, const std::vector<Migration>& migrations, const History& history, const Removal& drop,
            const Doubt& doubt, DropQuestion& question);

struct DroppedColumn {
  const Action& drop;
  std::optional<std::string> type;
  Dialect dialect = Dialect::kPostgres;
  const Schema& schema;
};

// What to write instead of the drop, and of the addition of a column with the same name or with another.
std::string way_to_retype(const DroppedColumn& dropped, const Holder& successor, Orm orm);
std::string way_to_rename(const DroppedColumn& dropped, const std::vector<const Holder*>& successors);

}  // namespace syzygy::migration::drop_rule
