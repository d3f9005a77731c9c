// advice.h - the words of a question about a drop, and the ways to keep the values. Pure.
#pragma once

#include <vector>

#include "migration/rules/drops/doubts.h"
#include "migration/rules/drops/drop_rule.h"

namespace syzygy::migration::drop_rule {

struct History;
class Successors;

// Sets the question's rule, words and fixes. REQUIRES: its `migration` is set.
void advise(Dialect dialect, const std::vector<Migration>& migrations, const History& history,
            const Successors& successors, const Removal& drop, const Doubt& doubt, DropQuestion& question);

}  // namespace syzygy::migration::drop_rule
