// request.h - converts API requests to core commands. Both transports do this before calling api::Service.
//
// Rejects what the core's types cannot express: a missing message, an unknown or unspecified enum value, a negative
// duration, a duplicate party in a roster. api::Service validates names, sizes and ranges. Errors: kInvalidArgument
// with reason FIELD_MISSING, FIELD_INVALID, ENUM_UNKNOWN or DURATION_INVALID, and the field's path in metadata["field"]
// ("plan.steps[3].stage"). Pure and thread-safe.
#pragma once

#include <cstddef>
#include <string>

#include "api/service.h"
#include "base/result.h"
#include "round/barrier.h"
#include "round/command.h"
#include "syzygy/v1/syzygy.pb.h"

namespace syzygy::wire {

// For api::Service::submit(). A Join's fresh_round is left empty: the service fills it in.
struct TargetCommand {
  std::string target;
  round::Command command;
};

Result<TargetCommand> to_command(const v1::JoinRequest& request);
Result<TargetCommand> to_command(const v1::RenewRequest& request);
Result<TargetCommand> to_command(const v1::ConfirmRequest& request);
Result<TargetCommand> to_command(const v1::BeginStepRequest& request);
Result<TargetCommand> to_command(const v1::ProgressRequest& request);
Result<TargetCommand> to_command(const v1::ReportRequest& request);
Result<TargetCommand> to_command(const v1::LeaveRequest& request);
Result<TargetCommand> to_command(const v1::SeverRequest& request);
Result<TargetCommand> to_command(const v1::ResolveRequest& request);
Result<TargetCommand> to_command(const v1::SetTargetRequest& request);
Result<TargetCommand> to_command(const v1::VoteRequest& request);
Result<TargetCommand> to_command(const v1::AttendRequest& request);
Result<TargetCommand> to_command(const v1::SetGateRequest& request);
Result<api::ReleaseQuery> to_query(const v1::CheckReleaseRequest& request);

// For api::Service::barrier().
struct BarrierCommand {
  std::string name;
  barrier::Command command;
  Duration wait{0};
};

Result<BarrierCommand> to_command(const v1::EnterRequest& request);
Result<BarrierCommand> to_command(const v1::AwaitRequest& request);
Result<BarrierCommand> to_command(const v1::SeverBarrierRequest& request);
Result<BarrierCommand> to_command(const v1::LeaveBarrierRequest& request);

// Rounds up to whole milliseconds, so that a tiny duration does not become 0, the default. `field` is used in errors.
Result<Duration> to_duration(const google::protobuf::Duration& duration, const std::string& field);

// Returns the default for 0, and caps larger values at the maximum.
std::size_t page_size(std::uint32_t asked);

}  // namespace syzygy::wire
