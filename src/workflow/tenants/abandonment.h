// abandonment.h - `syzygy abandon` in the lead or one tenant. The lead must go first.
#pragma once

#include "workflow/failure.h"
#include "workflow/outcome.h"
#include "workflow/tenants/lead.h"
#include "workflow/tenants/tenant.h"

namespace syzygy::workflow {

// The reason of an Error: the schema has no step of the migration.
inline constexpr const char* kNothingToAbandon = "NOTHING_TO_ABANDON";

// `visited` is the context of a visit (visit.h). A tenant is refused while the lead has a step of the migration, or is
// about to commit one, because releases may then rely on it.
Attempt<Ended> abandon_in_visit(const Context& visited, Lead& lead, const TenantList& list, const AbandonOptions& args);

}  // namespace syzygy::workflow
