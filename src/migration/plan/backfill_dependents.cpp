#include "migration/plan/backfill_dependents.h"

#include <algorithm>
#include <utility>

#include "base/name.h"
#include "migration/sql/batched_statement.h"
#include "migration/sql/references.h"
#include "migration/sql/tokens.h"

namespace syzygy::migration {
namespace {

// Whether the action evaluates expressions now, rather than only defining them.
bool runs_code(const Action& action) {
  const ActionKind kind = action.kind;
  return kind == ActionKind::kInsert || kind == ActionKind::kUpdate || kind == ActionKind::kDelete ||
         kind == ActionKind::kTruncate || kind == ActionKind::kSelect || kind == ActionKind::kOpaque ||
         action.detail == ActionDetail::kRefresh || action.converts ||
         (kind == ActionKind::kAddColumn && action.default_kind == DefaultKind::kFunction);
}

// SQLite's analysis does not mark CREATE TABLE ... AS, the only form of that statement that reads a relation.
bool copies_rows(Dialect dialect, std::string_view statement, const Action& action) {
  if (action.detail == ActionDetail::kAsQuery) return true;
  if (action.kind != ActionKind::kCreate || action.object.kind != ObjectKind::kTable) return false;
  return dialect == Dialect::kSqlite && !references_of(dialect, statement).read.empty();
}

bool belongs_to_table(const ObjectName& object) {
  return object.kind == ObjectKind::kTrigger || object.kind == ObjectKind::kRule || object.kind == ObjectKind::kPolicy;
}

}  // namespace

// Why a statement cannot run before one backfill. Each function returns "" if it finds no reason.
class BackfillDependents::Conflicts {
 public:
  // `assume_worst`: the backfill may use anything, because a part of its code is unknown.
  Conflicts(const Entry& backfill, const Definitions& definitions, bool assume_worst)
      : backfill_(backfill), ours_(backfill.reach), definitions_(definitions), assume_worst_(assume_worst) {}

  // The statement would break the backfill, or fail on the rows that it has not reached.
  [[nodiscard]] std::string by_schema_change(const Analysis& analysis) const {
    for (const Action& action : analysis.actions) {
      if (std::string why = by_schema_change(action); !why.empty()) return why;
    }
    return "";
  }

  // The result may depend on which of the two runs first. The author can overrule this, for example to repair what
  // makes the backfill fail.
  [[nodiscard]] std::string by_order(std::string_view statement, const Analysis& analysis) const {
    for (const Action& action : analysis.actions) {
      if (std::string why = by_definition(statement, action); !why.empty()) return why;
    }
    const auto runs = [&](const Action& action) {
      return runs_code(action) || copies_rows(definitions_.dialect(), statement, action);
    };
    if (std::ranges::none_of(analysis.actions, runs)) return "";
    const Reach theirs = reach_of(statement, definitions_);
    const auto is_opaque = [](const Action& action) { return action.kind == ActionKind::kOpaque; };
    if (theirs.runs_ddl || std::ranges::any_of(analysis.actions, is_opaque)) {
      if (std::string why = by_mention(theirs); !why.empty()) return why;
    }
    return by_rows(theirs);
  }

 private:
  [[nodiscard]] std::string by_schema_change(const Action& action) const {
    switch (action.kind) {
      case ActionKind::kDropColumn:
        return by_column_change(action);
      case ActionKind::kAlterColumnType:
        return backfill_.key.empty() || std::ranges::count(backfill_.key, action.part) > 0 ? by_column_change(action)
                                                                                           : "";
      case ActionKind::kRename:
        if (action.detail == ActionDetail::kConstraint || action.object.kind == ObjectKind::kIndex) return "";
        if (!action.part.empty() && action.object.kind == ObjectKind::kTable) return by_column_change(action);
        [[fallthrough]];
      case ActionKind::kDrop:
      case ActionKind::kSetSchema:
      case ActionKind::kTruncate:
      case ActionKind::kAttachPartition:
      case ActionKind::kDetachPartition:
        if (belongs_to_table(action.object) || action.object.kind == ObjectKind::kIndex) return "";
        return by_object_change(action.object);
      case ActionKind::kSetNotNull:
        return by_constraint(action.object, {action.part});
      case ActionKind::kAddConstraint:
      case ActionKind::kValidateConstraint:
        if (changes(action.other) && !changes(action.object)) return by_constraint(action.other, {});
        return by_constraint(action.object, action.columns);
      case ActionKind::kCreate:
        if (action.constraint != ConstraintKind::kUnique) return "";
        return by_constraint(action.on, action.check.empty() ? action.columns : std::vector<std::string>());
      default:
        return "";
    }
  }

