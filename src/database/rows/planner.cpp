#include "rows/planner.h"

#include <fmt/format.h>
#include <fmt/ranges.h>

#include <algorithm>
#include <iterator>
#include <map>
#include <utility>

#include "base/join.h"
#include "db/quote.h"
#include "migration/rewrite/sql/preconditions.h"
#include "migration/rules/common/lossy_reverse.h"
#include "migration/rules/common/messages.h"
#include "migration/rules/linter/ignore.h"
#include "migration/sql/analysis/clauses.h"
#include "migration/sql/editing/clause_text.h"
#include "migration/sql/editing/edits.h"
#include "migration/sql/editing/row_expression.h"
#include "migration/sql/editing/update_text.h"
#include "migration/sql/generated/backfill.h"
#include "migration/sql/generated/moved_columns.h"
#include "migration/sql/generated/pattern.h"
#include "migration/sql/generated/split_output.h"
#include "migration/sql/generated/validation.h"
#include "rows/bridges.h"
#include "rows/changes.h"
#include "rows/queries.h"

namespace syzygy::rows {
namespace {

namespace op = migration::op;
using migration::Action;
using migration::ConstraintKind;
using migration::ObjectKind;
using migration::ObjectName;

constexpr auto kPostgres = migration::Dialect::kPostgres;

bool holds_rows(const ObjectName& object) {
  return object.kind == ObjectKind::kTable || object.kind == ObjectKind::kMaterializedView ||
         object.kind == ObjectKind::kView;
}

bool changes_column(const Action& action) {
  return action.is<op::AddColumn, op::DropColumn, op::RenameColumn, op::AlterColumnType, op::SetExpression>();
}

std::string constraint_label(const Constraint& constraint, const std::string& table) {
  if (const auto* not_null = std::get_if<NotNull>(&constraint)) return "NOT NULL on " + table + "." + not_null->column;
  if (const auto* check = std::get_if<Check>(&constraint)) return "CHECK (" + check->condition + ") on " + table;
  if (const auto* unique = std::get_if<Unique>(&constraint)) {
    return fmt::format("unique key ({}) on {}", fmt::join(unique->keys, ", "), table);
  }
  return fmt::format("foreign key ({}) on {}", fmt::join(std::get<ForeignKey>(constraint).columns, ", "), table);
}

// The SQL that a constraint's query takes from the migration.
std::string expressions_of(const Constraint& constraint) {
  if (const auto* check = std::get_if<Check>(&constraint)) return check->condition;
  const auto* unique = std::get_if<Unique>(&constraint);
  return unique != nullptr ? fmt::format("{} {}", fmt::join(unique->keys, " "), unique->where) : "";
}

// The new columns that get a value in existing rows, by table and name, with the place that adds each.
using FilledColumns = std::map<std::pair<std::string, std::string>, std::string>;

class RowPlanner {
 public:
  // `filled_by_steps`: what the steps that run instead of these statements fill.
  explicit RowPlanner(Tables& tables, FilledColumns filled_by_steps = {})
      : tables_(tables), filled_by_steps_(std::move(filled_by_steps)) {}

  [[nodiscard]] const FilledColumns& filled() const { return filled_; }
  [[nodiscard]] const std::vector<RowCheck>& of_backfills() const { return of_backfills_; }

  void follow(const migration::PlannedStep& step) {
    file_ = step.file;
    if (!step.tool_id.empty()) changes_.lose_track(file_);  // a program, which may do more than its statements show
    std::ranges::copy(step.recorded_reverses, std::back_inserter(reverses_));
    for (std::size_t i = 0; i < step.statements.size(); ++i) {
      const std::string& text = step.statements[i].text;
      if (step.recorded_reverses.empty() && migration::is_split_block(text))
        std::ranges::move(migration::reverses_in_block(text), std::back_inserter(reverses_));
      follow_statement(step.statements[i], step.analyses[i]);
    }
  }

  std::vector<RowCheck> checks() && { return std::move(checks_); }

