#include "capture/meaning.h"

#include <algorithm>
#include <initializer_list>
#include <utility>

#include "base/name.h"
#include "base/text.h"
#include "migration/source/formats.h"
#include "migration/source/recorded_reads.h"
#include "migration/sql/postgres/postgres_parser.h"
#include "migration/sql/postgres/tree.h"
#include "migration/sql/text/keywords.h"

namespace syzygy::capture {
namespace {

namespace tree = migration::postgres;
using migration::JsonValue;
using Role = Meaning::Role;

bool is_any_of(std::string_view word, std::initializer_list<std::string_view> words) {
  return std::ranges::find(words, word) != words.end();
}

bool is_row_change(std::string_view kind) {
  return is_any_of(kind, {"InsertStmt", "UpdateStmt", "DeleteStmt", "MergeStmt"});
}

bool is_system_schema(std::string_view schema) { return is_any_of(schema, {"pg_catalog", "information_schema"}); }

// A function or a DO block can leave any value in it.
bool is_custom_setting(std::string_view name) { return name.contains('.'); }

// Through any casts. Empty unless it is a string or a number.
std::string constant_in(const JsonValue& expression) {
  const JsonValue* value = &expression;
  while (value->contains("TypeCast")) value = &tree::child(tree::child(*value, "TypeCast"), "arg");
  const JsonValue& constant = tree::child(*value, "A_Const");
  if (constant.contains("ival")) return std::to_string(tree::number(tree::child(constant, "ival"), "ival"));
  if (constant.contains("fval")) return tree::text(tree::child(constant, "fval"), "fval");
  return tree::text(tree::child(constant, "sval"), "sval");
}

// What a statement names, at any depth.
class Mentions {
 public:
  Mentions(const JsonValue& statement, const Tool& tool, const SystemCatalog& catalog)
      : tool_(tool), catalog_(catalog) {
    visit(statement, {});
  }

  std::string user_table;  // the first
  bool own_tables = false;
  bool catalog_tables = false;
  std::string statistics;  // the first part of the catalog that describes rows
  std::string function;    // the first that may read or change anything
  bool session_user = false;
  bool changes_rows = false;
  bool has_batch_limit = false;
  std::vector<const JsonValue*> set_configs;  // their arguments

 private:
  // `queries` are the WITH queries in scope, which hide tables of the same name.
  void visit(const JsonValue& node, std::vector<std::string_view> queries) {
    if (node.is_object()) note(node, queries);
    const JsonValue& with = tree::child(node, "withClause");
    for (const JsonValue& item : tree::list(with, "ctes")) {
      const JsonValue& query = tree::child(item, "CommonTableExpr");
      if (tree::flag(with, "recursive")) queries.push_back(tree::view(query, "ctename"));
      visit(query, queries);
      queries.push_back(tree::view(query, "ctename"));
    }
    for (const JsonValue& child : node) {
      if (&child != &with && (child.is_object() || child.is_array())) visit(child, queries);
    }
  }

  void note(const JsonValue& node, const std::vector<std::string_view>& queries) {
    const std::string_view kind = node.key();
    if (node.contains("relname")) {
      const std::string_view schema = tree::view(node, "schemaname");
      const std::string_view name = tree::view(node, "relname");
      const bool is_query = kind == "RangeVar" && schema.empty() && std::ranges::count(queries, name) > 0;
      if (!is_query) note_relation(schema, name);
    }
    if (kind == "FuncCall") note_function(node);
    if (kind == "String" && is_any_of(tree::view(node, "sval"), {"reltuples", "relpages"}))
      statistics = "row estimates";
    if (kind == "SQLValueFunction") {
      session_user =
          session_user || tree::view(node, "op").ends_with("USER") || tree::view(node, "op").ends_with("ROLE");
    }
    if (kind == "limitCount") has_batch_limit = has_batch_limit || constant_in(node) != "1";
    changes_rows = changes_rows || is_row_change(kind);
  }

  void note_relation(std::string_view schema, std::string_view name) {
    if (is_system_schema(schema) || (schema.empty() && catalog_.relations.contains(name))) {
      catalog_tables = true;
      if (name.starts_with("pg_stat") || name.starts_with("pg_largeobject") || name == "pg_sequences")
        statistics = name;
      return;
    }
    const bool other_schema =
        !schema.empty() && schema != (tool_.history.schema.empty() ? "public" : tool_.history.schema);
    if (!other_schema && (name == tool_.history.name || std::ranges::count(tool_.ignore, name) > 0)) {
      own_tables = true;
    } else if (user_table.empty()) {
      user_table = name;
    }
  }

