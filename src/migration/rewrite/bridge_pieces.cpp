// The pieces that all recipes with a backfill share: the guard, the bridge, the backfill and its verification.
#include <fmt/format.h>

#include <algorithm>
#include <ranges>
#include <utility>

#include "base/sha256.h"
#include "base/text.h"
#include "migration/rewrite/pieces.h"
#include "migration/source/formats.h"
#include "migration/sql/keywords.h"

namespace syzygy::migration {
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

}  // namespace

Result<std::string> Rewriter::guard_for(const Preconditions& preconditions, const std::string& what,
                                        const std::string& alternative) {
  // What the migration itself drops may still exist when the guard runs, since drops wait for the deployment.
  for (const Schema* schema : {&std::as_const(schema_), &initial_}) {
    const std::string feature = unsupported_feature(*schema, preconditions);
    if (feature.empty()) continue;
    return refuse("SPLIT_REFUSED", what + ", which split cannot do safely because " + feature + ". " + alternative);
  }
  if (const auto change = layout_change(preconditions)) {
    const auto so_far = statements_.first(current_statement());
    const std::string routine = positional_routine(*change, schema_, options_.earlier, so_far);
    if (!routine.empty()) {
      return refuse("SPLIT_REFUSED",
                    what + ", which split cannot do safely because function " + routine +
                        " uses the table's columns by position, and the recipe " +
                        (change->moves ? "moves the column to the end of the table" : "adds a column for a time") +
                        ". Replace the function with one that names the columns, above this statement");
    }
  }
  auto tolerated = SYZYGY_TRY(tolerate_triggers(preconditions, what));
  SYZYGY_TRY(check_publications(preconditions, what));
  tolerated.publications = options_.allow_published;
  return guard_sql(preconditions, tolerated);
}

Attachments Rewriter::current_attachments() const {
  Attachments current = directory_.attachments();
  for (std::size_t i = 0; &migration_[i] != analysis_; ++i) current.apply(statements_[i].text, migration_[i], schema_);
  return current;
}

// A rename or a type change fires no trigger, so its copy should fire none. The other backfills write a column of the
// application.
Triggers Rewriter::backfill_triggers(const Preconditions& preconditions) const {
  using Recipe = Preconditions::Recipe;
  const bool only_copies = preconditions.recipe == Recipe::kRename || preconditions.recipe == Recipe::kConvert;
  if (!only_copies || update_triggers(schema_, preconditions.table).empty()) return Triggers::kFire;
  return options_.allow_triggers ? Triggers::kSkipIfAllowed : Triggers::kSkip;
}

Result<Tolerated> Rewriter::tolerate_triggers(const Preconditions& preconditions, const std::string& what) {
  const std::vector<std::string> triggers = update_triggers(schema_, preconditions.table);
  if (triggers.empty()) return Tolerated{};
  const bool skips = backfill_triggers(preconditions) != Triggers::kFire;
  std::vector<std::string> fired;
  std::vector<std::string> skipped;
  for (const std::string& name : triggers) {
    (skips && !directory_.attachments().fires_in_replica(preconditions.table, name) ? skipped : fired).push_back(name);
  }
  const std::string fires = "updates every row and fires " + trigger_list(fired);
  if (!fired.empty() && !options_.allow_triggers) {
    return refuse("SPLIT_REFUSED",
                  what + ". The backfill " + fires +
                      ", which may overwrite timestamps or emit events. Pass --allow-triggers to accept that",
                  {{"flag", "--allow-triggers"}});
  }
  if (!fired.empty()) notes_.push_back(place_ + ": the backfill " + fires);
  if (!skipped.empty()) {
    notes_.push_back(place_ + ": the backfill skips " + trigger_list(skipped) +
                     " if the migrating role is a superuser or has SET ON PARAMETER session_replication_role. " +
                     (options_.allow_triggers
                          ? "Otherwise it fires triggers for every row"
                          : "Otherwise the migration stops before it adds the copy, unless you pass --allow-triggers"));
  }
  return options_.allow_triggers ? Tolerated{.triggers = triggers}
                                 : Tolerated{.triggers = {}, .skipped_triggers = true};
}

