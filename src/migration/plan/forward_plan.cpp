#include "migration/plan/forward_plan.h"

#include <algorithm>
#include <map>
#include <set>
#include <span>
#include <utility>

#include "migration/plan/backfill_dependents.h"
#include "migration/plan/privilege_changes.h"
#include "migration/plan/stage_decider.h"
#include "migration/plan/stage_question.h"
#include "migration/plan/tool_order.h"
#include "migration/source/amendment.h"
#include "migration/source/steps.h"

namespace syzygy::migration::planning {
namespace {

class ForwardPlanner {
 public:
  ForwardPlanner(const std::vector<Migration>& migrations, const AppliedHistory& history, const PlanRequest& request,
                 MigrationPlan& result)
      : migrations_(migrations),
        history_(history),
        request_(request),
        stage_(request.stage),
        definitions_(request.definitions.value_or(DependencyGraph(request.dialect))),
        result_(result) {}

  Result<void> plan(const std::vector<AppliedStep>& applied) {
    note_backfills(applied);
    const auto count = SYZYGY_TRY(count_in_range());
    const auto is_own = [](const AppliedStep& step) { return step.stage.has_value(); };
    auto placed = place_first(count, std::ranges::any_of(applied, is_own));
    result_.plan.stage = stage_;
    return placed;
  }

 private:
  // How many of the directory's migrations --to covers.
  [[nodiscard]] Result<std::size_t> count_in_range() const {
    if (!request_.to) return migrations_.size();
    const Migration* last = history_.order().find(*request_.to);
    if (last == nullptr) last = history_.order().find(StepId{request_.to->value + std::string(kBaselineSuffix)});
    if (last == nullptr) return unknown_step(migrations_, "--to", *request_.to);
    std::size_t count = static_cast<std::size_t>(last - migrations_.data()) + 1;
    while (last->step == 1 && count < migrations_.size() && migrations_[count].step > 1) ++count;
    // Flyway's B3__ also brings a database to version 3.
    while (count < migrations_.size() && migrations_[count].baseline &&
           same_id(migrations_[count].id, StepId{last->id.value + std::string(kBaselineSuffix)})) {
      ++count;
    }
    return count;
  }

  void note_backfills(const std::vector<AppliedStep>& applied) {
    if (!request_.backfills) return;
    may_wait_ = may_wait_for_backfill(migrations_, applied, *request_.backfills);
    if (may_wait_ && !request_.definitions) read_definitions(applied);
    for (const IncompleteBackfill& backfill : *request_.backfills) {
      const StepId& id = backfill.step.id;
      const Migration* file = history_.order().find(id);
      if (!backfill.background || (backfill.cancelled && (file == nullptr || is_withdrawn(file->up)))) continue;
      dependents_.add(id, backfill.statement, backfill.key, definitions_);
      last_queued_ = id;
    }
  }

  void read_definitions(const std::vector<AppliedStep>& applied) {
    std::set<StepId, IdOrder> ids;
    for (const AppliedStep& step : applied) ids.insert(step.id);
    for (const Migration& migration : migrations_) {
      if (!ids.contains(migration.id)) continue;
      if (const auto statements = statements_of(request_.dialect, migration.up)) define(*statements, definitions_);
    }
  }

  static void define(const std::vector<Statement>& statements, DependencyGraph& definitions) {
    for (const Statement& statement : statements) definitions.read(statement.text);
  }

  struct Pending {
    const Migration* migration = nullptr;
    Read read;
    StageDecision decision;
    PlanStage stage = PlanStage::kAll;  // whose rules decide whether it is deferred
  };

