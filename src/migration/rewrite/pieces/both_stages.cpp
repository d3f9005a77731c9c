#include "migration/rewrite/pieces/both_stages.h"

#include <algorithm>
#include <utility>

#include "migration/effects/operation_traits.h"
#include "migration/rewrite/pieces/rerun_safety.h"
#include "migration/rewrite/sql/action_undo.h"
#include "migration/rewrite/sql/conversion.h"
#include "migration/sql/builtins.h"
#include "migration/sql/text/keywords.h"
#include "migration/sql/uses/references.h"

namespace syzygy::migration::recipes {
namespace {

constexpr const char* kExactCounter = "counters are exact only if incremented in SQL, in the child row's transaction";

struct RerunObstacle {
  std::string why;
  std::optional<Fix> fix = {};
};

bool counts_rows(const std::string& sql) {
  const std::set<std::string> functions = references_of(Dialect::kPostgres, sql).functions;
  return functions.contains("count") || functions.contains("sum");
}

bool is_recount(const UpdateText& update) {
  return update.tail.empty() && std::ranges::all_of(update.assignments, counts_rows, &UpdateText::Assignment::written);
}

// FROM (SELECT ... GROUP BY) and WHERE EXISTS skip a parent whose last child is gone.
bool skips_zero_counts(const UpdateText& update) {
  if (migration::begins_with(Dialect::kPostgres, update.tail, {"FROM"}))
    return counts_rows(update.tail) && find_keyword(Dialect::kPostgres, update.tail, "LEFT") == std::string::npos;
  const std::vector<ObjectName> tested = references_of(Dialect::kPostgres, update.tail).read;
  const auto counts_tested_table = [&](const UpdateText::Assignment& assignment) {
    const std::vector<ObjectName> counted = references_of(Dialect::kPostgres, assignment.written).read;
    return counts_rows(assignment.written) && std::ranges::find_first_of(counted, tested) != counted.end();
  };
  return !update.condition_reads_assigned && std::ranges::any_of(update.assignments, counts_tested_table);
}

Fix correlated_count_fix() {
  return edit_fix("to let --stage both keep a count exact, count with a subquery in SET, without FROM or WHERE");
}

// Whether the action changes values or rows that the statement uses.
bool feeds(const Action& action, const std::string& statement) {
  if (runs_unknown_code(action)) return true;
  if (!action.is<op::Write, op::Truncate>() || !has_any_name(statement, {&action.object.name, 1}, 1)) return false;
  if (!action.is<op::Update>() || columns_of(action).empty()) return true;
  return has_any_name(statement, columns_of(action), 1) || references_of(Dialect::kPostgres, statement).whole_rows;
}

// The second run changes the order of the current statement and that one, or happens without it.
bool is_entangled_with(const Context& context, std::size_t other) {
  const Action& change = context.analysis.actions.front();
  const bool is_earlier = other < context.index;
  return std::ranges::any_of(context.migration[other].actions, [&](const Action& action) {
    if (action.is<op::AlterColumnType>())
      return !is_earlier && same_object(action.object, change.object) && names_any(change, {&action.part, 1});
    // Both runs find the rows of an earlier seed.
    if (is_earlier && action.is<op::Insert>() && action.get<op::Insert>().only_values) return false;
    const bool uses_rows = action.is<op::Write, op::AsQuery, op::SelectInto>();
    return feeds(action, context.statement) || (uses_rows && feeds(change, context.statements[other].text));
  });
}

bool generates_values(const std::string& function) {
  const bool is_of_extension = function.starts_with("uuid_generate_") || function.starts_with("gen_");
  return is_of_extension || (volatility_of(function) == Volatility::kVolatile && function != "clock_timestamp");
}

// As in token = gen_random_uuid(), without a condition that skips the finished rows.
bool replaces_generated_values(const Context& context, const Action& change, const UpdateText& update) {
  const auto varies = [&](const UpdateText::Assignment& assignment) {
    return assignment.wrapper != "coalesce" &&
           analyze_conversion(context.schema, change.object, assignment.value, "text").varies;
  };
  // Beside another assignment, updated_at = now() only records the change.
  const auto generates = [](const UpdateText::Assignment& assignment) {
    return assignment.wrapper != "coalesce" &&
           std::ranges::any_of(references_of(Dialect::kPostgres, assignment.written).functions, generates_values);
  };
  return update.null_columns.empty() && !update.condition_reads_assigned &&
         (std::ranges::all_of(update.assignments, varies) || std::ranges::any_of(update.assignments, generates));
}

std::optional<RerunObstacle> obstacle_in_values(const Context& context, const Action& change) {
  const std::optional<UpdateText> update = read_update_text(context.statement);
  const SqlReferences references = references_of(Dialect::kPostgres, context.statement);
  if (change.is<op::Update>() && !update) {
    return RerunObstacle{"split cannot tell what a second run would do",
                         edit_fix("write a plain UPDATE that assigns one column at a time, without WITH or RETURNING")};
  }
  if (std::string why = why_not_rerunnable(context.statement, change, update, context.schema); !why.empty())
    return RerunObstacle{std::move(why)};
  if (!references.unrepeatable.empty() || (update && replaces_generated_values(context, change, *update)))
    return RerunObstacle{"a second run would give another result than the first"};
  if (update && skips_zero_counts(*update))
    return RerunObstacle{"it would miss each count that has fallen to zero", correlated_count_fix()};
  return std::nullopt;
}

std::optional<RerunObstacle> obstacle_to_rerun(const Context& context) {
  const Action& change = context.analysis.actions.front();
  if (context.options.dialect != Dialect::kPostgres) return RerunObstacle{"that needs PostgreSQL"};
  if (context.options.organize) return RerunObstacle{"--organize only sorts the statements"};
  if (change.is<op::Insert>())
    return RerunObstacle{"a second INSERT would duplicate rows, or bring back those that the application has deleted"};
  if (!change.is<op::ChangeRows>() || context.analysis.actions.size() > 1 || context.analysis.is_block)
    return RerunObstacle{"it is not a single UPDATE or DELETE"};
  const auto suspends_rules = [](const Analysis& earlier) {
    return std::ranges::any_of(earlier.actions, &Action::is<op::ToggleTriggers, op::DisableRowSecurity>);
  };
  if (std::ranges::any_of(context.earlier(), suspends_rules))
    return RerunObstacle{"the migration turns off triggers or row security only for the first run"};
  if (auto obstacle = obstacle_in_values(context, change)) return obstacle;
  for (std::size_t other = 0; other < context.migration.size(); ++other) {
    if (other == context.index || !is_entangled_with(context, other)) continue;
    return RerunObstacle{"it and line " + std::to_string(context.statements[other].place.line) +
                             " use the same data, so a second run could change their result",
                         edit_fix("move one of the two statements to a later release")};
  }
  return std::nullopt;
}

}  // namespace

std::vector<Fix> with_both_stages(const Context& context, std::vector<Fix> answers) {
  // Separate files may be run by another tool, which takes no locks for them.
  if (!context.options.writes_steps) return answers;
  const std::optional<UpdateText> update = read_update_text(context.statement);
  if (update && skips_zero_counts(*update)) answers.insert(answers.begin(), correlated_count_fix());
  if (obstacle_to_rerun(context)) return answers;
  const auto answer = [](const std::string& caveat) {
    return split_fix(
        "if the statement is also right for every row that new code writes, run the statement in both stages" + caveat,
        "--stage both");
  };
  if (update && is_recount(*update)) {
    answers.insert(answers.begin(), answer(" (" + std::string(kExactCounter) + ")"));
  } else {
    answers.push_back(answer(update ? ", which also overwrites what new code has written"
                                    : ", which also deletes what new code has written"));
  }
  return answers;
}

bool is_answered_with_both(const Context& context, const ClassifiedStatement& classified) {
  if (!context.options.runs_twice(context.line())) return false;
  const auto is_on_line = [&](const Statement& statement) { return statement.place.line == context.line(); };
  return std::ranges::count_if(context.statements, is_on_line) == 1 ||
         classified.whole.verdict == Verdict::kAmbiguous ||
         std::ranges::any_of(context.analysis.actions, &Action::is<op::Write>);
}

Result<Pieces> run_in_both_stages(const Context& context) {
  if (const std::optional<RerunObstacle> obstacle = obstacle_to_rerun(context)) {
    std::vector<Fix> fixes = either_stage();
    if (obstacle->fix) fixes.insert(fixes.begin(), *obstacle->fix);
    return context.refuse("this statement cannot run in both stages, because " + obstacle->why, std::move(fixes));
  }
  const Action& change = context.analysis.actions.front();
  // A default would hide old code's rows from a second run that looks for NULL.
  const bool seeks_nulls = change.is<op::Update>() && !change.get<op::Update>().fills_nulls.empty();
  for (const std::string& column : columns_of(change))
    context.memory.filled[apart_key(change.object, column)] = seeks_nulls ? Stage::kPostDeploy : Stage::kPreDeploy;
  const bool counts = change.is<op::Update>() && counts_rows(context.statement);
  context.note("this statement runs before the deployment and again afterwards; " +
               (counts ? kExactCounter : "the second time, " + std::string(late_effect(change))));
  if (counts && !context.options.writes_steps)
    context.note("only syzygy migrate locks the rows before it counts; another tool can lose an increment");

  Pieces runs{principal_piece(Stage::kPreDeploy),
              auxiliary_piece(Stage::kPostDeploy, 0, context.statement, obstacle_in(change))};
  runs.back().role = Piece::Role::kRepeats;
  for (Piece& run : runs) run.reads = Piece::Reads::kEveryRow;
  return runs;
}

}  // namespace syzygy::migration::recipes
