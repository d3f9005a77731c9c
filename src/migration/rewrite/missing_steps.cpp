#include "migration/rewrite/missing_steps.h"

#include <algorithm>
#include <array>
#include <set>
#include <span>

#include "migration/rewrite/schedule/batched_changes.h"
#include "migration/rewrite/split.h"
#include "migration/rewrite/write/steps_layout.h"
#include "migration/rules/common/messages.h"
#include "migration/rules/rules.h"
#include "migration/rules/verdict/fixes.h"
#include "migration/schema/replay.h"
#include "migration/source/steps.h"
#include "migration/sql/generated/split_output.h"

namespace syzygy::migration {
namespace {

constexpr std::size_t kMissingStepsMax = 20;

// Also if it first needs an answer.
bool split_has_recipe(Migration migration, const Schema& before, const SplitOptions& options) {
  migration.down.reset();
  const auto split = split_migration(migration, before, options);
  if (split) return !split->parts.empty();
  const Error& refusal = split.error();
  return refusal.reason == "SPLIT_DEFAULT_NEEDED" || refusal.reason == "SPLIT_STAGE_NEEDED" ||
         refusal.metadata.contains("flag");
}

bool can_have_steps(const Migration& migration) {
  return !migration.steps_file && !has_placeholders(migration) &&
         origin_of(Dialect::kPostgres, migration.up.text) == FileOrigin::kAuthor;
}

// ---- What `migrate` refuses
//
// It also runs migrations that were merged without steps, before `split` had a recipe for them. So its refusal rests on
// the fixed lists below. A new recipe must not extend them.

bool has_basic_recipe(std::string_view rule) {
  static constexpr std::array<std::string_view, 12> kRules = {
      "check-scan",       "create-index",      "drop-index",        "foreign-key-scan",
      "primary-key-scan", "rewrite-type",      "set-not-null-scan", "unbatched-update",
      "unique-scan",      "update-everything", "validate-at-once",  "volatile-default"};
  return std::ranges::count(kRules, rule) > 0;
}

// Whether the action may stand anywhere in the file. The others are what `split` has to reorder, pair or leave out.
bool is_basic_change(const Action& action) {
  return action
      .is<op::CreateTable, op::CreateIndex, op::CreateEnum, op::CreateView, op::CreateRoutine, op::CreateOther,
          op::AddColumn, op::AddConstraint, op::SetNotNull, op::DropNotNull, op::SetDefault, op::AddEnumValue,
          op::ValidateConstraint, op::AlterColumnType, op::Insert, op::Update, op::Adjust, op::Grant, op::Set>();
}

bool is_final_drop(const Action& action) {
  return action.is<op::DropColumn>() || drops(action, ObjectKind::kTable) || drops(action, ObjectKind::kIndex);
}

// The stage of a unique key on a new column depends on the other statements.
bool has_key_on_added_column(std::span<const Action> actions) {
  return std::ranges::any_of(actions, [&](const Action& key) {
    const auto adds_its_column = [&](const Action& added) {
      return added.is<op::AddColumn>() && same_object(added.object, key.table());
    };
    return key.is<op::Constraint>() && constraint_kind(key) == ConstraintKind::kUnique &&
           std::ranges::any_of(actions, adds_its_column);
  });
}

// The order of a foreign key and a new key of its referenced table depends on their columns.
bool has_key_on_referenced_table(std::span<const Action> actions) {
  return std::ranges::any_of(actions, [&](const Action& key) {
    const auto refers = [&](const Action& action) { return same_object(action.other, key.table()); };
    const auto has_reference = [&](const Action& action) {
      return refers(action) || std::ranges::any_of(parts_of(action), refers);
    };
    const ConstraintKind kind = constraint_kind(key);
    return (kind == ConstraintKind::kUnique || kind == ConstraintKind::kPrimaryKey) &&
           std::ranges::any_of(actions, has_reference);
  });
}

// Each UPDATE computes a column from others, and no new column has a default.
bool is_basic_fill(std::span<const Action> actions) {
  return std::ranges::all_of(actions, [](const Action& action) {
    if (const auto* const column = action.as<op::AddColumn>()) return !column->fills_itself;
    const auto* const update = action.as<op::Update>();
    const auto is_source = [&](const std::string& input) {
      return std::ranges::count(update->assigned, input) + std::ranges::count(update->filtered_by, input) == 0;
    };
    return update == nullptr || std::ranges::any_of(update->inputs, is_source);
  });
}

bool certainly_needs_steps(const Migration& migration, std::string_view rule) {
  std::vector<Action> actions;
  bool has_single_actions = true;
  for (const Statement& statement :
       statements_of(Dialect::kPostgres, migration.up).value_or(std::vector<Statement>{})) {
    const Analysis analysis = analyze_statement(Dialect::kPostgres, statement.text);
    has_single_actions = has_single_actions && analysis.actions.size() == 1;
    if (!analysis.plain_wrapper) actions.insert(actions.end(), analysis.actions.begin(), analysis.actions.end());
  }
  const bool has_fill = std::ranges::any_of(actions, &Action::is<op::Update>);
  if (!has_basic_recipe(rule)) return false;
  if (has_fill && (migration.up.stage || !has_single_actions || !is_basic_fill(actions))) return false;
  if (actions.size() == 1) return !actions.front().is<op::Delete>();
  const auto rest = std::ranges::find_if_not(actions, is_basic_change);
  return std::all_of(rest, actions.end(), is_final_drop) && !has_key_on_added_column(actions) &&
         !has_key_on_referenced_table(actions);
}

// Tries `split` on migrations in the order of the directory.
class SplitTrials {
 public:
  SplitTrials(const std::vector<Migration>& migrations, const StageRules& stages)
      : migrations_(migrations), stages_(stages) {}

