// programs.h - the drop of a table or column that a tool step may have copied. Pure.
//
// On empty tables a loop writes nothing, so no Flow shows its copy. Whatever its code names may be the source.
#pragma once

#include <optional>
#include <span>

#include "migration/rules/drops/doubts.h"
#include "migration/rules/drops/drop_rule.h"
#include "migration/rules/drops/history.h"

namespace syzygy::migration::drop_rule {

// Adds the current run to Trace::programs, unless it only changes the schema. Call it before its first action.
// REQUIRES: the run is a tool step.
void trace_program(std::span<const Statement> statements, std::span<const Analysis> analyses,
                   const VerdictOptions& options, History& history);

std::optional<Doubt> copy_by_program(const Trace& trace, const Removal& drop);

// REQUIRES: `step` is in a tool step.
void ask_about_program(const Trace& trace, const Removal& drop, const Site& step, Dialect dialect,
                       DropQuestion& question);

}  // namespace syzygy::migration::drop_rule