  void note_function(const JsonValue& call) {
    const std::vector<std::string> parts = tree::strings(tree::list(call, "funcname"));
    if (parts.empty()) return;
    const std::string& name = parts.back();
    const std::string_view schema = parts.size() > 1 ? std::string_view(parts[parts.size() - 2]) : "pg_catalog";
    if (schema == "information_schema") return;
    const auto builtin = schema == "pg_catalog" ? catalog_.functions.find(name) : catalog_.functions.end();
    if (builtin != catalog_.functions.end()) {
      if (name == "set_config") return set_configs.push_back(&tree::list(call, "args"));
      const JsonValue& arguments = tree::list(call, "args");
      const bool reads_rows =
          name.contains("_to_xml") || name.starts_with("pg_stat_") ||
          (name == "current_setting" && !arguments.empty() && is_custom_setting(constant_in(arguments.front())));
      if (name.contains("advisory") || name.starts_with("pg_sleep") || (!builtin->second && !reads_rows)) return;
    }
    if (function.empty()) function = name;
  }

  const Tool& tool_;
  const SystemCatalog& catalog_;
};

// The value that a WHERE clause requires of the column, if that is all it does.
std::string id_in_condition(const JsonValue& condition, std::string_view column) {
  const JsonValue& comparison = tree::child(condition, "A_Expr");
  const auto fields = tree::strings(tree::list(tree::child(tree::child(comparison, "lexpr"), "ColumnRef"), "fields"));
  const bool equals = tree::strings(tree::list(comparison, "name")) == std::vector<std::string>{"="};
  return equals && !fields.empty() && fields.back() == column ? constant_in(tree::child(comparison, "rexpr")) : "";
}

Meaning read_history_change(std::string_view kind, const JsonValue& node, const std::string& column) {
  Meaning meaning{Role::kRecord};
  const JsonValue& targets = tree::list(node, kind == "InsertStmt" ? "cols" : "targetList");
  const auto target = std::find_if(targets.begin(), targets.end(), [&](const JsonValue& one) {
    return tree::view(tree::child(one, "ResTarget"), "name") == column;
  });
  if (kind == "UpdateStmt") {
    if (target == targets.end()) return {Role::kBookkeeping};
    meaning.adds.push_back(constant_in(tree::child(tree::child(*target, "ResTarget"), "val")));
  }
  if (kind != "InsertStmt") {
    meaning.removes.push_back(id_in_condition(tree::child(node, "whereClause"), column));
    return meaning;
  }
  const auto position = std::distance(targets.begin(), target);
  for (const JsonValue& row : tree::list(tree::child(tree::child(node, "selectStmt"), "SelectStmt"), "valuesLists")) {
    const JsonValue& values = tree::list(tree::child(row, "List"), "items");
    meaning.adds.push_back(std::cmp_less(position, values.size()) ? constant_in(*std::next(values.begin(), position))
                                                                  : "");
  }
  if (meaning.adds.empty()) meaning.adds.emplace_back();
  return meaning;
}

Meaning read_row_change(std::string_view kind, const JsonValue& node, const Mentions& mentions) {
  const JsonValue& source = tree::child(tree::child(node, "selectStmt"), "SelectStmt");
  const bool inserts_values =
      kind == "InsertStmt" && source.contains("valuesLists") && !node.contains("onConflictClause");
  // A loop may end when the count is below its limit, which no altered count would show.
  return {Role::kRows, mentions.has_batch_limit ? "it changes rows in batches" : "", !inserts_values};
}

Meaning read_query(const JsonValue& node, const Mentions& mentions) {
  if (mentions.changes_rows) return {Role::kRows, "it reads rows that it changes"};
  const Role role = mentions.function.empty() ? Role::kRead : Role::kRows;
  if (!mentions.user_table.empty()) {
    return {.role = role,
            .program = std::string(migration::kReadsTable) + escape_controls(mentions.user_table),
            .reads_table = role == Role::kRead};
  }
  if (!mentions.function.empty()) return {role, "it reads the result of " + escape_controls(mentions.function) + "()"};
  if (!mentions.statistics.empty()) return {role, "it reads " + escape_controls(mentions.statistics)};
  if (mentions.session_user && !mentions.catalog_tables) return {role, "it reads the name of its user"};
  if (mentions.set_configs.empty()) return {mentions.own_tables ? Role::kBookkeeping : Role::kRead};
  const JsonValue& arguments = *mentions.set_configs.front();
  if (mentions.set_configs.size() > 1 || arguments.empty() || node.contains("fromClause")) return {Role::kSchema};
  Meaning meaning{Role::kSetting};
  meaning.setting = to_lower(constant_in(arguments.front()));
  meaning.local = tree::flag(tree::child(tree::child(arguments.back(), "A_Const"), "boolval"), "boolval");
  return meaning;
}

Meaning read_setting(const JsonValue& node) {
  Meaning meaning{.role = Role::kSetting, .setting = to_lower(tree::view(node, "name"))};
  meaning.local = tree::flag(node, "is_local") || meaning.setting == "transaction";
  // Files are always read with it on.
  const JsonValue& values = tree::list(node, "args");
  if (meaning.setting == "standard_conforming_strings" && !values.empty() &&
      !is_any_of(to_lower(constant_in(values.front())), {"on", "true"})) {
    meaning.program = "it turns standard_conforming_strings off";
  }
  return meaning;
}

Meaning read_utility(std::string_view kind, const JsonValue& node, const Mentions& mentions) {
  if (kind == "VariableSetStmt") return read_setting(node);
  if (kind == "DiscardStmt" && tree::view(node, "target") == "DISCARD_ALL") return {Role::kSetting};
  if (kind == "TransactionStmt") {
    return {Role::kRead, tree::view(node, "kind") == "TRANS_STMT_SAVEPOINT" ? "it may continue after an error" : ""};
  }
  const bool names_table = !mentions.user_table.empty();
  if (kind == "CopyStmt")
    return {.role = Role::kRead, .program = "it uses COPY", .reads_table = names_table && !tree::flag(node, "is_from")};
  if (kind == "FetchStmt") return {Role::kRead, "it reads from a cursor"};
  if (kind == "VariableShowStmt" && is_custom_setting(tree::view(node, "name"))) {
    return {Role::kRead, "it reads setting " + escape_controls(tree::view(node, "name"))};
  }
  if (is_any_of(kind, {"VariableShowStmt", "ClosePortalStmt", "DeallocateStmt", "DiscardStmt"})) return {Role::kRead};
  if (kind == "ExplainStmt") return {Role::kRead, read_query(node, mentions).program};
  if (kind == "DeclareCursorStmt" || (kind == "PrepareStmt" && !mentions.changes_rows))
    return {.role = Role::kRead, .program = read_query(node, mentions).program, .reads_table = names_table};
  if (is_any_of(kind, {"PrepareStmt", "ExecuteStmt"})) return {Role::kRead, "it uses PREPARE and EXECUTE"};
  if (mentions.own_tables && mentions.user_table.empty()) {
    return {kind == "LockStmt" ? Role::kBookkeeping : Role::kOwnSchema};
  }
  return {.role = Role::kSchema, .count_varies = is_any_of(kind, {"CreateTableAsStmt", "SelectStmt"})};
}

Meaning read_parsed(const Sent& statement, const JsonValue& root, const Tool& tool, const SystemCatalog& catalog) {
  const std::string_view kind = root.front().key();
  const JsonValue& node = root.front();
  const Mentions mentions(root, tool, catalog);
  if (kind == "SelectStmt" && !node.contains("intoClause")) return read_query(node, mentions);
  const bool own = mentions.own_tables && mentions.user_table.empty() && !mentions.catalog_tables;
  if (own && is_row_change(kind)) {
    const bool history = tree::view(tree::child(node, "relation"), "relname") == tool.history.name;
    return history ? read_history_change(kind, node, tool.history.id_column) : Meaning{Role::kBookkeeping};
  }
  Meaning meaning = is_row_change(kind) ? read_row_change(kind, node, mentions) : read_utility(kind, node, mentions);
  if (statement.returns_rows && meaning.role != Role::kRead) meaning.program = "it reads rows that it changes";
  return meaning;
}

}  // namespace

Meaning meaning_of(const Sent& statement, const Tool& tool, const SystemCatalog& catalog) {
  const auto parsed = migration::parse_postgres(statement.sql);
  if (parsed && parsed->root().empty()) return {Role::kRead};
  if (parsed) return read_parsed(statement, parsed->root(), tool, catalog);
  // The syntax is newer than the parser, or the statement is too large for it.
  const bool is_plain = !statement.returns_rows &&
                        has_keyword_at(migration::Dialect::kPostgres, statement.sql, 0, {"CREATE", "ALTER", "INSERT"});
  return {Role::kSchema, is_plain ? "" : "Syzygy cannot analyse one of its statements", true};
}

}  // namespace syzygy::capture
