#include "migration/sql/analysis/schema_choice.h"

#include <algorithm>

#include "base/text.h"
#include "migration/sql/generated/split_output.h"
#include "migration/sql/postgres/postgres_parser.h"
#include "migration/sql/postgres/tree.h"
#include "migration/sql/text/tokens.h"

namespace syzygy::migration {
namespace {

constexpr int kNestedStringsMax = 4;  // a block, its dynamic SQL, a routine's body, and that body's dynamic SQL

std::string literal_at(const TokenList& tokens, std::size_t i) {
  return tokens[i].kind == LexemeKind::kString ? string_value(tokens[i]).value_or("") : "";
}

// Reads the list of schemas that begins at `i`. A value that is computed, as by format('%I'), gives nullopt.
std::optional<std::string> first_user_schema(const TokenList& tokens, std::size_t i) {
  for (; !tokens[i].is("DEFAULT") && (tokens.is_name(i) || tokens[i].kind == LexemeKind::kString); i += 2) {
    std::string schema = tokens.is_name(i) ? tokens.name(i) : literal_at(tokens, i);
    if (!schema.empty() && !schema.starts_with("pg_")) return schema;
    if (tokens[i + 1].text != ",") break;
  }
  return std::nullopt;
}

// Reads SET search_path or set_config('search_path', ...), if one begins at `i`.
std::optional<std::string> path_set_at(const TokenList& tokens, std::size_t i) {
  if (tokens[i].is("SET_CONFIG") && literal_at(tokens, i + 2) == "search_path" && tokens[i + 5].text == ",") {
    const std::string path = literal_at(tokens, i + 4);
    return first_user_schema(TokenList(Dialect::kPostgres, path), 0);
  }
  if (!tokens[i].is("SET")) return std::nullopt;
  const std::size_t name = tokens[i + 1].is_any({"LOCAL", "SESSION"}) ? i + 2 : i + 1;
  const bool assigns = tokens[name + 1].text == "=" || tokens[name + 1].is("TO");
  if (!assigns || !tokens.is_name(name) || tokens.name(name) != "search_path") return std::nullopt;
  return first_user_schema(tokens, name + 2);
}

// Where a piece of code stands, which decides what its strings and SET statements mean.
enum class CodePlace : std::uint8_t { kStatement, kBlock, kRoutine };

std::optional<std::string> fixed_path_in(std::string_view code, CodePlace outer, int depth) {
  if (depth > kNestedStringsMax || !to_lower(code).contains("search_path")) return std::nullopt;
  const TokenList tokens(Dialect::kPostgres, code);
  CodePlace place = outer;
  for (std::size_t i = 0; i < tokens.size(); ++i) {
    if (tokens[i].text == ";") place = outer;
    if (tokens[i].is_any({"FUNCTION", "PROCEDURE", "ROUTINE"}) && tokens[i - 1].is_any({"CREATE", "REPLACE", "ALTER"}))
      place = CodePlace::kRoutine;
    if (place == CodePlace::kStatement) continue;
    auto schema = place == CodePlace::kRoutine ? path_set_at(tokens, i) : std::nullopt;
    if (!schema) schema = fixed_path_in(literal_at(tokens, i), place, depth + 1);
    if (schema) return schema;
  }
  return std::nullopt;
}

// Reads PL/pgSQL clause by clause, so that one correct search does not excuse another.
class CatalogSearches {
 public:
  // Both must outlive it.
  CatalogSearches(std::string_view code, const std::set<std::string>& peers)
      : tokens_(Dialect::kPostgres, code), peers_(peers) {}

  bool has_unrestricted_one() {
    std::size_t first = 0;
    int depth = 0;
    for (std::size_t i = 0; i <= tokens_.size(); ++i) {
      depth += tokens_.nesting(i);
      const bool ends_clause = tokens_[i].text == ";" || tokens_.is_any(i, {"DECLARE", "BEGIN", "THEN", "LOOP"});
      if (i < tokens_.size() && (depth > 0 || !ends_clause)) continue;
      if (is_unrestricted_search(first, i)) return true;
      if (tokens_.is_any(i, {"DECLARE", "BEGIN"})) declares_ = tokens_[i].is("DECLARE");
      first = i + 1;
    }
    return false;
  }

