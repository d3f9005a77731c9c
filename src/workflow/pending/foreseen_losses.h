// foreseen_losses.h - the losses that `check` cannot see, because the deployment differs from the branch that it
// judged: two branches ship together, or one ships in two parts.
//
// The files are merged by then, so the operator answers with --accept-data-loss instead of an ignore comment.
#pragma once

#include <functional>
#include <set>
#include <span>
#include <string>
#include <vector>

#include "migration/rules/verdict/verdict.h"
#include "workflow/context.h"

namespace syzygy::workflow {

// As applier::Target::holds_data().
using HoldsData = std::function<Result<bool>(const migration::ObjectName& table, const std::string& column)>;

// For VerdictOptions::accepted_losses.
std::set<std::size_t> accepted_losses(const Config& config, const std::vector<migration::Migration>& directory);

// The lines that follow a refusal for the objections with a PendingCopy; empty if there is none.
std::string advice_on_pending_copies(const Config& config, const std::vector<migration::Migration>& directory,
                                     std::span<const migration::Objection> objections);

// Error BREAKS_RELEASE if `split` took a table or column for unused, but an earlier run has created it, it has data,
// and a pending statement would destroy that. `objections` are those of the verdict on the pending migrations.
Result<void> require_unused(const Context& context, const std::vector<migration::Migration>& directory,
                            const std::vector<bool>& pending, std::span<const migration::Objection> objections,
                            const HoldsData& holds_data);

}  // namespace syzygy::workflow