 private:
  void follow_statement(const migration::Statement& statement, const migration::Analysis& analysis) {
    line_ = statement.place.line;
    if (const auto validation = migration::read_validation(statement.text)) {
      follow_validation(*validation);
    } else if (const auto backfill = migration::read_backfill(statement.text)) {
      follow_backfill(*backfill);
    } else if (migration::is_split_block(statement.text) &&
               std::ranges::none_of(analysis.actions, &Action::is<op::Write>)) {
      for (const std::string& text : bridges_.open_block(statement.text, analysis)) follow_in_split_block(text);
    } else {
      follow_actions(statement.text, analysis);
    }
  }

  // ---- what `split` writes

  void follow_validation(const migration::Validation& validation) {
    const std::string plain = fmt::format("ALTER TABLE {} ADD CONSTRAINT {} {} {}", validation.table, validation.name,
                                          validation.keyword(), validation.check);
    const migration::Analysis analysis = migration::analyze_statement(kPostgres, plain);
    const Action& added = analysis.actions.front();
    if (added.part.ends_with("_verify") && bridges_.named_in(added.object, validation.check) != nullptr) return;
    follow_actions(plain, analysis);
  }

  void follow_backfill(const migration::Backfill& backfill) {
    const std::string plain = fmt::format("UPDATE {} SET {}", backfill.table, backfill.set);
    const migration::Analysis analysis = migration::analyze_statement(kPostgres, plain);
    const auto assignment = migration::match_sql(backfill.set, "{column} = {value}");
    const ObjectName& name = analysis.actions.front().object;
    const PendingBridge* bridge = assignment ? bridges_.named_in(name, assignment->at("column")) : nullptr;
    Table* table = tables_.find(name);
    if (table != nullptr) require_unvalidated_checks(analysis.actions.front(), *table);
    if (table != nullptr) require_round_trips(*table, name.name, plain);
    if (bridge == nullptr || bridge->kind == PendingBridge::Kind::kFill || table == nullptr)
      return follow_actions(plain, analysis);
    // The copy gets what the original statement would leave in the column.
    const Column original = table->columns[bridge->column];
    if (bridge->kind == PendingBridge::Kind::kConversion) {
      const std::string& value = assignment->at("value");
      const std::string column = db::quoted_identifier(bridge->column);
      const bool only_assigns = migration::match_sql(value + ";" + column, "{column};{column}").has_value();
      const std::string change = fmt::format("ALTER TABLE {} ALTER COLUMN {} TYPE {}{}", backfill.table, column,
                                             bridge->type, only_assigns ? "" : " USING " + value);
      follow_actions(change, migration::analyze_statement(kPostgres, change), Effect::kOnlyOnRows);
    }
    table->columns[bridge->helper] = std::exchange(table->columns[bridge->column], original);
    if (column_in(*table, bridge->column).not_null) {
      Action required(op::SetNotNull{}, table->name);
      required.part = bridge->helper;
      tables_.apply(std::move(required));
    }
    if (backfill.triggers == migration::Triggers::kSkipIfAllowed) changes_.lose_track(here());
  }

  // The value that the backfill gives a new column. An enum that does not exist yet is compared by its labels.
  std::string filled_value(const Table& table, const migration::UpdateText::Assignment& assignment) {
    const std::string type = column_in(table, assignment.column).type;
    const std::string name = type.substr(type.rfind('.') + 1);
    if (!changes_.new_enum_values(name).empty())
      return "(" + migration::with_type_name(assignment.value, name, "text") + ")::text";
    return "(" + assignment.value + ")::" + migration::type_sql(type);
  }

  // A reverse that loses detail changes the value as soon as old code rewrites a row of new code.
  void require_round_trips(const Table& table, const std::string& table_name, const std::string& statement) {
    const auto update = migration::read_update_text(statement);
    if (!update) return;
    std::erase_if(reverses_, [&](const auto& reverse) {
      const auto& [of_table, column, value] = reverse;
      if (of_table != table_name) return false;
      bool reads_filled = false;
      const std::string back = migration::with_columns_replaced(value, [&](const std::string& name) {
        const auto filled = std::ranges::find(update->assignments, name, &migration::UpdateText::Assignment::column);
        if (filled == update->assignments.end()) return migration::sql_name(name);
        reads_filled = true;
        return "(" + filled_value(table, *filled) + ")";
      });
      const std::string type = column_in(table, column).type;
      if (!reads_filled || type.empty()) return false;
      const std::string cast = type == "json" ? "jsonb" : migration::type_sql(type);  // json has no equality
      const std::string differs =
          fmt::format("({0})::{1} IS DISTINCT FROM {2}::{1}", back, cast, migration::sql_name(column));
      const std::size_t before = checks_.size();
      require(table, fmt::format("the reverse {} = {} on {}", column, value, table_name), differs,
              count_where({table, table_name}, differs));
      if (checks_.size() == before) return true;
      checks_.back().reversed = column;
      of_backfills_.push_back(checks_.back());
      return true;
    });
  }

