// census.h - reads the state of all tenants, with one connection to each database and none to a schema.
#pragma once

#include <vector>

#include "workflow/tenants/lead.h"
#include "workflow/tenants/survey.h"
#include "workflow/tenants/tenant.h"

namespace syzygy::workflow {

struct Census {
  TenantList list;                 // a tenant whose history cannot be read is `unusable`
  std::vector<Surveyed> surveyed;  // at the same positions
};

// `durable`: what it shows will survive a crash, so that the lead can take a step that relies on it.
Result<Census> take_census(const Context& context, Lead& lead, bool durable);

// For each background backfill, its record in the first tenant in which it is incomplete.
Result<std::vector<history::BackfillRecord>> incomplete_in_tenants(const Context& context, const Census& census);

}  // namespace syzygy::workflow