  // `has_own_history`: Syzygy has applied a migration here, rather than adopted it.
  Result<void> place_first(std::size_t count, bool has_own_history) {
    StageDecider stages(migrations_, request_, history_.begins_with(count), stage_ != PlanStage::kAll || may_wait_);
    std::vector<Pending> all;
    all.reserve(count);
    for (const Migration& migration : std::span(migrations_).first(count)) {
      if (history_.contains(migration.id) || stages.is_replaced(migration)) continue;
      auto read = SYZYGY_TRY(read_script(request_, migration.up));
      SYZYGY_TRY(check_script(request_, migration.up, read));
      SYZYGY_TRY(history_.check_number(migration, read));
      StageDecision decision = stages.decide(migration, read);
      all.emplace_back(Pending{&migration, std::move(read), std::move(decision), stage_});
    }
    result_.first_deployment_reason = why_first(all);
    if (stage_ == PlanStage::kPreDeploy && !result_.first_deployment_reason.empty()) include_both_stages(all);
    Blocked blocked;
    StageQuestion question{.asked = request_.stage};  // covers all files, so that they can be fixed together
    std::optional<Error> refused;                     // the first dependency on a deferred migration
    bool has_waiting_drops = false;
    for (Pending& pending : all) {
      const Migration& migration = *pending.migration;
      SYZYGY_TRY(history_.check_order(migration, pending.decision));
      const bool open = pending.stage != PlanStage::kAll && pending.decision.question;
      if (open) question.about.push_back({&migration, &pending.decision});
      if (!open) {
        auto placed =
            place(pending, std::span(all).subspan(static_cast<std::size_t>(&pending - all.data()) + 1), blocked);
        if (placed) continue;
        if (!refused) refused = std::move(placed.error());
        has_waiting_drops = has_waiting_drops || first_tied_by_tool(migration, blocked) != nullptr;
      }
      has_waiting_drops = has_waiting_drops || (has_own_history && !blocked.in_order.empty());
      // stages_after would resolve this migration and all earlier ones. Continue as if it had.
      if (!migration.repeatable) question.settled_after = migration_id(migration.id);
      blocked = {};
      closed_.clear();
    }
    // They are of current releases, and stages_after would apply them under old code.
    if (has_waiting_drops) question.settled_after = {};
    if (!question.about.empty())
      return std::unexpected(request_.for_author ? question.ask_author() : question.ask(request_.command_flags));
    if (!refused) return {};
    if (!request_.for_author) refused->message += question.or_old() + or_all_stages() + or_withdraw(*refused);
    return std::unexpected(std::move(*refused));
  }

  [[nodiscard]] std::string or_withdraw(const Error& refusal) const {
    const auto deferred = refusal.metadata.find("depends_on");
    if (request_.stage != PlanStage::kPreDeploy || !refusal.metadata.contains("depends_on_file")) return "";
    const std::string id = migration_id(StepId{deferred->second}).value;
    return "\nIf " + id +
           " must not run after all, withdraw it: " + suggest(suggested::kWithdraw, request_.command_flags, {id});
  }

  [[nodiscard]] std::string or_all_stages() const {
    if (request_.stage != PlanStage::kPreDeploy || result_.first_deployment_reason.empty()) return "";
    return "\nThis is a first deployment, which defers what the other schemas of this database have not applied. If "
           "their code never uses this schema, apply both stages: " +
           suggest(suggested::kMigrate, request_.command_flags);
  }

  // The migrations that the applications with this directory's first one have applied, such as the other tenants'
  // schemas. nullopt if there is no such application.
  [[nodiscard]] std::optional<std::set<StepId, IdOrder>> applied_by_siblings() const {
    const auto first = std::ranges::find(migrations_, false, &Migration::baseline);
    if (first == migrations_.end()) return std::nullopt;
    const auto is_first = [&](const ForeignStep& step) {
      return same_id(step.id, first->id) && first->up.content.starts_with(step.checksum);
    };
    std::optional<std::set<StepId, IdOrder>> ids;
    for (const std::vector<ForeignStep>& history : request_.first_deployment->other_histories) {
      if (std::ranges::none_of(history, is_first)) continue;
      if (!ids) ids.emplace();
      for (const ForeignStep& step : history) ids->insert(step.id);
    }
    return ids;
  }

  // A first deployment applies every migration before the first post-deploy one that old code may lack. From there on
  // it is an ordinary pre-deploy plan.
  void include_both_stages(std::vector<Pending>& all) {
    const FirstDeployment& first = *request_.first_deployment;
    const auto siblings = applied_by_siblings();
    if (first.in_progress) stage_ = PlanStage::kAll;
    for (Pending& one : all) {
      const Migration& migration = *one.migration;
      if (first.lacked_from && same_id(*first.lacked_from, migration.id)) return;
      if (!wanted(PlanStage::kPreDeploy, one.decision)) {
        if (siblings && !migration.baseline && !siblings->contains(migration.id)) return;
        stage_ = PlanStage::kAll;
      }
      one.stage = PlanStage::kAll;
    }
  }

