#include "migration/sql/editing/row_expression.h"

#include <cstddef>
#include <map>

#include "migration/sql/postgres/postgres_parser.h"
#include "migration/sql/postgres/tree.h"
#include "migration/sql/text/tokens.h"

namespace syzygy::migration {
namespace {

constexpr std::string_view kSelectPrefix = "SELECT ";

// Empty unless the node is a constant path into the column.
std::string json_path_of(const JsonValue& operation, const std::string& column) {
  const std::vector<std::string> names = postgres::strings(postgres::list(operation, "name"));
  const std::string name = names.empty() ? "" : names.back();
  const JsonValue& key = postgres::child(postgres::child(operation, "rexpr"), "A_Const");
  if ((name != "->" && name != "->>" && name != "#>" && name != "#>>") || !key.contains("sval")) return {};
  const JsonValue& left = postgres::child(operation, "lexpr");
  const std::string document =
      postgres::column_of(left) == column ? sql_name(column) : json_path_of(postgres::child(left, "A_Expr"), column);
  if (document.empty()) return {};
  return document + " " + name.substr(0, 2) + " " + as_sql_text(postgres::view(postgres::child(key, "sval"), "sval"));
}

}  // namespace

std::string with_columns_replaced(std::string_view expression,
                                  const std::function<std::string(const std::string&)>& replacement) {
  const std::string query = std::string(kSelectPrefix).append(expression);
  const auto tree = parse_postgres(query);
  if (!tree) return std::string(expression);
  std::map<std::size_t, std::size_t> parts_at;  // the number of names in each reference, by its offset
  tree->root().walk([&](std::string_view key, const JsonValue& node) {
    if (key == "ColumnRef")
      parts_at[static_cast<std::size_t>(postgres::number(node, "location"))] = postgres::list(node, "fields").size();
    return true;
  });
  const TokenList tokens(Dialect::kPostgres, query);
  std::string text;
  std::size_t copied = kSelectPrefix.size();
  for (std::size_t i = 0; i < tokens.size(); ++i) {
    const auto parts = parts_at.find(tokens[i].offset);
    if (parts == parts_at.end()) continue;
    const std::size_t last = i + (2 * (parts->second - 1));
    if (!tokens.is_name(last)) continue;
    text += query.substr(copied, tokens[i].offset - copied);
    if (tokens[i - 1].kind == LexemeKind::kWord && tokens[i - 1].end() == tokens[i].offset) text += ' ';  // NOT"x"
    text += replacement(tokens.name(last));
    if (tokens[i].kind == LexemeKind::kQuotedName && tokens[last + 1].kind == LexemeKind::kWord &&
        tokens[last].end() == tokens[last + 1].offset)
      text += ' ';
    copied = tokens[last].end();
  }
  return text + query.substr(copied);
}

std::optional<CopiedColumn> copied_column(std::string_view expression) {
  const auto tree = parse_postgres(std::string(kSelectPrefix).append(expression));
  if (!tree) return std::nullopt;
  const JsonValue& targets = postgres::list(postgres::child(tree->root(), "SelectStmt"), "targetList");
  if (targets.size() != 1) return std::nullopt;
  CopiedColumn copied;
  const JsonValue* node = &postgres::child(postgres::child(targets.front(), "ResTarget"), "val");
  while (const JsonValue* cast = node->find("TypeCast")) {
    copied.casts.push_back(postgres::type_name(postgres::child(*cast, "typeName")));
    node = &postgres::child(*cast, "arg");
  }
  copied.name = postgres::column_of(*node);
  return copied.name.empty() ? std::nullopt : std::optional(std::move(copied));
}

std::vector<std::string> json_keys_in(std::string_view expression, const std::string& column) {
  std::vector<std::string> paths;
  const auto tree = parse_postgres(std::string(kSelectPrefix).append(expression));
  if (!tree) return paths;
  tree->root().walk([&](std::string_view key, const JsonValue& node) {
    std::string path = key == "A_Expr" ? json_path_of(node, column) : "";
    if (path.empty()) return true;
    paths.push_back(std::move(path));
    return false;
  });
  return paths;
}

}  // namespace syzygy::migration
