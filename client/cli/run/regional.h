// regional.h - the steps that `regions` adds to `migrate`: the check after --pre-deploy, the check before the vote of
// --post-deploy, and the result of a vote whose migrations are left to a later run.
#pragma once

#include <expected>
#include <string>
#include <vector>

#include "client/cli/commands/commands.h"
#include "client/cli/run/driver.h"
#include "client/cli/run/migrations.h"

namespace syzygy::cli {

// Turns the success of --pre-deploy into a failure if the checks that `args` asks for show that the release cannot run.
void check_deployable(const Context& context, const MigrateArgs& args, Client& client,
                      const std::vector<migration::Migration>& directory, Ended& ended);

struct Rollout {
  bool has_reports = false;  // an instance of the target has reported at some time
  std::string obstacle;      // why the region may not vote for its release; empty if it may
};

// Pure.
Rollout rollout_of(const Settings& settings, const v1::Target& target);

// Returns once the region may vote. Otherwise the error is the command's result: at once, or after --timeout if the
// command waits.
std::expected<Rollout, Ended> await_rollout(const Context& context, Client& client, Migrations& migrations);

// Whether the round waits for votes, the release gate or the hold. Pure.
bool is_left_to_later_run(const v1::Target& target, const v1::Round& round);

// The result of a voter that leaves `round` to a later run. Pure.
Ended pending_end(const Settings& settings, const v1::Round& round);

}  // namespace syzygy::cli