  [[nodiscard]] std::string why_first(const std::vector<Pending>& all) const {
    if (!request_.first_deployment) return "";
    if (request_.first_deployment->in_progress)
      return "the first deployment to this database has started and not finished";
    if (!history_.empty()) return "";
    if (request_.first_deployment->existing_objects.empty()) return "this database is empty";
    const ExistingObjects existing_objects(request_.first_deployment->existing_objects,
                                           applied_by_siblings().has_value());
    const bool touched = std::ranges::any_of(
        all, [&](const Pending& one) { return existing_objects.changed_by(one.read.statements, one.read.analyses); });
    return touched ? "" : "these migrations change nothing that already exists in this database";
  }

  // The deferred migrations and their dependents. `reasons` maps each to the deferred migration that blocks it,
  // directly or not.
  struct Blocked {
    std::map<StepId, const Pending*, IdOrder> reasons;
    std::vector<const Pending*> in_order;
    Footprints touched;
    Footprints touched_widely;  // by Read::wide_footprint
    Footprints named;           // `touched`, without the unknown effects; only for an author
  };

  struct Obstacle {
    const Pending* pending = nullptr;
    std::string why;  // "both use table users"
  };

  // A deferred migration that this one depends on.
  static std::optional<Obstacle> obstacle_of(const Migration& migration, const Footprint& footprint,
                                             const Blocked& blocked, const Footprints& touched) {
    if (!migration.depends) {
      if (is_tool_step(migration)) return std::nullopt;  // see tool_order.h
      const auto tie = touched.find(footprint);
      if (!tie) return std::nullopt;
      const Pending* reason = blocked.reasons.at(blocked.in_order[tie->number]->migration->id);
      const bool direct = reason == blocked.in_order[tie->number];
      return Obstacle{reason, direct ? tie->why : "through " + blocked.in_order[tie->number]->migration->id.value};
    }
    for (const StepId& id : *migration.depends) {
      const auto found = blocked.reasons.find(id);
      if (found == blocked.reasons.end()) continue;
      const bool direct = same_id(found->second->migration->id, id);
      return Obstacle{found->second, direct ? "declared by -- syzygy:depends" : "through " + id.value};
    }
    return std::nullopt;
  }

  // The first blocked migration for which either it or this one is a tool step.
  static const Pending* first_tied_by_tool(const Migration& migration, const Blocked& blocked) {
    const auto found = std::ranges::find_if(
        blocked.in_order, [&](const Pending* one) { return is_tool_step(migration) || is_tool_step(*one->migration); });
    return found == blocked.in_order.end() ? nullptr : *found;
  }

  // Refuses a migration of this stage that cannot pass a tool step, or that is one and may need what it would pass.
  [[nodiscard]] Result<void> check_tool_order(const Pending& pending, const Blocked& blocked) const {
    const Migration& migration = *pending.migration;
    for (const Pending* deferred : blocked.in_order) {
      const Migration& earlier = *deferred->migration;
      if (!is_tool_step(earlier)) continue;
      if (const auto obstacle = obstacle_to_passing(request_, earlier, migration))
        return must_follow(pending, *deferred, *obstacle);
    }
    if (!is_tool_step(migration)) return {};
    if (pending.stage != PlanStage::kPreDeploy) {
      return must_follow(pending, *blocked.in_order.front(),
                         {migration.id.value + " is a tool step", "Correct either stage with -- syzygy:stage"});
    }
    if (migration.depends) return {};
    for (const Pending* deferred : blocked.in_order) {
      const std::string doubt = doubt_about_passing(pending.read, deferred->migration->id, deferred->read);
      if (doubt.empty()) continue;
      return must_follow(
          pending, *deferred,
          {migration.id.value + " is a tool step, and " + doubt,
           "If the program may run before every pending post-deploy step, add -- syzygy:depends none to " +
               migration.up.path,
           true});
    }
    return {};
  }

