#include "workload/mentions.h"

#include <algorithm>
#include <array>
#include <utility>
#include <vector>

#include "migration/sql/builtins.h"
#include "migration/sql/lexer.h"
#include "migration/sql/postgres/tree.h"
#include "migration/sql/postgres_parser.h"

namespace syzygy::workload {
namespace {

constexpr int kStringDepthMax = 4;  // of strings within strings
constexpr std::string_view kOwnSchema = "syzygy";

bool is_identifier(const migration::Lexeme& token) {
  return token.kind == migration::LexemeKind::kWord || token.kind == migration::LexemeKind::kQuotedName;
}

bool is_block(std::string_view statement) {
  return migration::Lexer(migration::Dialect::kPostgres, statement)
      .next_visible()
      .value_or(migration::Lexeme{})
      .is("DO");
}

// A token with its neighbours. Beyond either end of the list there are semicolons.
struct TokenAt {
  const std::vector<migration::Lexeme>& tokens;
  std::size_t index;

  [[nodiscard]] const migration::Lexeme& before(std::size_t n) const { return index >= n ? tokens[index - n] : kEdge; }
  [[nodiscard]] const migration::Lexeme& after() const { return index + 1 < tokens.size() ? tokens[index + 1] : kEdge; }

  static inline const migration::Lexeme kEdge{migration::LexemeKind::kSemicolon, 0, ";"};
};

bool is_writing_keyword(const migration::Lexeme& token) {
  constexpr std::array kKeywords = {"INSERT", "UPDATE", "DELETE", "MERGE", "COPY", "TRUNCATE"};
  return std::ranges::any_of(kKeywords, [&](const char* keyword) { return token.is(keyword); });
}

// As opposed to a multiplication or count(*).
bool is_selecting_star(const TokenAt& at) {
  return at.before(1).text == "." || at.before(1).is("SELECT") || at.before(1).is("RETURNING") ||
         at.after().is("FROM") || at.after().is("INTO") || at.after().text == ",";
}

void add_identifier(const TokenAt& at, Mentions& mentions) {
  const migration::Lexeme& token = at.tokens[at.index];
  const std::string name = migration::name_of(migration::Dialect::kPostgres, token);
  mentions.relations.insert(name);
  mentions.columns.insert({"", name});
  if (at.after().kind == migration::LexemeKind::kOpen) mentions.routines.insert(name);
  if (at.after().text == ".") mentions.schemas.insert(name);
  if (is_writing_keyword(token)) mentions.writes = true;
  // An INSERT without a column list depends on every column.
  const bool after_target = at.before(2).is("INTO") || (at.before(2).text == "." && at.before(4).is("INTO"));
  if (after_target && (token.is("VALUES") || token.is("SELECT"))) mentions.columns.insert({"", ""});
}

// Reads `code`, and the strings in it down to `depth` levels.
void add_words(std::string_view code, int depth, Mentions& mentions) {
  std::vector<migration::Lexeme> tokens;
  migration::Lexer lexer(migration::Dialect::kPostgres, code);
  while (const auto token = lexer.next_visible()) tokens.push_back(*token);
  for (std::size_t i = 0; i < tokens.size(); ++i) {
    const migration::Lexeme& token = tokens[i];
    if (is_identifier(token)) {
      add_identifier({tokens, i}, mentions);
    } else if (token.text == "*") {
      if (is_selecting_star({tokens, i})) mentions.columns.insert({"", ""});
    } else if (depth > 0 &&
               (token.kind == migration::LexemeKind::kString || token.kind == migration::LexemeKind::kUnterminated)) {
      const std::size_t quote = token.text.find_first_of("'\"*$");
      add_words(migration::string_value(token).value_or(std::string(token.text.substr(quote + 1))), depth - 1,
                mentions);
    }
  }
}

bool is_system_name(std::string_view schema, std::string_view name) {
  return schema == "pg_catalog" || schema == "information_schema" || name.starts_with("pg_stat_statements");
}

// Reads the tree of one statement. Qualifiers are resolved without regard to scope, to every relation that they name.
class MentionReader {
 public:
  explicit MentionReader(Mentions& mentions) : mentions_(mentions) {}

