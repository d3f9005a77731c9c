#include "migration/rules/drops/tracer.h"

#include <algorithm>
#include <utility>

#include "base/text.h"
#include "migration/effects/effects.h"
#include "migration/rules/common/table_move.h"
#include "migration/rules/drops/declarations.h"
#include "migration/sql/builtins.h"
#include "migration/sql/generated/guarded_fills.h"
#include "migration/sql/generated/split_output.h"
#include "migration/sql/text/keywords.h"

namespace syzygy::migration::drop_rule {
namespace {

constexpr int kCallDepthMax = 3;  // of routines that call routines; deeper ones count as not understood

bool stores_query(const Action& action) {
  const auto* const query = action.as<op::AsQuery>();
  return action.is<op::CreateTable>() && action.is<op::Query>() && (query == nullptr || !query->no_data);
}

std::vector<Action> actions_in(const std::string& sql) {
  std::vector<Action> actions;
  for (const Statement& one : split_statements(Dialect::kPostgres, sql, "").value_or(std::vector<Statement>{})) {
    const Analysis analysis = analyze_statement(Dialect::kPostgres, one.text);
    actions.insert(actions.end(), analysis.actions.begin(), analysis.actions.end());
  }
  return actions;
}

std::optional<Sweep> sweep_of(const RowWrite& write, const Flow& flow) {
  const bool keeps_part = write.value.columns.contains(write.column);
  if (keeps_part && write.value.keys.empty()) return std::nullopt;
  return Sweep{flow.all.named, keeps_part ? write.value.keys : std::set<std::string>{}, write.is_bounded,
               write.picks_values};
}

class ActionTracer final : public Tracer {
 public:
  ActionTracer(const Schema& schema, const SqliteReplay* sqlite, Trace& trace, TracerState& state)
      : dialect_(sqlite != nullptr ? Dialect::kSqlite : Dialect::kPostgres),
        trace_(trace),
        state_(state),
        schema_(schema),
        sqlite_(sqlite) {
    trace.has_one_writer = sqlite != nullptr;
  }

  void begin_migration(const Script& original, bool in_steps) override {
    original_ = &original;
    first_step_ = trace_.runs.size();
    flows_.set_authors_fills(in_steps ? read_original(original) : std::vector<RowWrite>{});
  }

  void begin_run(const Run& run, std::span<const Statement> statements, std::span<const Analysis> analyses) override {
    const Script& script = *run.script;
    trace_.runs.push_back({&script, run.migration, run.in_release, original_, first_step_});
    site_ = {trace_.runs.size() - 1, site_.order + 1, site_.transaction, {script.first_line, 1}};
    end_transaction();
    statements_ = statements;
    analyses_ = analyses;
    is_file_declared_ = declares_copies(dialect_, script);
    swapped_.clear();
    in_transaction_ = !script.no_transaction;
  }

  void note_unread() override {
    if (in_release()) trace_.unread.push_back(site_);
  }

  void see(const Action& action, std::size_t statement, bool in_body) override {
    follow_triggers();
    if (statement_ != statement) begin_statement(statement);
    in_body_ = in_body;
    visit(action, 0);
  }

  void end_run(std::optional<Stage> stage) override {
    follow_triggers();
    end_statement();
    if (sqlite_) note_lost_in_rebuild();
    flows_.end_run(site_);
    trace_.runs.back().stage = stage;
  }

  void end_release() override {
    for (; trace_.first_run < trace_.runs.size(); ++trace_.first_run) trace_.runs[trace_.first_run].in_release = false;
    trace_.first_holder = trace_.holders.size();
    trace_.unread.clear();
    trace_.removals.clear();
    trace_.old_names.clear();
    handovers_.end_release();
  }

  void note_tables() override {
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
      const KnownTable* table = schema_.peek_table(holder(id).name);
      if (table == nullptr) continue;
      holder(id).is_partition = !table->parent.name.empty();
      for (const auto& [name, key] : table->constraints) {
        if (key.kind != ConstraintKind::kForeignKey) continue;
        link(id, key.definition.target.name.empty() ? key.other : key.definition.target);
      }
    }
  }

