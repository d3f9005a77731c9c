// convert.h - converts the configuration, plans, bindings and snapshots to what the client library takes. Pure.
#pragma once

#include <optional>

#include "applier/compare.h"
#include "applier/target.h"
#include "base/plan.h"
#include "client/cpp/client.h"
#include "workflow/config.h"

namespace syzygy::workflow {

v1::Stage stage_to_proto(Stage stage);
Stage stage_from_proto(v1::Stage stage);
google::protobuf::Duration duration_to_proto(Duration duration);

v1::TargetOutcome to_proto(const history::OutcomeRow& row);
v1::Plan to_proto(const Plan& plan);
Plan from_proto(const TargetName& target, const v1::Plan& plan);

// Errors: those of parse_endpoints().
Result<ClientOptions> client_options(const Config& config);
std::optional<v1::Quorum> quorum_of(const Config& config);
v1::Binding binding_of(const db::Identity& identity, const std::string& application);
bool same_database(const v1::Binding& one, const v1::Binding& other);

// The database state sent with a join: the fencing token, the latest outcome, and up to 256 of the newest applied
// steps.
v1::Snapshot snapshot_of(const history::Snapshot& snapshot, const std::vector<Step>& recent,
                         const std::optional<StepId>& last_known);

// What a completed claim found out about a round, for the Confirm request.
v1::Finding finding_of(const applier::Comparison& comparison, const RoundId& round, const history::Snapshot& snapshot);

}  // namespace syzygy::workflow