  [[nodiscard]] Result<void> must_follow(const Pending& pending, const Pending& by,
                                         const ToolStepObstacle& obstacle) const {
    const Migration& migration = *pending.migration;
    std::map<std::string, std::string> metadata{{"id", migration.id.value},
                                                {"file", migration.up.path},
                                                {"depends_on", by.migration->id.value},
                                                {"depends_on_file", by.migration->up.path},
                                                {"why", obstacle.why}};
    if (obstacle.lacks_declaration) metadata.emplace("remedy", obstacle.remedy);
    return refuse("PLAN_AMBIGUOUS",
                  "migration " + named(migration.id, pending.decision) + " must follow " +
                      named(by.migration->id, by.decision) + ", which " + flag_of(request_.stage) +
                      " does not apply, because " + obstacle.why + ". " + obstacle.remedy + "; or " +
                      first_the_other(by) + for_hotfix(by),
                  std::move(metadata));
  }

  // It prints no whole command, because this release is not deployed, and so cannot vote.
  [[nodiscard]] std::string for_hotfix(const Pending& by) const {
    if (request_.for_author || request_.stage != PlanStage::kPreDeploy || !is_tool_step(*by.migration)) return "";
    const std::string& id = by.migration->id.value;
    return "\nFor a hotfix during the hold, the fastest safe way is to run " + id +
           " now. That still waits for old instances, but the previous release may not work afterwards. In every "
           "region, rerun the deployed release's migrate --post-deploy with these flags: --to " +
           shell_argument(id) + " --hold 0";
  }

  // A deferred migration that uses a name which this one renames. Run afterwards, it would meet another object or none.
  static std::optional<Obstacle> misdirected_by(const Pending& pending, const Footprints& among,
                                                const Blocked& blocked) {
    const auto tie = among.find(renames_in(pending.read.analyses));
    return tie ? std::optional(Obstacle{blocked.in_order[tie->number], tie->why}) : std::nullopt;
  }

  // Only the author is refused. `migrate` honours such a declaration, as in the plan hash of 0.8.0.
  [[nodiscard]] Result<void> check_declaration(const Pending& pending, const Blocked& blocked) const {
    const Migration& migration = *pending.migration;
    if (!request_.for_author || !migration.depends || blocked.in_order.empty()) return {};
    const auto obstacle = misdirected_by(pending, blocked.named, blocked);
    if (!obstacle) return {};
    const Migration& other = *obstacle->pending->migration;
    return refuse(
        "RENAME_OVERTAKES",
        original_of(migration).up.path + ": -- syzygy:depends lets this rename run before post-deploy migration " +
            other.id.value + " (" + obstacle->why +
            "), which would then change the wrong object or fail. Remove the declaration" +
            (migration.step > 0 ? " and split the file again" : "") + ", and deploy the rename once " +
            migration_id(other.id).value + " is applied",
        {{"id", migration.id.value}, {"file", original_of(migration).up.path}, {"depends_on", other.id.value}});
  }

  // Markers belong in the author's file, never in its steps.
  static std::string remedy_for(const Pending& pending, const Obstacle& obstacle, const Blocked& blocked) {
    const Migration& migration = *pending.migration;
    const StepId id = migration_id(migration.id);
    if (belongs_to(obstacle.pending->migration->id, id))
      return "If " + id.value + " was abandoned, correct it or withdraw it";
    if (misdirected_by(pending, blocked.touched, blocked))
      return "If either stage is wrong, correct it with -- syzygy:stage";
    return "If there is no such dependency, declare the real ones with -- syzygy:depends ID ...|none in " +
           original_of(migration).up.path + (migration.step > 0 ? " and split it again" : "") +
           "; if either stage is wrong, correct it with -- syzygy:stage";
  }

