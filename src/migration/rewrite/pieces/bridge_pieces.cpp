#include "migration/rewrite/pieces/bridge_pieces.h"

#include <fmt/format.h>
#include <fmt/ranges.h>

#include <algorithm>
#include <ranges>
#include <set>
#include <utility>

#include "base/sha256.h"
#include "base/text.h"
#include "migration/rewrite/pieces/constraint_pieces.h"
#include "migration/rewrite/sql/action_undo.h"
#include "migration/schema/replay.h"
#include "migration/source/formats.h"
#include "migration/sql/text/keywords.h"

namespace syzygy::migration::recipes {
namespace {

std::string trigger_list(const std::vector<std::string>& names) {
  return fmt::format("{} {}", names.size() == 1 ? "trigger" : "triggers", fmt::join(names, ", "));
}

// A routine of `schema` that the change would break; empty if there is none. `own` holds the statements of the current
// migration so far.
std::string positional_routine(const LayoutChange& change, const Schema& schema, std::span<const Migration> earlier,
                               std::span<const Statement> own) {
  std::set<std::string> defined;  // only the last definition of a routine counts
  const auto find_among = [&](std::span<const Statement> statements) {
    for (const Statement& statement : statements | std::views::reverse) {
      if (!begins_with(Dialect::kPostgres, statement.text, {"CREATE"})) continue;
      const Action made = analyze_statement(Dialect::kPostgres, statement.text).actions.back();
      if (made.object.kind != ObjectKind::kFunction || schema.was_dropped(made.object)) continue;
      if (defined.insert(key_of(made.object) + signature_of(made)).second && uses_by_position(statement.text, change)) {
        return made.object.name;
      }
    }
    return std::string();
  };
  std::string found = find_among(own);
  for (const Migration& migration : earlier | std::views::reverse) {
    if (!found.empty()) break;
    const std::string text = to_lower(migration.up.text);
    if (!text.contains("function") && !text.contains("procedure")) continue;
    if (const auto statements = statements_of(Dialect::kPostgres, migration.up)) found = find_among(*statements);
  }
  return found;
}

// The trigger that computes the column runs last, so it would see an input as the table's own triggers have changed it.
bool may_change_inputs(const Context& context, const Action& update) {
  const std::vector<std::string>& inputs = update.get<op::Update>().inputs;
  const auto names_input = [&](const std::string& code) { return has_any_name(code, inputs, 1); };
  Schema after = context.directory;
  for (const Analysis& analysis : context.migration) after.apply(analysis);
  return std::ranges::any_of(update_triggers(context.schema, update.object), [&](const std::string& name) {
    const KnownTrigger* trigger = after.triggers().find(update.object, name);
    return trigger == nullptr || trigger->code.empty() || names_input(trigger->code) ||
           std::ranges::any_of(trigger->definition.arguments, names_input) ||
           std::ranges::any_of(inputs, [&](const std::string& input) { return trigger->depends_on(input); });
  });
}

// Whether the author's UPDATE would fire the table's triggers as its backfill does: once for every row.
bool fires_triggers_anyway(const Context& context) {
  const Action& action = context.analysis.actions.front();
  const auto* const update = action.as<op::Update>();
  if (!context.options.writes_steps || context.skips_triggers() || update == nullptr || update->assigned.size() != 1)
    return false;
  const Added* added = context.added_column(action.object, update->assigned.front());
  const bool selects_all = added != nullptr && added->starts_null() && update->filtered_by == update->assigned &&
                           update->fills_nulls == added->action.part;
  return (update->whole_table || selects_all) && !update_triggers(context.schema, action.object).empty() &&
         !may_change_inputs(context, action);
}

// Whether the steps must work on a table that has UPDATE triggers.
bool expects_triggers(const Context& context, const ObjectName& table) {
  return context.options.allow_triggers || !update_triggers(context.schema, table).empty();
}

Result<Tolerated> tolerate_triggers(const Context& context, const Preconditions& preconditions,
                                    const std::string& what) {
  const std::vector<std::string> triggers = update_triggers(context.schema, preconditions.table);
  const bool skips = backfill_triggers(context, preconditions) != Triggers::kFire;
  if (triggers.empty() && !skips) return Tolerated{};
  std::vector<std::string> fired;
  std::vector<std::string> skipped;
  for (const std::string& name : triggers) {
    const KnownTrigger* known = context.directory.triggers().find(preconditions.table, name);
    (skips && (known == nullptr || !known->fires_in_replica()) ? skipped : fired).push_back(name);
  }
  const std::string fires = "updates every row and fires " + trigger_list(fired);
  if (!fired.empty() && !context.options.allow_triggers) {
    if (fires_triggers_anyway(context)) {
      context.memory.decisions.push_back("the backfill of " + preconditions.column + " fires " + trigger_list(fired) +
                                         ", as the UPDATE would");
      return Tolerated{.triggers = triggers};
    }
    const std::string alter = "ALTER TABLE " + preconditions.table_sql;
    std::vector<Fix> fixes;
    if (!skips)
      fixes.push_back(edit_fix("to skip the triggers, put the statement between these two",
                               alter + " DISABLE TRIGGER USER;\n" + alter + " ENABLE TRIGGER USER;"));
    fixes.push_back(split_fix("to fire the triggers for every row", "--allow-triggers"));
    return context.refuse(
        {.problem = what + ". The backfill " + fires + ", which may overwrite timestamps or emit events",
         .fixes = std::move(fixes),
         .metadata = {{"flag", "--allow-triggers"}}});
  }
  if (!fired.empty()) context.note("the backfill " + fires);
  if (!skipped.empty() && preconditions.updates_rows) {
    context.note("the backfill skips " + trigger_list(skipped) +
                 " if the migrating role is a superuser or has SET ON PARAMETER session_replication_role. " +
                 (context.options.allow_triggers
                      ? "Otherwise it fires triggers for every row"
                      : "Otherwise the migration stops before it adds the copy, unless you pass --allow-triggers"));
  }
  return context.options.allow_triggers ? Tolerated{.triggers = triggers}
                                        : Tolerated{.triggers = {}, .skipped_triggers = true};
}

Result<void> check_publications(const Context& context, const Preconditions& preconditions, const std::string& what) {
  if (!layout_change(preconditions)) return {};
  const std::string needs = "column " + preconditions.helper + " to " + describe(preconditions.table);
  if (context.options.allow_published) {
    context.note("add " + needs + " on each subscriber before these migrations run");
    return {};
  }
  const std::string publication = current_attachments(context).publication_of(preconditions.table);
  if (publication.empty()) return {};
  return context.refuse(
      {.problem = what + ". During the deployment, that adds " + needs + ", which is in publication " + publication +
                  ", and a subscriber that lacks the column stops",
       .question = "Will you add " + needs + " on each subscriber before this migration runs?",
       .fixes = {split_fix("if every subscriber will have the column, let the steps change the published table",
                           "--allow-published"),
                 with_condition("if a subscriber cannot get the column", maintenance_fix())},
       .metadata = {{"flag", "--allow-published"}}});
}

void note_unvalidated_checks(const Context& context, const ObjectName& table, const std::string& column,
                             bool changes_column) {
  const KnownTable* known = context.initial.find_table(table);
  if (known == nullptr) return;
  for (const KnownConstraint* check : checks_in_the_way(*known, std::span(&column, changes_column ? 1 : 0))) {
    context.note("the backfill updates the rows of " + describe(table) + ", and stops at any that violates NOT VALID " +
                 "constraint " + check->name + ". syzygy check --rows counts such rows; correct them, or drop the " +
                 "constraint, in an earlier migration");
  }
}

}  // namespace

// A rename or a type change fires no trigger, so its copy should fire none. The other backfills write a column of the
// application, and do as the author's statement does.
Triggers backfill_triggers(const Context& context, const Preconditions& preconditions) {
  using Recipe = Preconditions::Recipe;
  const bool only_copies = preconditions.recipe != Recipe::kDefault && preconditions.recipe != Recipe::kDerive;
  if (!context.skips_triggers() && (!only_copies || !expects_triggers(context, preconditions.table)))
    return Triggers::kFire;
  return context.options.allow_triggers ? Triggers::kSkipIfAllowed : Triggers::kSkip;
}

Result<std::string> guard_for(const Context& context, const Preconditions& preconditions, const std::string& what,
                              std::vector<Fix> alternatives) {
  // What the migration itself drops may still exist when the guard runs, since drops wait for the deployment.
  for (const Schema* schema : {&context.schema, &context.initial}) {
    const std::string feature = unsupported_feature(*schema, preconditions);
    if (feature.empty()) continue;
    return context.refuse(what + ", which split cannot do safely because " + feature, std::move(alternatives));
  }
  if (const auto change = layout_change(preconditions)) {
    const auto so_far = context.statements.first(context.index);
    const std::string routine = positional_routine(*change, context.schema, context.options.earlier, so_far);
    if (!routine.empty()) {
      return context.refuse(
          what + ", which split cannot do safely because function " + routine +
              " uses the table's columns by position, and the recipe " +
              (change->moves ? "moves the column to the end of the table" : "adds a column for a time"),
          {edit_fix("above this statement, replace the function with one that names the columns")});
    }
  }
  auto tolerated = SYZYGY_TRY(tolerate_triggers(context, preconditions, what));
  SYZYGY_TRY(check_publications(context, preconditions, what));
  tolerated.publications = context.options.allow_published;
  tolerated.any_trigger = context.options.allow_triggers;
  return guard_sql(preconditions, tolerated);
}

Attachments current_attachments(const Context& context) {
  Attachments current = context.directory.attachments();
  for (std::size_t i = 0; i < context.index; ++i)
    current.apply(context.statements[i].text, context.migration[i], context.schema);
  return current;
}

std::unexpected<Error> refuse_domain(const Context& context, const std::string& what, const std::string& domain) {
  return context.refuse(what + ", which split cannot do safely because domain " + domain +
                            " has constraints: adding a column of that type rewrites the table",
                        {maintenance_fix()});
}

std::unexpected<Error> ask_about_bridge(const Context& context, std::string problem, std::string question,
                                        std::vector<Fix> answers) {
  Refusal refusal{"SPLIT_STAGE_NEEDED", std::move(problem), std::move(question), std::move(answers)};
  if (!context.options.bridge_renames) {
    refusal.reason = "SPLIT_REFUSED";
    refusal.metadata["flag"] = "--bridge-renames";
    for (Fix& answer : refusal.fixes) answer.code.insert(0, "--bridge-renames ");
  }
  refusal.fixes.insert(refusal.fixes.begin(), with_condition("to avoid every risk", keep_name_fix()));
  return context.refuse(std::move(refusal));
}

Result<void> check_rename_is_statement(const Context& context) {
  if (!context.options.bridge_renames || context.begins_with("ALTER")) return {};
  return context.refuse("a rename inside a DO block cannot be bridged",
                        {edit_fix("write the rename as a statement of its own")});
}

std::string granting_block(const std::string& body) {
  return "DO $syzygy$\nDECLARE\n  given record;\nBEGIN\n" + body + "END\n$syzygy$";
}

std::string trigger_name(char prefix, const Action& action, const std::string& column, std::string_view purpose) {
  return sql_name(made_name({prefix + std::string("syzygy"), action.object.name, column, purpose}));
}

Bridge bridge_for(const Context& context, const Action& action, const std::string& column, const std::string& helper,
                  std::string type) {
  Bridge bridge;
  bridge.in_steps_file = context.options.writes_steps;
  bridge.table = context.table_of(action);
  bridge.column = field_name(helper);
  bridge.type = std::move(type);
  bridge.function = context.name_beside(action, made_name({"syzygy", action.object.name, column, "sync"}));
  bridge.triggers = {{trigger_name('~', action, column, "sync"), "INSERT OR UPDATE", ""}};
  constexpr std::size_t kHashDigits = 12;
  bridge.signal = "syzygy.bridge_" + sha256_hex(apart_key(action.object, column)).substr(0, kHashDigits);
  bridge.constraint = sql_name(constraint_name(action, column, "verify"));
  return bridge;
}

Piece backfill_piece(const Context& context, const Action& action, const std::string& column, Backfill backfill,
                     Undo undo) {
  if (backfill.triggers == Triggers::kFire)
    backfill.triggers = backfill_triggers(context, {.table = action.object, .table_sql = {}, .column = column});
  note_unvalidated_checks(context, action.object, column, action.is<op::Update>());
  const bool clash = std::ranges::any_of(kBackfillVariables, [&](std::string_view name) {
    return action.part == name || new_name_of(action) == name ||
           context.schema.column(action.object, name) != nullptr ||
           context.initial.column(action.object, name) != nullptr;
  });
  Piece made =
      scaffolding_piece(StepKind::kBackfill, Stage::kPreDeploy, 1, backfill_sql(backfill, clash), std::move(undo));
  made.purpose = column_purpose("backfill", "backfill {}", action.object, column);
  made.work = std::move(backfill);
  return made;
}

Pieces bridge_pieces(const Context& context, const Action& action, const Preconditions& preconditions,
                     const std::string& guard, const Bridge& bridge, const Validation& verification, std::string finish,
                     Stage end) {
  const std::string& subject = action.is<op::Rename>() ? new_name_of(action) : preconditions.column;
  // Unless the author has accepted some of the table's triggers, the guard makes sure that the backfill fires none.
  const bool may_fire_triggers =
      fires_triggers_anyway(context) || (context.options.allow_triggers && expects_triggers(context, action.object));
  const Backfill fill{.table = bridge.table,
                      .set = bridge.backfill,
                      .where = "NOT (" + bridge.condition + ")" + (may_fire_triggers ? "" : " AND " + bridge.bypass()),
                      .triggers = backfill_triggers(context, preconditions)};
  // Removing the bridge drops its column, and with it whatever the later pieces have built on that.
  Piece backfill = backfill_piece(context, action, subject, fill, Undo{});
  backfill.text.insert(
      0, as_comment("This can be rerun. If it fails, the application can still write.\n" + bridge.advice_to_abandon()));
  // The down migration restores the verified bridge after the author's statements have restored the column.
  const std::string restore =
      bridge.install() + ";\n" + fill_at_once_sql(fill) + ";\n" + verification.add() + ";\n" + verification.validate();
  const Reliance reliance =
      preconditions.recipe == Preconditions::Recipe::kConvert ? Reliance::kNone : Reliance::kNewRelease;
  Pieces pieces{scaffolding_piece(StepKind::kTransaction, Stage::kPreDeploy, 0, guarded_block(guard, bridge.install()),
                                  removal(bridge.remove(), reliance), bridge.remove()),
                std::move(backfill), verification_piece(end, 2, verification),
                principal_piece(end, 3, std::move(finish))};
  pieces.front().purpose = column_purpose("copy", "start copying {}", action.object, preconditions.column);
  pieces[2].purpose = column_purpose("verify", "verify every value in {}", action.object, subject);
  pieces[2].undo = Undo{};
  pieces.back().role = Piece::Role::kEndsBridge;
  pieces.back().undo = Undo{.obstacle = "replaces a column of " + describe(action.object) + " or stops copying it"};
  pieces.back().down = {restore, Piece::Down::Order::kAfterAuthors};

  // To the rest of the migration, a bridge is a new column that depends on the columns it is computed from.
  op::AddConstraint sources;
  sources.columns = preconditions.conversion.columns;
  sources.columns.push_back(preconditions.column);
  pieces.back().bridged = sources.columns;
  pieces.back().bridged.push_back(subject);
  op::AddColumn column;
  column.parts.push_back(action_on(std::move(sources), {}, bridge.constraint));
  const Action helper =
      action_on(std::move(column), action.object, action.is<op::Rename>() ? new_name_of(action) : bridge.column);
  for (Piece& piece : pieces) piece.acts_as = context.analysis_of(helper);
  return pieces;
}

}  // namespace syzygy::migration::recipes
