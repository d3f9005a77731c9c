#include "migration/plan/backfill_dependents.h"

#include <algorithm>
#include <utility>

#include "base/name.h"
#include "migration/effects/effects.h"
#include "migration/sql/editing/batched_statement.h"
#include "migration/sql/graph/code.h"
#include "migration/sql/visit.h"

namespace syzygy::migration {
namespace {

// Whether the action evaluates expressions now, rather than only defining them.
bool runs_code(const Action& action) {
  if (const auto* const change = action.as<op::AlterColumnType>()) return change->converts;
  if (const auto* const column = action.as<op::AddColumn>()) return column->default_kind == DefaultKind::kFunction;
  // This list is in the plan hash of 0.8.0, so it cannot follow may_read_rows() and may_change_rows().
  return action.is<op::Write, op::Truncate, op::Select, op::Opaque, op::Refresh>();
}

// SQLite's analysis does not mark CREATE TABLE ... AS, the only form of that statement that reads a relation.
bool copies_rows(Dialect dialect, std::string_view statement, const Action& action) {
  if (action.is<op::AsQuery, op::SelectInto>()) return true;
  if (!action.is<op::CreateTable>()) return false;
  return dialect == Dialect::kSqlite && !references_of(dialect, statement).read.empty();
}

}  // namespace

// Why a statement cannot run before one backfill. Each function returns "" if it finds no reason.
class BackfillDependents::Conflicts {
 public:
  // `assume_worst`: the backfill may use anything, because a part of its code is unknown.
  Conflicts(const Entry& backfill, const DependencyGraph& definitions, bool assume_worst)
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
      return runs_code(action) || copies_rows(dialect_, statement, action);
    };
    if (std::ranges::none_of(analysis.actions, runs)) return "";
    const Reach theirs = reach_of(statement, definitions_);
    const auto is_opaque = [](const Action& action) { return action.is<op::Opaque>(); };
    if (theirs.runs_ddl || std::ranges::any_of(analysis.actions, is_opaque)) {
      if (std::string why = by_mention(theirs); !why.empty()) return why;
    }
    return by_rows(theirs);
  }

 private:
  // What an unknown action may do besides is left to by_order().
  [[nodiscard]] std::string by_schema_change(const Action& action) const {
    const ObjectName& object = action.object;
    if (belongs_to_table(object.kind) || (object.kind == ObjectKind::kIndex && !action.is<op::CreateIndex>()))
      return "";
    const Effects its = at_least(effects(action, dialect_));
    if (!its.removes.empty()) {
      const bool of_column =
          !its.removes.front().column.empty() && (object.kind == ObjectKind::kTable || action.is<op::DropColumn>());
      return of_column ? by_column_change(action) : by_object_change(object);
    }
    if (action.is<op::DropOwned, op::RenameEnumValue, op::Truncate, op::Attach, op::Detach>())
      return by_object_change(object);
    if (action.is<op::AlterColumnType>()) {
      return backfill_.key.empty() || std::ranges::count(backfill_.key, action.part) > 0 ? by_column_change(action)
                                                                                         : "";
    }
    return by_restriction(action);
  }

  [[nodiscard]] std::string by_restriction(const Action& action) const {
    if (action.is<op::SetNotNull>()) return by_constraint(action.object, {&action.part, 1});
    if (action.is<op::AddConstraint, op::ValidateConstraint>()) {
      if (changes(action.other) && !changes(action.object)) return by_constraint(action.other, {});
      return by_constraint(action.object, columns_of(action));
    }
    const auto* const index = action.as<op::CreateIndex>();
    if (index == nullptr || index->kind != ConstraintKind::kUnique) return "";
    return by_constraint(action.on, index->check.empty() ? columns_of(action) : std::span<const std::string>());
  }

  [[nodiscard]] std::string by_definition(std::string_view statement, const Action& action) const {
    const ObjectName& object = action.object;
    const bool of_table = object.kind == ObjectKind::kTable;
    return match(
        action, [&](const op::Create&) { return by_creation(statement, action); },
        [&](const InFamily<op::Drop, op::Rename> auto&) { return by_removal(action); },
        [&](const op::AddColumn&) {
          // The new name may capture a reference to another table's column.
          if (uses(object) && (ours_.all_columns || ours_.columns.contains(action.part))) return uses_text(object.name);
          return by_new_constraints(statement, action);
        },
        [&](const op::AlterColumnType&) { return of_table ? by_column_change(action) : by_object_change(object); },
        [&](const InFamily<op::SetDefault, op::DropDefault> auto&) { return by_default_change(action); },
        [&](const InFamily<op::DropColumn, op::SetNotNull, op::AddConstraint, op::ValidateConstraint> auto&) {
          return of_table ? "" : by_object_change(object);
        },
        [&](const InFamily<op::Attach, op::Detach> auto&) { return by_object_change(action.other); },
        [&](const InFamily<op::DropConstraint, op::Restrict> auto&) {
          return uses(object) ? uses_text(object.name) : uses(action.on) ? uses_text(action.on.name) : "";
        },
        [&](const op::Adjust&) { return by_other_change(statement, action); },
        [&](const InFamily<op::Opaque, op::Unknown> auto&) { return by_unknown_effect(action); },
        [&](const InFamily<op::Write, op::Truncate, op::Select> auto&) -> std::string {
          const auto* const select = action.as<op::Select>();
          if (select != nullptr && select->moves_sequence) return by_shared_object(statement);
          return assume_worst_ ? "it reads or changes rows" : "";
        },
        [](const InFamily<op::SetSchema, op::DropNotNull, op::AddEnumValue, op::Permit, op::Reindex, op::Maintenance,
                          op::Session, op::Begin, op::Commit, op::Rollback, op::Savepoint> auto&) {
          return std::string();
        });
  }

  [[nodiscard]] std::string by_removal(const Action& action) const {
    const ObjectName& object = action.object;
    if (object.kind == ObjectKind::kOther) return "it drops or renames an object whose users are not known";
    if (!action.on.name.empty() && !uses(action.on)) return "";
    return belongs_to_table(object.kind) || object.kind == ObjectKind::kIndex ? by_object_change(object) : "";
  }

  [[nodiscard]] std::string by_default_change(const Action& action) const {
    const ObjectName& object = action.object;
    if (object.kind == ObjectKind::kDomain) return by_object_change(object);
    if (ours_.uses_defaults || assume_worst_) return changes(object) ? uses_text(object.name) : "";
    return action.is<op::SetExpression>() ? by_column_change(action) : "";
  }

  [[nodiscard]] std::string by_creation(std::string_view statement, const Action& action) const {
    const ObjectName& object = action.object;
    if (belongs_to_table(object.kind)) return changes(action.on) ? uses_text(action.on.name) : "";
    if (replaces(action)) return by_object_change(object);
    if (action.is<op::CreateChildTable>() && uses(action.other)) return uses_text(action.other.name);
    if (assume_worst_ && copies_rows(dialect_, statement, action)) return "it reads rows";
    // An overload, or the same name earlier in the search path, can take the place of what the backfill uses.
    const bool competes = object.kind == ObjectKind::kFunction
                              ? ours_.routines.contains(object.name)
                              : !action.if_exists && ours_.relations.contains(object.name);
    if (competes) return "it creates another " + escape_controls(describe(object));
    if (begins_with(dialect_, statement, {"CREATE", "CAST"}) ||
        begins_with(dialect_, statement, {"CREATE", "OPERATOR"})) {
      return "it creates a cast or operator";
    }
    return object.kind == ObjectKind::kTable ? by_new_constraints(statement, action) : "";
  }

  // Those that come with a new table or column. The backfill could violate them, or cascade through them.
  [[nodiscard]] std::string by_new_constraints(std::string_view statement, const Action& action) const {
    const auto names_assigned = [&] { return intersects(ours_.assigned, references_of(dialect_, statement).words); };
    for (const Action& part : parts_of(action)) {
      const ObjectName& table = constraint_kind(part) == ConstraintKind::kForeignKey ? part.other : action.object;
      const auto change = ours_.changed.find(table.name);
      if (part.is<op::AddConstraint>() && change != ours_.changed.end() &&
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
    if (action.object.kind != ObjectKind::kNone || begins_with(dialect_, statement, {"COMMENT"})) return "";
    return begins_with(dialect_, statement, {"ALTER", "EXTENSION"}) ? "it changes an extension"
                                                                    : by_shared_object(statement);
  }

  [[nodiscard]] std::string by_shared_object(std::string_view statement) const {
    Reach theirs = reach_of(statement, DependencyGraph(dialect_));
    theirs.objects.merge(theirs.columns);
    const auto shared = std::ranges::find_if(theirs.objects, [&](const std::string& name) {
      return ours_.objects.contains(name) || ours_.relations.contains(name);
    });
    return shared == theirs.objects.end() ? "" : "it changes " + escape_controls(*shared);
  }

  [[nodiscard]] std::string by_unknown_effect(const Action& action) const {
    if (action.is<op::ToggleTriggers, op::CreateRule, op::AlterPolicy>()) {
      const ObjectName& table = action.table();
      return uses(table) ? uses_text(table.name) : "";
    }
    return action.is<op::Call>() && !assume_worst_ ? "" : "its effects are unknown";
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
      if (may_set_key || is_visible(table, how, theirs, ours_)) return "it changes rows of " + escape_controls(table);
    }
    for (const auto& [table, how] : ours_.changed) {
      if (is_visible(table, how, ours_, theirs)) return uses_text(table);
    }
    return "";
  }

  static bool is_visible(const std::string& table, graph::RowChanges how, const Reach& writer, const Reach& reader) {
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
    return uses(object) ? "it drops or changes " + escape_controls(describe(object)) : "";
  }

  [[nodiscard]] std::string by_column_change(const Action& action) const {
    const bool may_be_key = backfill_.key.empty() && action.object.name == backfill_.table;
    const bool used =
        uses(action.object) && (assume_worst_ || ours_.all_columns || ours_.columns.contains(action.part));
    return used || may_be_key ? "it drops or changes column " + escape_controls(action.part) : "";
  }

  // Without columns, or with an expression among them, the constraint may concern any column.
  [[nodiscard]] std::string by_constraint(const ObjectName& table, std::span<const std::string> columns) const {
    if (!changes(table)) return "";
    if (assume_worst_) return constraint_text(table);
    const graph::RowChanges how = ours_.changed.at(table.name);
    const auto written = [&](const std::string& column) { return column.empty() || ours_.assigned.contains(column); };
    const bool affected = how.inserts || how.deletes || columns.empty() || std::ranges::any_of(columns, written);
    return affected ? constraint_text(table) : "";
  }

  static std::string uses_text(const std::string& table) { return "it uses table " + escape_controls(table); }
  static std::string constraint_text(const ObjectName& table) {
    return "it adds or validates a constraint on " + escape_controls(table.name);
  }

  const Entry& backfill_;
  const Reach& ours_;
  const DependencyGraph& definitions_;
  Dialect dialect_ = definitions_.dialect;
  bool assume_worst_;
};

void BackfillDependents::add(const StepId& id, std::string_view statement, const std::vector<std::string>& key,
                             const DependencyGraph& definitions) {
  const auto batched = read_batched(definitions.dialect, statement);
  if (!batched) return;
  Reach reach = reach_of(statement, definitions);
  reach.columns.insert(key.begin(), key.end());
  backfills_.push_back({id, batched->table.name, key, std::move(reach)});
}

std::optional<BackfillDependents::Dependency> BackfillDependents::find(const Migration& migration,
                                                                       std::span<const Statement> statements,
                                                                       std::span<const Analysis> analyses,
                                                                       const DependencyGraph& definitions) const {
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