 private:
  struct Erasure {
    Removal::Kind kind;
    Action action;
    std::vector<Sweep> sweeps = {};
    std::optional<KeyedRows> rows = {};
  };

  Holder& holder(HolderId id) { return trace_.holders[id]; }
  [[nodiscard]] bool in_release() const { return trace_.runs.back().in_release; }

  // ---- migrations and statements

  // The steps may lack its author's comments, and have the conditions of its fills in another form.
  std::vector<RowWrite> read_original(const Script& original) {
    const bool is_declared = declares_copies(dialect_, original);
    std::vector<RowWrite> fills;
    for (const Statement& statement : statements_of(dialect_, original).value_or(std::vector<Statement>{})) {
      const RowWrites code = routines_.expanded(dialect_, row_writes_of(dialect_, statement.text));
      fills.insert(fills.end(), code.writes.begin(), code.writes.end());
      if (is_declared || declares_copy(statement))
        trace_.declared_copies.push_back({first_step_, flows_.read_by(code, {}, site_.order)});
    }
    return fills;
  }

  void begin_statement(std::size_t index) {
    end_statement();
    statement_ = index;
    site_.place = statements_[index].place;
    if (!in_transaction_) end_transaction();
    const Statement& statement = statements_[index];
    of_split_ = dialect_ == Dialect::kPostgres && is_split_block(statement.text);
    if (of_split_ && in_release() && trace_.runs.back().script == original_)
      flows_.set_authors_fills(guarded_fills_in(statement.text));
    if (is_file_declared_ || declares_copy(statement))
      trace_.declared_copies.push_back({first_step_, flows_.read_by(code(), analyses_[index], site_.order)});
  }

  // A function in a query may write too, although no action shows that.
  void end_statement() {
    if (code_) {
      for (const RowWrite& write : code_->writes) {
        if (!write.table.name.empty() && !written_.contains(write.table.name))
          apply(write, holders_.candidates(write.table).front());
      }
    }
    for (const auto& [id, erasure] : std::exchange(erased_, {})) {
      Removal* const removal = remove(erasure.kind, id, erasure.action);
      if (removal == nullptr) continue;
      removal->sweeps = erasure.sweeps;
      removal->rows = erasure.rows;
    }
    statement_.reset();
    code_.reset();
    writer_.reset();
    has_read_strings_ = false;
    written_.clear();
    keyed_rows_.clear();
    resolved_.clear();
  }

  void end_transaction() {
    ++site_.transaction;
    transaction_start_ = site_.order;
    blocked_.clear();
    exclusive_.clear();
  }

  const RowWrites& code() {
    if (!code_) code_ = routines_.expanded(dialect_, row_writes_of(dialect_, statements_[*statement_].text));
    return *code_;
  }

  // ---- actions

  void visit(const Action& action, int depth) {
    ++site_.order;
    if (action.is<op::Create, op::Drop, op::Rename, op::SetSchema, op::AddColumn, op::DropColumn>()) resolved_.clear();
    if (in_release()) note_locks(action);
    handovers_.follow_dependent(action);
    if (action.is<op::Create>()) create(action);
    if (action.is<op::Drop>()) drop(action);
    if (action.is<op::Rename, op::SetSchema>()) rename(action);
    if (action.is<op::AddColumn>()) add_column(action);
    if (action.is<op::DropColumn>()) drop_column(action);
    if (action.is<op::Write, op::Truncate, op::AlterColumnType>() || stores_query(action)) write(action);
    // Unlike has_unknown_effects(), this omits an extension's scripts, which do not know the application's tables.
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
      const HolderId table = holders_.table(lock.table);
      blocked_.try_emplace(table, site_.order);
      if (lock.mode == LockMode::kAccessExclusive && !lock.on_dependents) exclusive_.insert(table);
    }
  }