  void require_unvalidated_checks(const Action& update, const Table& table) {
    const migration::KnownTable* known = tables_.schema().find_table(table.name);
    if (known == nullptr) return;
    for (const migration::KnownConstraint* check : migration::checks_in_the_way(*known, columns_of(update))) {
      const auto constraint = constraint_of(*check);
      if (!constraint) continue;
      std::string subject =
          fmt::format("NOT VALID constraint {} on {}, which a backfill must satisfy", check->name, update.object.name);
      if (std::ranges::count(checks_, subject, &RowCheck::subject) > 0) continue;
      const std::size_t before = checks_.size();
      require(table, std::move(subject), expressions_of(*constraint),
              counting_for(*constraint, {table, update.object.name}));
      if (checks_.size() > before) of_backfills_.push_back(checks_.back());
    }
  }

  // A swap adds only the constraints that the column has had.
  void follow_in_split_block(const std::string& text) {
    const migration::Analysis analysis = migration::analyze_statement(kPostgres, text);
    Action action = analysis.actions.front();
    auto* const added = action.as<op::AddConstraint>();
    if (added == nullptr) return follow_actions(text, analysis);
    added->not_valid = false;
    tables_.apply(std::move(action));
  }

  // ---- any statement

  enum class Effect : std::uint8_t { kOnSchemaAndRows, kOnlyOnRows };

  void follow_actions(std::string_view text, const migration::Analysis& analysis,
                      Effect effect = Effect::kOnSchemaAndRows) {
    migration::Clauses clauses(kPostgres, text);
    in_block_ = analysis.is_block;
    const bool is_merge = migration::references_in(text).names.contains("merge");
    for (const Action* action : migration::in_order(analysis)) {
      clause_ = in_block_ ? std::string_view() : text.substr(clauses.begin_of(*action));
      if (action->is<op::Update>() && !in_block_) require_fills(*action, text);
      changes_.follow(*action, in_block_ || is_merge, here());
      if (action->object.kind == ObjectKind::kDomain &&
          action->is<op::AddConstraint, op::SetNotNull, op::ValidateConstraint>()) {
        report("a constraint on domain " + action->object.name, std::unexpected("domains are not checked"));
      }
      const bool applies = effect == Effect::kOnSchemaAndRows && !must_stay_unknown(*action);
      if (in_block_) note_doubtful_drop(*action);
      if (holds_rows(action->table()) || action->is<op::CreateIndex>()) follow_table(*action);
      bridges_.follow(*action);
      if (applies) tables_.apply(*action);
    }
  }

  // Later checks must not rely on a column or definition that a block may have skipped, or that no query can check.
  bool must_stay_unknown(const Action& action) {
    if (const auto* added = action.as<op::AddConstraint>()) return added->not_valid && !constraint_in_clause(action);
    const Table* table = action.is<op::AddColumn>() ? tables_.find(action.object) : nullptr;
    return (in_block_ && changes_column(action)) || (table != nullptr && table->columns.contains(action.part));
  }

  void note_doubtful_drop(const Action& action) {
    const bool of_index = action.is<op::Drop>() && action.object.kind == ObjectKind::kIndex;
    const migration::KnownIndex* index = of_index ? tables_.find_index(action.object) : nullptr;
    if (index == nullptr && !action.is<op::DropConstraint>()) return;
    if (Table* table = tables_.find(index != nullptr ? index->table : action.object)) table->has_doubtful_drop = true;
  }

  [[nodiscard]] std::string here() const { return fmt::format("{}:{}", file_, line_); }

  // Before the current action. It has no type if the column is not known.
  [[nodiscard]] migration::KnownColumn column_in(const Table& table, const std::string& name) const {
    const migration::KnownColumn* known = tables_.schema().column(table.name, name);
    return known != nullptr ? *known : migration::KnownColumn{};
  }

  // ---- tables and columns

