#include "migration/sql/analysis/sqlite_replay.h"

#include <sqlite3.h>

#include <algorithm>
#include <map>
#include <optional>
#include <set>
#include <string>
#include <unordered_map>
#include <utility>

#include "base/text.h"
#include "migration/sql/text/lexer.h"
#include "migration/sql/uses/references.h"

namespace syzygy::migration {
namespace {

using Column = SqliteReplay::Column;
using Remark = SqliteReplay::Remark;

struct Shape {
  std::vector<Column> columns;
  std::set<std::vector<std::string>> unique;        // column lists, of constraints and of indexes
  std::set<std::vector<std::string>> foreign_keys;  // the referenced table, then pairs of columns
  std::set<std::string> checks;                     // as written, without spaces
};

using Shapes = std::map<std::string, Shape>;  // by lowercase name, since SQLite ignores case

// Every CHECK (...) in the text of a CREATE TABLE.
std::set<std::string> checks_of(std::string_view sql) {
  std::set<std::string> found;
  Lexer lexer(Dialect::kSqlite, sql);
  while (auto token = lexer.next_visible()) {
    if (!token->is("CHECK")) continue;
    std::string text;
    int depth = 0;
    while ((token = lexer.next_visible())) {
      if (token->kind == LexemeKind::kOpen) ++depth;
      if (token->kind == LexemeKind::kClose) --depth;
      text += token->kind == LexemeKind::kWord ? to_lower(token->text) + " " : std::string(token->text);
      if (depth == 0) break;
    }
    found.insert(std::move(text));
  }
  return found;
}

// https://sqlite.org/datatype3.html#determination_of_column_affinity
std::string_view affinity(std::string_view type) {
  const std::string word = to_lower(type);
  const auto has = [&](std::string_view part) { return word.find(part) != std::string::npos; };
  if (has("int")) return "INTEGER";
  if (has("char") || has("clob") || has("text")) return "TEXT";
  if (word.empty() || has("blob")) return "BLOB";
  return has("real") || has("floa") || has("doub") ? "REAL" : "NUMERIC";
}

Action change(Operation operation, const ObjectName& table, std::string part = {}) {
  Action action(std::move(operation), table);
  action.part = std::move(part);
  action.of_rebuild = true;
  return action;
}

const Column* column_of(const Shape& table, const std::string& name) {
  const auto found = std::ranges::find(table.columns, to_lower(name), [](const Column& c) { return to_lower(c.name); });
  return found != table.columns.end() ? &*found : nullptr;
}

// A CREATE TABLE is not analysed column by column, so only the replay knows whether inserts may omit a dropped column.
void describe_dropped(Action& drop, const Shape& table) {
  const Column* column = column_of(table, drop.part);
  if (column == nullptr) return;
  drop.operation = op::DropColumn{.not_null = column->not_null,
                                  .omittable = !column->not_null || column->fallback || column->generated,
                                  .type = column->type};
}

Action nothing() { return change(op::AlterOther{}, {}); }

void compare_columns(const ObjectName& table, const Shape& before, const Shape& after, std::vector<Action>& actions) {
  for (const Column& old : before.columns) {
    if (column_of(after, old.name) != nullptr) continue;
    describe_dropped(actions.emplace_back(change(op::DropColumn{}, table, old.name)), before);
  }
  for (const Column& now : after.columns) {
    const Column* old = column_of(before, now.name);
    if (old == nullptr) {
      op::AddColumn added;
      added.type = now.type;
      added.not_null = now.not_null;
      added.fills_itself = now.fallback.has_value() || now.generated;
      added.generated = now.generated;
      actions.push_back(change(std::move(added), table, now.name));
      continue;
    }
    if (affinity(old->type) != affinity(now.type)) {
      op::AlterColumnType changed;
      changed.type = now.type;
      actions.push_back(change(std::move(changed), table, now.name));
    }
    if (old->not_null != now.not_null) {
      actions.push_back(change(now.not_null ? Operation(op::SetNotNull{}) : op::DropNotNull{}, table, now.name));
    }
    if (old->fallback != now.fallback) {
      actions.push_back(change(now.fallback ? Operation(op::SetDefault{}) : op::DropDefault{}, table, now.name));
    }
  }
}

// Turns the differences between two sets into added and dropped constraints.
template <class Set, class Columns>
void compare(ConstraintKind kind, const ObjectName& table, const Set& before, const Set& after, const Columns& columns,
             std::vector<Action>& actions) {
  for (const auto& one : before) {
    if (!after.contains(one)) actions.push_back(change(op::DropConstraint{kind, columns(one)}, table));
  }
  for (const auto& one : after) {
    if (before.contains(one)) continue;
    op::AddConstraint added;
    added.kind = kind;
    added.columns = columns(one);
    actions.push_back(change(std::move(added), table));
  }
}

Actions difference(const ObjectName& table, const Shape& before, const Shape& after) {
  std::vector<Action> actions;
  compare_columns(table, before, after, actions);
  const auto as_they_are = [](const std::vector<std::string>& columns) { return columns; };
  const auto none = [](const auto&) { return std::vector<std::string>(); };
  compare(ConstraintKind::kUnique, table, before.unique, after.unique, as_they_are, actions);
  compare(ConstraintKind::kForeignKey, table, before.foreign_keys, after.foreign_keys, none, actions);
  compare(ConstraintKind::kCheck, table, before.checks, after.checks, none, actions);
  return {std::move(actions), nothing()};
}

// Follows the rows of rebuilt tables through their copies, and finds the columns that a copy leaves behind.
class RowCopies {
 public:
  RowCopies(const std::set<std::string>& rebuilt, const Shapes& before, const Shapes& after) {
    for (const std::string& name : rebuilt) {
      Holder& holder = holders_[name];
      holder.table = name;
      for (const Column& old : before.at(name).columns) {
        const Column* now = column_of(after.at(name), old.name);
        if (now != nullptr && !now->generated && !old.generated) holder.columns.push_back(now->name);
      }
    }
  }

