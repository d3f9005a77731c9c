#include "migration/plan/plan.h"

#include <algorithm>
#include <deque>
#include <map>
#include <span>
#include <tuple>
#include <utility>

#include "base/name.h"
#include "base/sha256.h"
#include "migration/plan/backfill_dependents.h"
#include "migration/plan/footprint.h"
#include "migration/plan/privilege_changes.h"
#include "migration/plan/stage_question.h"
#include "migration/schema/search_path.h"
#include "migration/source/order.h"
#include "migration/sql/deduplication.h"
#include "migration/sql/hidden_characters.h"
#include "migration/sql/newer_syntax.h"
#include "migration/sql/parser_version.h"
#include "migration/sql/sqlite_replay.h"
#include "migration/stage/deduplicated_stage.h"
#include "migration/stage/transaction.h"

namespace syzygy::migration {
namespace {

constexpr std::size_t kShownBytesMax = 160;  // of a statement, in messages

using AppliedById = std::map<StepId, const AppliedStep*, IdOrder>;

std::unexpected<Error> refuse(std::string reason, std::string message, std::map<std::string, std::string> metadata) {
  return failure(ErrorCode::kFailedPrecondition, std::move(reason), std::move(message), std::move(metadata));
}

std::unexpected<Error> stopped() {
  return failure(ErrorCode::kCancelled, "STOPPED",
                 "interrupted while planning; nothing was applied. Rerun this command to continue");
}

// A migration without a stage of its own runs in whichever stage comes first.
bool takes_any(const StageDecision& decision) {
  return decision.source == StageSource::kNoStatements || decision.source == StageSource::kBeforeStages;
}

// REQUIRES: the migration's stage is known, or `asked` is kAll.
bool wanted(PlanStage asked, const StageDecision& decision) {
  return asked == PlanStage::kAll || takes_any(decision) ||
         (asked == PlanStage::kPreDeploy) == (decision.stage == Stage::kPreDeploy);
}

// "0004 (post_deploy, inferred: drops column email of table users (migrations/0004_x.sql:3:1))"
std::string named(const StepId& id, const StageDecision& decision) {
  return id.value + " (" + std::string(to_string(decision.stage)) + ", " + decision.why + ")";
}

bool is_background(const Migration& migration) { return migration.up.backfill && migration.up.backfill->background; }

bool is_tool_step(const Migration& migration) { return migration.up.captured.tool_reason.has_value(); }

bool is_repeatable(const StepId& id) { return id.value.starts_with("R__") && id.value.contains('@'); }

// One direction of a migration, split into statements and analysed.
struct Read : ReadStatements {
  TransactionMode mode;
  Footprint footprint;  // file_footprint_of(), which decides whether a plan is refused
  // footprint_of(), which decides what a plan leaves out. That is part of its hash, so it stays as it was released.
  Footprint wide_footprint;
};

Result<Read> read_script(const PlanRequest& request, const Script& script) {
  const Dialect dialect = request.dialect;
  auto statements = statements_of(dialect, script);
  if (!statements) return std::unexpected(statements.error());
  Read read{
      read_statements(dialect, std::move(*statements), [&] { return request.quit.stop_requested(); }), {}, {}, {}};
  if (request.quit.stop_requested()) return stopped();
  auto mode = script.captured.tool_reason ? TransactionMode{.atomic = false}
                                          : transaction_mode(dialect, script, read.statements, read.analyses);
  if (!mode) return std::unexpected(mode.error());
  read.mode = *mode;
  return read;
}

PlannedStep planned(const Migration& migration, StepId id, Direction direction, const Script& script, Read read,
                    StageDecision decision, PlanStage asked) {
  PlannedStep planned;
  // Without a stage of its own it takes the plan's, so that it can be recorded as applied.
  if (takes_any(decision)) {
    decision.stage = asked == PlanStage::kPostDeploy ? Stage::kPostDeploy : Stage::kPreDeploy;
  }
  // Released clients run such a migration as unknown in a plan for both stages, and the plan hash must equal theirs.
  const bool unstaged = asked == PlanStage::kAll && decision.source == StageSource::kContext;
  planned.step = {std::move(id), direction, unstaged ? Stage::kUnknown : decision.stage, script.content,
                  read.mode.atomic};
  planned.name = migration.name;
  planned.file = script.path;
  const TransactionMode mode = read.mode;
  std::tie(planned.statements, planned.analyses) = std::move(read).whole();
  if (mode.unwrap) {  // only settings precede it, and those are never deduplicated
    planned.statements.erase(planned.statements.begin() + static_cast<std::ptrdiff_t>(mode.begin));
    planned.statements.pop_back();
    planned.analyses.erase(planned.analyses.begin() + static_cast<std::ptrdiff_t>(mode.begin));
    planned.analyses.pop_back();
  }
  planned.no_transaction = !mode.atomic;
  planned.decision = std::move(decision);
  planned.backfill = script.backfill;
  if (script.captured.tool_reason) planned.tool_id = script.captured.records.front().id;
  return planned;
}

bool vouches(const Statement& statement, std::string_view rule) {
  return std::ranges::any_of(statement.comments, [&](const Comment& comment) {
    return comment.text.contains("syzygy:ignore") && comment.text.contains(rule);
  });
}

// Reports invisible characters before a round starts, so that no party waits for a plan that will fail.
Result<void> check_characters(const PlanRequest& request, const Script& script, const Read& read) {
  for (const Statement& statement : read.statements) {
    const auto hidden = hidden_character(request.dialect, statement.text);
    if (!hidden || vouches(statement, "hidden-character")) continue;
    const Place place = place_in(statement, hidden->offset);
    return refuse(
        "SQL_HIDDEN_CHARACTER",
        at(script.path, place) + ": " + hidden->name +
            " appears outside a string or comment, where the server would treat it as a letter; replace it with " +
            hidden->instead +
            ". If it is intentional, add above the statement: -- syzygy:ignore hidden-character because ...\nThe "
            "statement: " +
            legible(statement.text.substr(0, kShownBytesMax)),
        {{"file", script.path}, {"line", std::to_string(place.line)}});
  }
  return {};
}

// Reports invalid SQL before a round starts. Newer syntax is accepted, as is a statement with a `syzygy:ignore`
// comment.
Result<void> check_syntax(const PlanRequest& request, const Script& script, const Read& read) {
  if (script.stage) return {};
  // A server with a newer grammar than ours may accept the statement. If it does not, it rolls the migration back.
  const bool server_decides = request.server_version > grammar_version() && read.mode.atomic;
  for (std::size_t i = 0; i < read.analyses.size(); ++i) {
    const Action& action = read.analyses[i].actions.front();
    const auto* const unknown = action.as<op::Unknown>();
    if (unknown == nullptr) continue;
    const bool for_mysql = unknown->reason == op::Unknown::Reason::kMysqlSyntax;
    const bool broken = for_mysql || (unknown->reason == op::Unknown::Reason::kSyntaxError && !server_decides);
    if (!broken || vouches(read.statements[i], "not-understood") || vouches(read.statements[i], "syntax-error"))
      continue;
    const Place place = place_in(read.statements[i], read.analyses[i].stopped_at);
    if (for_mysql) {
      return refuse("SQL_OF_MYSQL", at(script.path, place) + ": this statement " + describe_detail(action),
                    {{"file", script.path}, {"line", std::to_string(place.line)}});
    }
    return refuse("SQL_BROKEN",
                  at(script.path, place) + ": invalid SQL: this statement " + describe_detail(action) +
                      ". If the server does accept it, add above the statement: -- syzygy:ignore not-understood "
                      "because ...\nThe statement: " +
                      legible(read.statements[i].text.substr(0, kShownBytesMax)),
                  {{"file", script.path}, {"line", std::to_string(place.line)}});
  }
  return {};
}

class Planner {
 public:
  Planner(const std::vector<Migration>& migrations, const PlanRequest& request)
      : migrations_(migrations),
        order_(migrations),
        replay_(request.quit),
        request_(request),
        stage_(request.stage),
        definitions_(request.dialect) {}

