#include "migration/rewrite/pieces/derived_pieces.h"

#include <fmt/format.h>
#include <fmt/ranges.h>

#include <algorithm>
#include <iterator>
#include <utility>

#include "base/join.h"
#include "migration/rewrite/pieces/bridge_pieces.h"
#include "migration/rewrite/pieces/column_pieces.h"
#include "migration/rewrite/pieces/constraint_pieces.h"
#include "migration/rewrite/sql/action_undo.h"
#include "migration/rules/common/messages.h"
#include "migration/schema/types.h"

namespace syzygy::migration::recipes {
namespace {

// The helper column holds the state of each row: NULL, not computed yet; 'c', the column equals its expression; 'w',
// the application has written something else; 'k', it keeps a computed value although the expression has changed.
// Within one write, 'n' says that the statement names the column, and 'e' that it names the helper too, as one does
// that writes back the result of SELECT *.
struct Derivation {
  std::string column;  // these four as SQL
  std::string state;
  std::string type;
  std::string value;                   // over NEW
  std::vector<std::string> dropped;    // the inputs that the release drops, which only old code writes
  std::vector<std::string> witnesses;  // those among them that are NULL unless old code has inserted the row
  std::vector<std::string> staying;    // the other inputs
  FillMode mode = FillMode::kFollow;   // for those
  bool reads_clock = false;
  bool not_null = false;
  bool has_default = false;
  // A change of an input that stays also replaces a value that the application has written. With dropped inputs it
  // must not, because those are out of date or NULL in such a row.
  bool always_follows = false;

