// index_steps.h - marks the post-deploy steps that only validate constraints, or change indexes that are not unique
// (migration/plan/unnoticed_steps.h). Such a step does not rule out a rollback.
//
// Only the catalog can say which indexes those are, and only before the step runs. The mark is a row of the audit
// table, which is in no plan's hash. A step without it counts as breaking, so every doubt and error leaves it unmarked.
#pragma once

#include "applier/target_session.h"
#include "history/records.h"
#include "migration/plan/plan.h"

namespace syzygy::applier {

// Neither of these reconnects, because a break-glass run would lose its lock. PostgreSQL only.
bool is_unnoticed(TargetSession& session, const migration::PlannedStep& step);
void mark_index_step(TargetSession& session, const history::RunInfo& run, const Step& step);

}  // namespace syzygy::applier
