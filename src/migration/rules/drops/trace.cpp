#include "migration/rules/drops/trace.h"

#include <algorithm>
#include <limits>
#include <utility>

#include "base/text.h"
#include "migration/effects/effects.h"
#include "migration/rules/drops/declarations.h"
#include "migration/rules/drops/flows.h"
#include "migration/rules/drops/holders.h"
#include "migration/rules/drops/routines.h"
#include "migration/schema/search_path.h"
#include "migration/source/steps_file.h"
#include "migration/sql/builtins.h"
#include "migration/sql/deduplication.h"
#include "migration/sql/keywords.h"
#include "migration/sql/split_output.h"
#include "migration/sql/sqlite_replay.h"

namespace syzygy::migration::drop_rule {
namespace {

constexpr int kCallDepthMax = 3;  // of routines that call routines; deeper ones count as not understood

bool stores_query(const Action& action) {
  const auto* const query = action.as<op::AsQuery>();
  return action.is<op::CreateTable>() && action.is<op::Query>() && (query == nullptr || !query->no_data);
}

// Follows the migrations in the order of the directory.
class Tracer {
 public:
  Tracer(Dialect dialect, const StageRules& stages, Trace& trace) : dialect_(dialect), stages_(stages), trace_(trace) {
    if (dialect == Dialect::kSqlite) sqlite_.emplace();
  }

  void follow(const Migration& migration, std::size_t index, bool in_release, bool as_steps) {
    if (in_release && !std::exchange(has_release_begun_, true)) note_tables();
    if (migration.step <= 1) {
      first_step_ = trace_.runs.size();
      flows_.begin_migration(migration.step == 1 || as_steps ? read_original(migration) : std::vector<RowWrite>{});
    }
    if (!as_steps) return run(migration, {&migration.up, index, first_step_, std::nullopt, in_release});
    for (const GeneratedStep& step : migration.steps_file->steps)
      run(migration, {&step.up, index, first_step_, std::nullopt, in_release});
  }

  // The facts that are read from the whole schema, before and after the release.
  void note_tables() {
    const auto link = [&](HolderId table, const ObjectName& referenced) {
      const HolderId other = holders_.table(referenced);
      trace_.neighbours[table].insert(other);
      trace_.neighbours[other].insert(table);
    };
    for (const SqliteReplay::Table& table : sqlite_ ? sqlite_->tables() : std::vector<SqliteReplay::Table>{}) {
      const HolderId id = holders_.table({ObjectKind::kTable, "", table.name});
      for (const std::string& name : table.referenced) link(id, {ObjectKind::kTable, "", name});
      for (const SqliteReplay::Column& column : table.columns) {
        if (column.generated) holder(holders_.column(id, column.name)).is_generated = true;
      }
    }
    for (const HolderId id : holders_.tables()) {
      const KnownTable* table = schema_.find_table(holder(id).name);
      if (table == nullptr) continue;
      holder(id).is_partition = !table->parent.name.empty();
      for (const auto& [name, key] : table->constraints) {
        if (key.kind != ConstraintKind::kForeignKey) continue;
        link(id, key.definition.target.name.empty() ? key.other : key.definition.target);
      }
    }
  }

 private:
  Holder& holder(HolderId id) { return trace_.holders[id]; }
  [[nodiscard]] bool in_release() const { return trace_.runs.back().in_release; }

  // ---- migrations and statements

  // The steps may lack its author's comments, and have the conditions of its fills in another form.
  std::vector<RowWrite> read_original(const Migration& migration) {
    const Script& original = migration.steps_file->original.up;
    const bool is_declared = declares_copies(dialect_, original);
    std::vector<RowWrite> fills;
    for (const Statement& statement : statements_of(dialect_, original).value_or(std::vector<Statement>{})) {
      const RowWrites code = routines_.expanded(row_writes_of(dialect_, statement.text));
      fills.insert(fills.end(), code.writes.begin(), code.writes.end());
      if (is_declared || declares_copy(statement))
        trace_.declared_copies.push_back({first_step_, flows_.read_by(code, {}, site_.order)});
    }
    return fills;
  }