  void follow(std::size_t index, const Statement& statement, const Action& action, std::vector<Remark>& remarks) {
    const std::string name = to_lower(action.object.name);
    if (action.is<op::Insert, op::Update, op::AsQuery>()) return note_copy(index, statement, name);
    if (action.object.kind != ObjectKind::kTable || !action.is<op::Drop, op::RenameObject>()) return;
    auto node = holders_.extract(name);
    if (!node) return;
    Holder& holder = node.mapped();
    if (action.is<op::RenameObject>()) {
      holders_.insert_or_assign(to_lower(new_name_of(action)), std::move(holder));
      return;
    }
    if (holder.copy.empty()) return;
    Holder next{.table = holder.table};
    for (const std::string& column : holder.columns) {
      if (holder.all_named || holder.named.contains(to_lower(column))) {
        next.columns.push_back(column);
      } else {
        remarks.push_back({Remark::Kind::kNotCopied, holder.copied_by, {ObjectKind::kTable, "", holder.table}, column});
      }
    }
    holders_.insert_or_assign(holder.copy, std::move(next));
  }

 private:
  // A table that holds the rows of `table`.
  struct Holder {
    std::string table;
    std::vector<std::string> columns = {};  // that still have their values, and exist in the end
    std::string copy = {};                  // the last table that was filled from it
    std::size_t copied_by = 0;
    std::set<std::string> named = {};  // by the statements that read it
    bool all_named = false;
  };

  void note_copy(std::size_t index, const Statement& statement, const std::string& target) {
    const SqlReferences references = references_of(Dialect::kSqlite, statement.text);
    for (const ObjectName& source : references.read) {
      const auto found = holders_.find(to_lower(source.name));
      if (found == holders_.end() || found->first == target) continue;
      Holder& holder = found->second;
      holder.copy = target;
      holder.copied_by = index;
      holder.named.insert(references.words.begin(), references.words.end());
      holder.all_named = holder.all_named || references.all_columns;
    }
  }