 private:
  bool is_unrestricted_search(std::size_t first, std::size_t end) {
    bool has_from = false;
    bool searches = false;
    for (std::size_t i = first; i < end; ++i) {
      if (restricts(i)) {
        note_variables(first, end);
        return false;
      }
      has_from |= tokens_[i].is("FROM");
      searches |= has_from && lists_objects_of_all_schemas(i);
    }
    return searches;
  }

  [[nodiscard]] bool lists_objects_of_all_schemas(std::size_t i) const {
    if (tokens_[i].is("INFORMATION_SCHEMA"))
      return !tokens_[i + 2].is_any({"SCHEMATA", "APPLICABLE_ROLES", "ENABLED_ROLES", "FOREIGN_SERVERS"});
    return tokens_[i].is_any({"PG_ATTRIBUTE", "PG_CLASS", "PG_CONSTRAINT", "PG_ENUM", "PG_INDEXES", "PG_MATVIEWS",
                              "PG_POLICIES", "PG_POLICY", "PG_PROC", "PG_PUBLICATION_TABLES", "PG_RULES",
                              "PG_SEQUENCES", "PG_STAT_USER_INDEXES", "PG_STAT_USER_TABLES", "PG_STATISTIC_EXT",
                              "PG_TABLES", "PG_TRIGGER", "PG_TYPE", "PG_VIEWS"});
  }

  [[nodiscard]] bool is_schema_column(std::size_t i) const {
    return tokens_[i].is_any({"NSPNAME", "SCHEMANAME"}) || (tokens_.is_name(i) && tokens_.name(i).ends_with("_schema"));
  }

  // Whether the token is a schema other than a peer, or a variable that may hold one.
  [[nodiscard]] bool is_other_schema(std::size_t i) const {
    if (tokens_[i].kind == LexemeKind::kString) return !peers_.contains(literal_at(tokens_, i));
    const bool is_join = tokens_[i + 1].text == "." && is_schema_column(i + 2);
    return (tokens_.is_name(i) || tokens_[i].text.starts_with('$')) && !is_join;
  }

  [[nodiscard]] bool restricts(std::size_t i) const {
    const Lexeme token = tokens_[i];
    if (token.is_any({"CURRENT_SCHEMA", "CURRENT_SCHEMAS", "PG_GET_SERIAL_SEQUENCE", "PG_MY_TEMP_SCHEMA", "PG_TYPEOF",
                      "REGCLASS", "REGPROC", "REGPROCEDURE", "REGTYPE", "TG_RELID", "TG_TABLE_SCHEMA", "TO_REGCLASS",
                      "TO_REGPROC", "TO_REGPROCEDURE", "TO_REGTYPE"}))
      return true;
    if (token.is("REGNAMESPACE")) return is_other_schema(i - 3);  // 'name'::regnamespace
    if (token.is("TO_REGNAMESPACE")) return is_other_schema(i + 2);
    if (is_schema_column(i) && tokens_[i + 1].text == "=") return is_other_schema(i + 2);
    if (is_schema_column(i) && tokens_[i + 1].is("IN")) return is_other_schema(i + 3);
    if (is_schema_column(i) && tokens_[i - 1].text == "=") return is_other_schema(i - 2);
    if (!tokens_.is_name(i)) return false;
    return tokens_.name(i).ends_with("_is_visible") ||
           (tokens_[i - 1].text != "." && restricted_variables_.contains(tokens_.name(i)));
  }

  // What a restricted clause has found restricts the later clauses that use it.
  void note_variables(std::size_t first, std::size_t end) {
    const auto note = [&](std::size_t i) {
      if (tokens_.is_name(i)) restricted_variables_.insert(tokens_.name(i));
    };
    if (declares_) note(first);
    for (std::size_t i = first; i < end; ++i) {
      if (tokens_[i + 1].text == ":" && tokens_[i + 2].text == "=") note(i);
      if (!tokens_[i].is_any({"FOR", "INTO", "STRICT"}) || tokens_[i - 1].is("INSERT")) continue;
      if (!tokens_[i + 1].is("STRICT")) note(i + 1);
      for (std::size_t comma = i + 2; tokens_[comma].text == ","; comma += 2) note(comma + 1);
    }
  }