  // Whether a computed value may come to differ from the expression.
  [[nodiscard]] bool keeps_values() const { return mode != FillMode::kFollow || reads_clock; }
};

std::string changed_inputs(const std::vector<std::string>& inputs, std::string_view connective) {
  std::string condition;
  for (const std::string& input : inputs) {
    append_item(condition, connective, differs_sql("NEW." + input, "OLD." + input));
  }
  return condition;
}

// Runs before the table's own triggers, for a statement that may name the column.
std::string note_named_column(const Derivation& derivation, const Bridge& bridge, bool marks_omission) {
  std::string update =
      fmt::format("    IF TG_OP = 'UPDATE' AND NEW.{0} IS DISTINCT FROM 'e' THEN NEW.{0} := TG_ARGV[0]; END IF;\n",
                  derivation.state);
  if (!marks_omission) return update;
  return update + fmt::format(R"(    IF TG_OP = 'INSERT' AND NEW.{0} IS NULL AND NOT {1} THEN NEW.{0} := 'n'; END IF;
    PERFORM {2};
)",
                              derivation.state, bridge.was_omitted(derivation.column), bridge.set_signal("''"));
}

std::string decide_on_insert(const Derivation& derivation) {
  if (derivation.mode == FillMode::kExisting) return "    syzygy_follows := false;\n";
  const std::string is_null = "NEW." + derivation.column + " IS NOT DISTINCT FROM NULL";
  std::string sql;
  if (!derivation.dropped.empty()) {
    sql += "    IF NEW." + derivation.state + " = 'c' THEN RETURN NEW; END IF;  -- a copied row, verified later\n";
  }
  sql += "    syzygy_follows := NEW." + derivation.state + " IS NULL";
  if (!derivation.has_default) sql += " AND " + is_null;
  for (const std::string& input : derivation.witnesses) {
    sql += fmt::format("\n      OR {} AND NEW.{} IS DISTINCT FROM NULL AND NEW.{} IS DISTINCT FROM 'w'", is_null, input,
                       derivation.state);
  }
  return sql + ";\n";
}

// Whether the state of its row makes an UPDATE compute the column, if it does not name that.
std::string is_due(const Derivation& derivation) {
  const std::string state = "OLD." + derivation.state;
  if (!derivation.keeps_values()) return state + " IS DISTINCT FROM 'w'";
  if (derivation.mode != FillMode::kFollow || derivation.staying.empty()) return state + " IS NULL";
  return fmt::format("({0} IS NULL OR {0} <> 'w' AND ({1}))", state, changed_inputs(derivation.staying, " OR "));
}

std::string decide_on_update(const Derivation& derivation) {
  const std::vector<std::string>& decisive = derivation.always_follows ? derivation.staying : derivation.dropped;
  std::string sql = fmt::format("    syzygy_follows := NOT {0}\n      AND (NEW.{1} IS DISTINCT FROM 'n' AND {3}{2});\n",
                                differs_sql("NEW." + derivation.column, "OLD." + derivation.column), derivation.state,
                                decisive.empty() ? "" : " OR " + changed_inputs(decisive, " OR "), is_due(derivation));
  if (derivation.dropped.size() < 2) return sql;
  const std::string inputs = fmt::format("{}", fmt::join(derivation.dropped, ", "));
  return sql + reject_write_sql(fmt::format("syzygy_follows AND OLD.{} = 'w' AND NOT ({})", derivation.state,
                                            changed_inputs(derivation.dropped, " AND ")),
                                fmt::format("cannot recompute column {} from {}: new code has written it, so the "
                                            "unchanged ones are out of date",
                                            derivation.column, inputs),
                                "Change all of them in one statement, or write the new column.", "    ");
}

// Old code must not fail on a row that has no value. Verification finds the row, and the migration stops.
std::string compute_column(const Derivation& derivation, const Conversion& conversion) {
  const std::string column = "NEW." + derivation.column;
  std::string otherwise = derivation.not_null ? "WHEN syzygy_follows THEN NULL " : "";
  if (derivation.keeps_values()) {
    otherwise += fmt::format("WHEN OLD.{} IN ('c', 'k') AND NOT {} THEN 'k' ", derivation.state,
                             differs_sql(column, "OLD." + derivation.column));
  }
  const std::string statements = fmt::format(
      R"(    syzygy_value := {value};
    IF syzygy_follows THEN {column} := {assigned}; END IF;
    NEW.{state} := CASE WHEN {same} THEN 'c' {otherwise}ELSE 'w' END;
)",
      fmt::arg("value", derivation.value), fmt::arg("column", column), fmt::arg("state", derivation.state),
      fmt::arg("assigned", derivation.not_null ? "coalesce(syzygy_value, " + column + ")" : "syzygy_value"),
      fmt::arg("same", same_value(column, "syzygy_value")), fmt::arg("otherwise", otherwise));
  const std::string reset = derivation.not_null ? "" : "    IF syzygy_follows THEN " + column + " := NULL; END IF;\n";
  return with_handler(conversion, statements,
                      reset + "    NEW." + derivation.state + " := CASE WHEN NOT syzygy_follows THEN 'w' END;\n");
}

std::string decide_whether_to_follow(const Derivation& derivation, const Bridge& bridge, bool marks_omission) {
  return fmt::format(
      R"(  IF TG_NARGS > 0 THEN
{}    RETURN NEW;
  ELSIF TG_OP = 'INSERT' THEN
{}  ELSE
{}  END IF;
)",
      note_named_column(derivation, bridge, marks_omission), decide_on_insert(derivation),
      decide_on_update(derivation));
}

