#include "migration/rewrite/constraint_text.h"

#include <algorithm>
#include <iterator>
#include <map>
#include <utility>

#include "migration/rules/messages.h"
#include "migration/sql/lexer.h"
#include "migration/sql/postgres/tree.h"
#include "migration/sql/postgres_parser.h"

namespace syzygy::migration {
namespace {

std::string in_parentheses(const std::vector<std::string>& columns) { return "(" + sql_names(columns) + ")"; }

// The parenthesised text that comes first at or after `offset`.
std::string first_group(std::string_view statement, std::size_t offset) {
  const std::string_view rest = statement.substr(std::min(offset, statement.size()));
  Lexer lexer(Dialect::kPostgres, rest);
  std::size_t begin = 0;
  int depth = 0;
  while (const auto token = lexer.next_visible()) {
    if (token->kind == LexemeKind::kOpen && depth++ == 0) begin = token->offset;
    if (token->kind == LexemeKind::kClose && --depth == 0) return std::string(rest.substr(begin, token->end() - begin));
  }
  return {};
}

std::string referential_action(const char* event, std::string_view code) {
  static const std::map<std::string_view, std::string> kActions = {
      {"r", "RESTRICT"}, {"c", "CASCADE"}, {"n", "SET NULL"}, {"d", "SET DEFAULT"}};
  const auto found = kActions.find(code);
  return found == kActions.end() ? "" : event + found->second;
}

class ConstraintReader {
 public:
  ConstraintReader(std::string_view statement, std::string table) : statement_(statement), table_(std::move(table)) {}

  std::vector<ConstraintText> found;

  // A column definition, or a table constraint.
  void read(const JsonValue& element) {
    if (element.contains("Constraint")) return read_constraint(postgres::child(element, "Constraint"), {});
    const JsonValue& column = postgres::child(element, "ColumnDef");
    for (const JsonValue& item : postgres::list(column, "constraints"))
      read_constraint(postgres::child(item, "Constraint"), {postgres::text(column, "colname")});
  }

 private:
  void read_constraint(const JsonValue& node, const std::vector<std::string>& column) {
    const std::string_view type = postgres::view(node, "contype");
    const auto columns = [&](std::string_view key) {
      return column.empty() ? postgres::strings(postgres::list(node, key)) : column;
    };
    if (type == "CONSTR_CHECK") read_check(node);
    if (type == "CONSTR_UNIQUE") read_key(node, "UNIQUE ", columns("keys"));
    if (type == "CONSTR_PRIMARY") read_key(node, "PRIMARY KEY ", columns("keys"));
    if (type == "CONSTR_FOREIGN") read_foreign_key(node, columns("fk_attrs"));
    // In a column definition, these are nodes of their own that follow their constraint.
    if (postgres::flag(node, "deferrable") || type == "CONSTR_ATTR_DEFERRABLE") append_timing(" DEFERRABLE", type);
    if (postgres::flag(node, "initdeferred") || type == "CONSTR_ATTR_DEFERRED")
      append_timing(" INITIALLY DEFERRED", type);
  }

  void add(const JsonValue& node, const std::string& clause, std::optional<std::string> body) {
    const std::string_view name = postgres::view(node, "conname");
    found.push_back({(name.empty() ? "" : "CONSTRAINT " + sql_name(name) + " ") + clause, std::move(body), {}});
  }

  void append_timing(const char* words, std::string_view type) {
    if (found.empty() || type == "CONSTR_EXCLUSION") return;
    found.back().clause += words;
    if (auto& body = found.back().body) *body += words;
  }

  void read_check(const JsonValue& node) {
    const auto offset = static_cast<std::size_t>(postgres::number(node, "location"));
    const std::string body = without_table_name(first_group(statement_, offset), table_) +
                             (postgres::flag(node, "is_no_inherit") ? " NO INHERIT" : "");
    add(node, "CHECK " + body, body);
  }

  void read_key(const JsonValue& node, const std::string& keyword, const std::vector<std::string>& columns) {
    if (node.contains("indexname"))
      return add(node, keyword + "USING INDEX " + sql_name(postgres::view(node, "indexname")), std::nullopt);
    const std::vector<std::string> included = postgres::strings(postgres::list(node, "including"));
    const std::string key = in_parentheses(columns) + (included.empty() ? "" : " INCLUDE " + in_parentheses(included));
    const bool has_storage = node.contains("options") || node.contains("indexspace");
    const std::string body = key + (postgres::flag(node, "nulls_not_distinct") ? " NULLS NOT DISTINCT" : "");
    add(node, keyword + key, has_storage ? std::nullopt : std::optional(body));
  }

  void read_foreign_key(const JsonValue& node, const std::vector<std::string>& columns) {
    const std::vector<std::string> cleared = postgres::strings(postgres::list(node, "fk_del_set_cols"));
    const std::string body = (postgres::view(node, "fk_matchtype") == "f" ? " MATCH FULL" : "") +
                             referential_action(" ON UPDATE ", postgres::view(node, "fk_upd_action")) +
                             referential_action(" ON DELETE ", postgres::view(node, "fk_del_action")) +
                             (cleared.empty() ? "" : " " + in_parentheses(cleared));
    const std::string other = sql_name(postgres::relation(postgres::child(node, "pktable")));
    add(node, "FOREIGN KEY " + in_parentheses(columns) + " REFERENCES " + other + body, body);
    found.back().referenced = postgres::strings(postgres::list(node, "pk_attrs"));
  }

  std::string_view statement_;
  std::string table_;
};

}  // namespace

std::vector<ConstraintText> constraints_in(std::string_view statement, std::size_t position) {
  const auto tree = parse_postgres(statement);
  if (!tree) return {};
  const JsonValue& root = tree->root();
  const JsonValue& node = postgres::child(root, root.contains("CreateStmt") ? "CreateStmt" : "AlterTableStmt");
  ConstraintReader reader(statement, postgres::text(postgres::child(node, "relation"), "relname"));
  for (const JsonValue& element : postgres::list(node, "tableElts")) reader.read(element);
  if (const JsonValue& commands = postgres::list(node, "cmds"); position < commands.size()) {
    const JsonValue& command = *std::next(commands.begin(), static_cast<std::ptrdiff_t>(position));
    reader.read(postgres::child(postgres::child(command, "AlterTableCmd"), "def"));
  }
  return std::move(reader.found);
}

std::string without_table_name(std::string_view expression, const std::string& table) {
  std::string text;
  std::size_t copied = 0;
  Lexer lexer(Dialect::kPostgres, expression);
  Lexeme before;
  Lexeme name;
  while (const auto token = lexer.next_visible()) {
    if (token->text == "." && before.text != "." && before.text != ":" && spells(Dialect::kPostgres, name, table)) {
      text += expression.substr(copied, name.offset - copied);
      copied = token->end();
    }
    before = std::exchange(name, *token);
  }
  return text.append(expression.substr(copied));
}

}  // namespace syzygy::migration
