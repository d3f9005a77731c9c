#include "migration/rewrite/pieces/moved_pieces.h"

#include <fmt/format.h>
#include <fmt/ranges.h>

#include <algorithm>
#include <utility>

#include "base/join.h"
#include "base/text.h"
#include "migration/rewrite/pieces/bridge_pieces.h"
#include "migration/rewrite/pieces/derived_pieces.h"
#include "migration/rewrite/schedule/bridged_tables.h"
#include "migration/rewrite/sql/move.h"
#include "migration/rewrite/sql/reverse_expressions.h"
#include "migration/rules/common/messages.h"
#include "migration/rules/linter/ignore.h"
#include "migration/rules/rules.h"
#include "migration/source/formats.h"
#include "migration/sql/editing/row_expression.h"
#include "migration/sql/text/keywords.h"

namespace syzygy::migration::recipes {
namespace {

template <class Names>
bool lists(const Names& names, const std::string& name) {
  return std::ranges::find(names, name) != names.end();
}

void add_missing(std::vector<std::string>& names, const std::vector<std::string>& more) {
  for (const std::string& name : more) {
    if (!lists(names, name)) names.push_back(name);
  }
}

// ---- which columns have a way back

std::optional<MoveGroup> given_group(const Context& context, const ObjectName& table, const std::string& column) {
  if (context.options.reverses.empty()) return std::nullopt;
  for (MoveGroup& group : move_groups(context.options.reverses, column_fills(context.statements, context.migration))) {
    if (same_object(group.table, table) && group.columns.contains(column)) return std::move(group);
  }
  return std::nullopt;
}

bool accepts_one_way_copy(const Context& context) {
  return std::ranges::any_of(context.statements, [&](const Statement& statement) {
    return std::ranges::any_of(statement.comments, [&](const Comment& comment) {
      const auto ignore = read_ignore(comment);
      return ignore && ignore->covering(kOneWayCopy) &&
             (ignore->file || &statement == &context.statements[context.index]);
    });
  });
}

// Its trigger, if it is in the same release, would take the copied write for one of old code.
bool is_input_elsewhere(std::span<const Migration> migrations, const ObjectName& table, const std::string& column) {
  return std::ranges::any_of(migrations, [&](const Migration& migration) {
    const std::string text = to_lower(migration.up.text);
    if (!text.contains("update") || !text.contains(to_lower(column))) return false;
    const auto statements = statements_of(Dialect::kPostgres, migration.up).value_or(std::vector<Statement>{});
    std::vector<Analysis> analyses;
    analyses.reserve(statements.size());
    for (const Statement& statement : statements)
      analyses.push_back(analyze_statement(Dialect::kPostgres, statement.text));
    return std::ranges::any_of(column_fills(statements, analyses), [&](const ColumnFill& fill) {
      return fill.table.name == table.name && lists(fill.inputs, column);
    });
  });
}

// A bridge of this migration that renames or converts the column, or computes another one from it.
bool has_other_bridge(const Context& context, const ObjectName& table, const std::string& column) {
  for (std::size_t i = 0; i < context.migration.size(); ++i) {
    const bool bridges = std::ranges::any_of(context.migration[i].actions, [&](const Action& action) {
      return action.is<op::RenameColumn, op::AlterColumnType>() && same_object(action.object, table);
    });
    if (bridges && has_any_name(context.statements[i].text, {&column, 1})) return true;
  }
  return false;
}

// A copy or a cast needs no flag, if its source is dropped and feeds nothing else.
std::optional<MoveGroup> inferred_group(const Context& context, const ObjectName& table, const std::string& column,
                                        const std::string& value) {
  const auto copy = exact_copy(context.schema, table, column, value);
  if (!copy || !context.is_dropped_later(table, copy->source) || accepts_one_way_copy(context)) return std::nullopt;
  const bool feeds_another =
      std::ranges::any_of(column_fills(context.statements, context.migration), [&](const auto& fill) {
        return same_object(fill.table, table) && fill.column != column && lists(fill.inputs, copy->source);
      });
  if (feeds_another || has_other_bridge(context, table, copy->source) ||
      is_input_elsewhere(context.options.earlier, table, copy->source) ||
      is_input_elsewhere(context.options.later, table, copy->source))
    return std::nullopt;
  return MoveGroup{table, {column}, {{table.name, copy->source, copy->reverse}}};
}

void propose_reverses(const Context& context, const ObjectName& table, const Conversion& conversion) {
  std::string flags;
  for (Reverse reverse : context.options.proposed_reverses) {
    if (std::exchange(reverse.table, "") != table.name || !lists(conversion.columns, reverse.column)) continue;
    if (context.is_dropped_later(table, reverse.column)) append_item(flags, " ", reverse_flag(reverse));
  }
  if (!flags.empty())
    context.note("the down migration has a way back. If it is right for each write of new code, pass " + flags);
}

// ---- the move

Move::NewColumn new_column_of(const Context& context, const ComputedColumn& computed) {
  const Added& added = *computed.added;
  const ObjectName& table = added.action.object;
  const std::string& name = added.action.part;
  const std::string& forward = context.memory.moved.at(apart_key(table, name));
  std::string final_default = context.later_default(table, name).value_or("");
  const Conversion of_default = analyze_conversion(context.schema, table, final_default, added.column().type);
  if (!of_default.problem.empty() || !of_default.functions.empty()) final_default.clear();
  return {.name = name,
          .type = type_sql(context.schema.stored_as(added.column().type)),
          .forward = forward,
          .conversion = analyze_conversion(context.schema, table, forward, added.column().type, ClockUse::kAccepted),
          .initial = added.expression,
          .final_default = std::move(final_default),
          .not_null = added.column().not_null,
          .required = computed.required,
          .signal = computed.signal};
}

// Builds the move of a group whose columns have all been filled, and refuses one that a trigger cannot keep.
class MoveBuilder {
 public:
  MoveBuilder(const Context& context, const MoveGroup& group) : context_(context), group_(group) {}

