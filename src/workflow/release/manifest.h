// manifest.h - lists a release's migrations, and a database's history, for the daemon. Pure.
//
// The IDs, checksums and floor of a manifest depend only on the directory. Every command must send the same set for a
// release, because a different set redefines it and closes the release gate.
#pragma once

#include <map>
#include <optional>
#include <vector>

#include "base/ids.h"
#include "base/plan.h"
#include "migration/plan/plan.h"
#include "migration/source/source.h"
#include "syzygy/v1/syzygy.pb.h"

namespace syzygy::workflow {

// The stages of pending migrations. They are not part of a release's identity.
using StageHints = std::map<StepId, Stage>;

// The stages of a plan's steps and deferred migrations. REQUIRES: the plan reverts nothing.
StageHints stage_hints(const migration::MigrationPlan& plan);

// Both return nullopt if the daemon would refuse the list: it has more than kPlanStepsMax steps, or an invalid ID.
std::optional<v1::Manifest> manifest_of(const std::vector<migration::Migration>& directory,
                                        const StageHints& hints = {});
std::optional<v1::AppliedSteps> applied_list_of(const std::vector<migration::AppliedStep>& history);

// Lists superseded texts of repeatable migrations as applied, for the commands that have no database. They find
// these through with_complete_ids().
void list_repeatable_texts(const std::vector<StepId>& superseded, v1::Snapshot& snapshot);

}  // namespace syzygy::workflow