Result<void> Rewriter::check_publications(const Preconditions& preconditions, const std::string& what) {
  if (!layout_change(preconditions)) return {};
  const std::string needs = "column " + preconditions.helper + " to " + describe(preconditions.table);
  if (options_.allow_published) {
    notes_.push_back(place_ + ": add " + needs + " on each subscriber before these migrations run");
    return {};
  }
  const std::string publication = current_attachments().publication_of(preconditions.table);
  if (publication.empty()) return {};
  return refuse("SPLIT_REFUSED",
                what + ". The recipe adds " + needs + ", which is in publication " + publication +
                    ", and a subscriber that lacks the column stops. If you will add it on each subscriber first, pass "
                    "--allow-published",
                {{"flag", "--allow-published"}});
}

std::unexpected<Error> Rewriter::refuse_domain(const std::string& what, const std::string& domain) const {
  return refuse("SPLIT_REFUSED", what + ", which split cannot do safely because domain " + domain +
                                     " has constraints: adding a column of that type rewrites the table. Apply the "
                                     "statement unsplit during a maintenance window");
}

std::string Rewriter::trigger_name(char prefix, const Action& action, const std::string& column,
                                   std::string_view purpose) {
  return sql_name(made_name({prefix + std::string("syzygy"), action.object.name, column, purpose}));
}

std::string Rewriter::constraint_name(const Action& action, const std::string& subject, std::string_view purpose) {
  return made_name({"syzygy", action.object.name, subject, purpose});
}

Bridge Rewriter::bridge_for(const Action& action, const std::string& column, const std::string& helper,
                            std::string type) const {
  Bridge bridge;
  bridge.in_steps_file = options_.writes_steps;
  bridge.table = table_of(action);
  bridge.column = field_name(helper);
  bridge.type = std::move(type);
  bridge.function = name_beside(action, made_name({"syzygy", action.object.name, column, "sync"}));
  bridge.triggers = {{trigger_name('~', action, column, "sync"), "INSERT OR UPDATE", ""}};
  constexpr std::size_t kHashDigits = 12;
  bridge.signal = "syzygy.bridge_" + sha256_hex(apart_key(action.object, column)).substr(0, kHashDigits);
  bridge.constraint = sql_name(constraint_name(action, column, "verify"));
  return bridge;
}

Piece Rewriter::backfill_piece(const Action& action, const std::string& column, const Backfill& backfill) const {
  const bool clash = std::ranges::any_of(kBackfillVariables, [&](std::string_view name) {
    return action.part == name || new_name_of(action) == name || schema_.column(action.object, name) != nullptr ||
           initial_.column(action.object, name) != nullptr;
  });
  Piece made = outside(pre(1, backfill_sql(backfill, clash)));
  made.purpose = column_purpose("backfill", "backfill {}", action.object, column);
  return made;
}

Rewriter::Pieces Rewriter::bridge_pieces(const Action& action, const Preconditions& preconditions,
                                         const std::string& guard, const Bridge& bridge, const Validation& verification,
                                         std::string finish, Stage end) const {
  const std::string& subject = action.is<op::Rename>() ? new_name_of(action) : preconditions.column;
  // Unless the author has accepted some of the table's triggers, the guard makes sure that the backfill fires none.
  const bool may_fire_triggers = options_.allow_triggers && !update_triggers(schema_, action.object).empty();
  const Backfill fill{.table = bridge.table,
                      .set = bridge.backfill,
                      .where = "NOT (" + bridge.condition + ")" + (may_fire_triggers ? "" : " AND " + bridge.bypass()),
                      .triggers = backfill_triggers(preconditions)};
  Piece backfill = backfill_piece(action, subject, fill);
  backfill.text.insert(
      0, as_comment("This can be rerun. If it fails, the application can still write.\n" + bridge.advice_to_abandon()));
  // The down migration restores the verified bridge after the author's statements have restored the column.
  const std::string restore =
      bridge.install() + ";\n" + fill_at_once_sql(fill) + ";\n" + verification.add() + ";\n" + verification.validate();
  Pieces pieces{pre(0, guarded_block(guard, bridge.install()), bridge.remove()), std::move(backfill),
                outside(piece(end, 2, validation_sql(verification), verification.drop())),
                principal(piece(end, 3, std::move(finish), restore))};
  pieces.front().purpose = column_purpose("copy", "start copying {}", action.object, preconditions.column);
  pieces[2].purpose = column_purpose("verify", "verify every value in {}", action.object, subject);
  pieces.back().down_last = pieces.back().ends_bridge = true;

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
  for (Piece& piece : pieces) piece.acts_as = analysis_of(helper);
  return pieces;
}

}  // namespace syzygy::migration
