#include "migration/sql/postgres/definition_text.h"

#include "migration/sql/postgres/tree.h"
#include "migration/sql/text/lexer.h"

namespace syzygy::migration::postgres {
namespace {

std::string in_parentheses(const std::vector<std::string>& columns) { return "(" + sql_names(columns) + ")"; }

std::optional<std::string> check_body(const JsonValue& check, const SourceText& source) {
  if (source.statement.empty()) return std::nullopt;
  const std::string_view rest =
      source.statement.substr(static_cast<std::size_t>(number(check, "location")) - source.origin);
  Lexer lexer(Dialect::kPostgres, rest);
  std::size_t begin = 0;
  int depth = 0;
  while (const auto token = lexer.next_visible()) {
    if (token->kind == LexemeKind::kOpen && depth++ == 0) begin = token->offset;
    if (token->kind == LexemeKind::kClose && --depth == 0)
      return std::string(rest.substr(begin, token->end() - begin)) +
             (flag(check, "is_no_inherit") ? " NO INHERIT" : "");
  }
  return std::nullopt;
}

std::string referential_action(const std::string& event, std::string_view code) {
  if (code == "r" || code == "c") return event + (code == "r" ? "RESTRICT" : "CASCADE");
  if (code == "n" || code == "d") return event + (code == "n" ? "SET NULL" : "SET DEFAULT");
  return {};
}

std::string foreign_key_body(const JsonValue& key) {
  const std::vector<std::string> cleared = strings(list(key, "fk_del_set_cols"));
  return (view(key, "fk_matchtype") == "f" ? " MATCH FULL" : "") +
         referential_action(" ON UPDATE ", view(key, "fk_upd_action")) +
         referential_action(" ON DELETE ", view(key, "fk_del_action")) +
         (cleared.empty() ? "" : " " + in_parentheses(cleared));
}

std::string_view last_word(const JsonValue& names) { return names.empty() ? "" : view_of(names.back()); }

// Empty where PostgreSQL uses "expr". `weak` means that an enclosing node can override it.
std::string_view word_for(const JsonValue& expression, bool& weak) {
  weak = false;
  if (expression.empty()) return {};
  const JsonValue& node = expression.front();
  const std::string_view type = node.key();
  if (type == "ColumnRef" || type == "FuncCall")
    return last_word(list(node, type == "FuncCall" ? "funcname" : "fields"));
  if (type == "CollateClause") return word_for(child(node, "arg"), weak);
  if (type == "CoalesceExpr") return "coalesce";
  if (type == "MinMaxExpr") return view(node, "op") == "IS_LEAST" ? "least" : "greatest";
  if (type == "A_ArrayExpr") return "array";
  if (type == "RowExpr") return "row";
  if (type != "TypeCast" && type != "CaseExpr") return view(node, "kind") == "AEXPR_NULLIF" ? "nullif" : "";
  const std::string_view inner = word_for(child(node, type == "TypeCast" ? "arg" : "defresult"), weak);
  if (!inner.empty() && !weak) return inner;
  weak = true;
  return type == "TypeCast" ? last_word(list(child(node, "typeName"), "names")) : "case";
}

}  // namespace

std::optional<std::string> constraint_body(const JsonValue& constraint, const op::AddConstraint& added,
                                           const SourceText& source) {
  const std::string_view type = view(constraint, "contype");
  if (type == "CONSTR_CHECK") return check_body(constraint, source);
  const std::string timing =
      std::string(added.deferrable ? " DEFERRABLE" : "") + (added.deferred ? " INITIALLY DEFERRED" : "");
  if (type == "CONSTR_FOREIGN") return foreign_key_body(constraint) + timing;
  const bool has_storage = constraint.contains("options") || constraint.contains("indexspace");
  if ((type != "CONSTR_UNIQUE" && type != "CONSTR_PRIMARY") || !added.using_index.empty() || has_storage)
    return std::nullopt;
  return in_parentheses(added.columns) + (added.included.empty() ? "" : " INCLUDE " + in_parentheses(added.included)) +
         (flag(constraint, "nulls_not_distinct") ? " NULLS NOT DISTINCT" : "") + timing;
}

std::optional<std::string> index_body(const SourceText& source) {
  Lexer lexer(Dialect::kPostgres, source.statement);
  while (const auto token = lexer.next_visible()) {
    if (token->is("USING") || token->kind == LexemeKind::kOpen)
      return std::string(source.statement.substr(token->offset));
  }
  return std::nullopt;
}

std::vector<std::string> index_name_parts(const JsonValue& index) {
  std::vector<std::string> parts;
  for (const char* elements : {"indexParams", "indexIncludingParams"}) {
    for (const JsonValue& item : list(index, elements)) {
      const JsonValue& element = child(item, "IndexElem");
      bool weak = false;
      const std::string_view word =
          element.contains("name") ? view(element, "name") : word_for(child(element, "expr"), weak);
      parts.emplace_back(word.empty() ? "expr" : word);
    }
  }
  return parts;
}

}  // namespace syzygy::migration::postgres
