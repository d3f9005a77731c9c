// counts.h - how often each situation occurred. A long run in which one never occurred has not tested it, and fails.
#pragma once

#include <array>
#include <cstddef>
#include <cstdint>
#include <string_view>

namespace syzygy::fleet {

// clang-format off
#define SYZYGY_FLEET_COUNTS(X) \
  X(kRelease, "releases") \
  X(kEmptyRelease, "releases without a migration") \
  X(kReusedName, "releases that reuse a name") \
  X(kDrop, "columns dropped") \
  X(kDropWhileOverlapping, "columns dropped while the regions had voted for different releases") \
  X(kDropByReleasedClient, "columns dropped by a released client") \
  X(kDropByExec, "columns dropped through exec") \
  X(kDropWithExcuse, "columns dropped while a region was excused") \
  X(kDropUnderOverride, "columns dropped under an instance that an override named") \
  X(kPrefix, "prefixes applied") \
  X(kElectedAtEndOfHold, "drops elected at the end of their hold") \
  X(kTimeout, "calls that timed out") \
  X(kFailedRun, "failed runs") \
  X(kLostApplier, "lost appliers") \
  X(kRetriedJob, "killed jobs retried") \
  X(kStoppedRun, "runs stopped at the gate before a step") \
  X(kDaemonOutage, "outages of the daemon") \
  X(kStartDuringOutage, "old instances started during an outage") \
  X(kRevert, "reverts applied") \
  X(kCanary, "canaries") \
  X(kScaleToZero, "regions scaled to zero") \
  X(kRollback, "rollbacks") \
  X(kRollbackAfterOverride, "rollbacks after an override") \
  X(kWithdrawal, "votes withdrawn") \
  X(kCanDeployYes, "can-deploy said yes") \
  X(kCanDeployNo, "can-deploy said no") \
  X(kStartRefused, "starts refused by wait") \
  X(kStartHeldBack, "starts held back during a run") \
  X(kStartWarned, "starts warned about the schema") \
  X(kLostNode, "lost nodes") \
  X(kPartition, "partitions") \
  X(kUnreachable, "instances that never reach the daemon") \
  X(kRelayedBeforeStep, "of those, first seen just before a step") \
  X(kExpiry, "silent instances expired") \
  X(kRejectedReport, "rejected reports") \
  X(kRegionAdded, "regions added") \
  X(kRegionRetired, "regions retired") \
  X(kExcuse, "excuses") \
  X(kPause, "pauses") \
  X(kStoreLoss, "stores lost during a pause") \
  X(kOverride, "overrides") \
  X(kAbort, "aborted plans") \
  X(kFirstAdvice, "first advice followed") \
  X(kConfirmedGone, "confirm-gone after checking") \
  X(kDeclaredCompatible, "second services declared compatible") \
  X(kStep, "calls of round::step")
// clang-format on

#define SYZYGY_FLEET_NAME(name, text) name,
enum class Count : std::uint8_t { SYZYGY_FLEET_COUNTS(SYZYGY_FLEET_NAME) };
#undef SYZYGY_FLEET_NAME

#define SYZYGY_FLEET_TEXT(name, text) std::string_view{text},
inline constexpr std::array kCountTexts{SYZYGY_FLEET_COUNTS(SYZYGY_FLEET_TEXT)};
#undef SYZYGY_FLEET_TEXT

using Counts = std::array<std::uint64_t, kCountTexts.size()>;

}  // namespace syzygy::fleet