  std::map<std::string, Holder> holders_;  // by their current names
};

int authorize(void*, int what, const char* first, const char*, const char*, const char*) {
  // Deny anything that reaches outside this database or changes how it is read. Full-text tables need data_version.
  if (what == SQLITE_PRAGMA && first != nullptr && std::string_view(first) == "data_version") return SQLITE_OK;
  return what == SQLITE_ATTACH || what == SQLITE_DETACH || what == SQLITE_PRAGMA ? SQLITE_DENY : SQLITE_OK;
}

}  // namespace

// ALTER TABLE reparses the whole schema and CREATE searches it, so with thousands of tables a replay would take
// minutes. The database therefore holds only what the current statement can reach; the rest is kept as SQL text.
struct SqliteReplay::State {
  static constexpr std::size_t kHeldMax = 32;    // tables, indexes, views and triggers; one statement may need more
  static constexpr int kStepsAtOnce = 10'000;    // virtual machine steps between polls of `quit`
  static constexpr std::size_t kLooksMax = 100;  // CREATE TABLE ... AS SELECT may never finish

  // A table or view, with its indexes and triggers.
  struct Kept {
    std::vector<std::string> texts;  // as they are to be run
    std::vector<std::string> names;  // of all of them
    std::set<std::string> reads;     // what the view, the triggers and the foreign keys may name
    bool resolves = false;           // a view or a trigger, which needs what it reads
  };

  explicit State(std::stop_token stop) : quit(std::move(stop)) { open(); }
  ~State() { sqlite3_close(database); }
  State(const State&) = delete;
  State& operator=(const State&) = delete;

  // If it cannot be opened, every statement fails and no net effects are computed.
  void open() {
    held = 0;
    temporary = false;
    if (sqlite3_open_v2(":memory:", &database, SQLITE_OPEN_READWRITE | SQLITE_OPEN_CREATE, nullptr) != SQLITE_OK) {
      return;
    }
    // Use the behaviour before 3.26, which table rebuilds expect: a rename does not update references in other tables.
    sqlite3_exec(database, "PRAGMA foreign_keys = OFF; PRAGMA legacy_alter_table = ON", nullptr, nullptr, nullptr);
    sqlite3_limit(database, SQLITE_LIMIT_LENGTH, 4 << 20);
    sqlite3_progress_handler(
        database, kStepsAtOnce,
        [](void* state) {
          auto& self = *static_cast<State*>(state);
          return ++self.looks > kLooksMax || self.quit.stop_requested() ? 1 : 0;
        },
        this);
    sqlite3_set_authorizer(database, authorize, nullptr);
  }

  bool run(const std::string& statement) {
    looks = 0;
    return sqlite3_exec(database, statement.c_str(), nullptr, nullptr, nullptr) == SQLITE_OK;
  }

  // Rows of text; empty where the query fails.
  std::vector<std::vector<std::optional<std::string>>> rows(const std::string& sql, const std::string& bound = {}) {
    looks = 0;
    std::vector<std::vector<std::optional<std::string>>> found;
    sqlite3_stmt* query = nullptr;
    if (sqlite3_prepare_v2(database, sql.c_str(), -1, &query, nullptr) != SQLITE_OK) return found;
    if (sqlite3_bind_parameter_count(query) > 0) {
      sqlite3_bind_text(query, 1, bound.data(), static_cast<int>(bound.size()), SQLITE_TRANSIENT);
    }
    while (sqlite3_step(query) == SQLITE_ROW) {
      auto& row = found.emplace_back();
      for (int i = 0; i < sqlite3_column_count(query); ++i) {
        const auto* text = reinterpret_cast<const char*>(sqlite3_column_text(query, i));
        row.push_back(text != nullptr ? std::optional<std::string>(text) : std::nullopt);
      }
    }
    sqlite3_finalize(query);
    return found;
  }

  // --- moving objects between the database and the shelf

