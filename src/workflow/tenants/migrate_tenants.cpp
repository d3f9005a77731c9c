#include "workflow/tenants/migrate_tenants.h"

#include <algorithm>
#include <utility>

#include "base/join.h"
#include "workflow/pending/release_verdict.h"
#include "workflow/run/direct.h"
#include "workflow/run/dropped_data.h"
#include "workflow/run/migrate.h"
#include "workflow/run/rehearsal.h"
#include "workflow/tenants/fleet.h"
#include "workflow/tenants/guards.h"
#include "workflow/tenants/tenant_copies.h"
#include "workflow/text/messages.h"
#include "workflow/text/suggested_command.h"

namespace syzygy::workflow {
namespace {

constexpr Duration kObserveTenantsEvery{2'000};
constexpr Duration kLostRoundAskedWithin{2'000};

Attempt<void> check_sign_up_flags(const Config& config) {
  if (config.tenant.empty() || (!config.pre_deploy && !config.post_deploy && config.revert_to.empty())) return {};
  return exit_with(kExitUsage,
                   "--tenant gives one tenant the steps that the lead has, so it cannot be combined with --pre-deploy, "
                   "--post-deploy or --revert-to; remove either");
}

// The refusals that come before any change.
Attempt<TenantList> list_for_migrate(const Context& context, const MigrateOptions& args, Migrations& migrations,
                                     Lead& lead) {
  const Config& config = context.config;
  SYZYGY_TRY(check_sign_up_flags(config));
  SYZYGY_TRY(refuse_rehearsal_copy(migrations.target()));
  if (config.local) SYZYGY_TRY(from_plan(migrations.target().refuse_coordinated()));
  TenantList list = SYZYGY_TRY(from_plan(list_tenants(context)));
  if (!config.tenant.empty() && list.tenants.empty()) {
    return exit_with(kExitUsage,
                     "--tenant names the lead, which is migrated only together with its tenants; remove that flag");
  }
  const bool has_shards =
      !std::ranges::all_of(list.tenants, [](const Tenant& tenant) { return tenant.database.empty(); });
  if (args.unused_for.count() > 0 && has_shards && !config.local && config.tenant.empty()) {
    return exit_with(kExitUsage,
                     "--unused-for sees only the queries in the lead's database, and some tenants are in others; pass "
                     "--unused-for 0");
  }
  SYZYGY_TRY(from_plan(lead.refresh(nullptr)));
  SYZYGY_TRY(from_plan(check_lead_history(context, list, lead.target(), lead.snapshot())));
  return list;
}

Outcome outcome_of_tenants(int code) {
  if (code > kExitSignalBase) return Outcome::kLeft;
  if (code == kExitSevered) return Outcome::kSevered;
  if (code == kExitElsewhere) return Outcome::kStillApplying;
  return code == kExitIndeterminate ? Outcome::kIndeterminate : Outcome::kFailed;
}

class FleetRun {
 public:
  FleetRun(const MigrateOptions& args, const Connect& connect, Migrations& migrations, Fleet& fleet)
      : args_(args), connect_(connect), migrations_(migrations), fleet_(fleet) {}

  Ended run() {
    migrations_.set_followers(&fleet_);
    const Attempt<void> done = config_.tenant.empty() ? release() : sign_up();
    migrations_.set_followers(nullptr);
    if (!done) {
      ended_.exit_code = done.error().exit_code;
      ended_.outcome = outcome_of_tenants(ended_.exit_code);
      ended_.message = done.error().error.message;
      ended_.reason = done.error().error.reason;
      ended_.cause.clear();
    }
    ended_.tenants = fleet_.outcome();
    return std::move(ended_);
  }

 private:
  Attempt<void> sign_up() {
    SYZYGY_TRY(from_plan(migrations_.accept_history(lead_.snapshot())));
    if (lead_.snapshot().applied.empty()) {
      return exit_with(kExitPlan,
                       "the lead has no migrations yet, so a tenant cannot follow it. The first deployment migrates "
                       "every listed tenant; run it without --tenant");
    }
    // It may come from syzygy.toml, so a refusal could stop every sign-up.
    if (!config_.to.empty()) context_.reporter.warn("--to has no effect with --tenant, which applies the lead's steps");
    SYZYGY_TRY(catch_up(false));
    ended_.steps_done = fleet_.outcome().steps_done;
    ended_.by_this_process = ended_.steps_done > 0;
    ended_.outcome = ended_.by_this_process ? Outcome::kApplied : Outcome::kNothingPending;
    ended_.message = "tenant " + fleet_.list().tenants.front().name + " is level with the lead; " +
                     count_text(ended_.steps_done, false);
    return await_replicas();
  }

  Attempt<void> release() {
    // The lead's own run explains a history that it refuses.
    const bool completes_first = !config_.pre_deploy && config_.revert_to.empty() &&
                                 !lead_.snapshot().first_deployment && migrations_.accept_history(lead_.snapshot());
    const bool was_level = completes_first && SYZYGY_TRY(complete_earlier_run());
    const auto lead_state = [&] { return std::pair(lead_.position().revision, lead_.snapshot().recorded_ahead); };
    const auto before = lead_state();

    std::shared_ptr<Client> client;
    if (config_.local || args_.break_glass) {
      ended_ = SYZYGY_TRY(from_plan(run_direct(context_, migrations_, args_)));
    } else {
      client = SYZYGY_TRY(connect_());
      ended_ = run_coordinated(context_, args_, client, migrations_);
    }
    if (const auto& failed = fleet_.run_failure()) return std::unexpected(*failed);
    if (ended_.exit_code != kExitOk) {
      fleet_.count_behind();
      return {};
    }

    lead_.forget();  // the run may have recorded steps ahead
    SYZYGY_TRY(from_plan(lead_.refresh(nullptr)));
    publish();
    // A pre-deploy step has reached every tenant before the lead. After any other, an unusable tenant may lack it.
    const bool is_nothing_due = config_.revert_to.empty() && (config_.pre_deploy || lead_state() == before);
    if (!was_level || lead_state() != before) SYZYGY_TRY(catch_up_at_end(is_nothing_due));
    if (args_.checks_rollout && client != nullptr) settle_lost_round(client);
    summarize();
    warn_of_skipped();
    fleet_.warn_of_surplus();
    attend_to_all_copies(client.get());
    return await_replicas();
  }

  // An applier that dies while the tenants follow its last step leaves a round that only a join settles, and a run that
  // may not vote has not joined. This join has no plan, no vote and no release.
  void settle_lost_round(const std::shared_ptr<Client>& client) {
    const auto& outcome = lead_.snapshot().last_outcome;
    const StepId first = migrations_.directory().front().id;
    const auto seen = get_target(*client, config_.target, context_.within(kLostRoundAskedWithin));
    const v1::Round* round = seen && outcome ? find_round(seen->target(), outcome->round) : nullptr;
    if (round == nullptr || round->state() != v1::ROUND_STATE_RECOVERING || fleet_.is_observer()) return;
    migrations_.stop_after(first);
    if (const auto current = migrations_.read_plan(); !current || !current->plan.steps.empty()) return;
    Config unvoted = config_;
    unvoted.vote = false;
    unvoted.release.clear();
    unvoted.to = first.value;
    const Ended settled = run_coordinated(context_.with(unvoted), {}, client, migrations_);
    if (settled.exit_code != kExitOk) context_.reporter.warn("could not settle the lost run: " + settled.message);
  }

  void attend_to_all_copies(Client* client) {
    if (!config_.revert_to.empty())
      return offer_tenant_restores(context_, fleet_.list(), history::applied_steps(lead_.snapshot()));
    if (fleet_.is_observer() || lead_.unfinished_revert()) return;
    expire_tenant_copies(context_, fleet_.list(), [&] { return !may_be_paused(context_, client); });
  }

  // Returns false if the tenants have to wait, which is no reason to withhold this region's vote.
  Attempt<bool> complete_earlier_run() {
    if (args_.break_glass && args_.ignore_gate && lead_.unfinished_revert()) {
      SYZYGY_TRY(from_plan(lead_.announce(nullptr, std::nullopt)));
      SYZYGY_TRY(from_plan(lead_.refresh(nullptr)));
    }
    SYZYGY_TRY(fleet_.require_no_revert());
    const Attempt<void> levelled = catch_up(true);
    if (!levelled && !is_postponed(levelled.error())) return std::unexpected(levelled.error());
    SYZYGY_TRY(fleet_.require_no_revert());
    return levelled.has_value();
  }

  // The lead's success says nothing about the tenants that are to follow it, or were listed or restored since.
  Attempt<void> catch_up_at_end(bool skips_unusable) {
    const bool may_stay_pending =
        !config_.pre_deploy && (config_.exits_when_pending || ended_.outcome == Outcome::kVoted);
    Attempt<void> levelled = catch_up(skips_unusable);
    const auto awaits_others = [&] {
      return !levelled && levelled.error().error.reason == kTenantsBehind && !may_stay_pending;
    };
    while (awaits_others() && !deadline_.over() && db::pause(kObserveTenantsEvery, context_.quit)) {
      context_.reporter.set_status("waiting for another region to migrate the tenants");
      context_.reporter.tick();
      levelled = catch_up(skips_unusable);
    }
    context_.reporter.set_status("");
    if (levelled || !may_stay_pending || !is_postponed(levelled.error())) return levelled;
    if (ended_.outcome == Outcome::kNothingPending) ended_.message.clear();
    ended_.outcome = Outcome::kPending;
    append_item(ended_.message, "\n", levelled.error().error.message);
    return {};
  }

  [[nodiscard]] bool is_postponed(const Failure& failure) const {
    const std::string& reason = failure.error.reason;
    return fleet_.outcome().failed.empty() && (reason == kTenantsPaused || reason == kTenantsBehind);
  }

  Attempt<void> catch_up(bool skips_unusable) {
    return fleet_.catch_up({.stop = context_.quit, .skips_unusable = skips_unusable});
  }

  void warn_of_skipped() const {
    const Attempt<void> skipped = fleet_.skipped().verdict();
    if (skipped) return;
    context_.reporter.warn(
        "skipped " + skipped.error().error.message +
        "\nA skipped tenant may lack migrations, and holds the next one. Once it is usable, rerun this "
        "command.");
  }

  // Best effort, because a region may be unable to write. An applier does it before each step.
  void publish() {
    if (!lead_.snapshot().applied.empty() && !fleet_.is_observer())
      static_cast<void>(lead_.publish(nullptr, std::nullopt));
  }

  void summarize() {
    const TenantsOutcome& tenants = fleet_.outcome();
    if (ended_.outcome == Outcome::kNothingPending && tenants.steps_done > 0) {
      ended_.outcome = Outcome::kApplied;
      ended_.by_this_process = true;
      ended_.message = count_text(tenants.steps_done, !config_.revert_to.empty()) + " in tenants, and none in the lead";
    }
    const std::size_t left = tenants.behind - fleet_.skipped().failures.size();
    if (config_.pre_deploy && left > 0) {
      ended_.message += "\nThe next --post-deploy completes a step of the lead in " + quantity(left, "tenant") + ".";
    }
  }

  Attempt<void> await_replicas() {
    if (fleet_.outcome().steps_done == 0) return {};
    return or_exit(kExitDatabase, migrations_.await_replicas(context_));
  }

  const MigrateOptions& args_;
  const Connect& connect_;
  Migrations& migrations_;
  Fleet& fleet_;
  Lead& lead_ = fleet_.lead();
  const Context& context_ = fleet_.context();
  const Config& config_ = context_.config;
  const db::Deadline deadline_{config_.timeout};
  Ended ended_;
};

Result<std::unique_ptr<Lead>> open_lead(const Context& context, Migrations& migrations) {
  if (dialect_of(context.config.database) != migration::Dialect::kPostgres)
    SYZYGY_TRY(list_tenants(context));  // says why not
  auto session = SYZYGY_TRY(open_session(context));
  return std::make_unique<Lead>(context, migrations, std::move(session));
}

}  // namespace

Attempt<Ended> migrate_tenants(const Context& context, const MigrateOptions& args, const Connect& connect,
                               Migrations& migrations) {
  const auto lead = SYZYGY_TRY(from_plan(open_lead(context, migrations)));
  TenantList list = SYZYGY_TRY(list_for_migrate(context, args, migrations, *lead));
  Fleet fleet(context, args, connect, *lead, std::move(list));
  return FleetRun(args, connect, migrations, fleet).run();
}

Attempt<CurrentPlan> preview_tenants(const Context& context, const MigrateOptions& args, Migrations& migrations) {
  if (!context.config.tenant.empty()) {
    return exit_with(kExitUsage, "--dry-run cannot be combined with --tenant. To see what that tenant lacks, run: " +
                                     migration::suggest(migration::suggested::kList, command_flags(context.config),
                                                        {"--tenant", context.config.tenant}));
  }
  const auto lead = SYZYGY_TRY(from_plan(open_lead(context, migrations)));
  TenantList list = SYZYGY_TRY(list_for_migrate(context, args, migrations, *lead));
  Fleet fleet(context, args, {}, *lead, std::move(list));
  migrations.set_followers(&fleet);
  auto current = migrations.read_plan();
  if (current)
    preview_release(context, migrations.directory(), current->plan,
                    std::bind_front(&Migrations::holds_data, &migrations));
  migrations.set_followers(nullptr);
  if (!current) return from_plan(std::move(current));
  if (const auto admitted = fleet.admit(migrations, current->plan); !admitted)
    context.reporter.warn(admitted.error().message);
  if (const auto free = fleet.require_no_revert(); !free) context.reporter.warn(free.error().error.message);
  fleet.count_behind();
  context.reporter.info("the plan is for the lead and each tenant; " + fleet.behind_text());
  fleet.warn_of_surplus();
  return from_plan(std::move(current));
}

Attempt<Config> rehearsed_tenant(const Context& context) {
  if (context.config.tenant.empty()) {
    return exit_with(kExitUsage,
                     "--rehearse measures one schema, and this project has tenants. Name one that is in the copy, such "
                     "as the largest, with --tenant NAME");
  }
  const TenantList list = SYZYGY_TRY(from_plan(list_tenants(context)));
  if (list.tenants.empty()) {
    Config alone = context.config;
    alone.tenants.clear();
    return alone;
  }
  return from_plan(tenant_config(context.config, list.tenants.front()));
}

}  // namespace syzygy::workflow