  void follow_table(const Action& action) {
    Table* table = tables_.find(action.table());
    if (action.is<op::CreateTable, op::View>()) {
      if (table == nullptr || !action.if_exists) create_table(action);
      return;
    }
    if (table == nullptr) {
      const bool constrains =
          action.is<op::SetNotNull>() || migration::constraint_kind(action) != ConstraintKind::kNone;
      if (constrains && !action.is<op::CreateTrigger>()) {
        report("a constraint on " + action.table().name, std::unexpected("the database has no such table"));
      }
      return;
    }
    if (holds_rows(action.object) && action.is<op::Drop, op::RenameObject, op::SetSchema>()) {
      if (in_block_) changes_.lose_track(here());
      if (action.is<op::Drop>()) return tables_.drop(action.object, here());
      return tables_.rename(action);
    }
    if (action.is<op::CreateTrigger, op::CreateRule>()) table->has_side_effects = true;
    if (changes_column(action)) {
      follow_column(action, *table);
    } else {
      follow_constraint(action, *table);
    }
  }

  void create_table(const Action& action) {
    Table& table = tables_.create(action.object);
    if (in_block_ || action.is<op::Query, op::View>()) table.changed_by = here();
    table.has_side_effects = action.is<op::CreateView, op::CreatePartition, op::CreateChildTable>();
    if (Table* parent = action.is<op::CreatePartition, op::CreateChildTable>() ? tables_.find(action.other) : nullptr) {
      parent->has_side_effects = true;
    }
  }

  void follow_column(const Action& action, Table& table) {
    const auto column = table.columns.find(action.part);
    const bool exists = column != table.columns.end();
    if (!action.is<op::AddColumn>()) tables_.change_relatives(table, here());
    if (in_block_) {
      if (exists && action.is<op::AddColumn>()) return;
      for (const std::string& name : {action.part, migration::new_name_of(action)})
        table.columns[name].changed_by = here();
      const auto* added = action.as<op::AddColumn>();
      if (action.is<op::AlterColumnType>() || (added != nullptr && (added->not_null || !added->parts.empty()))) {
        require(table, "column " + action.object.name + "." + action.part, "", std::unexpected(""));
      }
    } else if (const auto* added = action.as<op::AddColumn>()) {
      if (!exists) add_column(action, *added, table);
    } else if (const auto* change = action.as<op::AlterColumnType>()) {
      change_type(action, *change, table);
    } else if (exists && action.is<op::SetExpression>()) {
      column->second.changed_by = here();
    } else if (exists) {
      auto node = table.columns.extract(column);
      if (!action.is<op::RenameColumn>()) return;
      node.key() = migration::new_name_of(action);
      table.columns.insert(std::move(node));
    }
  }

  // ---- what a statement demands

  void report(std::string subject, Counting counting) {
    RowCheck& check = checks_.emplace_back(RowCheck{file_, line_, std::move(subject)});
    (counting ? check.query : check.why) = counting ? std::move(*counting) : std::move(counting.error());
  }

  // `sql` is what the query takes from the migration.
  void require(const Table& table, std::string subject, const std::string& sql, Counting counting) {
    if (!changes_.all_changed_by().empty()) {
      counting = std::unexpected(changes_.all_changed_by() + " may change any row first");
    } else if (table.stored.empty() && table.changed_by.empty()) {
      return;
    } else if (in_block_) {
      counting = std::unexpected("it is in a DO block");
    } else if (std::string obstacle = counting ? changes_.obstacle_in(sql) : ""; !obstacle.empty()) {
      counting = std::unexpected(std::move(obstacle));
    }
    report(std::move(subject), std::move(counting));
  }

  Counting counting_for(const Constraint& constraint, const Subject& subject) {
    if (const auto* not_null = std::get_if<NotNull>(&constraint)) {
      return count_nulls(subject, db::quoted_identifier(not_null->column));
    }
    if (const auto* check = std::get_if<Check>(&constraint)) {
      return count_failures({subject.table, subject.name, !check->inherited}, check->condition);
    }
    if (const auto* unique = std::get_if<Unique>(&constraint)) return count_duplicates(subject, *unique);
    auto key = std::get<ForeignKey>(constraint);
    const Table* parent = tables_.find(key.parent);
    if (parent == nullptr) return std::unexpected("the database has no table " + key.parent.name);
    const migration::KnownConstraint* primary = tables_.schema().primary_key_of(parent->name);
    if (key.parent_columns.empty() && primary != nullptr) key.parent_columns = primary->columns;
    return count_orphans(subject.table, *parent, key);
  }