  void read(const migration::JsonValue& statement) {
    statement.walk([this](std::string_view key, const migration::JsonValue& node) {
      read_names(key, node);
      return key != "LockingClause";  // FOR UPDATE OF names aliases
    });
    statement.walk([this](std::string_view key, const migration::JsonValue& node) {
      read_columns(key, node);
      read_writes(key, node);
      read_stars(node);
      return true;
    });
    for (const auto& [alias, relation] : relations_) {
      mentions_.relations.insert(relation);
      if (!queries_.contains(relation)) mentions_.tables.insert(relation);
    }
  }

  // A WITH query may have the name of the table that it reads, and syntax such as TRIM calls a function of the catalog.
  [[nodiscard]] bool reads_only_catalog() const {
    return !user_routine_ && mentions_.tables.empty() && (catalog_table_ || (catalog_routine_ && relations_.empty()));
  }

 private:
  void read_names(std::string_view key, const migration::JsonValue& node) {
    if (node.contains("relname")) {
      read_relation(key, node);
    } else if (node.contains("funcname") || node.contains("names")) {
      read_routine_or_type(node);
    } else if (key == "alias") {
      mentions_.labels.insert(migration::postgres::text(node, "aliasname"));
      mentions_.computed = mentions_.computed || node.contains("colnames");
    } else if (key == "JoinExpr" && node.contains("alias")) {
      const migration::JsonValue& alias = migration::postgres::child(node, "alias");
      joins_.insert(migration::postgres::text(alias, "aliasname"));
      if (alias.contains("colnames")) add_all_columns(node);
    } else if (key == "CommonTableExpr") {
      queries_.insert(migration::postgres::text(node, "ctename"));
    }
    if (key == "CommonTableExpr" || (key.starts_with("Range") && key != "RangeVar")) mentions_.computed = true;
  }

  void read_relation(std::string_view key, const migration::JsonValue& node) {
    const std::string schema = migration::postgres::text(node, "schemaname");
    const std::string name = migration::postgres::text(node, "relname");
    const std::string alias = migration::postgres::text(migration::postgres::child(node, "alias"), "aliasname");
    if (!schema.empty()) mentions_.schemas.insert(schema);
    if (key == "rel") {  // INTO, or CREATE TABLE AS
      mentions_.created.insert(name);
    } else if (is_system_name(schema, name)) {
      catalog_table_ = true;
    } else {
      relations_.emplace(alias.empty() ? name : alias, name);
      if (migration::postgres::child(node, "alias").contains("colnames")) mentions_.columns.insert({name, ""});
    }
  }

  void read_routine_or_type(const migration::JsonValue& node) {
    const bool routine = node.contains("funcname");
    const migration::ObjectName name =
        migration::postgres::qualified(migration::postgres::list(node, routine ? "funcname" : "names"), {});
    if (!name.schema.empty()) mentions_.schemas.insert(name.schema);
    if (!is_system_name(name.schema, name.name)) {
      (routine ? mentions_.routines : mentions_.relations).insert(name.name);
      user_routine_ = user_routine_ || (routine && !migration::volatility_of(name.name));
    } else if (routine) {
      catalog_routine_ = true;
    }
  }