  [[nodiscard]] Result<void> depends_on_deferred(const Pending& pending, const Obstacle& obstacle,
                                                 const Blocked& blocked) const {
    const Migration& migration = *pending.migration;
    const Migration& other = *obstacle.pending->migration;
    const std::string remedy = remedy_for(pending, obstacle, blocked);
    return refuse("PLAN_AMBIGUOUS",
                  "migration " + named(migration.id, pending.decision) + " depends on " +
                      named(other.id, obstacle.pending->decision) + " (" + obstacle.why + "), which " +
                      flag_of(request_.stage) + " does not apply. " + remedy + "; otherwise " +
                      first_the_other(*obstacle.pending),
                  {{"id", migration.id.value},
                   {"file", migration.up.path},
                   {"depends_on", other.id.value},
                   {"depends_on_file", other.up.path},
                   {"why", obstacle.why}});
  }

  struct AccessChange {
    const Pending* by = nullptr;
    std::string what;      // "table users"
    const char* how = "";  // "creates"
    bool drops_table = false;
  };

  // Rejects a plan that opens access while deferring the migration that closes it.
  Result<void> check_access(const Pending& pending, bool waits) {
    if (pending.stage == PlanStage::kAll) return {};
    for (const Analysis& analysis : pending.read.analyses) {
      for (const Action& action : analysis.actions) {
        SYZYGY_TRY(waits ? note_closed(pending, action) : note_opened(pending, action));
      }
    }
    return {};
  }

  static AccessChange access_change(const Pending& by, const Action& action) {
    const ObjectName& its = action.on.kind == ObjectKind::kNone ? action.object : action.on;
    const char* how = &its == &action.object ? "creates" : "grants privileges on";
    if (action.is<op::AddColumn>()) how = "adds a column to";
    if (action.is<op::Adjust>()) how = "sets SECURITY DEFINER on";
    if (action.is<op::DisableRowSecurity>()) how = "disables row-level security on";
    return {&by, its.name.empty() ? "the objects in schema " + its.schema : describe(its), how, is_table_drop(action)};
  }

  static bool is_table_drop(const Action& action) {
    return action.is<op::Drop>() && action.object.kind == ObjectKind::kTable;
  }

  Result<void> note_closed(const Pending& deferred, const Action& action) {
    // What an earlier migration opens was meant to include that column or table.
    const bool only_later = action.is<op::DropColumn>() || is_table_drop(action);
    for (std::string& key : access_closed_by(action)) {
      if (const auto opened = opened_.find(key); opened != opened_.end() && !only_later)
        return left_open(opened->second, deferred);
      closed_.try_emplace(std::move(key), access_change(deferred, action));
    }
    return {};
  }

  Result<void> note_opened(const Pending& pending, const Action& action) {
    for (std::string& key : access_opened_by(action)) {
      AccessChange access = access_change(pending, action);
      if (const auto found = closed_.find(key); found != closed_.end()) {
        const AccessChange& closed = found->second;
        if (!closed.drops_table) return left_open(access, *closed.by);
        if (!repeats_grant(action, *closed.by->migration)) return opened_before_drop(access, closed);
      }
      opened_.try_emplace(std::move(key), std::move(access));
    }
    return {};
  }

  // Many projects repeat GRANT ON ALL TABLES in each migration, so a table that is about to be dropped already had it.
  [[nodiscard]] bool repeats_grant(const Action& action, const Migration& drop) const {
    const std::vector<std::string> granted = granted_on_all_tables(action);
    if (granted.empty()) return false;
    std::set<std::string> is_new(granted.begin(), granted.end());
    for (const Migration* earlier = &drop; earlier != migrations_.data() && !is_new.empty();) {
      const auto read = read_script(request_, (--earlier)->up);
      if (!read) continue;
      for (const Analysis& analysis : read->analyses) {
        for (const Action& before : analysis.actions) {
          for (const std::string& key : granted_on_all_tables(before)) is_new.erase(key);
        }
      }
    }
    return is_new.empty();
  }

  [[nodiscard]] Result<void> opened_before_drop(const AccessChange& opens, const AccessChange& drop) const {
    const Migration& later = *opens.by->migration;
    const Migration& drops = *drop.by->migration;
    return refuse("PLAN_AMBIGUOUS",
                  "migration " + later.id.value + " " + opens.how + " " + opens.what + ", but " +
                      flag_of(request_.stage) + " would not apply " + named(drops.id, drop.by->decision) +
                      ", so the rows of " + drop.what +
                      " would be exposed until it is dropped. Add -- syzygy:stage post_deploy to " + later.up.path +
                      ", or " + first_the_other(*drop.by),
                  {{"id", later.id.value},
                   {"file", later.up.path},
                   {"depends_on", drops.id.value},
                   {"depends_on_file", drops.up.path}});
  }