  // Moves every object from the database to the shelf.
  void put_away() {
    sqlite3_set_authorizer(database, nullptr, nullptr);
    std::vector<std::string> modules;
    std::set<std::string> shadows;  // made by the virtual table that they belong to
    const auto all = rows(
        "SELECT type, name, tbl_name, sql FROM sqlite_master WHERE sql IS NOT NULL AND name NOT LIKE 'sqlite_%' "
        "ORDER BY type NOT IN ('table', 'view'), rowid");
    for (const auto& row : all) {
      if (to_lower(row[3]->substr(0, 14)) == "create virtual") modules.push_back(to_lower(*row[1]));
    }
    if (!modules.empty()) {
      for (const auto& row : rows("SELECT name FROM pragma_table_list WHERE type = 'shadow'")) {
        shadows.insert(to_lower(row[0].value_or("")));
      }
    }
    for (const auto& row : all) {
      const std::string name = to_lower(*row[1]);
      std::string group = to_lower(*row[2]);
      const bool is_shadow = shadows.contains(group);
      if (is_shadow) {
        const auto its = std::ranges::find_if(modules, [&](const auto& one) { return group.starts_with(one + "_"); });
        if (its != modules.end()) group = *its;
      }
      Kept& kept = shelf[group];
      kept.names.push_back(name);
      group_of[name] = group;
      if (is_shadow) continue;
      kept.texts.push_back(*row[3]);
      const bool resolves = row[0] == "view" || row[0] == "trigger";
      kept.resolves = kept.resolves || resolves;
      for (std::string& word : names_in(*row[3], resolves)) {
        readers[word].insert(group);
        kept.reads.insert(std::move(word));
      }
    }
    sqlite3_close(database);
    database = nullptr;
    open();
  }

  // The names in a statement or, unless `all`, only the tables that its foreign keys reference.
  static std::vector<std::string> names_in(std::string_view sql, bool all) {
    std::vector<std::string> names;
    Lexer lexer(Dialect::kSqlite, sql);
    bool refers = false;
    while (const auto token = lexer.next_visible()) {
      const bool may_name = token->kind == LexemeKind::kWord || token->kind == LexemeKind::kQuotedName ||
                            token->kind == LexemeKind::kString;
      if (may_name && (all || refers)) {
        names.push_back(to_lower(token->kind == LexemeKind::kString ? string_value(*token).value_or("")
                                                                    : name_of(Dialect::kSqlite, *token)));
      }
      refers = token->is("REFERENCES");
    }
    return names;
  }

  // Restores these objects from the shelf, with their dependencies.
  void fetch(std::vector<std::string> names) {
    while (!names.empty()) {
      const auto found = group_of.find(names.back());
      names.pop_back();
      if (found == group_of.end()) continue;
      const std::string group = found->second;
      const Kept kept = std::move(shelf.at(group));
      shelf.erase(group);
      for (const std::string& name : kept.names) group_of.erase(name);
      for (const std::string& word : kept.reads) {
        const auto its = readers.find(word);
        its->second.erase(group);
        if (its->second.empty()) readers.erase(its);
        if (kept.resolves) names.push_back(word);
      }
      sqlite3_set_authorizer(database, nullptr, nullptr);
      for (const std::string& text : kept.texts) run(text);
      sqlite3_set_authorizer(database, authorize, nullptr);
      held += kept.names.size();
    }
  }

  // Nothing is shelved while temporary tables exist, since they may hide or depend on other objects.
  void make_room() {
    if (held > kHeldMax && !temporary) put_away();
  }

  bool replay(const Statement& statement, const Action& action) {
    std::vector<std::string> names = names_in(statement.text, true);
    if (action.is<op::Rename>() && !action.part.empty()) {
      // Renaming a column rewrites every object that reads the table, and fails if one cannot be resolved.
      if (!temporary) put_away();
      const auto its = readers.find(to_lower(action.object.name));
      if (its != readers.end()) names.insert(names.end(), its->second.begin(), its->second.end());
    }
    make_room();
    fetch(std::move(names));
    held_most = std::max(held_most, ++held);
    temporary = temporary || action.temporary || to_lower(action.object.schema) == "temp";
    return run(statement.text);
  }