  Result<MigrationPlan> make(const std::vector<AppliedStep>& applied) {
    for (const AppliedStep& step : applied) applied_.emplace(step.id, &step);
    note_backfills(applied);
    if (request_.to && request_.revert_to) {
      return failure(ErrorCode::kInvalidArgument, "PLAN_INVALID",
                     "--to and --revert-to cannot be used together; pass only one");
    }
    for (const auto& [id, step] : applied_) {
      if (order_.find(id) == nullptr && !has_newer_text(id)) {
        result_.not_in_directory.push_back(step->id);
      }
    }
    for (const Migration& migration : migrations_) {
      if (!migration.repeatable) result_.last_known = migration.id;
    }
    for (const auto& [id, step] : applied_) {
      if (!is_repeatable(id)) in_order_.push_back(step);
    }
    std::ranges::sort(in_order_, [&](const auto* a, const auto* b) { return order_.precedes(a->id, b->id); });
    if (!in_order_.empty() && (!result_.last_known || order_.precedes(*result_.last_known, in_order_.back()->id))) {
      result_.newer = in_order_.back()->id;
    }
    if (auto same = check_unchanged(); !same) return std::unexpected(same.error());
    auto done = request_.revert_to ? backwards() : forwards();
    if (request_.quit.stop_requested()) return stopped();  // stages from an interrupted replay are unreliable
    if (!done) return std::unexpected(done.error());

    result_.plan.target = request_.target;
    result_.plan.stage = stage_;
    result_.plan.on_applier_lost = request_.on_applier_lost;
    for (const PlannedStep& planned : result_.steps) result_.plan.steps.push_back(planned.step);
    if (!result_.plan.steps.empty()) {
      if (auto checked = check_plan(result_.plan); !checked) return std::unexpected(checked.error());
    }
    return std::move(result_);
  }

 private:
  // --- incomplete backfills

  void note_backfills(const std::vector<AppliedStep>& applied) {
    for (const Migration& migration : migrations_) {
      if (!is_background(migration)) continue;
      if (const auto step = applied_.find(migration.id); step != applied_.end()) {
        backgrounds_.push_back(step->second);
      }
    }
    if (!request_.backfills) return;
    may_wait_ = may_wait_for_backfill(migrations_, applied, *request_.backfills);
    if (may_wait_) read_definitions();
    for (const IncompleteBackfill& backfill : *request_.backfills) {
      const StepId& id = backfill.step.id;
      incomplete_.emplace(id, &backfill);
      if (!backfill.background) continue;
      const Migration* file = order_.find(id);
      if (file != nullptr || !backfill.cancelled) {
        dependents_.add(id, backfill.statement, backfill.key, definitions_);
        last_queued_ = id;
      }
      // An edited file is queued again.
      if (file != nullptr && !file->up.cannot_run && !same_file(backfill.step.content, file->up.content)) {
        applied_.erase(id);
      }
    }
  }