  void run(const Migration& migration, const Run& run) {
    const Script& script = *run.script;
    trace_.runs.push_back(run);
    site_ = {trace_.runs.size() - 1, site_.order + 1, site_.transaction + 1, {script.first_line, 1}, {}};
    auto statements = statements_of(dialect_, script);
    if (run.in_release && (!statements || script.captured.tool_reason)) trace_.unread.push_back(site_);
    if (!statements) return schema_.assume_anything();
    read_ = read_statements(dialect_, std::move(*statements));
    if (sqlite_) read_.analyses = sqlite_->effect(read_.statements, std::move(read_.analyses));
    qualify(dialect_, read_.analyses, schema_, migration.schema);
    is_file_declared_ = declares_copies(dialect_, script);
    swapped_.clear();
    in_transaction_ = !script.no_transaction;
    transaction_start_ = site_.order;
    const Witness witness = [&](const Action& action, const Action&, std::size_t index, const ClassifiedAction&) {
      if (statement_ != index) begin_statement(index);
      visit(action, 0);
    };
    const auto classified = classify(read_.analyses, script.no_transaction, stages_.new_constraint, schema_, witness);
    end_statement();
    if (sqlite_) note_lost_in_rebuild();
    flows_.end_run(site_);
    const StageDecision decision =
        decide_stage(migration, script, read_.statements, read_.analyses, classified, stages_);
    if (!decision.question) trace_.runs.back().stage = decision.stage;
  }

  void locate(std::size_t index) {
    site_.place = read_.statements[index].place;
    site_.next = index + 1 < read_.statements.size() ? read_.statements[index + 1].place
                                                     : Place{std::numeric_limits<std::size_t>::max(), 1};
  }

  void begin_statement(std::size_t index) {
    end_statement();
    statement_ = index;
    locate(index);
    if (!in_transaction_) end_transaction();
    const Statement& statement = read_.statements[index];
    of_split_ = dialect_ == Dialect::kPostgres && is_split_block(statement.text);
    if (is_file_declared_ || declares_copy(statement))
      trace_.declared_copies.push_back({first_step_, flows_.read_by(code(), read_.analyses[index], site_.order)});
  }

  // A function in a query may write too, although no action shows that.
  void end_statement() {
    if (code_) {
      for (const RowWrite& write : code_->writes) {
        if (!write.table.name.empty() && !written_.contains(write.table.name))
          apply(write, holders_.candidates(write.table).front());
      }
    }
    for (const auto& [id, erasure] : std::exchange(erased_, {})) remove(erasure.first, id, erasure.second);
    statement_.reset();
    code_.reset();
    written_.clear();
    resolved_.clear();
  }

  void end_transaction() {
    ++site_.transaction;
    transaction_start_ = site_.order;
  }

  const RowWrites& code() {
    if (!code_) code_ = routines_.expanded(row_writes_of(dialect_, read_.statements[*statement_].text));
    return *code_;
  }

  // ---- actions

  void visit(const Action& action, int depth) {
    ++site_.order;
    if (action.is<op::Create, op::Drop, op::Rename, op::SetSchema, op::AddColumn, op::DropColumn>()) resolved_.clear();
    if (in_release()) note_locks(action);
    if (action.is<op::Create>()) create(action);
    if (action.is<op::Drop>()) drop(action);
    if (action.is<op::Rename, op::SetSchema>()) rename(action);
    if (action.is<op::AddColumn>()) add_column(action);
    if (action.is<op::DropColumn>()) drop_column(action);
    if (action.is<op::Write, op::Truncate, op::AlterColumnType>() || stores_query(action)) write(action);
    if (action.is<op::Opaque, op::Unknown>()) run_code(action, depth);
    if (action.is<op::DropDefault>() && action.object.kind == ObjectKind::kTable)  // DROP EXPRESSION
      holder(holders_.column(holders_.table(action.object), action.part)).is_generated = false;
    if (sets(action, "session_replication_role")) flows_.skip_triggers(action.get<op::Set>().value == "replica");
    if (action.is<op::Begin>()) in_transaction_ = true;
    if (action.is<op::Commit, op::Rollback>()) {
      in_transaction_ = !trace_.runs.back().script->no_transaction;
      end_transaction();
    }
  }

  void note_locks(const Action& action) {
    for (const TableLock& lock : at_least(effects(action, dialect_)).locks) {
      if (!is_blocking(lock.mode) || lock.table.kind != ObjectKind::kTable) continue;
      Site& locked = locked_[holders_.table(lock.table)];
      if (locked.transaction != site_.transaction) locked = site_;
    }
  }