  // Whether a CHECK compares the dropped column with one of `remaining`, or rejects the value that it gets if omitted.
  bool is_required_by_check(const Shape& table, const std::string& dropped, const Shape& remaining) {
    return std::ranges::any_of(table.checks, [&](const std::string& check) {
      std::string defaults;
      bool uses_dropped = false;
      bool uses_remaining = false;
      Lexer lexer(Dialect::kSqlite, check);
      while (const auto token = lexer.next_visible()) {
        if (token->kind != LexemeKind::kWord && token->kind != LexemeKind::kQuotedName) continue;
        const Column* column = column_of(table, name_of(Dialect::kSqlite, *token));
        if (column == nullptr) continue;
        const bool is_dropped = to_lower(column->name) == to_lower(dropped);
        uses_dropped = uses_dropped || (is_dropped && !column->generated);
        uses_remaining = uses_remaining || (!is_dropped && column_of(remaining, column->name) != nullptr);
        defaults += ", (" + column->fallback.value_or("NULL") + ") AS " + std::string(token->text);
      }
      if (!uses_dropped || uses_remaining) return uses_dropped;
      return rows("SELECT 1 FROM (SELECT 1" + defaults + ") WHERE coalesce(" + check + ", 1)").empty();
    });
  }

  // --- table shapes

  // Those of `wanted` that exist.
  Shapes tables(const std::set<std::string>& wanted) {
    Shapes found;
    for (const std::string& name : wanted) {
      make_room();
      fetch({name});
      sqlite3_set_authorizer(database, nullptr, nullptr);
      for (const auto& row : rows("SELECT name, sql FROM sqlite_master WHERE type = 'table' AND name NOT LIKE "
                                  "'sqlite_%' AND name = ? COLLATE NOCASE",
                                  name)) {
        found.emplace(name, shape_of(row[0].value_or(""), row[1].value_or("")));
      }
      sqlite3_set_authorizer(database, authorize, nullptr);
    }
    return found;
  }

  Shape shape_of(const std::string& name, const std::string& sql) {
    ++tables_read;
    Shape table;
    table.checks = checks_of(sql);
    for (const auto& column :
         rows("SELECT name, type, \"notnull\", dflt_value, hidden FROM pragma_table_xinfo(?)", name)) {
      table.columns.push_back({.name = column[0].value_or(""),
                               .type = column[1].value_or(""),
                               .not_null = column[2] == "1",
                               .fallback = column[3] && to_lower(*column[3]) != "null" ? column[3] : std::nullopt,
                               .generated = column[4] == "2" || column[4] == "3"});
    }
    for (const auto& index : rows("SELECT name FROM pragma_index_list(?) WHERE \"unique\" AND NOT partial", name)) {
      std::vector<std::string> columns;
      for (const auto& column : rows("SELECT name FROM pragma_index_info(?)", index[0].value_or(""))) {
        columns.push_back(to_lower(column[0].value_or("")));
      }
      table.unique.insert(std::move(columns));
    }
    std::map<std::string, std::vector<std::string>> keys;
    for (const auto& part : rows("SELECT id, \"table\", \"from\", \"to\" FROM pragma_foreign_key_list(?)", name)) {
      auto& key = keys[part[0].value_or("")];
      if (key.empty()) key.push_back(to_lower(part[1].value_or("")));
      key.push_back(to_lower(part[2].value_or("")) + ">" + to_lower(part[3].value_or("")));
    }
    for (auto& [id, key] : keys) table.foreign_keys.insert(std::move(key));
    return table;
  }

