// Gives each subcommand of an ALTER TABLE a statement of its own, in the order in which PostgreSQL runs them.
#include <algorithm>
#include <utility>

#include "migration/rewrite/choose/column_defaults.h"
#include "migration/rewrite/patterns/patterns.h"
#include "migration/rewrite/sql/deparse.h"
#include "migration/rules/linter/ignore.h"
#include "migration/sql/text/keywords.h"

namespace syzygy::migration {
namespace {

bool alters_column(const Action& action) {
  return action.is<op::AlterColumnType, op::SetNotNull, op::DropNotNull, op::SetDefault, op::DropDefault>() &&
         !action.is<op::AddIdentity, op::SetExpression>();
}

// Outside a transaction, only the single statement keeps a constraint from being missing for a moment.
bool can_stand_alone(const SplitDraft& draft, const Action& action) {
  if (alters_column(action)) return true;
  return !draft.migration.up.no_transaction &&
         action.is<op::AddColumn, op::DropColumn, op::AddConstraint, op::DropConstraint, op::ValidateConstraint>();
}

// Every USING sees the row as it was, and an index or constraint is rebuilt only once all columns have their types.
bool converts_with(const Schema& schema, const std::string& statement, const Action& conversion, const Action& other) {
  if (!other.is<op::AlterColumnType, op::DropColumn>()) return false;
  if (other.part == conversion.part || has_any_name(using_of(statement, conversion).value_or(""), {&other.part, 1}))
    return true;
  const auto gets_new_type = [&](const Action& action) {
    const KnownColumn* known = schema.column(action.object, action.part);
    const auto* const changed = action.as<op::AlterColumnType>();
    return changed != nullptr && (known == nullptr || known->type != changed->type);
  };
  return gets_new_type(conversion) && gets_new_type(other) &&
         std::ranges::any_of(schema.dependents_of(conversion.object, conversion.part),
                             [&](const Dependent& dependent) { return dependent.uses(other.object, other.part); });
}

// Whether the subcommand could have another result if `other` were not part of its statement.
bool needs_same_statement(const Schema& schema, const Restated& statement, const Action& action, const Action& other) {
  const std::string& text = statement.statement.text;
  if (action.is<op::AlterColumnType>()) return converts_with(schema, text, action, other);
  // SET DEFAULT NULL is read as DROP DEFAULT, but runs later.
  if (action.is<op::DropDefault>())
    return other.part == action.part && other.is<op::AddColumn, op::SetDefault>() &&
           !written_default(text, action).empty();
  // The constraints in a column's definition are added after all columns and keys.
  return action.is<op::AddColumn>() && std::ranges::any_of(parts_of(action), [&](const Action& constraint) {
           return related(constraint.other, action.object) ||
                  !std::ranges::equal(columns_of(constraint), std::span(&action.part, 1));
         });
}

bool is_separable(const SplitDraft& draft, const Restated& statement) {
  const Actions& actions = statement.analysis.actions;
  if (actions.size() < 2 || !statement.analysis.alters_table || statement.analysis.is_block) return false;
  if (!draft.schema.exists(actions.front().object) || command_count(statement.statement.text) != actions.size())
    return false;
  return std::ranges::all_of(actions, [&](const Action& action) {
    return can_stand_alone(draft, action) && std::ranges::none_of(actions, [&](const Action& other) {
             return &other != &action && needs_same_statement(draft.schema, statement, action, other);
           });
  });
}

// The first statement gets the comments, and each of them the ignore comments.
void append_subcommands(const SplitDraft& draft, const Restated& whole, std::vector<Restated>& statements) {
  bool is_first = true;
  for (const Action* action : in_execution_order(whole.analysis)) {
    Restated& part = statements.emplace_back(restated_alone(draft, whole, *action));
    if (is_first) part.chunk.before = whole.chunk.before;
    for (const Comment& comment : whole.statement.comments) {
      const auto ignore = read_ignore(comment);
      if (!is_first && (!ignore || ignore->file)) continue;
      part.statement.comments.push_back({comment.text, std::min(comment.place, whole.statement.place)});
      const bool is_inside = comment.place > whole.statement.place;
      if (!is_first || (is_inside && !part.statement.text.contains(comment.text)))
        part.chunk.before += comment.text + "\n";
    }
    is_first = false;
  }
  statements.back().chunk.after = whole.chunk.after;
}

Result<bool> separate_subcommands(const SplitDraft& draft, std::vector<Restated>& statements, PatternReport&) {
  std::size_t subcommands = 0;
  for (const Restated& statement : statements)
    subcommands += statement.analysis.alters_table ? statement.analysis.actions.size() : 1;
  if (subcommands > kSplitStatementsMax) return false;
  const std::size_t written = statements.size();
  for (Restated& statement : std::exchange(statements, {})) {
    if (is_separable(draft, statement)) {
      append_subcommands(draft, statement, statements);
    } else {
      statements.push_back(std::move(statement));
    }
  }
  return statements.size() > written;
}

}  // namespace

const Pattern kSubcommands{.purpose = "separate the subcommands", .apply = separate_subcommands};

}  // namespace syzygy::migration