  void create(const Action& action) {
    if (action.is<op::CreateTable>()) return create_table(action);
    if (!action.is<op::CreateRoutine, op::CreateView, op::CreateTrigger, op::CreateDomain>()) return;
    if (const auto* const domain = action.as<op::CreateDomain>()) {
      domains_.emplace(key_of(type_named(domain->base_type)), action.object);
      return;
    }
    const auto definition = code().definitions.find({action.object.kind, "", action.object.name});
    if (definition == code().definitions.end()) return;
    if (!action.is<op::CreateTrigger>()) {
      routines_.define(action, definition->second.body);
      if (action.is<op::CreateRoutine>()) flows_.change_function(action, site_);
      return;
    }
    // A lock keeps other writers out until the trigger exists. SQLite has only one writer.
    const Site locked = locked_[holders_.table(action.on)];
    const std::size_t since = !in_release() || sqlite_                  ? transaction_start_
                              : locked.transaction == site_.transaction ? locked.order
                                                                        : site_.order;
    flows_.create_trigger(action, definition->second, site_, since, of_split_ || is_split_helper(action.object.name));
  }

  void create_table(const Action& action) {
    if (action.if_exists && schema_.exists(action.object)) return;
    const HolderId id = holders_.add_table(action.object, site_);
    holder(id).is_temporary = action.temporary;
    for (const Action& part : parts_of(action)) {
      const auto* const column = part.as<op::AddColumn>();
      if (column != nullptr && column->generated) holder(holders_.column(id, part.part)).is_generated = true;
    }
  }

  void add_column(const Action& action) {
    if (action.if_exists && schema_.column(action.object, action.part) != nullptr) return;
    const HolderId id = holders_.add_column(holders_.table(action.object), action.part, site_);
    holder(id).is_generated = action.get<op::AddColumn>().generated;
  }

  void rename(const Action& action) {
    const ObjectKind kind = action.object.kind;
    if (action.is<op::RenameColumn>()) {
      const HolderId id = holders_.column(holders_.table(action.object), action.part);
      const auto swapped = swapped_.find({holder(id).table, new_name_of(action)});
      if (swapped == swapped_.end() || !is_split_helper(action.part)) return holders_.rename(id, new_name_of(action));
      // It ends a type change of split, which is a conversion and no drop.
      std::erase_if(trace_.removals,
                    [&](const Removal& one) { return one.holder == swapped->second && one.site.run == site_.run; });
      return holders_.replace(swapped->second, id, site_);
    }
    if (!action.part.empty()) return;
    if (kind == ObjectKind::kTable) holders_.rename(holders_.table(action.object), name_after(action));
    if (kind == ObjectKind::kTrigger) flows_.change_trigger(action, site_);
    if (kind == ObjectKind::kView || kind == ObjectKind::kFunction) routines_.rename(action);
    if (kind == ObjectKind::kFunction) flows_.change_function(action, site_);
    if (kind != ObjectKind::kSchema) return;
    for (const HolderId id : tables_in(action.object.name))
      holders_.rename(id, ObjectName{ObjectKind::kTable, new_name_of(action), holder(id).name.name});
  }

  // ---- drops

  std::vector<HolderId> tables_in(const std::string& schema) {
    std::vector<HolderId> tables = holders_.tables();
    std::erase_if(tables, [&](HolderId id) {
      const ObjectName& name = holder(id).name;
      return !schema_.exists(name) || !same_object(name, {name.kind, schema, name.name});
    });
    return tables;
  }

  // The analysis of SQLite omits IF EXISTS from a DROP.
  [[nodiscard]] bool is_conditional(const Action& drop) const {
    return drop.if_exists || (sqlite_ && has_keyword_at(dialect_, read_.statements[*statement_].text, 2, {"IF"}));
  }

  void drop(const Action& action) {
    const ObjectKind kind = action.object.kind;
    routines_.drop(action);
    if (kind == ObjectKind::kTrigger) flows_.change_trigger(action, site_);
    if (kind == ObjectKind::kTable && (schema_.exists(action.object) || !is_conditional(action)))
      drop_table(holders_.table(action.object), action);
    if (action.is<op::DropOwned>()) note_dynamic_drop(action);
    if (!action.cascade) return;
    if (kind == ObjectKind::kFunction) flows_.change_function(action, site_);
    if (kind == ObjectKind::kSchema) {
      for (const HolderId id : tables_in(action.object.name)) drop_table(id, action);
    }
    // An extension's type usually has its name.
    if (kind == ObjectKind::kType || kind == ObjectKind::kDomain || kind == ObjectKind::kExtension)
      drop_columns_of({ObjectKind::kType, action.object.schema, action.object.name}, action);
  }