  void require(const Action& action, const Table& table, const std::optional<Constraint>& constraint) {
    const std::string& name = action.table().name;
    if (!constraint) {
      const std::string subject =
          action.is<op::CreateIndex>() ? "index " + action.object.name : "constraint " + action.part;
      return require(table, (subject.ends_with(' ') ? "a " + subject : subject + " ") + "on " + name, "",
                     std::unexpected("its definition is unknown, or of a kind that is not checked"));
    }
    require(table, constraint_label(*constraint, name), expressions_of(*constraint),
            counting_for(*constraint, {table, name, action.only}));
  }

  [[nodiscard]] std::optional<Constraint> constraint_in_clause(const Action& action) const {
    return in_block_ ? std::nullopt : constraint_of(action, clause_);
  }

  void require_not_null(const Action& action, const Table& table, const std::string& name) {
    if (!column_in(table, name).not_null) require(action, table, NotNull{name});
  }

  void follow_constraint(const Action& action, const Table& table) {
    if (action.is<op::SetNotNull>()) {
      require_not_null(action, table, action.part);
    } else if (const auto* added = action.as<op::AddConstraint>()) {
      add_constraint(action, *added, table);
    } else if (action.is<op::ValidateConstraint>()) {
      const migration::KnownConstraint* known = tables_.schema().constraint(table.name, action.part);
      if (known == nullptr || !known->valid)
        require(action, table, known != nullptr ? constraint_of(*known) : std::nullopt);
    } else if (const auto* index = action.as<op::CreateIndex>()) {
      if (action.if_exists &&
          tables_.find_index({ObjectKind::kIndex, table.name.schema, action.object.name}) != nullptr)
        return;
      if (index->kind == ConstraintKind::kNone || (action.only && table.partitioned)) return;
      // The second index of a bridge repeats one that the column has.
      if (migration::is_split_helper(action.object.name) && bridges_.named_in(action.on, clause_) != nullptr) return;
      require(action, table, constraint_in_clause(action));
    }
  }

  void add_constraint(const Action& action, const op::AddConstraint& added, const Table& table) {
    if (Table* parent = added.has_action ? tables_.find(action.other) : nullptr) parent->has_side_effects = true;
    if (added.not_valid) return;
    if (added.using_index.empty()) require(action, table, constraint_in_clause(action));
    if (added.kind != ConstraintKind::kPrimaryKey) return;
    const migration::KnownIndex* index =
        tables_.schema().index({ObjectKind::kIndex, table.name.schema, added.using_index});
    if (!added.using_index.empty() && index == nullptr) return require(action, table, std::nullopt);
    for (const std::string& column : index != nullptr ? index->columns : added.columns)
      require_not_null(action, table, column);
  }

  void add_column(const Action& action, const op::AddColumn& added, Table& table) {
    const migration::NewColumn definition = migration::read_new_column(clause_);
    Column& column = table.columns[action.part];
    const std::pair key{action.object.name, action.part};
    column.written_type = definition.type;
    if (added.fills_itself) filled_[key] = here();
    const auto by_steps = added.fills_itself ? filled_by_steps_.end() : filled_by_steps_.find(key);
    if (by_steps != filled_by_steps_.end()) {
      column.changed_by = by_steps->second;
      for (const Action& part : added.parts) require(action, table, constraint_of(part));
      return;
    }
    const bool is_null = !added.fills_itself && !changes_.is_domain(definition.type);
    const std::string value = fmt::format("({})::{}{}{}", is_null ? "NULL" : definition.default_value, definition.type,
                                          definition.collation.empty() ? "" : " COLLATE ", definition.collation);
    if ((is_null || !definition.default_value.empty()) && changes_.obstacle_in(value).empty()) {
      column.value = value;
    } else if (is_null) {
      column.value = "NULL";  // its type does not exist yet
    } else {
      column.changed_by = here();
    }
    // The server's own generators never return NULL.
    const bool never_null =
        added.serial || added.identity || added.default_kind == migration::DefaultKind::kStable ||
        added.default_kind == migration::DefaultKind::kVolatile ||
        (added.constant_default && !migration::references_in(definition.default_value).names.contains("null"));
    if (!never_null && (added.not_null || added.constraint == ConstraintKind::kPrimaryKey))
      require(action, table, NotNull{action.part});
    for (const Action& part : added.parts) require(action, table, constraint_of(part));
  }