  Result<void> build(std::span<const ComputedColumn> columns) {
    for (const ComputedColumn& column : columns) {
      move_.to.push_back(new_column_of(context_, column));
      merge(move_.to.back().conversion);
    }
    const std::vector<std::string> inputs = used_.columns;
    move_.source_stays = !context_.is_dropped_later(group_.table, group_.reverses.front().column);
    for (const Reverse& reverse : group_.reverses) SYZYGY_TRY(add_old_column(reverse, inputs));
    if (used_.columns.size() == inputs.size())
      return refuse(group_.reverses.front(), "reads none of the new columns, " + join_text(group_.columns, ", "));
    for (const std::string& input : inputs) SYZYGY_TRY(add_input(input));
    add_missing(used_.columns, {group_.columns.begin(), group_.columns.end()});
    return check_order();
  }

  [[nodiscard]] const Move& move() const { return move_; }
  // What the expressions of both directions use.
  [[nodiscard]] const Conversion& used() const { return used_; }

 private:
  [[nodiscard]] std::unexpected<Error> refuse(const Reverse& reverse, const std::string& why,
                                              std::vector<Fix> fixes = {}) const {
    return context_.refuse(reverse_flag(reverse) + " " + why, std::move(fixes));
  }

  void merge(const Conversion& conversion) {
    add_missing(used_.columns, conversion.columns);
    add_missing(used_.untyped, conversion.untyped);
    add_missing(used_.functions, conversion.functions);
  }