  void create(const Action& action) {
    if (action.is<op::CreateTable>()) return create_table(action);
    if (!action.is<op::CreateRoutine, op::CreateView, op::CreateDomain>()) return;
    if (const auto* const domain = action.as<op::CreateDomain>()) {
      state_.domains.emplace(key_of(type_named(domain->base_type)), action.object);
      return;
    }
    const auto definition = code().definitions.find({action.object.kind, "", action.object.name});
    if (definition == code().definitions.end()) return;
    routines_.define(action, definition->second.body);
    if (!action.is<op::CreateView>()) return;
    const NamesRead names = row_writes_of_body(dialect_, definition->second.body).shared;
    handovers_.add_view(action.object, holders_.resolve(names, std::nullopt, site_.order));
  }

  // After the schema has applied the previous action.
  void follow_triggers() {
    const KnownTriggers& triggers = schema_.triggers();
    for (; state_.trigger_changes < triggers.changes().size(); ++state_.trigger_changes) {
      const KnownTriggers::Id id = triggers.changes()[state_.trigger_changes];
      const KnownTrigger& trigger = triggers.history()[id];
      if (flows_.change_trigger(id, site_) || trigger.is_dropped || !statement_) continue;
      const auto definition = code().definitions.find({ObjectKind::kTrigger, "", trigger.name});
      if (definition == code().definitions.end()) continue;
      // A lock keeps other writers out until the trigger exists. SQLite has only one writer.
      const auto locked = blocked_.find(holders_.table(trigger.table));
      const std::size_t since = !in_release() || sqlite_   ? transaction_start_
                                : locked != blocked_.end() ? locked->second
                                                           : site_.order;
      flows_.create_trigger(id, definition->second, site_, since, of_split_ || is_split_helper(trigger.name));
    }
  }

  void create_table(const Action& action) {
    if (action.if_exists && schema_.exists(action.object) && !holders_.is_vacant(action.object)) return;
    const HolderId id = holders_.add_table(action.object, site_);
    holder(id).is_temporary = action.temporary;
    handovers_.take_name(id);
    for (const Action& part : parts_of(action)) {
      const auto* const column = part.as<op::AddColumn>();
      if (column != nullptr && column->generated) holder(holders_.column(id, part.part)).is_generated = true;
    }
  }

  void add_column(const Action& action) {
    const HolderId table = holders_.table(action.object);
    if (action.if_exists && schema_.column(action.object, action.part) != nullptr &&
        !holders_.is_vacant(table, action.part))
      return;
    const HolderId id = holders_.add_column(table, action.part, site_);
    holder(id).is_generated = action.get<op::AddColumn>().generated;
    if (in_release()) holder(id).addition = std::make_shared<Action>(action);
  }

  void rename(const Action& action) {
    const ObjectKind kind = action.object.kind;
    if (action.is<op::RenameColumn>()) {
      const HolderId id = holders_.column(holders_.table(action.object), action.part);
      if (in_release()) trace_.old_names.try_emplace(id, action.part);
      const auto swapped = swapped_.find({holder(id).table, new_name_of(action)});
      if (swapped == swapped_.end() || !is_split_helper(action.part)) return holders_.rename(id, new_name_of(action));
      // It ends a type change of split, which is a conversion and no drop.
      std::erase_if(trace_.removals,
                    [&](const Removal& one) { return one.holder == swapped->second && one.site.run == site_.run; });
      return holders_.replace(swapped->second, id, site_);
    }
    if (!action.part.empty()) return;
    if (kind == ObjectKind::kTable) rename_table(holders_.table(action.object), name_after(action), action);
    if (kind == ObjectKind::kView || kind == ObjectKind::kFunction) routines_.rename(action);
    if (kind != ObjectKind::kSchema) return;
    for (const HolderId id : tables_in(action.object.name))
      rename_table(id, {ObjectKind::kTable, new_name_of(action), holder(id).name.name}, action);
  }

  // ALTER TABLE also renames views, indexes and sequences.
  void rename_table(HolderId id, const ObjectName& name, const Action& action) {
    const bool is_table = schema_.kind_of(holder(id).name) == ObjectKind::kTable;
    if (is_table && in_release() && handovers_.give_up_name(id)) remove(Removal::Kind::kDrop, id, action);
    holders_.rename(id, name);
    if (is_table) handovers_.take_name(id);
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
    return drop.if_exists || (sqlite_ && has_keyword_at(dialect_, statements_[*statement_].text, 2, {"IF"}));
  }

