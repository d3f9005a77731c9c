// Reads SQLite statements from their tokens, which suffices for its small DDL grammar. Anything else is unknown. Table
// rebuilds are analysed in sqlite_replay.cpp.
#include <array>
#include <deque>
#include <optional>
#include <string>

#include "migration/sql/analysis/readers.h"
#include "migration/sql/text/lexer.h"

namespace syzygy::migration {
namespace {

// A cursor over a statement's visible tokens. It reads lazily, since a statement may be long.
class Tokens {
 public:
  explicit Tokens(std::string_view statement) : lexer_(Dialect::kSqlite, statement) {}

  [[nodiscard]] bool at_end() { return peek().text.empty(); }
  const Lexeme& peek(std::size_t ahead = 0) {
    while (window_.size() <= ahead) window_.push_back(lexer_.next_visible().value_or(Lexeme{}));
    return window_[ahead];
  }
  Lexeme take() {
    const Lexeme token = peek();
    window_.pop_front();
    return token;
  }
  bool accept(std::string_view word) {
    if (!peek().is(word)) return false;
    window_.pop_front();
    return true;
  }
  template <class... Words>
  bool accept_all(Words... words) {
    std::size_t ahead = 0;
    if (!(peek(ahead++).is(words) && ...)) return false;
    window_.erase(window_.begin(), window_.begin() + sizeof...(words));
    return true;
  }
  // Up to and including the parenthesis that closes the one that was just taken.
  void skip_parenthesis() {
    for (int depth = 1; depth > 0 && !at_end();) {
      const Lexeme token = take();
      if (token.kind == LexemeKind::kOpen) ++depth;
      if (token.kind == LexemeKind::kClose) --depth;
    }
  }

  // [schema.]name. SQLite also accepts a string as a name.
  ObjectName object(ObjectKind kind) {
    ObjectName result{kind, "", name()};
    if (peek().text == ".") {
      take();
      result.schema = std::move(result.name);
      result.name = name();
    }
    return result;
  }
  std::string name() {
    const Lexeme token = take();
    if (token.kind == LexemeKind::kString) return string_value(token).value_or("");
    return name_of(Dialect::kSqlite, token);
  }