  Result<void> add_old_column(const Reverse& reverse, const std::vector<std::string>& inputs) {
    const KnownColumn* found = context_.initial.column(group_.table, reverse.column);
    const KnownColumn known = found != nullptr ? *found : KnownColumn{};
    const Conversion conversion = analyze_conversion(context_.schema, group_.table, reverse.value, known.type);
    if (!conversion.problem.empty()) {
      return refuse(reverse, conversion.problem,
                    {split_fix("pass an expression that depends only on the row",
                               reverse_flag({reverse.table, reverse.column, "EXPRESSION"}))});
    }
    for (const std::string& column : conversion.columns) {
      if (group_.columns.contains(column) || lists(inputs, column)) continue;
      return refuse(reverse, fmt::format("reads column {}, but may read only {} and {}", column,
                                         fmt::join(group_.columns, ", "), fmt::join(inputs, ", ")));
    }
    if (context_.is_dropped_later(group_.table, reverse.column) == move_.source_stays) {
      return refuse(reverse,
                    "and " + reverse_flag(group_.reverses.front()) +
                        " belong to one value, but only one of the two columns is dropped",
                    {edit_fix("drop both, or neither, or pass no --reverse for the one that stays")});
    }
    if (has_other_bridge(context_, group_.table, reverse.column) ||
        is_input_elsewhere(context_.options.later, group_.table, reverse.column)) {
      return refuse(
          reverse, "assigns a column that is also renamed, converted, or copied by a later migration",
          {edit_fix(
              "put all UPDATEs that read the column into this migration, and the other change into another release")});
    }
    merge(conversion);
    const std::string type = context_.schema.stored_as(known.type);
    move_.from.push_back({.name = reverse.column,
                          .type = type,
                          .reverse = reverse.value,
                          .is_enum = !type.ends_with(']') && context_.schema.parts_of(type_named(type)) != nullptr,
                          .not_null = known.not_null,
                          .has_default = known.has_default,
                          .is_edited = lists(conversion.columns, reverse.column)});
    return {};
  }

  Result<void> add_input(const std::string& input) {
    if (std::ranges::count(move_.from, input, &Move::OldColumn::name) > 0) return {};
    if (!context_.is_dropped_later(group_.table, input)) {
      move_.shared.push_back(input);
      return {};
    }
    return refuse(group_.reverses.front(),
                  "is not enough: column " + input + " is an input too, and old code would find it outdated",
                  {split_fix("", reverse_flag({group_.reverses.front().table, input, "EXPRESSION"}))});
  }

  // The columns are filled together, with the last of them.
  [[nodiscard]] Result<void> check_order() const {
    const std::vector<std::string> columns(group_.columns.begin(), group_.columns.end());
    const auto is_harmless = [&](const Action& action) {
      const auto* const update = action.as<op::Update>();
      if (update == nullptr) return action.is<op::AddColumn, op::SetNotNull, op::CommentOnColumn>();
      return std::ranges::none_of(columns, [&](const std::string& name) {
        return lists(update->inputs, name) && !lists(update->assigned, name);
      });
    };
    bool has_begun = false;
    for (std::size_t i = 0; i <= context_.index; ++i) {
      const Actions& actions = context_.migration[i].actions;
      has_begun = has_begun || (actions.front().is<op::Update>() && same_object(actions.front().object, group_.table) &&
                                names_any(actions.front(), columns));
      if (!has_begun || !has_any_name(context_.statements[i].text, columns, kRoutineBodyDepth)) continue;
      if (std::ranges::all_of(actions, is_harmless)) continue;
      return context_.refuse(
          fmt::format("columns {} are filled together, because of --reverse, but line {} uses one of them before that",
                      fmt::join(columns, ", "), context_.statements[i].place.line),
          {edit_fix("move that line below the last UPDATE that fills the new columns")});
    }
    return {};
  }

