// Removes the statements that change nothing about a column. Where only the earlier migrations show that, a guard
// stops the migration if the live column differs.
//
// Rails, Knex and Sequelize restate a column's default, nullability and type whenever one of them changes.
// Rails also fills the NULLs before it restates NOT NULL.
#include <algorithm>
#include <cstdint>
#include <map>
#include <optional>
#include <set>
#include <string>
#include <utility>
#include <vector>

#include "base/text.h"
#include "migration/effects/operation_traits.h"
#include "migration/rewrite/choose/column_defaults.h"
#include "migration/rewrite/patterns/patterns.h"
#include "migration/rewrite/sql/column_guard.h"
#include "migration/rules/linter/ignore.h"
#include "migration/sql/generated/pattern.h"

namespace syzygy::migration {
namespace {

constexpr const char* kNoOpsNote = "statements that only restate a column's type, default or nullability are left out";

enum class ColumnAttribute : std::uint8_t { kType, kNullability, kDefault };

std::optional<ColumnAttribute> attribute_set_by(const Action& action) {
  if (action.is<op::AlterColumnType>()) return ColumnAttribute::kType;
  if (action.is<op::SetNotNull, op::DropNotNull>()) return ColumnAttribute::kNullability;
  if (action.is<op::SetDefault, op::DropDefault>()) return ColumnAttribute::kDefault;
  return std::nullopt;
}

// ---- which statements change nothing

// A default keeps the objects that its names meant when it was set, and CASCADE drops it with them.
bool may_rebind_defaults(const Action& action) {
  const ObjectKind kind = action.object.kind;
  return action.is<op::Drop, op::Rename, op::SetSchema>() &&
         (kind == ObjectKind::kFunction || kind == ObjectKind::kType || kind == ObjectKind::kDomain ||
          kind == ObjectKind::kExtension || kind == ObjectKind::kSchema);
}

// The server stores the time that 'now' stands for, and the sequence that has the name at that moment.
bool is_resolved_when_set(const std::string& value) {
  const std::string lower = to_lower(value);
  return lower.contains("'now") || lower.contains("'today") || lower.contains("nextval");
}

class NoOpFinder {
 public:
  NoOpFinder(const SplitDraft& draft, Schema schema) : draft_(draft), schema_(std::move(schema)) {}

  std::vector<bool> find(const std::vector<Restated>& statements) && {
    is_no_op_.assign(statements.size(), false);
    schema_.begin_migration();
    for (std::size_t i = 0; i < statements.size() && !may_change_any_column(statements[i].analysis); ++i) {
      judge(i, statements[i]);
      if (i > 0 && is_no_op_[i] && is_needless_fill(statements, i - 1)) is_no_op_[i - 1] = true;
      if (!is_no_op_[i]) follow_defaults(statements[i]);
      schema_.apply(statements[i].analysis);
    }
    return std::move(is_no_op_);
  }

 private:
  // A DROP NOT NULL or DROP DEFAULT that nothing has needed yet.
  struct Relaxation {
    std::size_t statement = 0;
    std::string dropped_default = {};
  };

  [[nodiscard]] bool may_change_any_column(const Analysis& analysis) const {
    const auto may_alter = [](const Action& action) {
      return attribute_set_by(action) || runs_unknown_code(action) || action.is<op::AddColumn, op::Rename>();
    };
    return has_unknown_effects(analysis.actions.front()) ||
           (analysis.is_block && std::ranges::any_of(analysis.actions, may_alter));
  }

  // Partitions have their parent's types, and get a new column with its whole definition.
  [[nodiscard]] bool is_same_in_children(const Action& action) const {
    if (action.is<op::AlterColumnType>()) return true;
    const auto may_set_apart = [&](const Action& other) {
      return other.is<op::Attach, op::CreatePartition, op::CreateChildTable>() ||
             (attribute_set_by(other) && other.part == action.part &&
              (other.only || !related(other.object, action.object)));
    };
    return schema_.use_of_column(action.object, action.part) == Use::kNew &&
           std::ranges::none_of(draft_.up.analyses, [&](const Analysis& analysis) {
             return std::ranges::any_of(analysis.actions, may_set_apart);
           });
  }