  void drop_table(HolderId id, const Action& action) {
    if (holder(id).dropped) return;
    remove(Removal::Kind::kDrop, id, action);
    holders_.drop(id, site_);
    const KnownTable* table = action.cascade ? schema_.find_table(holder(id).name) : nullptr;
    for (const ObjectName& child : table != nullptr ? table->children : std::vector<ObjectName>{}) {
      if (schema_.exists(child) && !same_object(child, table->name)) drop_table(holders_.table(child), action);
    }
  }

  void drop_columns_of(const ObjectName& type, const Action& action) {
    for (const auto& [table, column] : schema_.columns_of_type(type)) {
      const HolderId id = holders_.column(holders_.table(table->name), column->name);
      remove(Removal::Kind::kDrop, id, action);
      holders_.drop(id, site_);
    }
    while (const auto domain = domains_.extract(key_of(type))) drop_columns_of(domain.mapped(), action);
  }

  void drop_column(const Action& action) {
    if (action.object.kind != ObjectKind::kTable) return;
    const HolderId table = holders_.table(action.object);
    const KnownTable* known = holders_.known(table);
    if (action.if_exists && known != nullptr && known->column(action.part) == nullptr) return;
    const HolderId id = holders_.column(table, action.part);
    if (action.of_rebuild) note_read_by_rebuild(id);
    swapped_[{table, action.part}] = id;
    // A block of split drops only its helpers, and a column whose converted copy takes its name.
    if (!of_split_) remove(Removal::Kind::kDrop, id, action);
    holders_.drop(id, site_);
  }

  // The net effect of a rebuild does not show that it computes a column from one that it drops.
  void note_read_by_rebuild(HolderId column) {
    const HolderId table = holder(column).table;
    for (std::size_t i = 0; i < read_.analyses.size() && in_release(); ++i) {
      if (!read_.analyses[i].actions.front().of_rebuild) continue;
      for (const RowWrite& write : row_writes_of(dialect_, read_.statements[i].text).writes) {
        if (!write.value.columns.contains(to_lower(holder(column).column))) continue;
        const Reading reading{{table, column}, {}, site_.order};
        return flows_.add({.site = site_, .target = table, .value = reading, .all = reading, .is_uncertain = true});
      }
    }
  }

  void note_lost_in_rebuild() {
    for (const SqliteReplay::Remark& remark : sqlite_->remarks()) {
      if (remark.kind != SqliteReplay::Remark::Kind::kNotCopied) continue;
      locate(remark.statement);
      const HolderId table = holders_.table(remark.table);
      const HolderId id = holders_.column(table, remark.column);
      remove(Removal::Kind::kDrop, id, read_.analyses[remark.statement].actions.front());
      holders_.drop(id, site_);
      holders_.add_column(table, remark.column, site_);
    }
  }

  void note_dynamic_drop(const Action& action) {
    if (in_release()) trace_.removals.push_back({Removal::Kind::kDynamicDrop, site_, action});
  }

  void remove(Removal::Kind kind, HolderId id, const Action& action) {
    if (!in_release() || trace_.is_new(id) || holder(id).is_generated) return;
    Removal removal{kind, site_, action, id};
    if (holder(id).table != id) {
      removal.parts = {id};
    } else if (const KnownTable* table = holders_.known(id)) {
      for (const auto& [name, column] : table->columns) {
        const HolderId part = holders_.column(id, name);
        if (!holder(part).is_generated && !holder(part).is_key) removal.parts.push_back(part);
      }
    }
    trace_.removals.push_back(std::move(removal));
  }

  // ---- writes

  void write(const Action& action) {
    const auto* const insert = action.as<op::Insert>();
    if (insert != nullptr && insert->only_values && !in_release()) return;
    const HolderId table = holders_.table(action.object);
    if (action.is<op::Truncate>()) return apply({RowWrite::Kind::kDelete}, table, action);
    if (action.is<op::CreateTable>()) apply({RowWrite::Kind::kInsert}, table, action);
    if (action.is<op::Query>()) note_unknown_functions();
    const std::string& name = action.object.name;
    written_.insert(name);
    if (!resolved_.insert(name).second) return;
    for (const RowWrite& one : code().writes) {
      if (one.table.name == name) apply(one, table, action);
    }
  }

