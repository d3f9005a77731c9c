// response.h - converts core states, events, summaries and replies to API messages.
//
// A v1::Target depends only on its TargetState (remaining lease times count from the commit time, `now`), so one state
// always has the same encoding. update_cache.h relies on this. Pure and thread-safe.
#pragma once

#include <string>

#include "api/cause.h"
#include "api/heartbeats.h"
#include "api/target_list.h"
#include "base/result.h"
#include "engine/engine.h"
#include "syzygy/v1/syzygy.pb.h"

namespace syzygy::wire {

v1::Target to_proto(const engine::TargetState& state);
v1::TargetSummary to_summary(const engine::TargetState& state);
v1::ListTargetsResponse to_proto(const api::TargetPage& page, const engine::Health& health);
v1::Heartbeat to_proto(const api::Heartbeat& heartbeat);
v1::Event to_proto(const round::Event& event);
v1::RoundState to_proto(round::State state);
v1::Cause to_proto(const api::Cause& cause);
v1::Plan to_proto(const Plan& plan);
google::protobuf::Duration to_proto(Duration duration);
google::protobuf::Timestamp to_proto(Instant instant);

// If the core refused the command (Verdict kRefused), these return an error and leave `response` unchanged.
Result<void> to_response(const engine::TargetAnswer& answer, v1::JoinResponse* response);
Result<void> to_response(const engine::TargetAnswer& answer, v1::RenewResponse* response);
Result<void> to_response(const engine::TargetAnswer& answer, v1::ConfirmResponse* response);
Result<void> to_response(const engine::TargetAnswer& answer, v1::BeginStepResponse* response);
Result<void> to_response(const engine::TargetAnswer& answer, v1::ProgressResponse* response);
Result<void> to_response(const engine::TargetAnswer& answer, v1::ReportResponse* response);
Result<void> to_response(const engine::TargetAnswer& answer, v1::LeaveResponse* response);
Result<void> to_response(const engine::TargetAnswer& answer, v1::SeverResponse* response);
Result<void> to_response(const engine::TargetAnswer& answer, v1::ResolveResponse* response);
Result<void> to_response(const engine::TargetAnswer& answer, v1::SetTargetResponse* response);
Result<void> to_response(const engine::TargetAnswer& answer, v1::VoteResponse* response);
Result<void> to_response(const engine::TargetAnswer& answer, v1::AttendResponse* response);
Result<void> to_response(const engine::TargetAnswer& answer, v1::SetGateResponse* response);
Result<void> to_response(const std::string& name, const engine::BarrierAnswer& answer, v1::BarrierResponse* response);

// The instances that come after `after`, at most `limit`.
v1::ListPresencesResponse to_presences(const engine::TargetState& state, const std::string& after, std::size_t limit);

v1::ListBarriersResponse to_proto(const engine::Engine::Barriers& barriers);

v1::WatchTargetResponse to_proto(const engine::Update& update);

}  // namespace syzygy::wire
