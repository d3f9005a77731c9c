// Bodies: DO, CREATE FUNCTION.
#include <pg_query.h>

#include <algorithm>
#include <iterator>
#include <optional>
#include <set>

#include "migration/sql/postgres/families.h"
#include "migration/sql/postgres/postgres_parser.h"
#include "migration/sql/text/lexer.h"
#include "migration/sql/text/statements.h"

namespace syzygy::migration::postgres {
namespace {

using Reason = op::HiddenCode::Reason;

constexpr int kBodyDepthMax = 4;
constexpr std::size_t kWordsMax = 256;  // kept per query; dependencies on later columns are missed

// The possible actions of a body: those of all its statements, in any branch.
class Body {
 public:
  // `depth` counts the enclosing bodies; EXECUTE can contain another DO.
  explicit Body(int depth) : depth_(depth) {}

  std::vector<Action> actions;
  std::vector<ObjectName> names;
  std::vector<std::string> rare_builtins;
  std::optional<Reason> opaque;  // why its effects are unknown
  bool frees_session_locks = false;
  bool ends_transaction = false;  // COMMIT, ROLLBACK

  // A list of statements.
  void sql(std::string_view body, std::size_t line = 0) {
    const auto statements = split_statements(Dialect::kPostgres, body, "");
    if (!statements) return hide(Reason::kUnparsedBody);
    for (const Statement& statement : *statements) read(statement.text, line);
  }

  // BEGIN ATOMIC, whose statements are part of the tree.
  void atomic(const JsonValue& node) {
    if (node.contains("List") || node.empty()) {
      for (const JsonValue& item : list(child(node, "List"), "items")) atomic(item);
      return;
    }
    Reading found;
    read_statement(node, found);
    take(std::move(found).finish(), {}, 0);
  }

  // A tree of PL/pgSQL's parser, in the order written. Its depth is bounded by kParseDepthMax.
  void plpgsql(const JsonValue& node, std::size_t line = 0) {
    for (const JsonValue& inner : node) {
      if (const std::int64_t its = number(inner, "lineno"); its != 0) line = static_cast<std::size_t>(its);
      const std::string_view kind = inner.key();
      if (kind == "PLpgSQL_stmt_dynexecute" || kind == "PLpgSQL_stmt_dynfors") {
        dynamic(text(child(child(inner, "query"), "PLpgSQL_expr"), "query"), line);
        plpgsql_of(inner, "params", line);
        plpgsql_of(inner, "body", line);
      } else if (kind == "target") {  // repeats the declaration of a variable
        continue;
      } else if (kind == "PLpgSQL_stmt_commit" || kind == "PLpgSQL_stmt_rollback") {
        ends_transaction = true;
      } else if (kind == "dynquery") {  // RETURN QUERY EXECUTE, OPEN ... FOR EXECUTE
        dynamic(text(child(inner, "PLpgSQL_expr"), "query"), line);
      } else if (kind == "PLpgSQL_expr") {
        fragment(text(inner, "query"), number(inner, "parseMode"), line);
      } else {
        const std::size_t first = actions.size();
        plpgsql(inner, line);
        if (kind == "PLpgSQL_stmt_if" || kind == "PLpgSQL_stmt_case" || inner.contains("exceptions")) guard(first);
      }
    }
  }

 private:
  void plpgsql_of(const JsonValue& node, std::string_view key, std::size_t line) {
    if (const JsonValue* value = node.find(key)) plpgsql(*value, line);
  }

  // A CREATE under a condition or an exception handler counts as IF NOT EXISTS.
  void guard(std::size_t first) {
    for (std::size_t i = first; i < actions.size(); ++i) {
      Action& action = actions[i];
      const bool creates = creates_new(action) && action.on.name.empty();
      if (creates || action.is<op::AddColumn>()) action.if_exists = true;
    }
  }

  void hide(Reason why) {
    if (!opaque) opaque = why;
  }

  void dynamic(const std::string& query, std::size_t line) {
    const auto tree = parse_postgres("SELECT " + query);
    if (!tree) return hide(Reason::kDynamicSql);
    const JsonValue& targets = list(child(tree->root(), "SelectStmt"), "targetList");
    const auto value =
        targets.size() == 1 ? constant_text(child(child(targets.front(), "ResTarget"), "val")) : std::nullopt;
    if (!value) return hide(Reason::kDynamicSql);
    sql(*value, line);
  }

  // 'a', 'a'::text, 'a' || 'b'. Its depth is bounded by kParseDepthMax.
  static std::optional<std::string> constant_text(const JsonValue& expression) {
    if (const auto& constant = child(child(expression, "A_Const"), "sval"); !constant.empty()) {
      return text(constant, "sval");
    }
    if (const auto& cast = child(expression, "TypeCast"); !cast.empty()) {
      const std::string type = type_name(child(cast, "typeName"));
      return type == "text" || type == "varchar" ? constant_text(child(cast, "arg")) : std::nullopt;
    }
    const auto& joined = child(expression, "A_Expr");
    const JsonValue& names = list(joined, "name");
    if (text(joined, "kind") != "AEXPR_OP" || names.size() != 1 || string_of(names.front()) != "||") {
      return std::nullopt;
    }
    auto left = constant_text(child(joined, "lexpr"));
    const auto right = left ? constant_text(child(joined, "rexpr")) : std::nullopt;
    if (!right) return std::nullopt;
    *left += *right;
    return left;
  }