  void read_definitions() {
    if (request_.definitions) {
      for (const std::string& statement : *request_.definitions) definitions_.add(statement);
      return;
    }
    for (const Migration& migration : migrations_) {
      if (!applied_.contains(migration.id)) continue;
      if (const auto statements = statements_of(request_.dialect, migration.up)) define(*statements, definitions_);
    }
  }

  static void define(const std::vector<Statement>& statements, Definitions& definitions) {
    for (const Statement& statement : statements) definitions.add(statement.text);
  }

  // Rejects an edit after which some rows would be changed twice, or by two different statements.
  [[nodiscard]] Result<void> check_backfill_edit(const PlannedStep& step) const {
    const auto earlier = incomplete_.find(step.step.id);
    if (earlier == incomplete_.end()) return {};
    const std::string_view statement = step.backfill ? step.statements.front().text : std::string_view();
    if (where_to_start(request_.dialect, *earlier->second, step.step, statement) != BackfillStart::kRefused) return {};
    return refuse("BACKFILL_EDITED", step.file + ": " + edited_backfill_text(step.step.id, request_.command_flags),
                  {{"id", step.step.id.value}, {"file", step.file}});
  }

  // Whether the migration may have waited for a background backfill while the later one was applied.
  [[nodiscard]] bool may_have_been_overtaken(const StepId& id, const AppliedStep& later) const {
    return std::ranges::any_of(backgrounds_, [&](const AppliedStep* backfill) {
      return order_.precedes(backfill->id, id) && backfill > &later;  // by their order in the history
    });
  }

  // True if "R__views@5d41402abc4b" is applied and the directory has a different version of R__views.
  [[nodiscard]] bool has_newer_text(const StepId& id) const {
    const auto at = id.value.find('@');
    return at != std::string::npos && std::ranges::any_of(migrations_, [&](const Migration& migration) {
             return migration.repeatable &&
                    migration.id.value.starts_with(std::string_view(id.value).substr(0, at + 1));
           });
  }

  [[nodiscard]] std::unexpected<Error> unknown_step(std::string_view flag, const StepId& id) const {
    std::string known = migrations_.empty() ? "contains no migrations"
                        : migrations_.size() == 1
                            ? "contains only " + migrations_.front().id.value
                            : "contains " + migrations_.front().id.value + " to " + migrations_.back().id.value;
    return failure(
        ErrorCode::kInvalidArgument, "STEP_UNKNOWN",
        std::string(flag) + " " + printable(id.value) + " is not a migration in the directory, which " + known +
            (flag == "--revert-to" ? "; use one of these, or zero to revert everything" : "; use one of these"),
        {{"id", id.value}});
  }

  // The file that now has the text that was applied under this migration's number.
  [[nodiscard]] const Migration* moved_from(const Migration& changed) const {
    const std::string& content = applied_.at(changed.id)->content;
    const auto found = std::ranges::find_if(migrations_, [&](const Migration& one) {
      const auto its_own = applied_.find(one.id);
      return &one != &changed && !one.repeatable && !one.baseline && !one.up.cannot_run && one.up.content == content &&
             (its_own == applied_.end() || its_own->second->content != content);
    });
    return found == migrations_.end() ? nullptr : &*found;
  }

  [[nodiscard]] Result<void> check_unchanged() const {
    std::vector<const Migration*> changed;
    for (const Migration& migration : migrations_) {
      const auto applied = applied_.find(migration.id);
      if (applied == applied_.end() || applied->second->content.empty()) continue;
      if (migration.up.cannot_run) continue;
      if (!same_file(applied->second->content, migration.up.content)) changed.push_back(&migration);
    }
    if (changed.empty()) return {};
    const Migration& first = *changed.front();
    if (const Migration* moved = moved_from(first)) {
      return refuse(
          "STEP_RENUMBERED",
          first.up.path + ": the file that was applied as migration " + first.id.value + " has been renumbered to " +
              moved->up.path + " and would run a second time, and this file has taken its number. Restore the number " +
              first.id.value + " to that file, and give this one a number higher than every applied migration",
          {{"id", first.id.value}, {"file", first.up.path}, {"moved", moved->up.path}});
    }
    std::string others;
    for (std::size_t i = 1; i < changed.size(); ++i) {
      if (i == 6) {
        others += ", ...";
        break;
      }
      others += (i == 1 ? "" : ", ") + changed[i]->id.value;
    }
    return refuse("STEP_CHANGED",
                  first.up.path + ": migration " + first.id.value +
                      " was changed after it was applied (its checksum is now " + first.up.content.substr(0, 12) +
                      ", the history has " + applied_.at(first.id)->content.substr(0, 12) +
                      "); restore the file and make the change in a new migration, or, if the database already matches "
                      "the file, run: " +
                      suggest(suggested::kHistoryAccept, request_.command_flags, {first.id.value, "--reason", "..."}) +
                      (others.empty() ? "" : " (also changed: " + others + ")"),
                  {{"id", first.id.value}, {"file", first.up.path}});
  }

  // --- forwards
  // -------------------------------------------------------------------------------------------------------

  struct Pending {
    const Migration* migration = nullptr;
    Read read;
    StageDecision decision;
  };

  // The applied migrations that the directory's order puts after `id`.
  [[nodiscard]] std::span<const AppliedStep* const> applied_after(const StepId& id) const {
    const auto first =
        std::ranges::partition_point(in_order_, [&](const AppliedStep* one) { return !order_.precedes(id, one->id); });
    return {first, in_order_.end()};
  }