// Also notes where the result differs from that of the UPDATE.
Derivation derivation_of(const Context& context, const Added& added, const std::string& helper,
                         const std::string& value, const Conversion& conversion, const StayingInputs& staying) {
  const ObjectName& table = added.action.object;
  const std::string& name = added.action.part;
  Derivation derivation{.column = field_name(name),
                        .state = sql_name(helper),
                        .type = type_sql(context.schema.stored_as(added.column().type)),
                        .value = over_new_row(value, conversion, sql_name(table.name)),
                        .dropped = {},
                        .witnesses = {},
                        .staying = {},
                        .mode = staying.mode,
                        .reads_clock = conversion.varies,
                        .not_null = added.column().not_null,
                        .has_default = !added.expression.empty()};
  for (const std::string& input : conversion.columns) {
    if (std::ranges::count(staying.names, input) > 0) {
      derivation.staying.push_back(field_name(input));
      continue;
    }
    derivation.dropped.push_back(field_name(input));
    const KnownColumn* known = context.schema.column(table, input);
    if (known != nullptr && !known->has_default) derivation.witnesses.push_back(field_name(input));
  }
  const bool follows_staying = !staying.names.empty() && staying.mode == FillMode::kFollow;
  derivation.always_follows = follows_staying && derivation.dropped.empty();
  if (follows_staying && !derivation.always_follows) {
    context.note(fmt::format("once new code has written column {} of a row, old code's changes to {} do not reach it",
                             name, fmt::join(staying.names, ", ")));
  }
  if (derivation.has_default && staying.mode != FillMode::kExisting) note_replaced_default(context, name);
  return derivation;
}

std::string is_computed(const Derivation& derivation, const Bridge& bridge, const std::string& value) {
  if (derivation.reads_clock) return bridge.column + " IS NOT NULL";
  return fmt::format("{0} IS NOT NULL AND ({0} {1} OR {2})", bridge.column,
                     derivation.keeps_values() ? "IN ('w', 'k')" : "= 'w'",
                     same_value(derivation.column, "(" + value + ")::" + derivation.type));
}

bool keeps_default(const Context& context, const Added& added) {
  return !added.expression.empty() && !(context.options.drop_defaults && added.column().not_null);
}

// The pieces that give the column its marked default, and that remove it together with the bridge.
std::pair<Piece, Piece> marker_pieces(const Context& context, const ComputedColumn& column, Bridge marker,
                                      const Computing& computing, std::size_t last_step) {
  const Added& added = *column.added;
  marker.signal = column.signal;
  const std::string mark = marker.marked_default(added.expression.empty() ? "NULL" : added.expression,
                                                 type_sql(context.schema.stored_as(added.column().type)));
  Piece marked = set_default_piece(context, Stage::kPreDeploy, added.action, mark);
  Piece unmarked = keeps_default(context, added)
                       ? set_default_piece(context, Stage::kPostDeploy, added.action, added.expression)
                       : drop_default_piece(context, added.action, mark);
  unmarked.step = last_step;
  marked.down.sql = unmarked.text;
  unmarked.down.sql = marked.text;
  marked.purpose = computing.start;
  unmarked.purpose = computing.stop;
  return {std::move(marked), std::move(unmarked)};
}

// The triggers give the column a value in old code's writes too, which its constraints then check.
void note_constraints(const Context& context, const Added& added) {
  if (added.column().fills_itself) return;  // they are added after the deployment
  for (const Dependent& dependent : context.schema.dependents_of(added.action.object, added.action.part)) {
    if (dependent.kind == ConstraintKind::kNone) continue;
    context.note(fmt::format(
        "a write of old code is rejected if the value that it gives column {} violates {}{}", added.action.part,
        dependent.description(),
        dependent.is_unique() ? "" : ". To enforce that only after the deployment, add it below the UPDATE"));
  }
}

const char* summary_of_trigger(FillMode mode) {
  if (mode == FillMode::kFollow) return "compute {} on every write";
  return mode == FillMode::kOnce ? "compute {} once for each row" : "compute {} once for each existing row";
}

}  // namespace

ComputedColumn computed_column(const Context& context, const Action& action, const std::string& name) {
  const Added& added = *context.added_column(action.object, name);
  const bool required = !added.column().not_null && context.is_required_later(action.object, name);
  // Where new code may write neither NULL nor a default, NULL shows that the column was omitted.
  const bool marks_omission =
      !added.expression.empty() || (!required && !context.schema.is_constrained_domain(added.column().type));
  return {&added, required, marks_omission ? bridge_for(context, action, name, name, "").signal : ""};
}