  // Any SQL in a PL/pgSQL body. `mode` says how the server parses it.
  void fragment(const std::string& query, std::int64_t mode, std::size_t line) {
    switch (mode) {
      case PG_QUERY_PARSE_DEFAULT:
        return read(query, line);
      case PG_QUERY_PARSE_PLPGSQL_EXPR:
        return read("SELECT " + query, line);
      case PG_QUERY_PARSE_PLPGSQL_ASSIGN1:
      case PG_QUERY_PARSE_PLPGSQL_ASSIGN2:
      case PG_QUERY_PARSE_PLPGSQL_ASSIGN3:
        return assignment(query, line);
      default:
        return hide(Reason::kUnparsedStatement);
    }
  }

  // target := value, or target = value. The subscripts of the target are expressions too.
  void assignment(const std::string& query, std::size_t line) {
    Lexer lexer(Dialect::kPostgres, query);
    int brackets = 0;
    std::size_t subscripts_end = 0;
    while (const auto token = lexer.next_visible()) {
      if (token->text == "[") ++brackets;
      if (token->text == "]" && --brackets == 0) subscripts_end = token->end();
      if (token->text != "=" || brackets != 0) continue;
      if (subscripts_end != 0) read("SELECT " + query.substr(0, subscripts_end), line);
      return read("SELECT " + query.substr(token->end()), line);
    }
    hide(Reason::kUnparsedStatement);
  }

  void read(std::string_view statement, std::size_t line) {
    Analysis found = read_nested(statement, depth_ + 1);
    if (found.actions.front().is<op::Unknown>()) {
      return hide(Reason::kUnparsedStatement);
    }
    take(std::move(found), statement, line);
  }

  void take_reads(Action read, const std::vector<ObjectName>& named, std::string_view query) {
    std::set<std::string> words;
    Lexer lexer(Dialect::kPostgres, query);
    while (const auto token = lexer.next_visible()) {
      const bool name = token->kind == LexemeKind::kWord || token->kind == LexemeKind::kQuotedName;
      if (name && words.size() < kWordsMax) words.insert(name_of(Dialect::kPostgres, *token));
    }
    read.operation = op::ReadInBody{read.get<op::Select>(), {words.begin(), words.end()}};
    for (const ObjectName& name : named) {
      if (name.kind != ObjectKind::kTable || is_of_catalogue(name)) continue;
      read.object = name;
      actions.push_back(read);
    }
  }

  void take(Analysis found, std::string_view statement, std::size_t line) {
    frees_session_locks = frees_session_locks || found.frees_session_locks;
    std::ranges::move(found.rare_builtins, std::back_inserter(rare_builtins));
    for (Action& action : found.actions) {
      action.position = line;
      if (!action.is<op::Select>()) {
        actions.push_back(std::move(action));
      } else if (reads_rows(action)) {
        take_reads(std::move(action), found.names, statement);
      }
    }
    names.insert(names.end(), std::make_move_iterator(found.names.begin()), std::make_move_iterator(found.names.end()));
  }

  int depth_;
};

std::string option_text(const JsonValue& options, std::string_view name) {
  const JsonValue& value = option_value(options, name);
  const JsonValue& items = list(child(value, "List"), "items");
  return string_of(items.empty() ? value : items.front());
}

}  // namespace

void look_into_body(const JsonValue& tree, std::string_view statement, Reading& analysis, int depth) {
  const bool is_do = tree.contains("DoStmt");
  if (!is_do && !tree.contains("CreateFunctionStmt")) return;
  const auto& node = child(tree, is_do ? "DoStmt" : "CreateFunctionStmt");
  const JsonValue& options = list(node, is_do ? "args" : "options");
  std::string language = option_text(options, "language");
  if (language.empty() && is_do) language = "plpgsql";
  Body body(depth);
  if (depth > kBodyDepthMax) {
    body.opaque = Reason::kTooDeep;
  } else if (language == "plpgsql" && option_value(options, "as").empty()) {
    body.opaque = Reason::kUnparsedBody;
  } else if (language == "plpgsql") {
    if (const auto parsed = parse_plpgsql(statement)) {
      body.plpgsql(parsed->root());
    } else {
      body.opaque = Reason::kUnparsedBody;
    }
  } else if (node.contains("sql_body")) {
    body.atomic(child(node, "sql_body"));
  } else if (language == "sql") {
    body.sql(option_text(options, "as"));
  } else {
    body.opaque = Reason::kOtherLanguage;
  }
  if (body.opaque) body.actions.emplace_back(op::HiddenCode{{}, *body.opaque});
  analysis.rare_builtins = std::move(body.rare_builtins);
  if (!is_do) {
    op::CreateRoutine& routine = *analysis.actions.back().as<op::CreateRoutine>();
    routine.parts = std::move(body.actions);
    routine.calls_rare_builtin = !analysis.rare_builtins.empty();
    routine.body = option_text(options, "as");
    return;
  }
  analysis.is_block = true;
  analysis.actions = std::move(body.actions);
  analysis.names = std::move(body.names);
  analysis.frees_session_locks = body.frees_session_locks;
  if (body.ends_transaction) refused_in_transaction(analysis, "a DO block that commits or rolls back");
  if (analysis.actions.empty()) add(analysis, op::Select{});
}

}  // namespace syzygy::migration::postgres
