#include "migration/plan/backfills.h"

#include <algorithm>
#include <utility>

#include "base/name.h"
#include "migration/source/formats.h"

namespace syzygy {
namespace {

// What a later migration does to one backfill. Schemas are ignored, because the search path is not known.
class BackfillUse {
 public:
  BackfillUse(const BatchedStatement& backfill, const std::vector<std::string>& key) : backfill_(backfill), key_(key) {}

  // Why the action would break the backfill, or fail on the rows that it has not reached. Empty if it would not.
  [[nodiscard]] std::string by_schema_change(const Action& action) const {
    switch (action.kind) {
      case ActionKind::kDropColumn:
        return by_column_change(action);
      case ActionKind::kAlterColumnType:
        return key_.empty() || is_key(action.part) ? by_column_change(action) : "";
      case ActionKind::kRename:
        if (action.detail == ActionDetail::kConstraint) return "";
        return action.part.empty() || action.object.kind != ObjectKind::kTable ? by_object_change(action)
                                                                               : by_column_change(action);
      case ActionKind::kDrop:
      case ActionKind::kSetSchema:
      case ActionKind::kTruncate:
      case ActionKind::kAttachPartition:
      case ActionKind::kDetachPartition:
        return by_object_change(action);
      case ActionKind::kSetNotNull:
        return by_constraint(action.object, {action.part});
      case ActionKind::kAddConstraint:
      case ActionKind::kValidateConstraint:
        if (is_target(action.other) && !is_target(action.object)) return by_constraint(action.other, {});
        return by_constraint(action.object, action.columns);
      case ActionKind::kCreate:
        if (action.constraint != ConstraintKind::kUnique) return "";
        return by_constraint(action.on, action.check.empty() ? action.columns : std::vector<std::string>());
      default:
        return "";
    }
  }

  // Why the result may depend on whether the backfill runs before or after the statement. The author can overrule
  // this, for example to repair what makes the backfill fail.
  [[nodiscard]] std::string by_order(Dialect dialect, std::string_view statement, const Action& action) const {
    const auto uses_table = [&] { return "it uses table " + legible(backfill_.table.name); };
    if (action.detail == ActionDetail::kReadInBody) return by_body(action);
    if (action.kind == ActionKind::kReplace) return by_object_change(action);
    if (action.kind == ActionKind::kAlterColumnType) {
      const std::string why = by_column_change(action);
      return why.empty() ? by_conversion(dialect, statement, action) : why;
    }
    if (action.kind == ActionKind::kOpaque || action.kind == ActionKind::kUnknown) {
      return lower_case(statement).contains(lower_case(backfill_.table.name)) ? uses_table() : "";
    }
    const bool triggers = action.kind == ActionKind::kCreate && action.object.kind == ObjectKind::kTrigger;
    if ((triggers || action.kind == ActionKind::kRestrict) && (is_target(action.on) || is_target(action.object))) {
      return uses_table();
    }
    const bool changes =
        action.kind == ActionKind::kInsert || action.kind == ActionKind::kUpdate || action.kind == ActionKind::kDelete;
    if (!changes && action.kind != ActionKind::kSelect && action.detail != ActionDetail::kAsQuery) return "";
    if (changes && names(action.object)) {
      const auto used = [&](const std::string& column) { return uses_column(column); };
      const bool adds_or_removes =
          action.kind == ActionKind::kInsert || (action.kind == ActionKind::kDelete && !is_target(action.object));
      const bool may_set_key = key_.empty() && action.kind == ActionKind::kUpdate && is_target(action.object);
      if (adds_or_removes || may_set_key ||
          std::ranges::any_of(columns_set_by(dialect, statement, action.object.name), used)) {
        return "it changes rows of " + legible(action.object.name);
      }
    }
    const SqlReferences theirs = references_of(dialect, statement);
    const auto target = [&](const ObjectName& relation) { return is_target(relation); };
    if (!is_target(action.object) && std::ranges::none_of(theirs.read, target)) return "";
    const auto read = [&](const std::string& column) { return theirs.words.contains(column); };
    // On PostgreSQL, a name can also stand for a whole row.
    const bool stores = changes || action.detail == ActionDetail::kAsQuery;
    const bool all_columns =
        theirs.all_columns || (stores && dialect == Dialect::kPostgres && !columns_named_by(statement));
    return backfill_.deletes || all_columns || std::ranges::any_of(backfill_.assigned, read) ? uses_table() : "";
  }

 private:
  // USING may read any column of the table.
  [[nodiscard]] std::string by_conversion(Dialect dialect, std::string_view statement, const Action& action) const {
    if (!action.converts || !is_target(action.object)) return "";
    const SqlReferences theirs = references_of(dialect, statement);
    for (const std::string& column : backfill_.assigned) {
      if (theirs.words.contains(column)) return "it reads column " + legible(column);
    }
    return "";
  }

  // Which columns a view or routine uses is not known. See bodies.h.
  [[nodiscard]] std::string by_body(const Action& action) const {
    if (action.object.kind == ObjectKind::kView || action.object.kind == ObjectKind::kFunction) {
      return "it uses " + legible(describe(action.object)) + ", which may read " + legible(backfill_.table.name);
    }
    const bool used = action.kind == ActionKind::kSelect ? is_target(action.object) : names(action.object);
    return used ? "it uses table " + legible(action.object.name) + " through a view, function or block" : "";
  }

