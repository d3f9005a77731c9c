// commands.h - one function per command, which takes its options and prints its result or returns a failure.
#pragma once

#include "client/cli/config/arguments.h"
#include "client/cli/context.h"
#include "migration/plan/plan.h"

namespace syzygy::cli {

// One overload per command, each in the file of that name; sever, leave and resolve are in operator.cpp.
Exit run_command(const Context& context, const MigrateArgs& args);
Exit run_command(const Context& context, const ExecArgs& args);
Exit run_command(const Context& context, const WaitArgs& args);
Exit run_command(const Context& context, const CanDeployArgs& args);
Exit run_command(const Context& context, const VoteArgs& args);
Exit run_command(const Context& context, const PresenceArgs& args);
Exit run_command(const Context& context, const SidecarArgs& args);
Exit run_command(const Context& context, const RunArgs& args);
Exit run_command(const Context& context, const StatusArgs& args);
Exit run_command(const Context& context, const TargetArgs& args);
Exit run_command(const Context& context, const HistoryArgs& args);
Exit run_command(const Context& context, const GuardArgs& args);
Exit run_command(const Context& context, const WorkloadArgs& args);
Exit run_command(const Context& context, const SeverArgs& args);
Exit run_command(const Context& context, const LeaveArgs& args);
Exit run_command(const Context& context, const ResolveArgs& args);
Exit run_command(const Context& context, const InitArgs& args);
Exit run_command(const Context& context, const NewArgs& args);
Exit run_command(const Context& context, const ListArgs& args);
Exit run_command(const Context& context, const RedoArgs& args);
Exit run_command(const Context& given, const AbandonArgs& args);
Exit run_command(const Context& context, const CaptureArgs& args);
Exit run_command(const Context& context, const WithdrawArgs& args);
Exit run_command(const Context& context, const LintArgs& args);
Exit run_command(const Context& context, const SplitArgs& args);
Exit run_command(const Context& context, const PlanArgs& args);
Exit run_command(const Context& given, const CheckArgs& args);
Exit run_command(const Context& context, const VerifyArgs& args);
Exit run_command(const Context& context, const SchemaArgs& args);
Exit run_command(const Context& context, const DriftArgs& args);
Exit run_command(const Context&, const ExplainArgs& args);
Exit run_command(const Context& context, const DoctorArgs& args);
Exit run_command(const Context& context, const AuditArgs& args);
Exit run_command(const Context& context, const BackfillArgs& args);
Exit run_command(const Context& context, const DroppedArgs& args);

// For `plan` and `migrate --plan`. `where` describes what the plan is for, such as "postgresql://db/orders".
int show_plan(const Context& context, const std::string& where, const migration::MigrationPlan& plan);

}  // namespace syzygy::cli
