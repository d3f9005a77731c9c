#include "client/cli/config/tenant_scope.h"

#include <concepts>
#include <variant>

namespace syzygy::cli {
namespace {

struct TenantScope {
  bool selects = false;      // it takes --tenant
  const char* refusal = "";  // it cannot cover all tenants
};

template <class Args, class... Listed>
concept Among = (std::same_as<Args, Listed> || ...);

// There is no fallback, so a new command must be added here.
struct TenantScopeOf {
  // They never read the application's database. For `withdraw`, `migrate` checks each history.
  TenantScope operator()(const Among<InitArgs, NewArgs, ExplainArgs, WithdrawArgs, SchemaArgs, VerifyArgs, CaptureArgs,
                                     VoteArgs, PresenceArgs, StatusArgs, SeverArgs, LeaveArgs, AuditArgs> auto&) const {
    return {};
  }
  // The lead answers for all: it permits a release last and forbids one first, and only the lead has rounds.
  TenantScope operator()(const Among<WaitArgs, CanDeployArgs, RunArgs, SidecarArgs, ResolveArgs> auto&) const {
    return {};
  }
  // They read every tenant's history, through NativeDatabase.
  TenantScope operator()(const Among<PlanArgs, LintArgs, SplitArgs> auto&) const { return {}; }
  // The statistics cover a whole database. It refuses if the query names another.
  TenantScope operator()(const WorkloadArgs&) const { return {}; }
  // They visit every tenant, or one.
  TenantScope operator()(const Among<MigrateArgs, AbandonArgs, HistoryArgs, BackfillArgs, DroppedArgs, ListArgs,
                                     DriftArgs, TargetArgs, CheckArgs, DoctorArgs> auto&) const {
    return {.selects = true};
  }
  TenantScope operator()(const RedoArgs&) const {
    return {.refusal =
                "redo would change only the lead, and not the tenants. Before you edit the file, run syzygy migrate "
                "--local --revert-to ID with the migration before it; afterwards, run syzygy migrate --local"};
  }
  TenantScope operator()(const ExecArgs&) const {
    return {.refusal =
                "exec runs its command once, and not for each tenant. Use syzygy migrate or, if the command itself "
                "migrates every tenant, pass --tenants ''"};
  }
  TenantScope operator()(const GuardArgs&) const {
    return {.refusal =
                "a guard belongs to one database, and tenants may be in several. Rerun this command with --tenants '' "
                "and the --database of each"};
  }
};

// `path` is a key of Commands::flags, such as "history adopt".
CLI::App& subcommand_at(CLI::App& parent, const std::string& path) {
  const std::size_t blank = path.find(' ');
  CLI::App& command = *parent.get_subcommand(path.substr(0, blank));
  return blank == std::string::npos ? command : subcommand_at(command, path.substr(blank + 1));
}

}  // namespace

void declare_tenant_flags(CLI::App& app, Commands& commands, Settings& s) {
  for (auto& [path, flags] : commands.flags) {
    if (!flags.has("--database")) continue;
    const bool selects = std::visit(TenantScopeOf{}, commands.arguments.at(path.substr(0, path.find(' ')))).selects;
    flags.text("--tenants", s.tenants, "Query that lists the tenants' schemas and, optionally, their databases")
        ->type_name("SQL")
        ->group(selects ? "Database" : "");
    if (!selects) continue;
    // Not a setting: a variable must not turn a deployment into one tenant's.
    subcommand_at(app, path)
        .add_option("--tenant", s.tenant,
                    path == "migrate"
                        ? "Bring this tenant level with the lead, without the daemon. Only on the command line"
                        : "Only this tenant, or @lead. Only on the command line [all]")
        ->type_name("NAME")
        ->group("Database")
        ->check([](const std::string& name) -> std::string {
          return name.empty() ? "the name is empty; for all tenants, omit the flag" : "";
        });
  }
}

std::string resolve_tenants(const Flags& flags, Settings& s, const Arguments& arguments) {
  s.tenants_given = flags.origin("--tenants") == Origin::kCommandLine;
  if (s.tenants.empty()) {
    return s.tenant.empty() ? ""
                            : "--tenant needs the setting tenants. Run this command where syzygy.toml has it, or set "
                              "SYZYGY_TENANTS to the query that lists the schemas";
  }
  s.application_given = true;  // the lead's visit must not see the tenants' copies
  if (const auto* check = std::get_if<CheckArgs>(&arguments); check != nullptr && !check->rows && !s.tenant.empty())
    return "--tenant selects the rows to check; add --rows";
  if (!s.tenant.empty() && s.database.empty()) return "--tenant needs the lead's database; pass --database URL";
  return std::visit(TenantScopeOf{}, arguments).refusal;
}

}  // namespace syzygy::cli