  const TokenList tokens_;
  const std::set<std::string>& peers_;
  std::set<std::string> restricted_variables_;
  bool declares_ = false;  // the clause is in a DECLARE section
};

// The code of a block, or the body of a routine that can change the schema; otherwise nothing. A routine that takes an
// OID leaves the choice of the object to its caller.
std::string changing_code(std::string_view statement, const Analysis& analysis) {
  if (std::ranges::all_of(analysis.actions, &Action::is<op::Select>) || is_split_block(statement)) return "";
  const auto* const routine = analysis.is_block ? nullptr : analysis.actions.front().as<op::CreateRoutine>();
  if (!analysis.is_block && routine == nullptr) return "";
  const TokenList tokens(Dialect::kPostgres, statement);
  std::string code;
  for (std::size_t i = 0; i < tokens.size(); ++i) {
    if (tokens[i].is_any({"OID", "REGCLASS", "REGTYPE", "EVENT_TRIGGER"})) return "";
    if (tokens[i].text.size() > code.size() && tokens[i].kind == LexemeKind::kString) code = literal_at(tokens, i);
  }
  const auto changes_schema = [](const Lexeme& token) { return token.is_any({"ALTER", "CREATE", "DROP", "EXECUTE"}); };
  return analysis.is_block || std::ranges::any_of(visible_tokens(Dialect::kPostgres, code), changes_schema) ? code : "";
}

// Empty unless the expression is a string constant.
std::string string_constant(const JsonValue& expression) {
  const JsonValue& cast = postgres::child(postgres::child(expression, "TypeCast"), "arg");
  for (const JsonValue* node : {&expression, &cast}) {
    std::string value = postgres::text(postgres::child(postgres::child(*node, "A_Const"), "sval"), "sval");
    if (!value.empty()) return value;
  }
  return "";
}

ListedSchemas schemas_in_values(const JsonValue& rows) {
  std::set<std::string> schemas;
  for (const JsonValue& row : rows) {
    const JsonValue& columns = postgres::list(postgres::child(row, "List"), "items");
    if (columns.size() < 2) return ListedSchemas::kDifferent;
    schemas.insert(string_constant(*columns.begin()));
  }
  if (schemas.size() > 1) return ListedSchemas::kDifferent;
  return schemas.contains("public") ? ListedSchemas::kSame : ListedSchemas::kUnknown;
}

}  // namespace

std::optional<std::string> fixed_path_of_routine(std::string_view statement, const Analysis& analysis) {
  return fixed_path_in(statement, analysis.is_block ? CodePlace::kBlock : CodePlace::kStatement, 0);
}

bool searches_all_schemas(std::string_view statement, const Analysis& analysis, const std::set<std::string>& peers) {
  const std::string code = changing_code(statement, analysis);
  return CatalogSearches(code, peers).has_unrestricted_one();
}

ListedSchemas schemas_listed_by(std::string_view query) {
  const auto tree = parse_postgres(query);
  if (!tree) return ListedSchemas::kUnknown;
  const JsonValue& select = postgres::child(tree->root(), "SelectStmt");
  const JsonValue& targets = postgres::list(select, "targetList");
  if (targets.empty()) return schemas_in_values(postgres::list(select, "valuesLists"));
  bool has_star = false;
  targets.walk([&](std::string_view key, const JsonValue&) {
    has_star |= key == "A_Star";
    return true;
  });
  if (targets.size() == 1) return has_star ? ListedSchemas::kUnknown : ListedSchemas::kDifferent;
  const JsonValue& schema = postgres::child(postgres::child(*targets.begin(), "ResTarget"), "val");
  return string_constant(schema).empty() ? ListedSchemas::kUnknown : ListedSchemas::kSame;
}

}  // namespace syzygy::migration