  const Schema& schema_before(std::size_t index) {
    for (; replayed_ < index; ++replayed_) {
      if (migrations_[replayed_].step > 1) continue;
      const Migration& earlier = original_of(migrations_[replayed_]);
      replay_with_attachments(statements_of(Dialect::kPostgres, earlier.up), schema_, earlier.schema);
    }
    return schema_;
  }

  [[nodiscard]] SplitOptions options_for(std::size_t index) const {
    SplitOptions split;
    split.stages = stages_;
    split.fills = {{"", FillMode::kFollow}};  // every answer has a recipe
    split.earlier = {migrations_.data(), index};
    return split;
  }

 private:
  const std::vector<Migration>& migrations_;
  const StageRules& stages_;
  Schema schema_;
  std::size_t replayed_ = 0;
};

}  // namespace

void offer_both_stages(const std::vector<Migration>& migrations, const VerdictOptions& options,
                       ReleaseVerdict& verdict) {
  SplitTrials trials(migrations, options.stages);
  std::size_t tried = 0;
  for (Objection& objection : verdict.objections) {
    const Migration& migration = migrations[objection.migration];
    if (objection.rule != kStageAmbiguous.id || objection.question.empty() || !can_have_steps(migration)) continue;
    if (++tried > kMissingStepsMax) return;
    // With more statements, the question is about the file as a whole.
    if (statements_of(Dialect::kPostgres, migration.up).value_or(std::vector<Statement>{}).size() != 1) continue;
    SplitOptions with_steps = trials.options_for(objection.migration);
    with_steps.writes_steps = true;
    const auto split = split_migration(migration, trials.schema_before(objection.migration), with_steps);
    if (split) continue;
    const std::vector<Fix> answers = diagnostic_of(split.error()).fixes;
    const auto both = std::ranges::find(answers, "--stage both", &Fix::code);
    if (both == answers.end()) continue;
    // A setting for the whole project would settle such statements without this choice, which also saves releases.
    std::erase_if(objection.fixes,
                  [](const Fix& fix) { return fix.kind == Fix::Kind::kSetting || fix.kind == Fix::Kind::kModel; });
    objection.fixes.insert(both == answers.begin() ? objection.fixes.begin() : objection.fixes.end(), *both);
  }
}

void find_missing_steps(const std::vector<Migration>& migrations, const VerdictOptions& options,
                        ReleaseVerdict& verdict) {
  SplitTrials trials(migrations, options.stages);
  std::set<std::size_t> tried;
  std::set<std::size_t> missing;
  for (Objection& objection : verdict.objections) {
    const std::size_t index = objection.migration;
    if (objection.consequence != Consequence::kBlocksTable || !can_have_steps(migrations[index])) continue;
    if (missing.size() == kMissingStepsMax || !tried.insert(index).second) continue;
    const Schema& schema = trials.schema_before(index);
    SplitOptions split = trials.options_for(index);
    if (is_about_size(objection)) split.oversized = {objection.place.line};
    if (!split_has_recipe(migrations[index], schema, split)) continue;
    missing.insert(index);
    objection.split_has_recipe = true;
    objection.stops_migrate = certainly_needs_steps(migrations[index], objection.rule);
    objection.problem += ", and the migration has no steps file";
    objection.fixes = {fix_by_split(objection, options), ignore_fix(objection, "if the lock is acceptable")};
  }
  // Nothing is known about the recipes of the migrations past the limit.
  std::erase_if(verdict.objections, [&](const Objection& one) {
    return one.consequence == Consequence::kBlocksTable && !one.split_has_recipe &&
           (missing.contains(one.migration) ||
            (can_have_steps(migrations[one.migration]) && !tried.contains(one.migration)));
  });
}

}  // namespace syzygy::migration
