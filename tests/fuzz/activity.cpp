// The stored form of a target's backfills, holds and tenants.
#include "api/activity.h"

#include "api/activity_cause.h"
#include "target.h"

namespace syzygy::fuzz {
namespace {

void check_activity_part(std::string_view input, api::ActivityPart part) {
  const auto record = api::decode_activity(input, part);
  if (!record) return;
  require(api::encode_activity(*record, part) == input, "a record has one encoding");
  const Instant now{1'000};
  const api::ActivityRecord current = api::with_report(*record, {}, now);
  require(api::decode_activity(api::encode_activity(current, part), part).has_value(), "an updated record can be read");
  for (const auto& entry : api::listed_backfills(current)) {
    require(!api::backfill_cause("orders", entry, now).text.contains('\n'), "a backfill's cause is one line");
  }
  for (const auto& entry : current.holds) {
    require(!api::hold_cause(entry).text.contains('\n'), "a hold's cause is one line");
  }
  if (current.tenants) {
    require(!api::tenants_cause("orders", *current.tenants).text.contains('\n'), "the tenants' cause is one line");
  }
}

}  // namespace

SYZYGY_FUZZ_TARGET(activity_record) {
  check_activity_part(input, api::ActivityPart::kTarget);
  check_activity_part(input, api::ActivityPart::kTenants);
  check_activity_part(input, api::ActivityPart::kTenantWait);
}

}  // namespace syzygy::fuzz