  void drop(const Action& action) {
    const ObjectKind kind = action.object.kind;
    routines_.drop(action);
    if (kind == ObjectKind::kTable && (schema_.exists(action.object) || !is_conditional(action)))
      drop_table(holders_.table(action.object), action);
    if (action.is<op::DropOwned>()) note_dynamic_drop(action);
    if (!action.cascade) return;
    if (kind == ObjectKind::kSchema) {
      for (const HolderId id : tables_in(action.object.name)) drop_table(id, action);
    }
    // An extension's type usually has its name.
    if (kind == ObjectKind::kType || kind == ObjectKind::kDomain || kind == ObjectKind::kExtension)
      drop_columns_of({ObjectKind::kType, action.object.schema, action.object.name}, action);
  }

  void drop_table(HolderId id, const Action& action) {
    if (holder(id).dropped) return;
    if (in_release()) handovers_.give_up_name(id);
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
    while (const auto domain = state_.domains.extract(key_of(type))) drop_columns_of(domain.mapped(), action);
  }

  void drop_column(const Action& action) {
    if (action.object.kind != ObjectKind::kTable) return;
    const HolderId table = holders_.table(action.object);
    if (action.if_exists && !holders_.may_have(table, action.part)) return;
    const HolderId id = holders_.column(table, action.part);
    if (action.of_rebuild) note_read_by_rebuild(id);
    swapped_[{table, action.part}] = id;
    // A block of split drops only its helpers, and a column whose converted copy takes its name.
    if (!of_split_) remove(Removal::Kind::kDrop, id, action);
    holders_.drop(id, site_);
    if (!of_split_ && (in_body_ || analyses_[*statement_].is_block)) holders_.note_guarded_drop(table, action.part);
  }

  // The net effect of a rebuild does not show that it computes a column from one that it drops.
  void note_read_by_rebuild(HolderId column) {
    const HolderId table = holder(column).table;
    for (std::size_t i = 0; i < analyses_.size() && in_release(); ++i) {
      if (!analyses_[i].actions.front().of_rebuild) continue;
      for (const RowWrite& write : row_writes_of(dialect_, statements_[i].text).writes) {
        if (write.value.whole.empty() && !write.value.columns.contains(to_lower(holder(column).column))) continue;
        const Reading reading{{table, column}, {}, site_.order};
        return flows_.add({.site = site_, .target = table, .value = reading, .all = reading, .is_uncertain = true});
      }
    }
  }

  void note_lost_in_rebuild() {
    for (const SqliteReplay::Remark& remark : sqlite_->remarks()) {
      if (remark.kind != SqliteReplay::Remark::Kind::kNotCopied) continue;
      site_.place = statements_[remark.statement].place;
      const HolderId table = holders_.table(remark.table);
      const HolderId id = holders_.column(table, remark.column);
      Action drop(op::DropColumn{}, remark.table);
      drop.part = remark.column;
      if (Removal* removal = remove(Removal::Kind::kDrop, id, drop)) removal->is_uncopied = true;
      holders_.drop(id, site_);
      holders_.add_column(table, remark.column, site_);
    }
  }

  void note_dynamic_drop(const Action& action) {
    if (in_release()) trace_.removals.push_back({Removal::Kind::kDynamicDrop, site_, action});
  }

  // What the strings of the statement drop, should they be executed.
  void note_drops_in_strings(const Action& dynamic) {
    std::map<HolderId, bool> is_certain;
    for (const BuiltString& sql : code().dynamic_drops) {
      for (const Action& action : actions_in(sql.value)) {
        const std::vector<HolderId> dropped = dropped_by(action);
        for (const HolderId id : dropped) is_certain[id] |= sql.is_exact && dropped.size() == 1;
      }
    }
    const std::size_t first = trace_.removals.size();
    for (const auto& entry : is_certain) remove(Removal::Kind::kDrop, entry.first, dynamic);
    for (Removal& one : std::span(trace_.removals).subspan(first)) one.is_guess = !is_certain[one.holder];
  }