  void apply(const RowWrite& write, HolderId table, const Action& action = {}) {
    const HolderId target = flows_.add(write, code(), table, site_, of_split_);
    if (write.kind == RowWrite::Kind::kDelete) note_erasure(Removal::Kind::kDelete, target, action);
    const bool discards = write.kind == RowWrite::Kind::kConvert && !write.value.columns.contains(write.column);
    if (discards || (write.kind == RowWrite::Kind::kUpdate && !write.is_touch))
      note_erasure(Removal::Kind::kOverwrite, target, action);
  }

  // It counts if the values have been copied, which a later part of the statement may still do.
  void note_erasure(Removal::Kind kind, HolderId id, const Action& action) {
    if (in_release()) erased_.try_emplace(id, kind, action);
  }

  void note_unknown_functions() {
    const auto is_unknown = [&](const ObjectName& name) {
      return name.kind == ObjectKind::kFunction && !volatility_of(name.name) && !routines_.is_understood(name.name);
    };
    if (in_release() && !of_split_ && std::ranges::any_of(read_.analyses[*statement_].names, is_unknown))
      trace_.unread.push_back(site_);
  }

  // The classifier shows the actions of a routine that the statement calls, but not those of its callees.
  void run_code(const Action& action, int depth) {
    if (const auto* const toggle = action.as<op::ToggleTriggers>()) {
      if (!toggle->of_rule) flows_.change_trigger(action, site_);
      return;
    }
    if (of_split_ || action.is<op::AlterPolicy, op::ChangeEventTrigger>()) return;
    const auto* const body = action.is<op::Call>() ? schema_.body_of(action.object) : nullptr;
    if (body != nullptr && depth < kCallDepthMax) {
      for (const Action& inner : *body) visit(inner, depth + 1);
    } else if (in_release()) {
      trace_.unread.push_back(site_);
      if (action.is<op::HiddenCode>() && code().has_drop_in_string) note_dynamic_drop(action);
    }
  }

  const Dialect dialect_;
  const StageRules& stages_;
  Trace& trace_;
  Schema schema_;
  std::optional<SqliteReplay> sqlite_;
  Holders holders_{dialect_, schema_, trace_.holders};
  Routines routines_{dialect_};
  Flows flows_{dialect_, trace_, holders_, routines_};
  std::multimap<std::string, ObjectName> domains_;  // by key_of() their base type
  std::map<HolderId, Site> locked_;                 // since when a transaction has blocked the writes to each table
  bool has_release_begun_ = false;
  std::size_t first_step_ = 0;

  // Of the current run:
  ReadStatements read_;
  Site site_;
  bool is_file_declared_ = false;
  bool in_transaction_ = true;
  std::size_t transaction_start_ = 0;
  std::map<std::pair<HolderId, std::string>, HolderId> swapped_;  // the columns that it has dropped, by their names

  // Of the current statement:
  std::optional<std::size_t> statement_;
  std::optional<RowWrites> code_;
  bool of_split_ = false;
  std::set<std::string> written_;   // the tables that its actions write
  std::set<std::string> resolved_;  // those whose writes are traced, since a name last changed
  std::map<HolderId, std::pair<Removal::Kind, Action>> erased_;
};

}  // namespace

bool Trace::is_new(HolderId id) const {
  const auto is_added = [&](const Holder& holder) { return holder.added && in_release(*holder.added); };
  return is_added(holders[id]) || is_added(holders[holders[id].table]);
}

bool Trace::reads(const Reading& reading, HolderId id) const {
  const Holder& holder = holders[id];
  const bool existed = (!holder.added || holder.added->order <= reading.order) &&
                       (!holder.dropped || holder.dropped->order >= reading.order);
  return reading.named.contains(id) || (existed && reading.whole.contains(holder.table));
}

Trace trace_of(Dialect dialect, const std::vector<Migration>& migrations, const std::vector<bool>& release,
               const std::vector<bool>& judged, const StageRules& stages, const std::stop_token& quit) {
  Trace trace;
  Tracer tracer(dialect, stages, trace);
  for (std::size_t i = 0; i < migrations.size() && !quit.stop_requested(); ++i) {
    const Migration& migration = migrations[i];
    // `split` reads the directory as it is written, but the steps of the other migrations are what runs.
    const bool as_steps = !judged[i] && migration.step == 0 && migration.steps_file && !migration.steps_file->refusal &&
                          !migration.steps_file->steps.empty();
    tracer.follow(migration, i, release[i] && !migration.baseline, as_steps);
  }
  tracer.note_tables();
  return trace;
}

}  // namespace syzygy::migration::drop_rule
