// commands.h - one function per command, which takes its options, prints its output and returns the exit code.
#pragma once

#include "client/cli/config/arguments.h"
#include "client/cli/context.h"
#include "migration/plan/plan.h"

namespace syzygy::cli {

// One overload per command, each in the file of that name; sever, leave and resolve are in operator.cpp.
int run_command(const Context& context, const MigrateArgs& args);
int run_command(const Context& context, const ExecArgs& args);
int run_command(const Context& context, const WaitArgs& args);
int run_command(const Context& context, const CanDeployArgs& args);
int run_command(const Context& context, const VoteArgs& args);
int run_command(const Context& context, const PresenceArgs& args);
int run_command(const Context& context, const SidecarArgs& args);
int run_command(const Context& context, const RunArgs& args);
int run_command(const Context& context, const StatusArgs& args);
int run_command(const Context& context, const TargetArgs& args);
int run_command(const Context& context, const HistoryArgs& args);
int run_command(const Context& context, const GuardArgs& args);
int run_command(const Context& context, const WorkloadArgs& args);
int run_command(const Context& context, const SeverArgs& args);
int run_command(const Context& context, const LeaveArgs& args);
int run_command(const Context& context, const ResolveArgs& args);
int run_command(const Context& context, const InitArgs& args);
int run_command(const Context& context, const NewArgs& args);
int run_command(const Context& context, const ListArgs& args);
int run_command(const Context& context, const RedoArgs& args);
int run_command(const Context& given, const AbandonArgs& args);
int run_command(const Context& context, const CaptureArgs& args);
int run_command(const Context& context, const WithdrawArgs& args);
int run_command(const Context& context, const LintArgs& args);
int run_command(const Context& context, const SplitArgs& args);
int run_command(const Context& context, const PlanArgs& args);
int run_command(const Context& given, const CheckArgs& args);
int run_command(const Context& context, const VerifyArgs& args);
int run_command(const Context& context, const SchemaArgs& args);
int run_command(const Context& context, const DriftArgs& args);
int run_command(const Context& context, const ExplainArgs& args);
int run_command(const Context& context, const DoctorArgs& args);
int run_command(const Context& context, const AuditArgs& args);
int run_command(const Context& context, const BackfillArgs& args);

// For `plan` and `migrate --plan`. `where` describes what the plan is for, such as "postgresql://db/orders".
int show_plan(const Context& context, const std::string& where, const migration::MigrationPlan& plan);

}  // namespace syzygy::cli