  // To the release gate, a release contains every migration whose number is below its first one (manifest.h). So it
  // would not hold back such a migration for the code that it breaks.
  [[nodiscard]] Result<void> check_visible_to_gate(const Pending& pending) const {
    const StepId& id = pending.migration->id;
    const StepId& first = migrations_.front().id;
    const bool hidden = IdOrder{}(id, first) && !applied_.empty() && same_id(applied_.begin()->first, first);
    if (!hidden || pending.decision.stage == Stage::kPreDeploy || request_.first_deployment) return {};
    return refuse("OUT_OF_ORDER",
                  pending.migration->up.path + ": the number of migration " + id.value +
                      " is lower than that of the first migration, " + first.value +
                      ", so the release gate would not wait for the code that it may break; give it as many digits as "
                      "that one, or apply it with --allow-out-of-order",
                  {{"id", id.value}, {"file", pending.migration->up.path}, {"applied", first.value}});
  }

  // Rejects a pending migration that precedes an applied one, as when a branch is merged late.
  [[nodiscard]] Result<void> check_order(const Pending& pending) const {
    if (request_.allow_out_of_order || pending.decision.source == StageSource::kNoStatements) return {};
    if (auto visible = check_visible_to_gate(pending); !visible) return visible;
    const StepId& id = pending.migration->id;
    if (pending.migration->any_order || incomplete_.contains(id)) return {};
    const AppliedStep* highest_step = nullptr;
    bool all_pre_deploy = true;
    for (const AppliedStep* later : applied_after(id)) {
      // Earlier versions applied every directory by number, and such a database must be able to continue.
      if (!has_number(later->id) || IdOrder{}(later->id, id)) continue;
      if (may_have_been_overtaken(id, *later)) continue;
      highest_step = later;
      all_pre_deploy = all_pre_deploy && later->stage == Stage::kPreDeploy;
    }
    // If a pre-deploy plan deferred it, every later applied migration is pre-deploy.
    const bool may_have_waited =
        pending.decision.stage == Stage::kPostDeploy || pending.decision.source == StageSource::kBeforeStages;
    const bool was_held_back = may_have_waited && all_pre_deploy;
    if (highest_step == nullptr || was_held_back) return {};
    const StepId& highest = highest_step->id;
    return refuse("OUT_OF_ORDER",
                  pending.migration->up.path + ": migration " + id.value + " is pending, but the later migration " +
                      highest.value +
                      " is already applied; give it a higher number, or apply it with --allow-out-of-order",
                  {{"id", id.value}, {"file", pending.migration->up.path}, {"applied", highest.value}});
  }

  // Rejects a migration whose text is already applied under a number that no file has any more.
  [[nodiscard]] Result<void> check_number(const Migration& migration, const Read& read) const {
    if (migration.repeatable || read.statements.empty()) return {};
    for (const StepId& gone : result_.not_in_directory) {
      if (is_repeatable(gone) || applied_.at(gone)->content != migration.up.content) continue;
      const std::string& path = migration.up.path;
      const std::string& id = migration.id.value;
      const auto at = path.find(id, path.rfind('/') + 1);
      const std::string back = at == std::string::npos ? "" : std::string(path).replace(at, id.size(), gone.value);
      return refuse("STEP_RENUMBERED",
                    path + ": the same text is already applied as migration " + gone.value +
                        ", whose file no longer exists. It appears to have been renumbered to " + id +
                        " and would run a second time. Restore its number" +
                        (back.empty() ? "" : ": mv " + path + " " + back) +
                        "\nTo run it again on purpose, change its text, for example by adding a comment",
                    {{"id", id}, {"file", path}, {"applied", gone.value}});
    }
    return {};
  }

  // Decides a migration's stage from the earlier migrations in the directory, whether or not they are applied.
  // REQUIRES: called in directory order.
  StageDecision decide(const Migration& migration, Read& read) {
    const auto index = static_cast<std::size_t>(&migration - migrations_.data());
    for (; decided_ < index; ++decided_) {
      const Migration& earlier = migrations_[decided_];
      schema_.begin_migration();
      if (request_.dialect == Dialect::kSqlite) {
        for (const Analysis& analysis : classified(earlier, Read{})) schema_.apply(analysis);
      } else {
        replay(earlier);
      }
    }
    ++decided_;
    // The analyses in `read` are for the applier, whose session may have a different search_path.
    std::vector<Analysis> of_project;
    if (!migration.schema.empty()) {
      of_project = read.analyses;
      qualify(request_.dialect, of_project, schema_, migration.schema);
    }
    const std::vector<Analysis>& named = migration.schema.empty() ? read.analyses : of_project;
    // SQLite's net effects use names as written.
    const std::vector<Analysis>& analyses = migration.schema.empty() ? classified(migration, read) : of_project;
    if (request_.quit.stop_requested()) return {};  // make() reports it
    qualify(request_.dialect, read.analyses, schema_);
    if (request_.stage != PlanStage::kAll || may_wait_) {
      read.footprint = file_footprint_of(request_.dialect, read.statements, named, schema_);
      read.wide_footprint = footprint_of(request_.dialect, read.statements, named, schema_);
    }
    // A replaced baseline needs no stage.
    if (analyses.size() != read.statements.size()) return {};
    if (migration.repeatable) schema_.assume_anything();  // an earlier version may have created anything
    const auto said =
        classify(analyses, migration.up.no_transaction || !read.mode.atomic, request_.stages.new_constraint, schema_);
    return decide_stage(migration, migration.up, read.statements, analyses, said, request_.stages, read.times);
  }