  void read_columns(std::string_view key, const migration::JsonValue& node) {
    if (key == "ColumnRef") {
      read_reference(migration::postgres::list(node, "fields"));
    } else if (key == "SelectStmt" || key == "larg" || key == "rarg") {
      for (const migration::JsonValue& item : migration::postgres::list(node, "targetList")) {
        mentions_.labels.insert(migration::postgres::text(migration::postgres::child(item, "ResTarget"), "name"));
      }
    } else if (key == "IndexElem" && node.contains("name")) {
      mentions_.columns.insert({"", migration::postgres::text(node, "name")});
    } else if (key == "JoinExpr") {
      if (migration::postgres::flag(node, "isNatural")) add_all_columns(node);
      add_listed("", migration::postgres::list(node, "usingClause"));
    } else if (key == "A_Indirection") {  // (f(x)).field
      add_listed("", migration::postgres::list(node, "indirection"));
      mentions_.computed = true;
    }
  }

  void read_writes(std::string_view key, const migration::JsonValue& node) {
    const std::string target = target_of(node);
    if (key == "InsertStmt") {
      if (!node.contains("cols") && node.contains("selectStmt")) mentions_.columns.insert({target, ""});
      add_assigned(target, migration::postgres::list(node, "cols"));
      add_assigned(target,
                   migration::postgres::list(migration::postgres::child(node, "onConflictClause"), "targetList"));
    } else if (key == "UpdateStmt") {
      add_assigned(target, migration::postgres::list(node, "targetList"));
    } else if (key == "MergeWhenClause") {
      if (node.contains("values") && !node.contains("targetList")) mentions_.columns.insert({"", ""});
      add_assigned("", migration::postgres::list(node, "targetList"));
    } else if (key == "CopyStmt" && !target.empty()) {
      if (!node.contains("attlist")) mentions_.columns.insert({target, ""});
      add_listed(target, migration::postgres::list(node, "attlist"));
    }
    mentions_.writes = mentions_.writes || key == "InsertStmt" || key == "UpdateStmt" || key == "DeleteStmt" ||
                       key == "MergeStmt" || key == "TruncateStmt" || migration::postgres::flag(node, "is_from");
  }

  // SELECT * and RETURNING *.
  void read_stars(const migration::JsonValue& node) {
    if (has_bare_star(migration::postgres::list(node, "targetList")) ||
        has_bare_star(migration::postgres::list(migration::postgres::child(node, "returningClause"), "exprs"))) {
      if (const std::string target = target_of(node); !target.empty()) mentions_.columns.insert({target, ""});
      add_all_columns(migration::postgres::list(node, "fromClause"));
      add_all_columns(migration::postgres::list(node, "usingClause"));
    }
  }

  // The table that a statement changes; empty if the node is no such statement.
  static std::string target_of(const migration::JsonValue& node) {
    return migration::postgres::text(migration::postgres::child(node, "relation"), "relname");
  }

  void read_reference(const migration::JsonValue& fields) {
    std::vector<std::string> path;  // * is empty
    for (const migration::JsonValue& field : fields)
      path.push_back(field.contains("String") ? migration::postgres::string_of(field) : "");
    if (path.size() == 1 && !path[0].empty()) {
      mentions_.columns.insert({"", path[0]});
      if (add_through(path[0], "")) mentions_.labels.insert(path[0]);  // it may be a whole row
      if (joins_.contains(path[0])) mentions_.columns.insert({"", ""});
    } else if (path.size() > 1) {
      const std::string& qualifier = path[path.size() - 2];
      // A subquery mentions its columns itself. What remains is EXCLUDED, OLD and NEW.
      const bool resolved = add_through(qualifier, path.back()) || mentions_.labels.contains(qualifier);
      if (!resolved || joins_.contains(qualifier)) mentions_.columns.insert({"", path.back()});
    }
  }

  // False if no relation has that alias.
  bool add_through(const std::string& alias, const std::string& column) {
    auto entry = relations_.lower_bound({alias, ""});
    const bool found = entry != relations_.end() && entry->first == alias;
    for (const auto first = entry; entry != relations_.end() && entry->first == alias; ++entry) {
      mentions_.columns.insert({entry->second, column});
      if (entry != first) mentions_.ambiguous.insert(column);
    }
    return found;
  }