  [[nodiscard]] Result<void> left_open(const AccessChange& access, const Pending& waits) const {
    const Migration& closes = *waits.migration;
    const std::string& opens = access.by->migration->id.value;
    return refuse(
        "PLAN_AMBIGUOUS",
        "migration " + named(closes.id, waits.decision) + " protects " + access.what + ", which " + opens + " " +
            access.how + ", but " + flag_of(request_.stage) +
            " would not apply it, so access would be wider in the meantime than before or afterwards. Run both in the "
            "same stage: if old code needs nothing that it takes away, add -- syzygy:stage pre_deploy to " +
            closes.up.path + "; otherwise add -- syzygy:stage post_deploy to " + access.by->migration->up.path,
        {{"id", closes.id.value}, {"file", closes.up.path}, {"depends_on", opens}});
  }

  // Advice on applying the deferred migration first without breaking running code.
  [[nodiscard]] std::string first_the_other(const Pending& by) const {
    const std::string& id = by.migration->id.value;
    const bool pre_deploy = by.decision.stage == Stage::kPreDeploy;
    const std::string command = suggest(suggested::kMigrate, request_.command_flags,
                                        {pre_deploy ? "--pre-deploy" : "--post-deploy", "--to", id});
    if (pre_deploy) return "apply " + id + " first: " + command;
    return "release them separately: ship " + migration_id(by.migration->id).value + " first" +
           after_own_steps(*by.migration) + ", and once no code from the previous release is running, run " + command +
           "; then ship this one";
  }

  // The command for the pre-deploy steps that this plan would have applied before that post-deploy step, if any.
  [[nodiscard]] std::string after_own_steps(const Migration& step) const {
    const auto is_own = [&](const PlannedStep& one) { return belongs_to(one.step.id, migration_id(step.id)); };
    const auto last = std::find_if(result_.steps.rbegin(), result_.steps.rend(), is_own);
    if (last == result_.steps.rend()) return "";
    return " (" + suggest(suggested::kMigrate, request_.command_flags, {"--pre-deploy", "--to", last->step.id.value}) +
           ")";
  }

  // Leaves the migration out if it depends on a background backfill, or on a migration that waits for one.
  bool waits_for_backfill(const Pending& pending, const Footprint& footprint) {
    if (!may_wait_) return false;
    const Migration& migration = *pending.migration;
    auto dependency = dependents_.find(migration, pending.read.statements, pending.read.analyses, definitions_);
    if (const auto obstacle =
            dependency ? std::nullopt : obstacle_of(migration, footprint, waiting_, waiting_.touched_widely)) {
      const WaitingStep& by = *std::ranges::find(result_.waiting, obstacle->pending->migration->id, &WaitingStep::id);
      dependency = BackfillDependents::Dependency{by.backfill, "it follows " + by.id.value + ", " + obstacle->why};
    }
    if (!dependency && last_queued_ &&
        (is_tool_step(migration) || first_tied_by_tool(migration, waiting_) != nullptr)) {
      dependency = BackfillDependents::Dependency{*last_queued_, "it is or follows a tool step"};
    }
    if (!dependency) return false;
    waiting_.reasons.emplace(migration.id, &pending);
    waiting_.touched_widely.add(waiting_.in_order.size(), footprint);
    waiting_.in_order.push_back(&pending);
    result_.waiting.push_back({migration.id, pending.decision.stage, dependency->backfill, dependency->why});
    return true;
  }

  // Whether the plan only queues a background backfill. A first deployment must apply everything in one round, so it
  // runs a backfill that a later migration needs.
  bool queues(const PlannedStep& step, std::span<const Pending> later) {
    if (!request_.backfills) return false;
    const std::string& statement = step.statements.back().text;
    if (!result_.first_deployment_reason.empty()) {
      BackfillDependents of_this;
      of_this.add(step.step.id, statement, step.backfill->by, definitions_);
      DependencyGraph by_then = definitions_;
      return std::ranges::none_of(later, [&](const Pending& one) {
        define(one.read.statements, by_then);
        return is_tool_step(*one.migration) ||
               of_this.find(*one.migration, one.read.statements, one.read.analyses, by_then).has_value();
      });
    }
    dependents_.add(step.step.id, statement, step.backfill->by, definitions_);
    last_queued_ = step.step.id;
    return true;
  }