  // Applies an earlier migration to the schema. An unreadable one may have done anything.
  void replay(const Migration& earlier) {
    auto statements = statements_of(request_.dialect, earlier.up);
    if (!statements) return schema_.assume_anything();
    ReadStatements read =
        read_statements(request_.dialect, std::move(*statements), [this] { return request_.quit.stop_requested(); });
    qualify(request_.dialect, read.analyses, schema_, earlier.schema);
    for (const Analysis& analysis : read.analyses) schema_.apply(analysis);
  }

  // decide() for reverts, which go backwards: the first call decides every migration up to this one.
  const StageDecision& decision_of(const Migration& migration) {
    const auto index = static_cast<std::size_t>(&migration - migrations_.data());
    while (decisions_.size() <= index) {
      auto read = read_script(request_, migrations_[decisions_.size()].up);
      Read unread;  // its error is reported when it is applied
      decisions_.push_back(decide(migrations_[decisions_.size()], read ? *read : unread));
    }
    return decisions_[index];
  }

  // The analyses that determine the stage. For SQLite these are the net effects, which need a replay of earlier
  // migrations.
  [[nodiscard]] const std::vector<Analysis>& classified(const Migration& migration, const Read& read) {
    if (request_.dialect != Dialect::kSqlite) return read.analyses;
    for (const auto index = static_cast<std::size_t>(&migration - migrations_.data()); effects_.size() <= index;) {
      const Migration& next = migrations_[effects_.size()];
      if (is_replaced(next)) {
        effects_.emplace_back();
        continue;
      }
      if (&next == &migration && !read.statements.empty()) {
        effects_.push_back(replay_.effect(read.statements, read.analyses));
        continue;
      }
      auto script = read_script(request_, next.up);
      effects_.push_back(script ? replay_.effect(script->statements, std::move(script->analyses))
                                : std::vector<Analysis>());
    }
    return effects_[static_cast<std::size_t>(&migration - migrations_.data())];
  }

  // The index of the baseline migration with which the database started, or starts now; nullopt if there is none. The
  // migrations before it do not run.
  [[nodiscard]] std::optional<std::size_t> begins_with(std::size_t count) const {
    std::optional<std::size_t> last;
    const bool is_new = std::ranges::all_of(applied_, [](const auto& one) { return is_repeatable(one.first); });
    for (std::size_t i = 0; i < count; ++i) {
      if (migrations_[i].baseline && (is_new || applied_.contains(migrations_[i].id))) last = i;
    }
    return last;
  }

  // A migration is replaced by the database's baseline; any other baseline is replaced by the migrations that it
  // covers.
  [[nodiscard]] bool is_replaced(const Migration& migration) const {
    const auto index = static_cast<std::size_t>(&migration - migrations_.data());
    return migration.baseline ? start_ != index : start_ && index < *start_;
  }

  Result<void> forwards() {
    std::size_t count = migrations_.size();
    if (request_.to) {
      const Migration* last = order_.find(*request_.to);
      if (last == nullptr) last = order_.find(StepId{request_.to->value + std::string(kBaselineSuffix)});
      if (last == nullptr) return unknown_step("--to", *request_.to);
      count = static_cast<std::size_t>(last - migrations_.data()) + 1;
      // Flyway's B3__ also brings a database to version 3.
      while (count < migrations_.size() && migrations_[count].baseline &&
             same_id(migrations_[count].id, StepId{last->id.value + std::string(kBaselineSuffix)})) {
        ++count;
      }
    }
    start_ = begins_with(count);
    std::vector<Pending> all;
    all.reserve(count);
    for (const Migration& migration : std::span(migrations_).first(count)) {
      if (applied_.contains(migration.id) || is_replaced(migration)) continue;
      auto read = read_script(request_, migration.up);
      if (!read) return std::unexpected(read.error());
      if (auto seen = check_characters(request_, migration.up, *read); !seen) return seen;
      if (auto sound = check_syntax(request_, migration.up, *read); !sound) return sound;
      if (auto its_own = check_number(migration, *read); !its_own) return its_own;
      StageDecision decision = decide(migration, *read);
      all.emplace_back(Pending{&migration, std::move(*read), std::move(decision)});
    }
    result_.first_deployment_reason = why_first(all);
    if (stage_ == PlanStage::kPreDeploy && !result_.first_deployment_reason.empty()) {
      const bool all_alike = std::ranges::all_of(all, [&](const Pending& one) { return wanted(stage_, one.decision); });
      if (request_.first_deployment->in_progress || !all_alike) stage_ = PlanStage::kAll;
    }
    Blocked blocked;
    StageQuestion question{.asked = stage_};  // covers all files, so that they can be fixed together
    std::optional<Error> refused;             // the first dependency on a deferred migration
    for (Pending& pending : all) {
      const Migration& migration = *pending.migration;
      if (auto ordered = check_order(pending); !ordered) return ordered;
      const bool open = stage_ != PlanStage::kAll && pending.decision.question;
      if (open) question.about.push_back({&migration, &pending.decision});
      if (!open) {
        auto placed =
            place(pending, std::span(all).subspan(static_cast<std::size_t>(&pending - all.data()) + 1), blocked);
        if (placed) continue;
        if (!refused) refused = std::move(placed.error());
      }
      // stages_after would resolve this migration and all earlier ones. Continue as if it had.
      if (!migration.repeatable) question.settled_after = migration.id;
      blocked = {};
      closed_.clear();
    }
    if (!question.about.empty())
      return std::unexpected(request_.for_author ? question.ask_author() : question.ask(request_.command_flags));
    if (!refused) return {};
    if (!request_.for_author) refused->message += question.or_old();
    return std::unexpected(std::move(*refused));
  }