  // The condition that a value does not convert. nullopt: no query can tell.
  std::optional<std::string> misfit(const Action& action, const op::AlterColumnType& change,
                                    const migration::NewType& written, const std::string& from) {
    const std::string column = db::quoted_identifier(action.part);
    const auto values = changes_.new_enum_values(change.type.substr(change.type.rfind('.') + 1));
    if (!values.empty() && !change.converts) {
      return fmt::format("{}::text NOT IN ({})", column, join_text(values, ", ", db::quoted_literal));
    }
    if (changes_.is_domain(written.type)) return std::nullopt;
    return does_not_fit(column, from, change.type, written, !change.converts && change.casts.empty());
  }

  // The condition that a new column cannot get the value. For most types it is false or raises an error.
  std::optional<std::string> misfit_of_fill(const Table& table, const migration::UpdateText::Assignment& assignment) {
    const std::string type = column_in(table, assignment.column).type;
    const std::string& written = table.columns.at(assignment.column).written_type;
    const std::string name = type.substr(type.rfind('.') + 1);
    if (const auto values = changes_.new_enum_values(name); !values.empty()) {
      return fmt::format("({})::text NOT IN ({})", migration::with_type_name(assignment.value, name, "text"),
                         join_text(values, ", ", db::quoted_literal));
    }
    if (changes_.is_domain(written)) return std::nullopt;
    const auto copied = migration::copied_column(assignment.value);
    const bool only_casts = copied && copied->casts.empty();
    const std::string from = only_casts ? column_in(table, copied->name).type : "";
    return does_not_fit(assignment.value, from, type, {written, assignment.value}, only_casts);
  }

  // For each new column that the UPDATE computes from the other columns of its row.
  void require_fills(const Action& action, std::string_view text) {
    const auto update = migration::read_update_text(text);
    const Table* table = tables_.find(action.object);
    if (!update || !update->is_simple || table == nullptr) return;
    std::string selected = update->condition.empty() ? "" : "(" + update->condition + ")";
    for (const std::string& name : update->null_columns)
      append_item(selected, " AND ", db::quoted_identifier(name) + " IS NULL");
    for (const migration::UpdateText::Assignment& assignment : update->assignments) {
      if (!may_reject_rows(*table, assignment)) continue;
      auto condition = misfit_of_fill(*table, assignment);
      if (condition && !selected.empty()) condition = "CASE WHEN " + selected + " THEN " + *condition + " END";
      require(*table, "the new value of " + action.object.name + "." + assignment.column, condition.value_or(""),
              condition ? count_where({*table, action.object.name}, *condition)
                        : std::unexpected("that type is not checked"));
    }
  }

  [[nodiscard]] bool may_reject_rows(const Table& table, const migration::UpdateText::Assignment& assignment) const {
    const auto column = table.columns.find(assignment.column);
    if (column == table.columns.end() || column->second.written_type.empty()) return false;
    const auto copied = migration::copied_column(assignment.value);
    if (copied && copied->casts.empty() &&
        is_widening(column_in(table, copied->name).type, column_in(table, assignment.column).type))
      return false;
    const migration::ExpressionNames used = migration::references_in(assignment.value);
    return !used.is_opaque &&
           std::ranges::any_of(used.names, [&](const std::string& name) { return table.columns.contains(name); });
  }