  // Every kind is listed, so that a new one must be judged.
  [[nodiscard]] std::string by_definition(std::string_view statement, const Action& action) const {
    const ObjectName& object = action.object;
    switch (action.kind) {
      case ActionKind::kCreate:
      case ActionKind::kReplace:
        return by_creation(statement, action);
      case ActionKind::kDrop:
      case ActionKind::kRename:
        if (object.kind == ObjectKind::kOther) return "it drops or renames an object whose users are not known";
        if (!action.on.name.empty() && !uses(action.on)) return "";
        return belongs_to_table(object) || object.kind == ObjectKind::kIndex ? by_object_change(object) : "";
      case ActionKind::kAddColumn:
        // The new name may capture a reference to another table's column.
        if (uses(object) && (ours_.all_columns || ours_.columns.contains(action.part))) return uses_text(object.name);
        return by_new_constraints(statement, action);
      case ActionKind::kAlterColumnType:
        return object.kind == ObjectKind::kTable ? by_column_change(action) : by_object_change(object);
      case ActionKind::kSetDefault:
      case ActionKind::kDropDefault:
        if (object.kind == ObjectKind::kDomain) return by_object_change(object);
        if (ours_.uses_defaults || assume_worst_) return changes(object) ? uses_text(object.name) : "";
        return action.detail == ActionDetail::kSetExpression ? by_column_change(action) : "";
      case ActionKind::kDropColumn:
      case ActionKind::kSetNotNull:
      case ActionKind::kAddConstraint:
      case ActionKind::kValidateConstraint:
        return object.kind == ObjectKind::kTable ? "" : by_object_change(object);
      case ActionKind::kAttachPartition:
      case ActionKind::kDetachPartition:
        return by_object_change(action.other);
      case ActionKind::kDropConstraint:
      case ActionKind::kRestrict:
        return uses(object) ? uses_text(object.name) : uses(action.on) ? uses_text(action.on.name) : "";
      case ActionKind::kAlterOther:
        return by_other_change(statement, action);
      case ActionKind::kOpaque:
      case ActionKind::kUnknown:
        return by_unknown_effect(action);
      case ActionKind::kInsert:
      case ActionKind::kUpdate:
      case ActionKind::kDelete:
      case ActionKind::kTruncate:
      case ActionKind::kSelect:
        if (action.detail != ActionDetail::kMovesSequence) return assume_worst_ ? "it reads or changes rows" : "";
        return by_shared_object(statement);
      case ActionKind::kSetSchema:
      case ActionKind::kDropNotNull:
      case ActionKind::kAddEnumValue:
      case ActionKind::kGrant:
      case ActionKind::kReindex:
      case ActionKind::kMaintenance:
      case ActionKind::kSession:
      case ActionKind::kBegin:
      case ActionKind::kCommit:
      case ActionKind::kRollback:
      case ActionKind::kSavepoint:
        break;
    }
    return "";
  }

  [[nodiscard]] std::string by_creation(std::string_view statement, const Action& action) const {
    const ObjectName& object = action.object;
    if (belongs_to_table(object)) return changes(action.on) ? uses_text(action.on.name) : "";
    if (action.kind == ActionKind::kReplace) return by_object_change(object);
    if (action.detail == ActionDetail::kInherits && uses(action.other)) return uses_text(action.other.name);
    if (assume_worst_ && copies_rows(definitions_.dialect(), statement, action)) return "it reads rows";
    // An overload, or the same name earlier in the search path, can take the place of what the backfill uses.
    const bool competes = object.kind == ObjectKind::kFunction
                              ? ours_.routines.contains(object.name)
                              : !action.if_exists && ours_.relations.contains(object.name);
    if (competes) return "it creates another " + legible(describe(object));
    if (TokenList(definitions_.dialect(), statement).is_any(1, {"CAST", "OPERATOR"})) {
      return "it creates a cast or operator";
    }
    return object.kind == ObjectKind::kTable ? by_new_constraints(statement, action) : "";
  }