  // A name without a schema may mean several tables. One that no migration has created is dynamic SQL's own.
  std::vector<HolderId> dropped_by(const Action& action) {
    std::vector<HolderId> dropped;
    if (action.object.kind != ObjectKind::kTable || !action.is<op::Drop, op::DropColumn>()) return dropped;
    for (const HolderId table : holders_.candidates(action.object)) {
      if (schema_.exists(holder(table).name))
        dropped.push_back(action.is<op::Drop>() ? table : holders_.column(table, action.part));
    }
    return dropped;
  }

  // Null if no values of the base are at stake.
  Removal* remove(Removal::Kind kind, HolderId id, const Action& action) {
    if (!in_release() || trace_.is_new(id) || holder(id).is_generated) return nullptr;
    Removal removal{.kind = kind, .site = site_, .action = action, .holder = id};
    if (action.is<op::DropColumn>()) {
      const KnownColumn* known = schema_.column(action.object, action.part);
      if (known != nullptr && !known->type.empty()) removal.column = *known;
    }
    if (holder(id).table != id) {
      removal.parts = {id};
    } else if (const KnownTable* table = holders_.known(id)) {
      for (const auto& [name, column] : table->columns) {
        const HolderId part = holders_.column(id, name);
        if (!holder(part).is_generated && !holder(part).is_key) removal.parts.push_back(part);
      }
    }
    return &trace_.removals.emplace_back(std::move(removal));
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
    const std::size_t first = trace_.flows.size();
    const HolderId target = flows_.add(write, code(), table, site_, of_split_);
    if (trace_.flows.size() > first) note_rows(trace_.flows[first]);
    if (in_release()) note_circumstances(std::span(trace_.flows).subspan(first), action);
    const bool deletes = write.kind == RowWrite::Kind::kDelete;
    const bool discards = write.kind == RowWrite::Kind::kConvert && !write.value.columns.contains(write.column);
    if (in_release() && (deletes || discards || (write.kind == RowWrite::Kind::kUpdate && !write.is_touch))) {
      // It counts if the values have been copied, which a later part of the statement may still do.
      const auto kind = deletes ? Removal::Kind::kDelete : Removal::Kind::kOverwrite;
      Erasure& erasure = erased_.try_emplace(target, Erasure{kind, action}).first->second;
      erasure.rows = keyed_rows(holder(target).table);
      if (auto sweep = sweep_of(write, trace_.flows[first])) erasure.sweeps.push_back(std::move(*sweep));
    }
  }

  std::optional<KeyedRows> keyed_rows(HolderId table) {
    if (sqlite_ || in_body_ || !statement_) return std::nullopt;
    const auto [known, is_new] = keyed_rows_.try_emplace(table);
    if (is_new) {
      known->second = keyed_rows_of(schema_, holder(table).name, statements_[*statement_].text, analyses_[*statement_]);
    }
    return known->second;
  }

  void note_rows(Flow& flow) {
    for (const HolderId id : flow.all.named) {
      if (auto rows = holder(id).table == id ? keyed_rows(id) : std::nullopt) flow.rows.emplace(id, std::move(*rows));
    }
  }

  void note_circumstances(std::span<Flow> flows, const Action& action) {
    for (Flow& flow : flows) {
      for (const HolderId id : flow.all.named) {
        if (holder(id).table != id || trace_.is_new(id)) continue;
        if (!writer_ || writer_->action != action) writer_ = std::make_shared<Writer>(writer_of(action));
        flow.writer = writer_;
        if (sqlite_ || exclusive_.contains(id)) flow.locked.insert(id);
        if (trace_.is_new(holder(flow.target).table)) handovers_.add_shown_by_views(id, flow.behind_views);
      }
    }
  }