  void add_assigned(const std::string& relation, const migration::JsonValue& targets) {
    for (const migration::JsonValue& item : targets) {
      mentions_.columns.insert(
          {relation, migration::postgres::text(migration::postgres::child(item, "ResTarget"), "name")});
    }
  }

  void add_listed(const std::string& relation, const migration::JsonValue& names) {
    for (const migration::JsonValue& item : names) {
      if (item.contains("String")) mentions_.columns.insert({relation, migration::postgres::string_of(item)});
      if (item.contains("A_Star")) mentions_.columns.insert({relation, ""});
    }
  }

  void add_all_columns(const migration::JsonValue& from) {
    from.walk([this](std::string_view key, const migration::JsonValue& node) {
      if (node.contains("relname")) mentions_.columns.insert({migration::postgres::text(node, "relname"), ""});
      return key != "SelectStmt";
    });
  }

  static bool has_bare_star(const migration::JsonValue& targets) {
    return std::any_of(targets.begin(), targets.end(), [](const migration::JsonValue& item) {
      const migration::JsonValue& value =
          migration::postgres::child(migration::postgres::child(item, "ResTarget"), "val");
      const migration::JsonValue& fields =
          migration::postgres::list(migration::postgres::child(value, "ColumnRef"), "fields");
      return fields.size() == 1 && fields.front().contains("A_Star");
    });
  }

  Mentions& mentions_;
  std::set<std::pair<std::string, std::string>> relations_;  // alias and name
  Mentions::Names queries_;                                  // of WITH
  Mentions::Names joins_;                                    // their aliases, as in (a JOIN b) j
  bool catalog_table_ = false;
  bool catalog_routine_ = false;
  bool user_routine_ = false;
};

bool accesses_rows(const migration::JsonValue& statement) {
  static constexpr std::array<std::string_view, 13> kKinds = {
      "CallStmt",    "CopyStmt",     "CreateTableAsStmt", "DeclareCursorStmt", "DeleteStmt",
      "ExplainStmt", "InsertStmt",   "MergeStmt",         "PrepareStmt",       "RefreshMatViewStmt",
      "SelectStmt",  "TruncateStmt", "UpdateStmt"};
  return std::ranges::any_of(kKinds, [&](std::string_view kind) { return statement.contains(kind); });
}

}  // namespace

Mentions mentions_of(std::string_view statement) {
  Mentions mentions;
  if (const auto tree = migration::parse_postgres_script(statement)) {
    for (const migration::JsonValue& item : tree->root()) {
      const migration::JsonValue& node = migration::postgres::child(item, "stmt");
      if (accesses_rows(node)) {
        MentionReader reader(mentions);
        reader.read(node);
        mentions.internal = tree->root().size() == 1 && reader.reads_only_catalog();
      } else if (node.contains("DoStmt")) {
        add_words(statement, kStringDepthMax, mentions);
      } else if (node.contains("CreateStmt")) {
        mentions.created.insert(
            migration::postgres::text(migration::postgres::child(node.front(), "relation"), "relname"));
      }
    }
  } else {
    add_words(statement, is_block(statement) ? kStringDepthMax : 0, mentions);
  }
  mentions.internal = mentions.internal || mentions.schemas.contains(std::string(kOwnSchema));
  return mentions;
}

Mentions words_of(std::string_view code) {
  Mentions mentions;
  add_words(code, kStringDepthMax, mentions);
  return mentions;
}

std::string shape_of(std::string_view statement) {
  if (is_block(statement)) return std::string(statement);
  std::string shape;
  migration::Lexer lexer(migration::Dialect::kPostgres, statement);
  while (const auto token = lexer.next_visible()) {
    if (!is_identifier(*token) || token->is("TRUE") || token->is("FALSE") || token->is("NULL")) continue;
    shape.append(migration::name_of(migration::Dialect::kPostgres, *token)).push_back(' ');
  }
  return shape;
}

}  // namespace syzygy::workload
