// dropped_data.h - the part of a run that concerns copies of dropped data, other than taking them (docs/dropped.md).
#pragma once

#include <map>
#include <string>
#include <vector>

#include "client/cpp/client.h"
#include "workflow/outcome.h"
#include "workflow/pending/migrations.h"

namespace syzygy::dropped {
class CopySession;
}  // namespace syzygy::dropped

namespace syzygy::workflow {

// The setting keep_changed, with the expiry and the limit of dropped data.
db::ChangeOptions change_options(const Config& config);

// For RunRequest::keep. A first deployment has no data to keep. Pure.
std::map<StepId, applier::KeepOptions> keep_modes(const Config& config,
                                                  const std::vector<migration::Migration>& directory,
                                                  const migration::MigrationPlan& plan,
                                                  const history::Snapshot& snapshot);

// Why pending steps of either stage could not keep their copies. Empty if that cannot be found out.
std::vector<applier::CopyWarning> foresee_copies(const Config& config, Migrations& migrations);

// A `dropped restore` that a revert has made useful.
struct RestoreOffer {
  std::vector<std::string> objects;
  std::string migration;
  std::vector<std::string> arguments;
};
// In the order in which to run them. Empty if the copies cannot be read.
std::vector<RestoreOffer> restore_offers(const Config& config, dropped::CopySession& session,
                                         const std::vector<migration::AppliedStep>& applied);
std::string offer_text(const Config& config, const RestoreOffer& offer);

// An operator who has paused the gate may be about to restore. Without an answer, that is assumed.
bool may_be_paused(const Context& context, Client* client);

// The last thing that `migrate` does. It warns of copies that deferred steps cannot take, names those that a revert has
// made useful, and removes the expired ones and leftover keeping triggers. `client` is null without a daemon. It never
// fails the run.
void attend_to_copies(const Context& context, Migrations& migrations, const Ended& ended, Client* client);

}  // namespace syzygy::workflow