  [[nodiscard]] std::string why_first(const std::vector<Pending>& all) const {
    if (!request_.first_deployment) return "";
    if (request_.first_deployment->in_progress)
      return "the first deployment to this database has started and not finished";
    if (!applied_.empty()) return "";
    if (request_.first_deployment->existing_objects.empty()) return "this database is empty";
    const ExistingObjects existing_objects(request_.first_deployment->existing_objects);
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
  };

  struct Obstacle {
    const Pending* pending = nullptr;
    std::string why;  // "both use table users"
  };

  // A deferred migration that this one depends on.
  static std::optional<Obstacle> obstacle_of(const Migration& migration, const Footprint& footprint,
                                             const Blocked& blocked, const Footprints& touched) {
    if (!migration.depends) {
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

  // A tool runs its migrations in order, so nothing overtakes a tool step, and it overtakes nothing. Returns the
  // blocked migration that this one must follow for that reason.
  static const Pending* barrier_of(const Migration& migration, const Blocked& blocked) {
    const auto found = std::ranges::find_if(
        blocked.in_order, [&](const Pending* one) { return is_tool_step(migration) || is_tool_step(*one->migration); });
    return found == blocked.in_order.end() ? nullptr : *found;
  }

  [[nodiscard]] Result<void> crosses_barrier(const Pending& pending, const Pending& by) const {
    const Migration& migration = *pending.migration;
    const Migration& tool_step = is_tool_step(migration) ? migration : *by.migration;
    return refuse("PLAN_AMBIGUOUS",
                  "migration " + named(migration.id, pending.decision) + " must follow " +
                      named(by.migration->id, by.decision) + ", which " + flag_of(stage_) +
                      " does not apply, because " + tool_step.id.value + " is a tool step. Replace " +
                      tool_step.up.path + " with SQL; or correct either stage with -- syzygy:stage; or " +
                      first_the_other(by),
                  {{"id", migration.id.value},
                   {"file", migration.up.path},
                   {"depends_on", by.migration->id.value},
                   {"depends_on_file", by.migration->up.path}});
  }

  struct AccessChange {
    const Pending* by = nullptr;
    std::string what;      // "table users"
    const char* how = "";  // "creates"
  };

  // Rejects a plan that opens access while deferring the migration that closes it.
  Result<void> check_access(const Pending& pending, bool waits) {
    if (stage_ == PlanStage::kAll) return {};
    auto& mine = waits ? closed_ : opened_;
    const auto& others = waits ? opened_ : closed_;
    for (const Analysis& analysis : pending.read.analyses) {
      for (const Action& action : analysis.actions) {
        const ObjectName& its = action.on.kind == ObjectKind::kNone ? action.object : action.on;
        const char* how = &its == &action.object ? "creates" : "grants privileges on";
        if (action.is<op::AddColumn>()) how = "adds a column to";
        if (action.is<op::Adjust>()) how = "sets SECURITY DEFINER on";
        // Privileges granted by an earlier migration were meant for the table including that column.
        const bool only_later = action.is<op::DropColumn>();
        // Many projects repeat GRANT ON ALL TABLES in each migration, so a table that is about to be dropped already
        // had it.
        if (action.is<op::Drop>() && action.object.kind == ObjectKind::kTable) continue;
        for (std::string& key : waits ? access_closed_by(action) : access_opened_by(action)) {
          AccessChange access{&pending, its.name.empty() ? "the objects in schema " + its.schema : describe(its), how};
          if (const auto other = others.find(key); other != others.end() && !only_later) {
            return waits ? left_open(other->second, pending) : left_open(access, *other->second.by);
          }
          mine.try_emplace(std::move(key), std::move(access));
        }
      }
    }
    return {};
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
    return "release them separately: ship " + id +
           " first, and once no code from the previous release is running, run " + command + "; then ship this one";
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
    if (!dependency && last_queued_ && (is_tool_step(migration) || barrier_of(migration, waiting_) != nullptr)) {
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
    const std::string& statement = step.statements.front().text;
    if (!result_.first_deployment_reason.empty()) {
      BackfillDependents of_this;
      of_this.add(step.step.id, statement, step.backfill->by, definitions_);
      Definitions by_then = definitions_;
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
      blocked.touched.add(blocked.in_order.size(), footprint);
      blocked.touched_widely.add(blocked.in_order.size(), wide_footprint);
      blocked.in_order.push_back(&pending);
      result_.held_back.push_back({migration.id, migration.up.path, pending.decision, std::move(why)});
    };
    const Pending* barrier = barrier_of(migration, blocked);
    if (barrier != nullptr && takes_any(pending.decision)) {
      hold_back(*barrier, "must follow " + barrier->migration->id.value + ", because one of them is a tool step");
      return {};
    }
    if (barrier != nullptr && wanted(stage_, pending.decision)) return crosses_barrier(pending, *barrier);
    if (is_empty) {
      if (obstacle) {
        hold_back(*obstacle->pending, "has no statements, and depends on " + obstacle->pending->migration->id.value);
        return {};
      }
    } else if (!wanted(stage_, pending.decision)) {
      if (auto closed = check_access(pending, true); !closed) return closed;
      hold_back(pending, std::string(to_string(pending.decision.stage)) + ", " + pending.decision.why);
      return {};
    } else if (obstacle) {
      const Pending& by = *obstacle->pending;
      return refuse("PLAN_AMBIGUOUS",
                    "migration " + named(migration.id, pending.decision) + " depends on " +
                        named(by.migration->id, by.decision) + " (" + obstacle->why + "), which " + flag_of(stage_) +
                        " does not apply. If there is no such dependency, declare the real ones with -- syzygy:depends "
                        "ID ...|none in " +
                        migration.up.path + "; if either stage is wrong, correct it with -- syzygy:stage; otherwise " +
                        first_the_other(by),
                    {{"id", migration.id.value},
                     {"file", migration.up.path},
                     {"depends_on", by.migration->id.value},
                     {"depends_on_file", by.migration->up.path}});
    }
    if (waits_for_backfill(pending, wide_footprint)) return {};
    if (auto closed = check_access(pending, false); !closed) return closed;
    PlannedStep& step = result_.steps.emplace_back(planned(migration, migration.id, Direction::kUp, migration.up,
                                                           std::move(pending.read), pending.decision, stage_));
    step.overtakes = !result_.held_back.empty();
    if (is_background(migration)) step.backfill->background = queues(step, later);
    return check_backfill_edit(step);
  }

  // --- backwards
  // ------------------------------------------------------------------------------------------------------

  Result<void> backwards() {
    const bool named = order_.find(*request_.revert_to) != nullptr;
    const bool everything =
        !named && (request_.revert_to->value == "zero" || same_id(*request_.revert_to, StepId{"0"}));
    if (!named && !everything) {
      return unknown_step("--revert-to", *request_.revert_to);
    }
    std::deque<AppliedStep> cancelled;
    for (const auto& [id, backfill] : incomplete_) {
      const bool in_range = everything || order_.precedes(*request_.revert_to, id);
      if (!in_range || backfill->step.direction != Direction::kUp) continue;
      if (!backfill->cancelled) return std::unexpected(cannot_revert_backfill(id, request_.command_flags));
      if (applied_.contains(id)) continue;
      const AppliedStep& step = cancelled.emplace_back(AppliedStep{id, backfill->step.content, backfill->step.stage});
      in_order_.insert(in_order_.end() - std::ssize(applied_after(id)), &step);
    }
    // A repeatable migration is never reverted: its next version replaces it.
    const auto reverted =
        everything ? std::span<const AppliedStep* const>(in_order_) : applied_after(*request_.revert_to);
    Left left;
    for (auto step = reverted.rbegin(); step != reverted.rend(); ++step) {
      if (auto done = revert(**step, left); !done) return done;
    }
    return {};
  }

  [[nodiscard]] Result<StageDecision> revert_stage(const Migration& migration, const AppliedStep& applied,
                                                   const Script& down, const Read& read) {
    if (read.statements.empty()) return StageDecision{Stage::kPreDeploy, StageSource::kNoStatements, "no statements"};
    if (down.stage) {
      return StageDecision{*down.stage, StageSource::kMarker,
                           "given in " + down.path + ":" + std::to_string(down.stage_line)};
    }
    if (applied.stage && *applied.stage != Stage::kUnknown) {
      return StageDecision{inverse(*applied.stage), StageSource::kInverse,
                           "reverts a migration applied as " + std::string(to_string(*applied.stage))};
    }
    // It was adopted from another tool or applied without stages, so infer the stage now.
    auto up = read_script(request_, migration.up);
    if (!up) return std::unexpected(up.error());
    const StageDecision& decision = decision_of(migration);
    if (decision.question) {
      if (stage_ == PlanStage::kAll) return decision;
      return std::unexpected(
          StageQuestion{stage_, {{&migration, &decision}}, migration.id}.ask(request_.command_flags));
    }
    const StageSource source = decision.source == StageSource::kContext ? decision.source : StageSource::kInverse;
    return StageDecision{inverse(decision.stage), source,
                         "reverts a migration that is " + std::string(to_string(decision.stage)) + ", " + decision.why};
  }

  // Migrations in the revert range that stay applied.
  struct Left {
    std::vector<const Migration*> migrations;
    Footprints touched;  // by index, for those that declare no dependencies
  };

  // One of those that depends on the migration; nullptr if none does.
  static const Migration* child_in(const Left& left, const Migration& migration, const Footprint& footprint) {
    for (const Migration* later : left.migrations) {
      const auto names_it = [&](const StepId& id) { return same_id(id, migration.id); };
      if (later->depends && std::ranges::any_of(*later->depends, names_it)) return later;
    }
    const auto tie = left.touched.find(footprint);
    return tie ? left.migrations[tie->number] : nullptr;
  }

  // The footprint of its up migration. Only a single-stage plan can leave migrations applied.
  Result<Footprint> touched_by(const Migration& migration) const {
    if (stage_ == PlanStage::kAll) return Footprint{};
    auto up = read_script(request_, migration.up);
    if (!up) return std::unexpected(up.error());
    return footprint_of(request_.dialect, up->statements, up->analyses, {});
  }

  // The down migration was written for a table in which every row was changed, so it does not run.
  void forget_cancelled_backfill(const StepId& id, const Migration* file) {
    Script nothing;
    nothing.path = file != nullptr ? file->up.path : id.value;
    nothing.content = sha256_hex("");
    const StageDecision decision{Stage::kPreDeploy, StageSource::kNoStatements,
                                 "forgets the cancelled backfill; the rows that it changed stay changed"};
    result_.steps.push_back(
        planned(file != nullptr ? *file : Migration{}, id, Direction::kDown, nothing, Read{}, decision, stage_));
  }

  Result<void> revert(const AppliedStep& applied, Left& left) {
    const Migration* found = order_.find(applied.id);
    if (const auto backfill = incomplete_.find(applied.id);
        backfill != incomplete_.end() && backfill->second->step.direction == Direction::kUp) {
      forget_cancelled_backfill(applied.id, found);
      return {};
    }
    if (found == nullptr) {
      return refuse(
          "REVERT_NOT_IN_DIRECTORY",
          "migration " + applied.id.value +
              " must be reverted, but it is not in this directory; run the revert from a release that contains it",
          {{"id", applied.id.value}});
    }
    const Migration& migration = *found;
    Script down;
    if (migration.down) {
      down = *migration.down;
    } else {
      const auto up = statements_of(request_.dialect, migration.up);
      if (!up || !up->empty() || is_tool_step(migration)) {
        return refuse("DOWN_MISSING",
                      migration.up.path + ": migration " + migration.id.value +
                          " has no down migration; add one in the directory's format (-- syzygy:down, -- +goose Down, "
                          "-- migrate:down, or a .down.sql or U file; Atlas has none), or revert only to " +
                          migration.id.value,
                      {{"id", migration.id.value}, {"file", migration.up.path}});
      }
      down.path = migration.up.path;  // an empty migration needs no down migration
      down.content = sha256_hex("");
    }
    auto read = read_script(request_, down);
    if (!read) return std::unexpected(read.error());
    auto decision = revert_stage(migration, applied, down, *read);
    if (!decision) return std::unexpected(decision.error());

    const auto footprint = touched_by(migration);
    if (!footprint) return std::unexpected(footprint.error());
    const Migration* child = child_in(left, migration, *footprint);
    const auto leave = [&](std::string why) {
      if (!migration.depends) left.touched.add(left.migrations.size(), *footprint);
      left.migrations.push_back(&migration);
      result_.held_back.push_back({migration.id, down.path, *decision, std::move(why)});
    };
    if (decision->source == StageSource::kNoStatements) {
      if (child != nullptr) {
        leave("has no statements, and " + child->id.value + ", which stays applied, depends on it");
        return {};
      }
    } else if (!wanted(stage_, *decision)) {
      leave(std::string(to_string(decision->stage)) + ", " + decision->why);
      return {};
    } else if (child != nullptr) {
      const auto held = std::ranges::find(result_.held_back, child->id, &HeldBack::id);
      return refuse("REVERT_LEAVES_CHILD",
                    "reverting migration " + named(migration.id, *decision) + " would leave its dependent " +
                        named(child->id, held->decision) + " applied, because " + flag_of(stage_) +
                        " does not revert that one. Revert without " + flag_of(stage_) +
                        ", or change the stage of either revert with -- syzygy:stage in its down migration, or, if " +
                        child->id.value + " does not need " + migration.id.value +
                        ", declare its dependencies with -- syzygy:depends ID ...|none",
                    {{"id", migration.id.value}, {"file", down.path}, {"child", child->id.value}});
    }
    // Use the id as the history spells it, which may differ from the directory's spelling.
    PlannedStep& step = result_.steps.emplace_back(
        planned(migration, applied.id, Direction::kDown, down, std::move(*read), std::move(*decision), stage_));
    if (step.backfill) step.backfill->background = false;  // the earlier down migrations must not overtake it
    return check_backfill_edit(step);
  }

  const std::vector<Migration>& migrations_;
  DirectoryOrder order_;
  SqliteReplay replay_;
  std::vector<std::vector<Analysis>> effects_;  // of SQLite, by migration
  Schema schema_;                               // after the first `decided_` migrations
  std::size_t decided_ = 0;
  std::vector<StageDecision> decisions_;
  std::map<std::string, AccessChange> opened_;  // by the plan
  std::map<std::string, AccessChange> closed_;  // by deferred migrations
  const PlanRequest& request_;
  PlanStage stage_;  // as requested, or kAll: see forwards()
  AppliedById applied_;
  std::vector<const AppliedStep*> in_order_;  // in the directory's order, without repeatable migrations
  std::optional<std::size_t> start_;          // see begins_with()
  std::map<StepId, const IncompleteBackfill*, IdOrder> incomplete_;
  Definitions definitions_;            // of the database and the migrations placed so far, if may_wait_
  BackfillDependents dependents_;      // of the background backfills that are queued, or that this plan queues
  Blocked waiting_;                    // for those
  std::optional<StepId> last_queued_;  // of those
  bool may_wait_ = false;
  std::vector<const AppliedStep*> backgrounds_;  // the background backfills that are complete or queued
  MigrationPlan result_;
};

}  // namespace

void match_history(std::vector<Migration>& migrations, const std::vector<AppliedStep>& applied) {
  std::vector<RecordedId> history;
  history.reserve(applied.size());
  for (const AppliedStep& step : applied) history.push_back({step.id.value, step.content});
  assign_ids(migrations, history);
}

bool may_wait_for_backfill(const std::vector<Migration>& migrations, const std::vector<AppliedStep>& applied,
                           const std::vector<IncompleteBackfill>& incomplete) {
  const auto is_pending_background = [&](const Migration& migration) {
    return is_background(migration) &&
           std::ranges::none_of(applied, [&](const AppliedStep& step) { return same_id(step.id, migration.id); });
  };
  return std::ranges::any_of(incomplete, &IncompleteBackfill::background) ||
         std::ranges::any_of(migrations, is_pending_background);
}

Result<MigrationPlan> make_plan(const std::vector<Migration>& migrations, const std::vector<AppliedStep>& applied,
                                const PlanRequest& request) {
  return Planner(migrations, request).make(applied);
}

}  // namespace syzygy::migration