 private:
  Lexer lexer_;
  std::deque<Lexeme> window_;
};

Action unknown() { return Action(op::Unknown{op::Unknown::Reason::kSqliteSyntax}); }

ObjectKind accept_kind(Tokens& tokens) {
  if (tokens.accept("TABLE")) return ObjectKind::kTable;
  if (tokens.accept("INDEX")) return ObjectKind::kIndex;
  if (tokens.accept("VIEW")) return ObjectKind::kView;
  return tokens.accept("TRIGGER") ? ObjectKind::kTrigger : ObjectKind::kNone;
}

Operation creation_of(ObjectKind kind, bool unique) {
  if (kind == ObjectKind::kTable) return op::CreateTable{};
  if (kind == ObjectKind::kView) return op::CreateView{};
  if (kind == ObjectKind::kTrigger) return op::CreateTrigger{};
  op::CreateIndex index;
  if (unique) index.kind = ConstraintKind::kUnique;
  return index;
}

Action read_create(Tokens& tokens) {
  const bool temporary = tokens.accept("TEMP") || tokens.accept("TEMPORARY");
  const bool unique = tokens.accept("UNIQUE");
  tokens.accept("VIRTUAL");
  const ObjectKind kind = accept_kind(tokens);
  if (kind == ObjectKind::kNone) return unknown();
  const bool if_not_exists = tokens.accept_all("IF", "NOT", "EXISTS");
  Action action(creation_of(kind, unique), tokens.object(kind));
  action.if_exists = if_not_exists;
  action.temporary = temporary;
  if (temporary && action.object.schema.empty()) action.object.schema = "temp";
  if (kind == ObjectKind::kIndex || kind == ObjectKind::kTrigger) {
    while (!tokens.at_end() && !tokens.accept("ON")) tokens.take();
    action.on = tokens.object(ObjectKind::kTable);
  }
  return action;
}

Action read_drop(Tokens& tokens) {
  const ObjectKind kind = accept_kind(tokens);
  if (kind == ObjectKind::kNone) return unknown();
  tokens.accept_all("IF", "EXISTS");
  return Action(op::Drop{}, tokens.object(kind));
}

bool starts_column_constraint(const Lexeme& token) {
  static constexpr std::array kWords = {"CONSTRAINT", "PRIMARY",    "NOT",     "NULL",      "UNIQUE", "CHECK",
                                        "DEFAULT",    "REFERENCES", "COLLATE", "GENERATED", "AS"};
  for (const char* word : kWords) {
    if (token.is(word)) return true;
  }
  return false;
}

Action read_add_column(Tokens& tokens, ObjectName table) {
  Action action(op::AddColumn{}, std::move(table));
  op::AddColumn& column = *action.as<op::AddColumn>();
  action.part = tokens.name();
  while (!tokens.at_end() && !starts_column_constraint(tokens.peek())) {
    const Lexeme token = tokens.take();
    column.type += (column.type.empty() || token.kind != LexemeKind::kWord ? "" : " ") + std::string(token.text);
  }
  while (!tokens.at_end()) {
    if (tokens.accept_all("NOT", "NULL")) {
      column.not_null = true;
    } else if (tokens.accept("DEFAULT")) {
      column.fills_itself = !tokens.peek().is("NULL");
      column.constant_default =
          column.fills_itself && tokens.peek().kind != LexemeKind::kOpen && !tokens.peek().text.starts_with("CURRENT");
      if (tokens.take().kind == LexemeKind::kOpen) tokens.skip_parenthesis();
    } else if (tokens.accept("GENERATED") || tokens.accept("AS")) {
      column.fills_itself = column.generated = true;
    } else if (tokens.accept("REFERENCES")) {
      column.constraint = ConstraintKind::kForeignKey;
    } else if (tokens.accept("CHECK")) {
      column.constraint = ConstraintKind::kCheck;
    } else if (tokens.take().kind == LexemeKind::kOpen) {
      tokens.skip_parenthesis();
    }
  }
  return action;
}

Action read_alter(Tokens& tokens) {
  if (!tokens.accept("TABLE")) return unknown();
  ObjectName table = tokens.object(ObjectKind::kTable);
  if (tokens.accept("ADD")) {
    tokens.accept("COLUMN");
    return read_add_column(tokens, std::move(table));
  }
  if (tokens.accept("DROP")) {
    tokens.accept("COLUMN");
    Action action(op::DropColumn{}, std::move(table));
    action.part = tokens.name();
    return action;
  }
  if (!tokens.accept("RENAME")) return unknown();
  if (tokens.accept("TO")) return Action(op::RenameObject{{tokens.name()}}, std::move(table));
  tokens.accept("COLUMN");
  std::string column = tokens.name();
  if (!tokens.accept("TO")) return unknown();
  Action action(op::RenameColumn{{tokens.name()}}, std::move(table));
  action.part = std::move(column);
  return action;
}

// INSERT, REPLACE, UPDATE, DELETE or SELECT, possibly after WITH.
Action read_data(Tokens& tokens) {
  for (int depth = 0; !tokens.at_end();) {
    const Lexeme token = tokens.take();
    if (token.kind == LexemeKind::kOpen) ++depth;
    if (token.kind == LexemeKind::kClose) --depth;
    if (depth > 0) continue;
    if (token.is("SELECT") || token.is("VALUES")) return Action(op::Select{});
    if (token.is("INSERT") || token.is("REPLACE")) {
      bool spells = token.is("INSERT");
      while (!tokens.at_end() && !tokens.accept("INTO")) spells = !tokens.take().is("REPLACE") && spells;
      Action action(op::Insert{}, tokens.object(ObjectKind::kTable));
      while (spells && !tokens.at_end()) {
        const Lexeme next = tokens.take();
        spells = !next.is("SELECT") && !next.is("UPDATE");
      }
      action.as<op::Insert>()->only_values = spells;
      return action;
    }
    if (token.is("UPDATE")) {
      if (tokens.accept("OR")) tokens.take();
      return Action(op::Update{}, tokens.object(ObjectKind::kTable));
    }
    if (token.is("DELETE") && tokens.accept("FROM")) {
      return Action(op::Delete{}, tokens.object(ObjectKind::kTable));
    }
  }
  return unknown();
}

Analysis read_pragma(Tokens& tokens) {
  Analysis analysis;
  const std::string name = tokens.object(ObjectKind::kOther).name;
  const bool sets = !tokens.at_end();
  if (sets && (name == "foreign_keys" || name == "journal_mode")) {
    analysis.in_transaction = InTransaction::kIgnored;
    analysis.transaction_note = "PRAGMA " + name;
  }
  if (sets && name == "synchronous") {
    analysis.in_transaction = InTransaction::kRefused;
    analysis.transaction_note = "PRAGMA " + name;
  }
  const op::HiddenCode writable{{}, op::HiddenCode::Reason::kWritableSchema};
  analysis.actions = Actions(Action(sets && name == "writable_schema" ? Operation(writable) : op::OtherSession{}));
  return analysis;
}

}  // namespace

Analysis read_sqlite(std::string_view statement) {
  Tokens tokens(statement);
  Analysis analysis;
  const auto means = [&](Action action) {
    analysis.actions = Actions(std::move(action));
    return analysis;
  };
  const auto refused = [&](Operation operation, const char* what) {
    analysis.in_transaction = InTransaction::kRefused;
    analysis.transaction_note = what;
    return means(Action(std::move(operation)));
  };
  if (tokens.accept("CREATE")) return means(read_create(tokens));
  if (tokens.accept("DROP")) return means(read_drop(tokens));
  if (tokens.accept("ALTER")) return means(read_alter(tokens));
  if (tokens.accept("PRAGMA")) return read_pragma(tokens);
  if (tokens.accept("BEGIN")) {
    analysis.plain_wrapper = true;  // DEFERRED, IMMEDIATE and EXCLUSIVE only say when to lock; ours locks at once
    return means(Action(op::Begin{}));
  }
  if (tokens.accept("COMMIT") || tokens.accept("END")) {
    analysis.plain_wrapper = true;
    return means(Action(op::Commit{}));
  }
  if (tokens.accept("ROLLBACK")) {
    tokens.accept("TRANSACTION");
    return means(tokens.accept("TO") ? Action(op::Savepoint{}) : Action(op::Rollback{}));
  }
  if (tokens.accept("SAVEPOINT") || tokens.accept("RELEASE")) return means(Action(op::Savepoint{}));
  if (tokens.accept("VACUUM")) return refused(op::OtherMaintenance{}, "VACUUM");
  if (tokens.accept("DETACH")) return refused(op::OtherSession{}, "DETACH");
  if (tokens.accept("ATTACH") || tokens.accept("EXPLAIN")) return means(Action(op::OtherSession{}));
  if (tokens.accept("ANALYZE")) return means(Action(op::OtherMaintenance{}));
  if (tokens.accept("REINDEX")) return means(Action(op::Reindex{}));
  return means(read_data(tokens));
}

}  // namespace syzygy::migration