  // Those that come with a new table or column. The backfill could violate them, or cascade through them.
  [[nodiscard]] std::string by_new_constraints(std::string_view statement, const Action& action) const {
    const auto names_assigned = [&] {
      return intersects(ours_.assigned, references_of(definitions_.dialect(), statement).words);
    };
    for (const Action& part : action.parts) {
      const ObjectName& table = part.constraint == ConstraintKind::kForeignKey ? part.other : action.object;
      const auto change = ours_.changed.find(table.name);
      if (part.kind == ActionKind::kAddConstraint && change != ours_.changed.end() &&
          ((change->second.deletes && &table == &part.other) || names_assigned())) {
        return constraint_text(table);
      }
      if (std::string why = by_new_constraints(statement, part); !why.empty()) return why;
    }
    return "";
  }

  // The analysis does not name the object of ALTER SEQUENCE, ALTER EXTENSION and the like.
  [[nodiscard]] std::string by_other_change(std::string_view statement, const Action& action) const {
    if (action.object.kind == ObjectKind::kFunction) return by_object_change(action.object);
    const TokenList tokens(definitions_.dialect(), statement);
    if (action.object.kind != ObjectKind::kNone || tokens[0].is("COMMENT")) return "";
    return tokens[1].is("EXTENSION") ? "it changes an extension" : by_shared_object(statement);
  }

  [[nodiscard]] std::string by_shared_object(std::string_view statement) const {
    Reach theirs = reach_of(statement, Definitions(definitions_.dialect()));
    theirs.objects.merge(theirs.columns);
    const auto shared = std::ranges::find_if(theirs.objects, [&](const std::string& name) {
      return ours_.objects.contains(name) || ours_.relations.contains(name);
    });
    return shared == theirs.objects.end() ? "" : "it changes " + legible(*shared);
  }

  [[nodiscard]] std::string by_unknown_effect(const Action& action) const {
    const ActionDetail detail = action.detail;
    if (detail == ActionDetail::kTogglesTriggers || detail == ActionDetail::kAddsRule ||
        detail == ActionDetail::kAltersPolicy) {
      const ObjectName& table = action.on.name.empty() ? action.object : action.on;
      return uses(table) ? uses_text(table.name) : "";
    }
    const bool followed = detail == ActionDetail::kCallsFunction || detail == ActionDetail::kCallsProcedure;
    return followed && !assume_worst_ ? "" : "its effects are unknown";
  }

  // Code that changes the schema, or that cannot be read, may do anything to what it names.
  [[nodiscard]] std::string by_mention(const Reach& theirs) const {
    const auto named = std::ranges::find_if(ours_.relations, [&](const std::string& name) {
      return theirs.objects.contains(name) || theirs.columns.contains(name) ||
             (theirs.runs_ddl && theirs.relations.contains(name));
    });
    return named == ours_.relations.end() ? "" : uses_text(*named);
  }

  [[nodiscard]] std::string by_rows(const Reach& theirs) const {
    if (!theirs.unknown.empty()) return "it runs " + theirs.unknown + ", whose effects are unknown";
    for (auto [table, how] : theirs.changed) {
      const bool is_target = table == backfill_.table;
      // A row that is gone needs no change, unless that change has effects elsewhere.
      if (is_target && ours_.changed.size() == 1) how.deletes = false;
      const bool may_set_key = is_target && how.updates && backfill_.key.empty();
      if (may_set_key || is_visible(table, how, theirs, ours_)) return "it changes rows of " + legible(table);
    }
    for (const auto& [table, how] : ours_.changed) {
      if (is_visible(table, how, ours_, theirs)) return uses_text(table);
    }
    return "";
  }

  static bool is_visible(const std::string& table, RowChanges how, const Reach& writer, const Reach& reader) {
    const bool reads_column = reader.all_columns || intersects(writer.assigned, reader.columns);
    return reader.relations.contains(table) && (how.inserts || how.deletes || (how.updates && reads_column));
  }