  // Of a plain ALTER TABLE with one subcommand. Nullptr if it is not known, or if partitions or children may differ.
  [[nodiscard]] const KnownColumn* column_altered_by(const Analysis& analysis) const {
    const Action& action = analysis.actions.front();
    const KnownTable* table = schema_.table(action.object);
    if (!analysis.alters_table || analysis.actions.size() > 1 || table == nullptr) return nullptr;
    if ((table->partitioned || !table->children.empty()) && !is_same_in_children(action)) return nullptr;
    return table->column(action.part);
  }

  // Empty if it has none, or if that is not known.
  [[nodiscard]] std::string current_default(const Action& action, const KnownColumn& column) const {
    if (has_rebound_names_ || !column.has_default) return {};
    const auto given = defaults_.find(apart_key(action.object, action.part));
    if (given != defaults_.end()) return given->second;
    const bool has_history = schema_.use_of(action.object) == Use::kInUse && !schema_.is_renamed(action.object);
    return has_history ? earlier_default(draft_.options, draft_.directory, action.object, action.part) : "";
  }

  static bool sets_default_to(const Restated& statement, const std::string& value) {
    const std::string written = written_default(statement.statement.text, statement.analysis.actions.front());
    return !value.empty() && !is_resolved_when_set(value) && !written.contains(kGeneratedTag) &&
           match_sql(written + ";" + value, "{value};{value}");
  }

  [[nodiscard]] bool leaves_as_it_is(const Restated& statement, const KnownColumn& column) const {
    const Action& action = statement.analysis.actions.front();
    if (action.is<op::SetNotNull, op::DropNotNull>()) return column.not_null == action.is<op::SetNotNull>();
    if (action.is<op::SetDefault>()) return sets_default_to(statement, current_default(action, column));
    if (action.is<op::DropDefault>()) {
      const bool is_domain = schema_.stored_as(column.type) != column.type;
      const bool sets_null = !written_default(statement.statement.text, action).empty();
      return !column.has_default && (sets_null ? defaults_to_null(schema_, column.type) : !is_domain);
    }
    const auto* const changed = action.as<op::AlterColumnType>();
    if (changed == nullptr || changed->converts || !changed->casts.empty()) return false;
    const bool hides_modifiers = changed->type.contains("...");  // geometry(Point, 4326)
    return changed->type == column.type && !hides_modifiers &&
           column.collation.value_or(changed->collation) == changed->collation;  // the catalog omits it
  }

  // Whether the statement fills the NULLs for the next one, a SET NOT NULL that changes nothing. The guard of that one
  // then shows that no row matches, unless a DROP NOT NULL makes the guard unnecessary.
  [[nodiscard]] bool is_needless_fill(const std::vector<Restated>& statements, std::size_t index) const {
    const Restated& fill = statements[index];
    const Action& required = statements[index + 1].analysis.actions.front();
    const Action& action = fill.analysis.actions.front();
    const auto* const update = action.as<op::Update>();
    if (update == nullptr || !required.is<op::SetNotNull>() || fill.analysis.actions.size() > 1 ||
        !same_object(action.object, required.object) || update->fills_nulls != required.part || update->reads_rows)
      return false;
    const auto relaxes = [&](const Action& other) {
      return other.is<op::DropNotNull>() && other.part == required.part;
    };
    const KnownColumn* column = schema_.column(required.object, required.part);
    // A composite value IS NULL if all its fields are.
    const bool may_be_composite = column == nullptr || schema_.exists(type_named(column->type));
    return !may_be_composite && !any_action(statements, relaxes) &&
           match_sql(fill.statement.text, "UPDATE {table} SET {column} = {value} WHERE {column} IS NULL");
  }

  void judge(std::size_t index, const Restated& statement) {
    const Action& action = statement.analysis.actions.front();
    const KnownColumn* column = column_altered_by(statement.analysis);
    const std::string key = apart_key(action.object, action.part);
    if (column == nullptr || action.is<op::DropColumn, op::Rename>()) {
      nullable_.clear();
      without_default_.clear();
    } else if (leaves_as_it_is(statement, *column)) {
      is_no_op_[index] = true;
    } else if (action.is<op::DropNotNull>()) {
      nullable_[key] = {index};
    } else if (action.is<op::DropDefault>()) {
      without_default_[key] = {index, current_default(action, *column)};
    } else if (action.is<op::SetNotNull>()) {
      if (const auto drop = nullable_.extract(key)) is_no_op_[index] = is_no_op_[drop.mapped().statement] = true;
    } else if (const auto drop = without_default_.extract(key)) {
      if (!action.is<op::SetDefault>() || !sets_default_to(statement, drop.mapped().dropped_default)) return;
      is_no_op_[index] = is_no_op_[drop.mapped().statement] = true;
      defaults_[key] = drop.mapped().dropped_default;
    }
  }