  const Context& context_;
  const MoveGroup& group_;
  Move move_;
  Conversion used_;
};

// ---- what split says

// Nullopt unless the move is a single copy or cast, and so is its reverse.
std::optional<ExactCopy> as_exact_copy(const Context& context, const ObjectName& table, const Move& move) {
  if (move.to.size() != 1 || move.from.size() != 1) return std::nullopt;
  const auto back = copied_column(move.from.front().reverse);
  if (!back || !std::ranges::all_of(back->casts, [](const std::string& cast) { return cast == "text"; }))
    return std::nullopt;
  return exact_copy(context.schema, table, move.to.front().name, move.to.front().forward);
}

// What can reject the value that the reverse gives the column; empty if nothing can.
std::string limits_of(const Context& context, const ObjectName& table, const Move& move, const Move::OldColumn& column,
                      bool is_exact) {
  std::string limits;
  const KnownColumn* known = context.initial.column(table, column.name);
  const std::string& new_type = context.added_column(table, move.to.front().name)->column().type;
  if (known == nullptr || known->type.empty()) return "its type";
  if (!is_exact || may_not_fit(context.schema, new_type, known->type)) limits = "type " + type_sql(known->type);
  // With a default, a dropped column keeps its NOT NULL.
  const bool gets_null =
      !move.to.front().not_null && !move.to.front().required && (move.source_stays || column.has_default);
  if (column.not_null && (!is_exact || gets_null)) append_item(limits, ", ", "NOT NULL");
  for (const Dependent& dependent : context.initial.dependents_of(table, column.name)) {
    if (dependent.kind != ConstraintKind::kNone) append_item(limits, ", ", dependent.description());
  }
  return limits;
}

void note_move(const Context& context, const ObjectName& table, const Move& move) {
  const std::string columns = join_text(move.to, ", ", &Move::NewColumn::name);
  const auto exact = as_exact_copy(context, table, move);
  context.note(fmt::format("until the post-deploy stage, a write of {} is copied back: {}", columns,
                           join_text(move.from, ", ", [](const auto& one) { return one.name + " = " + one.reverse; })));
  if (!exact || !exact->keeps_old_values) {
    context.note(
        fmt::format("the round trips through {} are not known to be exact, so old code's writes can lose detail, as "
                    "when cents pass "
                    "through whole euros",
                    join_text(move.from, ", ", &Move::OldColumn::name)));
  }
  for (const Move::OldColumn& column : move.from) {
    if (const std::string limits = limits_of(context, table, move, column, exact.has_value()); !limits.empty()) {
      context.note(fmt::format("until then, a write of {} is rejected if column {} cannot hold the result ({})",
                               columns, column.name, limits));
    }
    if (column.is_edited) {
      context.note(
          fmt::format("until then, code that saves an outdated copy of {} undoes a write to {}", column.name, columns));
    }
    if (column.is_edited && move.source_stays) {
      context.note(
          fmt::format("if a write leaves the key of {0} missing from {1}, the key is put back, and {0} is never "
                      "cleared. A write for "
                      "which the reverse turns {1} into NULL is rejected",
                      columns, column.name));
    }
  }
  if (!move.shared.empty() && move.follows_shared) {
    context.note(fmt::format("a write of either release that changes {} without naming {} computes that again",
                             fmt::join(move.shared, ", "), columns));
  }
  for (const Move::NewColumn& column : move.to) {
    if (!column.initial.empty()) note_replaced_default(context, column.name);
  }
}

// ---- the pieces

Replacement move_pieces(const Context& context, const Action& action, const MoveGroup& group, bool is_inferred) {
  std::vector<ComputedColumn> columns;
  columns.reserve(group.columns.size());
  for (const std::string& name : group.columns) columns.push_back(computed_column(context, action, name));
  MoveBuilder builder(context, group);
  SYZYGY_TRY(builder.build(columns));
  Move move = builder.move();

  const std::string& name = move.to.front().name;
  const std::string old_columns = join_text(move.from, ", ", &Move::OldColumn::name);
  Preconditions preconditions = computing_preconditions(context, action, name, builder.used());
  const bool supports_one_way = unsupported_feature(context.initial, preconditions).empty();
  preconditions.synchronized.assign(group.columns.begin(), group.columns.end());
  for (const Move::OldColumn& column : move.from) preconditions.synchronized.push_back(column.name);
  const bool needs_one_way = supports_one_way && !unsupported_feature(context.initial, preconditions).empty();
  const auto guard = guard_for(
      context, preconditions,
      "copies between column " + name + " of " + describe(action.object) + " and " + old_columns,
      {is_inferred ? Fix{Fix::Kind::kIgnore,
                         "to copy only forward (old code then misses new code's writes), add above the statement",
                         "-- syzygy:ignore one-way-copy because REASON"}
                   : edit_fix("remove the cause in an earlier release, or split without --reverse")});
  // Any other obstacle also stops a copy in one direction, whose recipe knows the alternatives.
  if (!guard && is_inferred && !needs_one_way) return std::nullopt;
  if (!guard) return std::unexpected(guard.error());
  const auto reads_shared = [&](const Move::NewColumn& column) {
    return std::ranges::find_first_of(column.conversion.columns, move.shared) != column.conversion.columns.end();
  };
  const auto asked = move.shared.empty() ? 0 : std::ranges::find_if(move.to, reads_shared) - move.to.begin();
  const auto staying =
      SYZYGY_TRY(ask_about_inputs(context, columns[static_cast<std::size_t>(asked)], move.shared, true));
  move.follows_shared = staying.mode == FillMode::kFollow;
  note_move(context, action.object, move);

  Action fills_all = action;
  fills_all.as<op::Update>()->assigned.assign(group.columns.begin(), group.columns.end());
  Bridge bridge =
      two_way_bridge(bridge_for(context, action, name, preconditions.helper, "\"char\""), move, action.object.name);
  Computing computing{.columns = std::move(columns),
                      .start = column_purpose("sync", "start copying between {}", action.object, name),
                      .stop = column_purpose("stop_syncing", "stop copying between {}", action.object, name),
                      .after_revert = copy_back_sql(bridge),
                      .answer = staying.answer};
  for (Purpose* purpose : {&computing.start, &computing.stop}) {
    for (const Move::NewColumn& other : std::span(move.to).subspan(1)) purpose->phrase += ", " + other.name;
    purpose->phrase += " and " + old_columns;
  }
  const std::string plans = is_inferred ? "" : plan_reverses_sql(move, bridge.table);
  Pieces pieces = computing_pieces(context, fills_all, preconditions, *guard + plans, std::move(bridge), computing);
  const auto unqualified = [](const std::string& column) { return sql_name(column); };
  for (const Move::OldColumn& column : move.from)
    pieces.front().reverses.push_back(
        {action.object.name, column.name, with_columns_replaced(column.reverse, unqualified)});
  return pieces;
}

}  // namespace

Replacement move_column(const Context& context, const Action& action, const std::string& value,
                        const Conversion& conversion) {
  const std::string& name = columns_of(action).front();
  const auto given = given_group(context, action.object, name);
  const auto group = given ? given : inferred_group(context, action.object, name, value);
  if (!group) {
    propose_reverses(context, action.object, conversion);
    return std::nullopt;
  }
  context.memory.moved[apart_key(action.object, name)] = value;
  const bool is_complete = std::ranges::all_of(group->columns, [&](const std::string& column) {
    return context.memory.moved.contains(apart_key(action.object, column));
  });
  return is_complete ? move_pieces(context, action, *group, !given) : Pieces{};
}

Result<void> check_moved(const Context& context) {
  const Action& action = context.analysis.actions.front();
  if (!action.is<op::Update>()) return {};
  for (const std::string& column : columns_of(action)) {
    const auto group = given_group(context, action.object, column);
    if (!group || context.memory.moved.contains(apart_key(action.object, column))) continue;
    return context.refuse(reverse_flag(group->reverses.front()) +
                              " needs a trigger that also copies forward, but none can keep column " + column + " of " +
                              describe(action.object) + " current",
                          {edit_fix("let its UPDATE read only the row's existing columns, and move any statement that "
                                    "changes those to a later post-deploy migration"),
                           edit_fix("split without --reverse")});
  }
  return {};
}

}  // namespace syzygy::migration::recipes