  // Adds the migration to the plan, or defers it.
  Result<void> place(Pending& pending, std::span<const Pending> later, Blocked& blocked) {
    const Migration& migration = *pending.migration;
    const Footprint footprint = std::move(pending.read.footprint);
    const Footprint wide_footprint = std::move(pending.read.wide_footprint);
    if (may_wait_) define(pending.read.statements, definitions_);
    const bool is_empty = pending.decision.source == StageSource::kNoStatements;
    const auto obstacle =
        obstacle_of(migration, footprint, blocked, is_empty ? blocked.touched_widely : blocked.touched);
    const auto hold_back = [&](const Pending& by, std::string why) {
      blocked.reasons.emplace(migration.id, &by);
      const bool ties = !is_tool_step(migration) || may_conflict_with_additions(pending.read);
      blocked.touched.add(blocked.in_order.size(), ties ? footprint : Footprint{});
      blocked.touched_widely.add(blocked.in_order.size(), wide_footprint);
      if (request_.for_author) {
        const Footprint used = is_tool_step(migration) ? footprint_with_reads(request_, migration) : footprint;
        blocked.named.add(blocked.in_order.size(), {.opaque = {}, .needs = used.needs, .changes = used.changes});
      }
      blocked.in_order.push_back(&pending);
      result_.held_back.push_back({migration.id, migration.up.path, pending.decision, std::move(why)});
    };
    const Pending* barrier = first_tied_by_tool(migration, blocked);
    if (barrier != nullptr && takes_any(pending.decision)) {
      hold_back(*barrier, "must follow " + barrier->migration->id.value + ", because one of them is a tool step");
      return {};
    }
    if (barrier != nullptr && wanted(pending.stage, pending.decision)) SYZYGY_TRY(check_tool_order(pending, blocked));
    if (is_empty) {
      if (obstacle) {
        hold_back(*obstacle->pending, "has no statements, and depends on " + obstacle->pending->migration->id.value);
        return {};
      }
    } else if (!wanted(pending.stage, pending.decision)) {
      SYZYGY_TRY(check_access(pending, true));
      hold_back(pending, std::string(to_string(pending.decision.stage)) + ", " + pending.decision.why);
      return {};
    } else if (obstacle) {
      return depends_on_deferred(pending, *obstacle, blocked);
    }
    SYZYGY_TRY(check_declaration(pending, blocked));
    if (waits_for_backfill(pending, wide_footprint)) return {};
    SYZYGY_TRY(check_access(pending, false));
    PlannedStep& step = result_.steps.emplace_back(planned(migration, migration.id, Direction::kUp, migration.up,
                                                           std::move(pending.read), pending.decision, stage_));
    step.overtakes = !result_.held_back.empty();
    if (is_background(migration)) step.backfill->background = queues(step, later);
    return history_.check_backfill_edit(step);
  }

  const std::vector<Migration>& migrations_;
  const AppliedHistory& history_;
  const PlanRequest& request_;
  PlanStage stage_;                             // as requested, or kAll for a first deployment
  std::map<std::string, AccessChange> opened_;  // by the plan
  std::map<std::string, AccessChange> closed_;  // by deferred migrations
  DependencyGraph definitions_;                 // of the database and the migrations placed so far, if may_wait_
  BackfillDependents dependents_;               // of the background backfills that are queued, or that this plan queues
  Blocked waiting_;                             // for those
  std::optional<StepId> last_queued_;           // of those
  bool may_wait_ = false;
  MigrationPlan& result_;
};

}  // namespace

Result<void> plan_forwards(const std::vector<Migration>& migrations, const std::vector<AppliedStep>& applied,
                           const AppliedHistory& history, const PlanRequest& request, MigrationPlan& result) {
  return ForwardPlanner(migrations, history, request, result).plan(applied);
}

}  // namespace syzygy::migration::planning