  Writer writer_of(const Action& action) {
    const Analysis& analysis = analyses_[*statement_];
    Writer writer{action, !analysis.is_block && !in_body_, of_split_};
    std::vector<ObjectName> names = analysis.names;
    for (std::size_t i = 0; i < names.size(); ++i) {  // it grows
      if (names[i].kind != ObjectKind::kTable || !writer.tables.emplace(holders_.table(names[i]), names[i]).second)
        continue;
      if (const auto* const below = schema_.read_by(names[i])) names.insert(names.end(), below->begin(), below->end());
    }
    if (sqlite_ || !writer.is_plain || origin_of(dialect_, trace_.runs.back().script->text) != FileOrigin::kAuthor)
      return writer;
    if (const auto move = table_move_at(statements_, analyses_, *statement_, schema_))
      writer.way_to_move = *move ? split_fix("") : move->error();
    return writer;
  }

  void note_unknown_functions() {
    const auto is_unknown = [&](const ObjectName& name) {
      return name.kind == ObjectKind::kFunction && !volatility_of(name.name) && !routines_.is_understood(name.name);
    };
    if (in_release() && !of_split_ && std::ranges::any_of(analyses_[*statement_].names, is_unknown))
      trace_.unread.push_back(site_);
  }

  // The classifier shows the actions of a routine that the statement calls, but not those of its callees.
  void run_code(const Action& action, int depth) {
    if (of_split_ || action.is<op::ToggleTriggers, op::AlterPolicy, op::ChangeEventTrigger>()) return;
    const auto* const body = action.is<op::Call>() ? schema_.body_of(action.object) : nullptr;
    if (body != nullptr && depth < kCallDepthMax) {
      for (const Action& inner : *body) visit(inner, depth + 1);
    } else if (in_release()) {
      trace_.unread.push_back(site_);
      if (action.is<op::HiddenCode>() && code().has_drop_in_string && !std::exchange(has_read_strings_, true)) {
        note_drops_in_strings(action);  // first, so that their more specific questions are shown
        note_dynamic_drop(action);
      }
    } else if (action.is<op::HiddenCode>()) {
      code();  // so that end_statement() traces the writes in its strings
    }
  }

  const Dialect dialect_;
  Trace& trace_;
  TracerState& state_;
  const Schema& schema_;
  const SqliteReplay* sqlite_;
  Holders holders_{dialect_, schema_, trace_.holders, state_.names};
  Routines& routines_ = state_.routines;
  Flows flows_{dialect_, schema_.triggers(), trace_, holders_, routines_, state_.triggers};
  Handovers handovers_{schema_, trace_, holders_, state_.dependents};
  Site& site_ = state_.site;
  const Script* original_ = nullptr;
  std::size_t first_step_ = 0;

  // Of the current run:
  std::span<const Statement> statements_;
  std::span<const Analysis> analyses_;
  bool is_file_declared_ = false;
  bool in_transaction_ = true;
  std::map<std::pair<HolderId, std::string>, HolderId> swapped_;  // the columns that it has dropped, by their names

  // Of the current transaction:
  std::size_t transaction_start_ = 0;
  std::map<HolderId, std::size_t> blocked_;  // the Site::order since which it has blocked the writes to each table
  std::set<HolderId> exclusive_;             // the tables that it has locked in ACCESS EXCLUSIVE mode

  // Of the current statement:
  std::optional<std::size_t> statement_;
  std::optional<RowWrites> code_;
  std::shared_ptr<const Writer> writer_;
  bool of_split_ = false;
  bool in_body_ = false;
  bool has_read_strings_ = false;
  std::set<std::string> written_;   // the tables that its actions write
  std::set<std::string> resolved_;  // those whose writes are traced, since a name last changed
  std::map<HolderId, Erasure> erased_;
  std::map<HolderId, std::optional<KeyedRows>> keyed_rows_;  // by table
};

}  // namespace

std::unique_ptr<Tracer> make_tracer(const Schema& schema, const SqliteReplay* sqlite, Trace& trace,
                                    TracerState& state) {
  return std::make_unique<ActionTracer>(schema, sqlite, trace, state);
}

}  // namespace syzygy::migration::drop_rule