  [[nodiscard]] bool is_target(const ObjectName& object) const { return object.name == backfill_.table.name; }
  // Whether the backfill refers to it as a relation.
  [[nodiscard]] bool names(const ObjectName& object) const {
    const auto& read = backfill_.references.read;
    return is_target(object) || std::ranges::find(read, object.name, &ObjectName::name) != read.end();
  }
  [[nodiscard]] bool uses_column(const std::string& column) const {
    const SqlReferences& references = backfill_.references;
    return references.words.contains(column) || references.all_columns || is_key(column);
  }
  [[nodiscard]] bool is_key(const std::string& column) const { return std::ranges::find(key_, column) != key_.end(); }

  [[nodiscard]] std::string by_object_change(const Action& action) const {
    const ObjectName& object = action.object;
    const SqlReferences& references = backfill_.references;
    const bool is_type = object.kind == ObjectKind::kType || object.kind == ObjectKind::kDomain;
    const bool used = names(object) || references.functions.contains(object.name) ||
                      (is_type && references.words.contains(object.name)) || object.kind == ObjectKind::kSchema ||
                      object.kind == ObjectKind::kExtension;
    return used ? "it drops or changes " + legible(describe(object)) : "";
  }

  [[nodiscard]] std::string by_column_change(const Action& action) const {
    const bool may_be_key = key_.empty() && is_target(action.object);
    const bool used = names(action.object) && uses_column(action.part);
    return used || may_be_key ? "it drops or changes column " + legible(action.part) : "";
  }

  // Without columns, or with an expression among them, the constraint may concern any column.
  [[nodiscard]] std::string by_constraint(const ObjectName& table, const std::vector<std::string>& columns) const {
    const auto written = [&](const std::string& column) {
      return column.empty() || backfill_.assigned.contains(column);
    };
    const bool affected = backfill_.deletes || columns.empty() || std::ranges::any_of(columns, written);
    return is_target(table) && affected ? "it adds or validates a constraint on " + legible(table.name) : "";
  }

  const BatchedStatement& backfill_;
  const std::vector<std::string>& key_;
};

}  // namespace

BackfillStart where_to_start(Dialect dialect, const IncompleteBackfill& earlier, const Step& step,
                             std::string_view statement) {
  if (earlier.step.direction != step.direction) return BackfillStart::kFromStart;
  if (same_tokens(dialect, earlier.statement, statement)) {
    return earlier.started || earlier.cancelled ? BackfillStart::kAtCursor : BackfillStart::kFromStart;
  }
  if (!earlier.started || earlier.cancelled) return BackfillStart::kFromStart;
  return earlier.edit_accepted && !statement.empty() ? BackfillStart::kAtCursor : BackfillStart::kRefused;
}

std::string edited_backfill_text(const StepId& id, const CommandFlags& flags) {
  return "backfill " + id.value +
         " has already changed some rows, and its statement or marker was edited since. Restore the file, or choose "
         "what the new statement applies to and rerun this command. For the remaining rows only: " +
         suggest(suggested::kBackfillResume, flags, {id.value, "--edited"}) + "\nFor all rows, including those: " +
         suggest(suggested::kBackfillCancel, flags, {id.value, "--reason", "..."});
}

Error cannot_revert_backfill(const StepId& id, const CommandFlags& flags) {
  return failure(ErrorCode::kFailedPrecondition, "BACKFILL_INCOMPLETE",
                 "backfill " + id.value +
                     " is incomplete, so its down migration does not fit the table. Let it finish, and then revert it. "
                     "To revert without undoing the rows that it has changed, first run: " +
                     suggest(suggested::kBackfillCancel, flags, {id.value, "--reason", "..."}),
                 {{"id", id.value}})
      .error();
}

void BackfillDependents::add(Dialect dialect, const StepId& id, std::string_view statement,
                             std::vector<std::string> key) {
  if (auto batched = read_batched(dialect, statement)) backfills_.push_back({id, std::move(*batched), std::move(key)});
}

std::optional<BackfillDependents::Dependency> BackfillDependents::find(Dialect dialect, const Migration& migration,
                                                                       std::span<const Statement> statements,
                                                                       std::span<const Analysis> analyses) const {
  for (const Entry& backfill : backfills_) {
    if (same_id(backfill.id, migration.id)) continue;
    const auto is_it = [&](const StepId& id) { return same_id(id, backfill.id); };
    if (migration.depends && std::ranges::any_of(*migration.depends, is_it)) {
      return Dependency{backfill.id, "declared by -- syzygy:depends"};
    }
    const BackfillUse use(backfill.statement, backfill.key);
    for (std::size_t i = 0; i < analyses.size(); ++i) {
      for (const Action& action : analyses[i].actions) {
        std::string why = use.by_schema_change(action);
        if (why.empty() && !migration.depends) why = use.by_order(dialect, statements[i].text, action);
        if (!why.empty()) return Dependency{backfill.id, std::move(why)};
      }
    }
  }
  return std::nullopt;
}

}  // namespace syzygy