Preconditions computing_preconditions(const Context& context, const Action& action, const std::string& name,
                                      const Conversion& conversion) {
  return {.recipe = Preconditions::Recipe::kDerive,
          .table = action.object,
          .table_sql = context.table_of(action),
          .column = name,
          .conversion = conversion,
          .helper = made_name({name, "syzygy_state"})};
}

void note_replaced_default(const Context& context, const std::string& column) {
  context.note(
      fmt::format("until the post-deploy stage, a row that either release inserts without column {} gets "
                  "the UPDATE's value instead of the default",
                  column));
}

Result<StayingInputs> ask_about_inputs(const Context& context, const ComputedColumn& column,
                                       std::vector<std::string> staying, bool has_others) {
  if (staying.empty()) return StayingInputs{};
  const Action& added = column.added->action;
  const std::string& table = added.object.name;
  const std::optional<FillMode> mode = fill_answer(context.options.fills, table, added.part);
  const bool needs_inserts = has_others || column.required;
  if (mode && (mode != FillMode::kExisting || !needs_inserts))
    return StayingInputs{std::move(staying), *mode, {{table + "." + added.part, *mode}}};

  const std::string inputs = join_text(staying, " or ");
  std::vector fixes{split_fix(fmt::format("if {0} is always derived from {1}, compute {0} again whenever {1} changes, "
                                          "which overwrites any other value that new code has stored{2}",
                                          added.part, inputs, has_others ? " (only with --reverse)" : ""),
                              fill_flag(added.part, FillMode::kFollow)),
                    split_fix(fmt::format("if {1} only gives {0} its first value, fill the existing rows and each row "
                                          "that is inserted without {0}; {0} then misses later changes of {1}",
                                          added.part, inputs),
                              fill_flag(added.part, FillMode::kOnce))};
  if (!needs_inserts)
    fixes.push_back(split_fix(fmt::format("if only the existing rows need a value, fill only those; {} misses later "
                                          "changes, and is not computed for any row that old code inserts",
                                          added.part),
                              fill_flag(added.part, FillMode::kExisting)));
  std::string problem =
      fmt::format("fills {} from {}, which the release keeps", part_of(added), join_text(staying, ", "));
  if (mode) {
    problem += ". Old code's inserts need a value, because the column ";
    problem += has_others ? "replaces another one" : "becomes NOT NULL";
  }
  return context.refuse(
      {"SPLIT_FILL_NEEDED",
       std::move(problem),
       fmt::format("While both releases run, should {} change whenever {} changes?", added.part, inputs),
       std::move(fixes),
       {{"table", table}, {"column", added.part}}});
}

Pieces computing_pieces(const Context& context, const Action& action, const Preconditions& preconditions,
                        const std::string& guard, Bridge bridge, const Computing& computing) {
  // One scan verifies the values and proves a later SET NOT NULL.
  std::vector<const Action*> proved;
  std::string not_null;
  std::string set_not_null;
  for (const ComputedColumn& column : computing.columns) {
    const Added& added = *column.added;
    const std::string alter = context.alter_column(added.action);
    note_constraints(context, added);
    if (!column.signal.empty()) {
      append_item(bridge.on_abandon, " ",
                  alter + (keeps_default(context, added) ? " SET DEFAULT " + added.expression : " DROP DEFAULT") + ";");
    }
    if (!column.required || context.changes_rows_later(action.object)) continue;
    proved.push_back(&added.action);
    append_item(not_null, " AND ", field_name(added.action.part) + " IS NOT NULL");
    set_not_null += alter + " SET NOT NULL;\n";
  }
  const Validation verification = bridge.verification(not_null);
  const std::string finish = guarded_block(
      drop_guard_sql(preconditions, preconditions.helper, constraint_name(action, preconditions.column, "verify")),
      set_not_null + bridge.remove());

  Pieces pieces = bridge_pieces(context, action, preconditions, guard, bridge, verification, finish);
  pieces.front().purpose = computing.start;
  pieces.front().fills = computing.answer;
  pieces[kBackfillPiece].acts_as = context.analysis_of(action);  // later statements may read the filled column
  pieces[kBackfillPiece].undo = obstacle_in(action);
  Piece& last = pieces.back();
  last.purpose = computing.stop;
  last.down.sql =
      bridge.install() + ";\n" + computing.after_revert + ";\n" + verification.add() + ";\n" + verification.validate();
  for (const Action* added : proved) {
    context.memory.proved_not_null.insert(apart_key(action.object, added->part));
    last.acts_as.value().actions.push_back(action_on(op::SetNotNull{}, action.object, added->part));
    last.down.sql += ";\n" + context.alter_column(*added) + " DROP NOT NULL";
  }
  const std::size_t last_step = last.step;
  for (const ComputedColumn& column : computing.columns) {
    if (column.signal.empty()) continue;
    auto [marked, unmarked] = marker_pieces(context, column, bridge, computing, last_step);
    pieces.push_back(std::move(unmarked));
    pieces.insert(pieces.begin() + 1, std::move(marked));
  }
  return pieces;
}