  [[nodiscard]] bool uses(const ObjectName& object) const {
    const std::string& name = object.name;
    if (name.empty()) return false;
    if (assume_worst_ || object.kind == ObjectKind::kSchema || object.kind == ObjectKind::kExtension) return true;
    if (object.kind == ObjectKind::kFunction) return ours_.routines.contains(name);
    if (object.kind == ObjectKind::kTable) return ours_.relations.contains(name);
    const bool is_type = object.kind == ObjectKind::kType || object.kind == ObjectKind::kDomain;
    return ours_.relations.contains(name) || ours_.objects.contains(name) || (is_type && ours_.columns.contains(name));
  }
  [[nodiscard]] bool changes(const ObjectName& table) const {
    return !table.name.empty() && (assume_worst_ || ours_.changed.contains(table.name));
  }

  [[nodiscard]] std::string by_object_change(const ObjectName& object) const {
    return uses(object) ? "it drops or changes " + legible(describe(object)) : "";
  }

  [[nodiscard]] std::string by_column_change(const Action& action) const {
    const bool may_be_key = backfill_.key.empty() && action.object.name == backfill_.table;
    const bool used =
        uses(action.object) && (assume_worst_ || ours_.all_columns || ours_.columns.contains(action.part));
    return used || may_be_key ? "it drops or changes column " + legible(action.part) : "";
  }

  // Without columns, or with an expression among them, the constraint may concern any column.
  [[nodiscard]] std::string by_constraint(const ObjectName& table, const std::vector<std::string>& columns) const {
    if (!changes(table)) return "";
    if (assume_worst_) return constraint_text(table);
    const RowChanges how = ours_.changed.at(table.name);
    const auto written = [&](const std::string& column) { return column.empty() || ours_.assigned.contains(column); };
    const bool affected = how.inserts || how.deletes || columns.empty() || std::ranges::any_of(columns, written);
    return affected ? constraint_text(table) : "";
  }

  static std::string uses_text(const std::string& table) { return "it uses table " + legible(table); }
  static std::string constraint_text(const ObjectName& table) {
    return "it adds or validates a constraint on " + legible(table.name);
  }

  const Entry& backfill_;
  const Reach& ours_;
  const Definitions& definitions_;
  bool assume_worst_;
};

void BackfillDependents::add(const StepId& id, std::string_view statement, const std::vector<std::string>& key,
                             const Definitions& definitions) {
  const auto batched = read_batched(definitions.dialect(), statement);
  if (!batched) return;
  Reach reach = reach_of(statement, definitions);
  reach.columns.insert(key.begin(), key.end());
  backfills_.push_back({id, batched->table.name, key, std::move(reach)});
}

std::optional<BackfillDependents::Dependency> BackfillDependents::find(const Migration& migration,
                                                                       std::span<const Statement> statements,
                                                                       std::span<const Analysis> analyses,
                                                                       const Definitions& definitions) const {
  for (const Entry& backfill : backfills_) {
    if (same_id(backfill.id, migration.id)) continue;
    const auto is_it = [&](const StepId& id) { return same_id(id, backfill.id); };
    if (migration.depends && std::ranges::any_of(*migration.depends, is_it)) {
      return Dependency{backfill.id, "declared by -- syzygy:depends"};
    }
    const auto first_reason = [&](const Conflicts& conflicts) {
      std::string why;
      for (std::size_t i = 0; i < analyses.size() && why.empty(); ++i) {
        why = conflicts.by_schema_change(analyses[i]);
        if (why.empty() && !migration.depends) why = conflicts.by_order(statements[i].text, analyses[i]);
      }
      return why;
    };
    if (std::string why = first_reason({backfill, definitions, false}); !why.empty()) {
      return Dependency{backfill.id, std::move(why)};
    }
    if (backfill.reach.unknown.empty() || migration.depends) continue;
    if (const std::string why = first_reason({backfill, definitions, true}); !why.empty()) {
      return Dependency{backfill.id,
                        why + ", and the backfill runs " + backfill.reach.unknown + ", whose effects are unknown"};
    }
  }
  return std::nullopt;
}

}  // namespace syzygy::migration
