// derived_pieces.h - a new column that is computed from the other columns of its row, while both releases write. Pure.
#pragma once

#include <string>
#include <vector>

#include "migration/rewrite/context.h"
#include "migration/rewrite/sql/bridge.h"
#include "migration/rewrite/sql/conversion.h"
#include "migration/rewrite/sql/preconditions.h"

namespace syzygy::migration::recipes {

// `action` is an UPDATE of that column alone, `value` holds for every row, and `conversion` is its analysis.
Replacement derive_column(const Context& context, const Action& action, const std::string& value,
                          const Conversion& conversion);

// --- What it shares with the columns that are also copied back (moved_pieces.h)

struct ComputedColumn {
  const Added* added = nullptr;
  bool required = false;  // a later statement makes it NOT NULL
  std::string signal;     // that its marked default sets; empty if it needs none
};
ComputedColumn computed_column(const Context& context, const Action& action, const std::string& name);
Preconditions computing_preconditions(const Context& context, const Action& action, const std::string& name,
                                      const Conversion& conversion);
void note_replaced_default(const Context& context, const std::string& column);

// The inputs of a new column that either release may write, and whether the column depends on them.
struct StayingInputs {
  std::vector<std::string> names;
  FillMode mode = FillMode::kFollow;
  FillAnswers answer = {};  // empty if there was no question
};
// Asks the author unless there are no such inputs. `has_others`: the column has inputs that it always follows.
Result<StayingInputs> ask_about_inputs(const Context& context, const ComputedColumn& column,
                                       std::vector<std::string> staying, bool has_others);

struct Computing {
  std::vector<ComputedColumn> columns;
  Purpose start;
  Purpose stop;
  std::string after_revert;  // gives each row a state, once the down migration has restored the bridge
  FillAnswers answer;
};
// The whole life cycle of the bridge. `action` is an UPDATE of those columns.
Pieces computing_pieces(const Context& context, const Action& action, const Preconditions& preconditions,
                        const std::string& guard, Bridge bridge, const Computing& computing);

}  // namespace syzygy::migration::recipes
