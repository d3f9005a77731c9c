// The stored form of a target's backfills and holds.
#include "api/activity.h"

#include "api/activity_cause.h"
#include "target.h"

namespace syzygy::fuzz {

SYZYGY_FUZZ_TARGET(activity_record) {
  const auto record = api::decode_activity(input);
  if (!record) return;
  require(api::encode_activity(*record) == input, "a record has one encoding");
  const Instant now{1'000};
  const api::ActivityRecord current = api::with_report(*record, {}, now);
  require(api::decode_activity(api::encode_activity(current)).has_value(), "an updated record can be read");
  for (const auto& entry : current.backfills) {
    require(!api::backfill_cause("orders", entry, now).text.contains('\n'), "a backfill's cause is one line");
  }
  for (const auto& entry : current.holds) {
    require(!api::hold_cause(entry).text.contains('\n'), "a hold's cause is one line");
  }
}

}  // namespace syzygy::fuzz