  // After a change of its type, the same words may give a column another default.
  void follow_defaults(const Restated& statement) {
    for (const Action* action : in_order(statement.analysis)) {
      has_rebound_names_ = has_rebound_names_ || may_rebind_defaults(*action);
      if (action->is<op::RenameColumn>()) defaults_[apart_key(action->object, new_name_of(*action))].clear();
      if (!action->is<op::AddColumn, op::SetDefault, op::DropDefault, op::AlterColumnType>()) continue;
      const bool is_known = action->is<op::AddColumn, op::SetDefault>() && !action->if_exists;
      defaults_[apart_key(action->object, action->part)] =
          is_known ? written_default(statement.statement.text, *action) : "";
    }
  }

  const SplitDraft& draft_;
  Schema schema_;
  bool has_rebound_names_ = false;
  std::vector<bool> is_no_op_;
  // All by apart_key().
  std::map<std::string, Relaxation> nullable_;
  std::map<std::string, Relaxation> without_default_;
  std::map<std::string, std::string> defaults_;  // that the migration has changed
};

std::vector<bool> find_no_ops(const SplitDraft& draft, const std::vector<Restated>& statements, PatternReport& report) {
  if (!any_action(statements, [](const Action& action) { return attribute_set_by(action).has_value(); })) return {};
  std::vector<bool> is_no_op = NoOpFinder(draft, draft.directory).find(statements);
  if (draft.options.catalogue == nullptr) return is_no_op;
  const std::vector<bool> in_database = NoOpFinder(draft, draft.schema).find(statements);
  for (std::size_t i = 0; i < statements.size(); ++i) {
    if (is_no_op[i] && !in_database[i]) report.decline(statements[i], "the column differs in the database");
    is_no_op[i] = is_no_op[i] && in_database[i];
  }
  return is_no_op;
}

// ---- what their removal assumes

using TableAndColumn = std::pair<ObjectName, std::string>;

// The names that the action's column had before these statements; nullopt if they have created it.
std::optional<TableAndColumn> column_before(std::span<const Restated> earlier, const Action& subject) {
  ObjectName table = subject.object;
  std::string column = subject.part;
  for (std::size_t i = earlier.size(); i-- > 0;) {
    for (const Action& action : earlier[i].analysis.actions) {
      if (action.is<op::RenameObject, op::SetSchema>() && related(name_after(action), table)) table = action.object;
      if (!related(action.object, table)) continue;
      if (action.is<op::RenameColumn>() && new_name_of(action) == column) column = action.part;
      const bool adds_column = action.is<op::AddColumn>() && action.part == column;
      if ((adds_column || action.is<op::CreateTable>()) && !action.if_exists) return std::nullopt;
    }
  }
  return TableAndColumn{table, column};
}

struct AssumedColumn {
  TableAndColumn name;
  std::map<ColumnAttribute, const Restated*> restated = {};  // the last statement for each
  std::set<ColumnAttribute> settled = {};                    // by a statement that stays, whatever the database has
  bool is_dropped = false;

  void note_kept(const Action& action) {
    if (const auto attribute = attribute_set_by(action)) settled.insert(*attribute);
    is_dropped = is_dropped || action.is<op::DropColumn>();
  }