  void change_type(const Action& action, const op::AlterColumnType& change, Table& table) {
    const migration::NewType written = migration::read_new_type(clause_);
    Column& column = table.columns[action.part];
    column.written_type.clear();
    const migration::KnownColumn before = column_in(table, action.part);
    const Subject subject{table, action.object.name};
    const std::string name = action.object.name + "." + action.part;
    const bool only_casts = !change.converts && change.casts.empty();
    const bool widens = only_casts && is_widening(before.type, change.type);
    if (!widens) {
      const auto condition = misfit(action, change, written, before.type);
      require(table, "type " + written.type + " for " + name, condition.value_or(""),
              condition ? count_where(subject, *condition) : std::unexpected("that type is not checked"));
    }
    if (change.converts && before.not_null) {
      require(table, "NOT NULL on " + name, written.conversion, count_nulls(subject, "(" + written.conversion + ")"));
    }
    // A cast to a shorter string truncates.
    const bool keeps = only_casts && keeps_values(before.type, change.type) && change.collation.empty() &&
                       (widens || written.conversion.empty() || !change.type.starts_with("varchar"));
    if (!keeps && (table.has_doubtful_drop || tables_.schema().is_constrained(table.name, action.part))) {
      require(table, "the existing constraints on " + name, "", std::unexpected("the new type may change its values"));
    }
    // Every type has a cast to text. Drizzle goes through it to replace an enum.
    const bool prints = only_casts && change.type == "text" && change.collation.empty() &&
                        changes_.obstacle_in("NULL::" + db::quoted_identifier(before.type)).empty();
    if ((!keeps && !prints) || column.value.empty()) {
      column.changed_by = here();
    } else if (before.type != change.type) {
      column.value = "(" + column.value + ")::" + written.type;
    }
  }

  Tables& tables_;
  const FilledColumns filled_by_steps_;
  FilledColumns filled_;
  Changes changes_{tables_};
  PendingBridges bridges_{tables_};
  std::vector<RowCheck> checks_;
  std::vector<RowCheck> of_backfills_;        // those of checks_ that no statement of the author implies
  std::vector<migration::Reverse> reverses_;  // whose backfill has yet to follow
  // The current statement and action.
  std::string file_;
  std::size_t line_ = 0;
  std::string_view clause_;  // to the end of the statement; empty in a block
  bool in_block_ = false;
};

// An ignore comment above a statement that names the column says that its reverse loses detail on purpose.
bool is_accepted(const RowCheck& check, std::span<const migration::PlannedStep> pending) {
  const auto accepts = [&](const migration::Statement& statement) {
    return std::ranges::any_of(statement.comments, [&](const migration::Comment& comment) {
      const auto ignore = migration::read_ignore(comment);
      return ignore && !ignore->because.empty() && std::ranges::count(ignore->unknown, migration::kLossyReverse) > 0 &&
             migration::references_in(statement.text).names.contains(check.reversed);
    });
  };
  return !check.reversed.empty() &&
         std::ranges::any_of(pending, [&](const auto& step) { return std::ranges::any_of(step.statements, accepts); });
}

// Gives each check without a query that of the steps, and adds what only the steps demand of the columns in `filled`.
void complete_with(std::vector<RowCheck>& checks, std::vector<RowCheck> of_steps, const FilledColumns& filled) {
  for (RowCheck& check : checks) {
    const auto same = std::ranges::find(of_steps, check.subject, &RowCheck::subject);
    if (same == of_steps.end()) continue;
    if (check.query.empty() && !same->query.empty()) {
      check.query = std::move(same->query);
      check.why.clear();
    }
    of_steps.erase(same);
  }
  for (const auto& [column, place] : filled) {
    const auto required =
        std::ranges::find(of_steps, constraint_label(NotNull{column.second}, column.first), &RowCheck::subject);
    if (required != of_steps.end() && !required->query.empty()) checks.push_back(*required);
  }
}

}  // namespace

std::vector<RowCheck> plan_row_checks(std::span<const migration::PlannedStep> pending, Tables& tables,
                                      std::span<const migration::PlannedStep> steps, Tables& tables_of_steps) {
  RowPlanner of_steps(tables_of_steps);
  for (const migration::PlannedStep& step : steps) of_steps.follow(step);
  const FilledColumns filled = of_steps.filled();
  RowPlanner as_written(tables, filled);
  for (const migration::PlannedStep& step : pending) as_written.follow(step);
  std::vector<RowCheck> checks = std::move(as_written).checks();
  for (const RowCheck& check : of_steps.of_backfills()) {
    if (std::ranges::count(checks, check.subject, &RowCheck::subject) == 0) checks.push_back(check);
  }
  complete_with(checks, std::move(of_steps).checks(), filled);
  std::erase_if(checks, [&](const RowCheck& check) { return is_accepted(check, pending); });
  return checks;
}

}  // namespace syzygy::rows
