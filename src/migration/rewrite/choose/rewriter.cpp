#include "migration/rewrite/choose/rewriter.h"

#include <algorithm>
#include <utility>

#include "migration/rewrite/choose/restate.h"
#include "migration/rewrite/pieces/both_stages.h"
#include "migration/rewrite/pieces/constraint_pieces.h"
#include "migration/rewrite/pieces/lookup_triggers.h"
#include "migration/rewrite/pieces/moved_pieces.h"
#include "migration/rewrite/pieces/required_fills.h"
#include "migration/rewrite/recipes/recipes.h"
#include "migration/rewrite/sql/deparse.h"
#include "migration/rules/common/messages.h"
#include "migration/schema/types.h"
#include "migration/sql/text/keywords.h"

namespace syzygy::migration {
namespace {

using recipes::Added;
using recipes::Context;
using recipes::Replacement;

bool is_postgres(const Context& context) { return context.options.dialect == Dialect::kPostgres; }

// Generated statements would fail where the original one does nothing.
Replacement keep_conditional(const Context& context, const Action& action) {
  const std::string unknown = "no earlier migration creates " + describe(action.object) + ", which it alters IF EXISTS";
  if (action.is<op::Rename>() && !action.is<op::RenameConstraint>()) {
    return context.refuse(unknown + ", so the rename cannot be bridged",
                          {edit_fix("remove IF EXISTS"), database_fix()});
  }
  context.note(unknown + ", so the statement is not rewritten");
  return std::nullopt;
}

Replacement run_recipe(const Context& context, const Action& action, const ClassifiedAction& classified) {
  const bool copies_rows = action.is<op::Insert>() && reads_rows(action);  // of a table that may be in use
  if (classified.use != Use::kInUse && !copies_rows && !context.drops_what_was_added_apart(action)) return std::nullopt;
  const bool tolerates_absence = action.is<op::DropColumn, op::Drop>();
  if (context.table_clause.if_exists && !tolerates_absence && !context.schema.exists(action.object))
    return keep_conditional(context, action);
  using List = std::span<const recipes::Recipe* const>;
  for (const recipes::Recipe* recipe :
       is_postgres(context) ? List(recipes::kPostgresRecipes) : List(recipes::kSqliteRecipes)) {
    if (recipe->applies(context, action, classified)) return recipe->rewrite(context, action, classified);
  }
  return std::nullopt;
}

void remember(const Context& context, const Action& action, const ClassifiedAction& classified, bool is_replaced) {
  if (action.is<op::DropConstraint>()) {
    context.memory.dropped_constraints[apart_key(action.object, action.part)] =
        classified.classification.verdict == Verdict::kPostDeploy;
  }
  if (sets(action, "timezone")) context.memory.utc = is_utc(action.get<op::Set>().value);
  if (sets(action, "session_replication_role")) context.memory.replica = action.get<op::Set>().value == "replica";
  if (sets(action, "search_path")) context.memory.own_schema.clear();
  const bool makes = action.is<op::AddColumn>() || creates_new(action);
  if (makes && is_replaced) context.memory.apart.insert(apart_key(action.object, action.part));
  for (Added& added : context.memory.added) {
    if (!action.is<op::SetDefault>() || &added != context.added_column(action.object, action.part)) continue;
    added.expression = default_of(context.statement, action.position).value_or(added.expression);
  }
  if (!action.is<op::AddColumn>()) return;
  context.memory.added.push_back({action, default_of(context.statement, action.position).value_or("")});
}

// Whether it is an ALTER TABLE whose subcommands belong to different stages.
bool spans_stages(const Context& context, const ClassifiedStatement& classified) {
  const auto has = [&](Verdict verdict) {
    return std::ranges::any_of(classified.actions,
                               [&](const ClassifiedAction& one) { return one.classification.verdict == verdict; });
  };
  return is_postgres(context) && classified.whole.verdict == Verdict::kAmbiguous && has(Verdict::kPreDeploy) &&
         has(Verdict::kPostDeploy) && command_count(context.statement) == context.analysis.actions.size();
}

// A trigger that can raise is a constraint, which the author may leave until old code is gone. The trigger and the
// function that it replaces then stay until that time too.
bool belongs_to_late_trigger(const Context& context) {
  const Action& own = context.analysis.actions.front();
  for (std::size_t i = context.index; i < context.migration.size(); ++i) {
    const Statement& statement = context.statements[i];
    const auto answer = context.options.answers.find(statement.place.line);
    if (answer == context.options.answers.end() || !answer->second.places || answer->second.stage != Stage::kPostDeploy)
      continue;
    const auto takes_it_along = [&](const Action& action) {
      if (i == context.index) return action.is<op::CreateTrigger>() || is_trigger_function(action);
      if (!action.is<op::CreateTrigger>()) return false;
      if (drops(own, ObjectKind::kTrigger))
        return own.object.name == action.object.name && same_object(own.on, action.on);
      return is_trigger_function(own) && context.initial.exists(own.object) &&
             action.get<op::CreateTrigger>().function.name == own.object.name;
    };
    if (std::ranges::any_of(context.migration[i].actions, takes_it_along)) return true;
  }
  return false;
}

// A new table is pre-deploy, but a copy into it sees all of old code's writes only after the deployment.
bool is_copy_wanted_late(const Context& context) {
  const Action& copy = context.analysis.actions.front();
  return copy.is<op::Insert>() && reads_rows(copy) && context.options.answers.contains(context.line()) &&
         context.answer == Stage::kPostDeploy;
}

// The piece of a statement that no recipe changes.
Result<Piece> whole_statement(const Context& context, const ClassifiedStatement& classified) {
  const Action& first = context.analysis.actions.front();
  const bool is_alone = is_postgres(context) && !context.options.organize && context.analysis.actions.size() == 1;
  const Verdict verdict = classified.whole.verdict;
  Piece same;
  if (verdict == Verdict::kNeutral) {
    same.staging = is_setting(context.options.dialect, context.statement, context.analysis) ? Piece::Staging::kSetting
                                                                                            : Piece::Staging::kNeutral;
  }
  if (verdict == Verdict::kAmbiguous) {
    if (!context.unclear) return context.ask_for_stage(classified.whole.why);
    same.stage = *context.unclear;
  } else if (verdict == Verdict::kPostDeploy) {
    // A unique key that needs no rewriting, or has no recipe, obeys the author like any other.
    const bool is_free_key = is_alone && constraint_kind(first) == ConstraintKind::kUnique &&
                             !context.memory.dropped_constraints.contains(apart_key(first.object, first.part));
    same.stage = is_free_key ? stage_of_unique(context, classified.actions.front()) : Stage::kPostDeploy;
  } else if (first.is<op::Insert>() && classified.actions.front().use == Use::kInUse) {
    same.stage = context.unclear.value_or(same.stage);  // with the other changes to rows
  }
  const bool is_late_copy =
      same.stage == Stage::kPreDeploy && verdict == Verdict::kPreDeploy && is_copy_wanted_late(context);
  if (!context.options.organize && (is_late_copy || belongs_to_late_trigger(context))) {
    same.stage = Stage::kPostDeploy;
    same.staging = Piece::Staging::kMarked;
  }
  // When reverted on its own, it must leave the column as old code needs it.
  const Added* added =
      is_alone && first.is<op::DropDefault>() ? context.added_column(first.object, first.part) : nullptr;
  if (added != nullptr && !added->expression.empty())
    same.down.sql = context.alter_column(first) + " SET DEFAULT " + added->expression;
  return same;
}

}  // namespace

Rewriter::Rewriter(const SplitOptions& options, const Schema& schema, const Schema& directory, Original original,
                   std::vector<std::string>& notes)
    : options_(options),
      schema_(schema),
      initial_(schema),
      directory_(directory),
      original_(std::move(original)),
      notes_(notes) {
  schema_.begin_migration();
  memory_.own_schema = original_.schema;
}

Result<Pieces> Rewriter::pieces_of(std::size_t statement, const ClassifiedStatement& classified) {
  const Context context = context_of(statement);
  Pieces pieces = SYZYGY_TRY(rewrite(context, classified));
  if (!is_postgres(context) || options_.organize) return pieces;
  recipes::note_unfinished_fill(context, pieces);
  recipes::add_lookup_triggers(context, pieces);
  SYZYGY_TRY(recipes::finish_fills_before(context, pieces));
  return pieces;
}

Result<Pieces> Rewriter::rewrite(const Context& context, const ClassifiedStatement& classified) {
  if (recipes::is_answered_with_both(context, classified)) {
    Pieces runs = SYZYGY_TRY(recipes::run_in_both_stages(context));
    SYZYGY_TRY(recipes::check_moved(context));
    schema_.apply(context.analysis);
    return take_apart(context, classified, {{.action = 0, .pieces = std::move(runs)}});
  }
  auto commands = SYZYGY_TRY(run_recipes(context, classified));
  SYZYGY_TRY(recipes::check_moved(context));
  const bool is_rewritten = std::ranges::any_of(commands, [](const Command& one) { return one.pieces.has_value(); });
  if (is_rewritten && context.statement.contains(kGeneratedTag)) {
    return context.refuse(
        "contains " + std::string(kGeneratedTag) + ", which split uses to quote the SQL that it writes",
        {edit_fix("use another name or tag")});
  }
  if (is_rewritten || spans_stages(context, classified)) return take_apart(context, classified, std::move(commands));
  Piece same = SYZYGY_TRY(whole_statement(context, classified));
  same.command = ++commands_;
  return Pieces{std::move(same)};
}

Piece Rewriter::accept(std::size_t statement, Piece prepared) {
  recipes::note_unfinished_fill(context_of(statement), {prepared});
  schema_.apply(original_.analyses[statement]);
  prepared.command = ++commands_;
  return prepared;
}

Context Rewriter::context_of(std::size_t statement) {
  const std::string& text = original_.statements[statement].text;
  const std::size_t line = original_.statements[statement].place.line;
  const std::optional<Stage> unclear = options_.stage_for(line);
  Context context{.options = options_,
                  .schema = schema_,
                  .initial = initial_,
                  .directory = directory_,
                  .path = original_.path,
                  .statements = original_.statements,
                  .migration = original_.analyses,
                  .staged = original_.staged,
                  .no_transaction = original_.no_transaction,
                  .removed = original_.removed,
                  .memory = memory_,
                  .notes = notes_,
                  .index = statement,
                  .statement = text,
                  .analysis = original_.analyses[statement],
                  .table_clause = options_.dialect == Dialect::kPostgres ? table_clause_of(text) : TableClause{},
                  .unclear = unclear,
                  .answer = original_.answered || options_.answers.contains(line) ? unclear : std::nullopt};
  for (const Action& action : context.analysis.actions) {
    if (action.is<op::AlterColumnType>())
      context.dependents[&action] = schema_.dependents_of(action.object, action.part);
  }
  return context;
}

Result<std::vector<Rewriter::Command>> Rewriter::run_recipes(const Context& context,
                                                             const ClassifiedStatement& classified) {
  const Analysis& analysis = context.analysis;
  std::vector<Command> commands;
  for (const Action* action : in_execution_order(analysis)) {
    Command& command = commands.emplace_back();
    command.action = static_cast<std::size_t>(action - analysis.actions.data());
    if (options_.organize) continue;
    command.pieces = SYZYGY_TRY(run_recipe(context, *action, classified.actions[command.action]));
    if (is_postgres(context))
      remember(context, *action, classified.actions[command.action], command.pieces.has_value());
    if (analysis.alters_table) schema_.apply(*action);
  }
  if (!analysis.alters_table) schema_.apply(analysis);
  return commands;
}

Result<Pieces> Rewriter::take_apart(const Context& context, const ClassifiedStatement& classified,
                                    std::vector<Command> commands) {
  const Actions& actions = context.analysis.actions;
  Pieces pieces;
  for (Command& command : commands) {
    if (!command.pieces) {
      const auto alone =
          actions.size() == 1 ? context.statement : only_command(context.statement, actions[command.action].position);
      if (!alone) return context.not_taken_apart();
      Piece kept = SYZYGY_TRY(context.as_classified(classified.actions[command.action].classification, *alone));
      command.pieces = Pieces{std::move(kept)};
    }
    ++commands_;
    for (Piece& piece : *command.pieces) {
      piece.command = commands_;
      pieces.push_back(std::move(piece));
    }
  }
  return pieces;
}

}  // namespace syzygy::migration
