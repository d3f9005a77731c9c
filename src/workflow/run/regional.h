// regional.h - the steps that `regions` adds to `migrate`: the check after --pre-deploy, the check before the vote of
// --post-deploy, and the result of a vote whose migrations are left to a later run.
#pragma once

#include <expected>
#include <functional>
#include <optional>
#include <vector>

#include "client/cpp/client.h"
#include "workflow/context.h"
#include "workflow/outcome.h"
#include "workflow/pending/migrations.h"
#include "workflow/run/native_runner.h"
#include "workflow/run/region_vote.h"

namespace syzygy::workflow {

// Turns the success of --pre-deploy into a failure if the checks that `args` asks for show that the release cannot run.
// For a rollback, with or without `regions`, it also records the migrations that the daemon excuses.
void check_deployable(const Context& context, const MigrateOptions& args, Client& client, NativeRunner& runner,
                      Ended& ended);

// After --pre-deploy has applied migrations, tells the daemon that this release's pipeline is the region's latest. A
// run with nothing pending has already done so. Failure is only a warning.
void record_pipeline(const Context& context, Client& client, const Ended& ended);

// Empty if the daemon does not know the target. The error is the command's result. For `is_worth_waiting`, see
// waiting_for_store().
std::expected<v1::Target, Ended> read_target(const Context& context, Client& client,
                                             const std::function<bool()>& is_worth_waiting = {});

// For a --deployed run that may not vote: ends the region's vote for the migrations that this release lacks, in case it
// is a rollback whose --pre-deploy did not reach the daemon. Returns the command's result if that fails.
std::optional<Ended> end_vote_for_others(const Context& context, Client& client, const v1::Target& target,
                                         const Migrations& migrations);

// Does the same for a --pre-deploy run whose plan was refused, and which therefore has not joined a round.
void end_vote_after_refusal(const Context& context, Client& client, const Migrations& migrations, const Ended& ended);

// The last of the ready migrations up to which this directory's plan has nothing else, and overtakes nothing. Changes
// Migrations::stop_after().
std::optional<StepId> last_applicable(const ReadyMigrations& ready, Migrations& migrations);

// Applies the migrations that need no new vote, and returns whether there were any. The error is the command's result.
using ApplyReady = std::function<std::expected<bool, Ended>(const v1::Target&)>;

// Returns once the region may vote, and calls `apply_ready` until then. Otherwise the error is the command's result: at
// once, or after --timeout if the command waits.
std::expected<Rollout, Ended> await_rollout(const Context& context, const MigrateOptions& args, Client& client,
                                            Migrations& migrations, const ApplyReady& apply_ready);

// The result of a run that has applied migrations, and then ends without a vote. Pure.
Ended after_applying(Ended applied, const Ended& unvoted);

// Whether the round waits for votes, the release gate or the hold. Pure.
bool is_left_to_later_run(const v1::Target& target, const v1::Round& round);

// The result of a voter that leaves `round` to a later run. Pure.
Ended pending_end(const Config& config, const v1::Target& target, const v1::Round& round);

}  // namespace syzygy::workflow