Replacement derive_column(const Context& context, const Action& action, const std::string& value,
                          const Conversion& conversion) {
  const std::string& name = columns_of(action).front();
  ComputedColumn computed = computed_column(context, action, name);
  const Added& added = *computed.added;
  const Preconditions preconditions = computing_preconditions(context, action, name, conversion);
  const std::string& helper = preconditions.helper;
  auto guard = SYZYGY_TRY(
      guard_for(context, preconditions, "fills column " + name + " of " + describe(action.object),
                {stage_fix("if new code works with the unfilled column, fill its NULLs late", Stage::kPostDeploy)}));

  std::vector<std::string> kept;
  std::ranges::copy_if(conversion.columns, std::back_inserter(kept),
                       [&](const std::string& input) { return !context.is_dropped_later(action.object, input); });
  const auto staying = SYZYGY_TRY(ask_about_inputs(context, computed, kept, kept.size() < conversion.columns.size()));
  if (staying.mode == FillMode::kExisting) computed.signal.clear();  // no insert is computed

  const Derivation derivation = derivation_of(context, added, helper, value, conversion, staying);
  const bool marks_omission = !computed.signal.empty();
  const std::string& column = derivation.column;
  Bridge bridge = bridge_for(context, action, name, helper, "\"char\"");
  bridge.triggers.insert(bridge.triggers.begin(),
                         {{trigger_name('!', action, name, "echo"), "UPDATE OF " + derivation.state, "e"},
                          {trigger_name('!', action, name, "sync"),
                           (marks_omission ? "INSERT OR UPDATE OF " : "UPDATE OF ") + column, "n"}});
  bridge.declarations = "  syzygy_follows boolean;\n  syzygy_value " + derivation.type + ";\n";
  bridge.body = decide_whether_to_follow(derivation, bridge, marks_omission) + compute_column(derivation, conversion);
  bridge.backfill = bridge.column + " = 'c', " + column + " = " + value;
  bridge.condition = is_computed(derivation, bridge, value);
  const std::string keep_values = "UPDATE " + bridge.table + " SET " + column + " = " + column;
  bridge.repair = fmt::format(
      "{0} WHERE {1} IS NULL AND {2}; UPDATE {3} SET {4} WHERE NOT ({5});", keep_values, bridge.column,
      derivation.has_default ? "NOT (" + same_value(column, "(" + added.expression + ")::" + derivation.type) + ")"
                             : column + " IS NOT NULL",
      bridge.table, bridge.backfill, bridge.condition);

  const char* computes = summary_of_trigger(kept.size() < conversion.columns.size() ? FillMode::kFollow : staying.mode);
  // After a revert, the values in the column are final.
  return computing_pieces(context, action, preconditions, guard, std::move(bridge),
                          {.columns = {computed},
                           .start = column_purpose("compute", computes, action.object, name),
                           .stop = column_purpose("stop_computing", "stop computing {}", action.object, name),
                           .after_revert = keep_values,
                           .answer = staying.answer});
}

}  // namespace syzygy::migration::recipes