  [[nodiscard]] ExpectedColumn expected() const {
    ExpectedColumn column;
    for (const auto& [attribute, statement] : restated) {
      if (is_dropped || settled.contains(attribute)) continue;
      const Action& action = statement->analysis.actions.front();
      switch (attribute) {
        case ColumnAttribute::kType:
          column.type = type_of(statement->statement.text, 0);
          break;
        case ColumnAttribute::kNullability:
          column.not_null = action.is<op::SetNotNull>();
          break;
        case ColumnAttribute::kDefault:
          column.default_value = written_default(statement->statement.text, action);
          break;
      }
    }
    return column;
  }
};

std::map<std::string, AssumedColumn> assumed_columns(std::span<const Restated> statements,
                                                     const std::vector<bool>& is_no_op) {
  std::map<std::string, AssumedColumn> columns;
  for (std::size_t i = 0; i < statements.size(); ++i) {
    for (const Action& action : statements[i].analysis.actions) {
      const auto attribute = attribute_set_by(action);
      const auto name =
          attribute || action.is<op::DropColumn>() ? column_before(statements.first(i), action) : std::nullopt;
      if (!name) continue;
      AssumedColumn& column =
          columns.try_emplace(apart_key(name->first, name->second), AssumedColumn{*name}).first->second;
      if (is_no_op[i] && attribute) {
        column.restated[*attribute] = &statements[i];
      } else {
        column.note_kept(action);
      }
    }
  }
  return columns;
}

// It runs in the first stage that changes the column, so it waits for no more of the earlier migrations than that does.
Restated guard_of(const SplitDraft& draft, const AssumedColumn& column, const ExpectedColumn& expected) {
  const auto& [table, name] = column.name;
  Restated guard = restated_as(draft, *column.restated.begin()->second,
                               column_guard_sql(name_beside(draft, table, table.name), name, expected));
  guard.analysis = Analysis{};
  guard.analysis.actions = Actions(Action(op::ReadInBody{{}, {name}}, table));
  Piece& piece = guard.piece.emplace();
  piece.staging = Piece::Staging::kNeutral;
  piece.rank = Piece::Rank::kAuxiliary;
  piece.purpose = column_purpose("check", "check the definition of {}", table, name);
  piece.undo = Undo{};
  return guard;
}

// ADD PRIMARY KEY makes its columns NOT NULL, so a guard above it could not expect that.
void keep_not_null_of_new_keys(std::span<const Restated> statements, std::vector<bool>& is_no_op) {
  for (std::size_t i = 0; i < is_no_op.size(); ++i) {
    const Action& change = statements[i].analysis.actions.front();
    const auto adds_key = [&](const Action& action) {
      return constraint_kind(action) == ConstraintKind::kPrimaryKey && related(action.object, change.object);
    };
    if (attribute_set_by(change) == ColumnAttribute::kNullability && any_action(statements.first(i), adds_key))
      is_no_op[i] = false;
  }
}

// ---- the patterns

// An ignore comment must not pass to the next statement.
void remove_ignore_comments(Restated& statement) {
  for (const Comment& comment : statement.statement.comments) {
    const auto ignore = read_ignore(comment);
    const std::size_t begin = statement.chunk.before.find(comment.text);
    if (ignore && !ignore->file && begin != std::string::npos)
      statement.chunk.before.erase(begin, comment.text.size() + 1);
  }
}

// The comments of each pass to the next statement that stays.
void remove_statements(std::vector<Restated>& statements, const std::vector<bool>& is_removed) {
  std::vector<Restated> kept;
  std::string text;
  for (std::size_t i = 0; i < statements.size(); ++i) {
    text += statements[i].chunk.before;
    if (is_removed[i]) continue;
    statements[i].chunk.before = std::exchange(text, {});
    kept.push_back(std::move(statements[i]));
  }
  statements = std::move(kept);
}

Result<bool> guard_no_ops(const SplitDraft& draft, std::vector<Restated>& statements, PatternReport& report) {
  std::vector<bool> is_no_op = find_no_ops(draft, statements, report);
  keep_not_null_of_new_keys(statements, is_no_op);
  if (std::ranges::count(is_no_op, true) == 0) return false;
  std::vector<Restated> guards;
  for (const auto& [key, column] : assumed_columns(statements, is_no_op)) {
    const ExpectedColumn expected = column.expected();
    if (!expected.is_empty() && draft.directory.exists(column.name.first))
      guards.push_back(guard_of(draft, column, expected));
  }
  for (std::size_t i = 0; i < statements.size(); ++i) {
    if (is_no_op[i]) remove_ignore_comments(statements[i]);
  }
  remove_statements(statements, is_no_op);
  const auto after_settings = std::ranges::find_if_not(statements, [](const Restated& statement) {
    return is_setting(Dialect::kPostgres, statement.statement.text, statement.analysis);
  });
  statements.insert(after_settings, guards.begin(), guards.end());
  report.decisions.push_back(kNoOpsNote +
                             std::string(guards.empty() ? "" : ", so the steps fail if the column differs"));
  return true;
}

}  // namespace

const Pattern kNoOps{.purpose = "leave out the statements that change nothing",
                     .apply = guard_no_ops,
                     .removes = true,
                     .reorders = true};

}  // namespace syzygy::migration