  std::stop_token quit;
  sqlite3* database = nullptr;
  std::size_t held = 0;  // the approximate number of objects in the database
  std::size_t held_most = 0;
  bool temporary = false;  // it also holds temporary objects
  std::size_t looks = 0;   // polls of `quit` during one statement
  std::size_t tables_read = 0;
  std::unordered_map<std::string, Kept> shelf;                     // by the table's or view's name
  std::unordered_map<std::string, std::string> group_of;           // name -> key on the shelf
  std::unordered_map<std::string, std::set<std::string>> readers;  // name -> shelved objects that may read it
};

SqliteReplay::SqliteReplay(std::stop_token quit) : state_(std::make_unique<State>(std::move(quit))) {}

SqliteReplay::~SqliteReplay() = default;

std::vector<SqliteReplay::Table> SqliteReplay::tables() const {
  state_->put_away();
  std::set<std::string> all;
  for (const auto& [name, kept] : state_->shelf) all.insert(kept.names.begin(), kept.names.end());
  std::vector<Table> found;
  for (auto& [name, table] : state_->tables(all)) {
    Table& named = found.emplace_back(Table{name, std::move(table.columns)});
    for (Column& column : named.columns) column.name = to_lower(column.name);
    for (const std::vector<std::string>& key : table.foreign_keys) named.referenced.push_back(key.front());
  }
  return found;
}

std::size_t SqliteReplay::tables_read() const { return state_->tables_read; }

std::size_t SqliteReplay::held_most() const { return state_->held_most; }

std::vector<Analysis> SqliteReplay::effect(std::span<const Statement> statements, std::vector<Analysis> analyses) {
  remarks_.clear();
  const auto note_check = [&](std::size_t statement, const Action& drop, const Shape& table, const Shape& remaining) {
    if (drop.is<op::DropColumn>() && state_->is_required_by_check(table, drop.part, remaining))
      remarks_.push_back({Remark::Kind::kChecked, statement, drop.object, drop.part});
  };
  // A rebuilt table exists before and after, but was dropped or renamed in between.
  const auto is_table = [](const ObjectName& object) { return object.kind == ObjectKind::kTable; };
  std::set<std::string> named;
  std::set<std::string> rebuilt;
  for (const Analysis& analysis : analyses) {
    const Action& action = analysis.actions.front();
    if (!is_table(action.object)) continue;
    named.insert(to_lower(action.object.name));
    if (!action.part.empty()) continue;
    if (action.is<op::Drop, op::Rename>()) {
      rebuilt.insert(to_lower(action.object.name));
    }
  }
  if (state_->temporary) state_->put_away();  // temporary objects end with their migration
  const Shapes before = rebuilt.empty() ? Shapes{} : state_->tables(named);
  bool sound = true;
  for (std::size_t i = 0; i < statements.size(); ++i) {
    if (state_->quit.stop_requested()) return analyses;
    Action& action = analyses[i].actions.front();
    if (action.is<op::DropColumn>()) {
      for (const auto& [name, table] : state_->tables({to_lower(action.object.name)})) {
        describe_dropped(action, table);
        note_check(i, action, table, table);
      }
    }
    // There are no rows or transactions; only schema statements are run.
    const bool makes_schema = action.is<op::Create, op::Drop, op::Rename, op::AddColumn, op::DropColumn>();
    if (makes_schema && !state_->replay(statements[i], action)) sound = false;
  }
  if (!sound || rebuilt.empty()) return analyses;
  const Shapes after = state_->tables(named);
  std::erase_if(rebuilt, [&](const std::string& name) { return !before.contains(name) || !after.contains(name); });
  if (rebuilt.empty()) return analyses;

  RowCopies copies(rebuilt, before, after);
  std::set<std::string> reported;
  for (std::size_t i = 0; i < analyses.size(); ++i) {
    Analysis& analysis = analyses[i];
    Action& action = analysis.actions.front();
    copies.follow(i, statements[i], action, remarks_);
    // An index is dropped and recreated with its table. Any new uniqueness shows in the comparison.
    if (action.is<op::CreateIndex>() && rebuilt.contains(to_lower(action.on.name))) {
      analysis.actions = Actions(nothing());
      continue;
    }
    if (!is_table(action.object)) continue;
    const std::string name = to_lower(action.object.name);
    const bool helper = !before.contains(name) && !after.contains(name);
    if (!helper && !rebuilt.contains(name)) continue;
    const bool goes = action.is<op::Drop>() || (action.is<op::RenameObject>());
    const bool fills = action.is<op::Insert, op::Update>();
    if (!goes && !fills && !creates_new(action)) continue;
    if (goes && rebuilt.contains(name) && reported.insert(name).second) {
      analysis.actions = difference(action.object, before.at(name), after.at(name));
      for (const Action& one : analysis.actions) note_check(i, one, before.at(name), after.at(name));
    } else {
      analysis.actions = Actions(nothing());
    }
  }
  return analyses;
}

}  // namespace syzygy::migration
