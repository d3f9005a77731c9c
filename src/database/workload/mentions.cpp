#include "workload/mentions.h"

#include <algorithm>
#include <array>
#include <utility>
#include <vector>

#include "db/postgres/message.h"
#include "migration/sql/builtins.h"
#include "migration/sql/graph/code.h"
#include "migration/sql/postgres/postgres_parser.h"
#include "migration/sql/postgres/tree.h"

namespace syzygy::workload {
namespace {

namespace graph = migration::graph;
namespace postgres = migration::postgres;
using migration::JsonValue;

constexpr std::string_view kOwnSchema = "syzygy";

bool is_block(std::string_view statement) {
  return migration::begins_with(migration::Dialect::kPostgres, statement, {"DO"});
}

bool is_system_name(std::string_view schema, std::string_view name) {
  return schema == "pg_catalog" || schema == "information_schema" || name.starts_with("pg_stat_statements");
}

// Reads the tree of one statement. Qualifiers are resolved without regard to scope, to every relation that they name.
class MentionReader {
 public:
  explicit MentionReader(Mentions& mentions) : mentions_(mentions) {}

  void read(const JsonValue& statement) {
    statement.walk([this](std::string_view key, const JsonValue& node) {
      read_names(key, node);
      return key != "LockingClause";  // FOR UPDATE OF names aliases
    });
    statement.walk([this](std::string_view key, const JsonValue& node) {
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
  void read_names(std::string_view key, const JsonValue& node) {
    if (node.contains("relname")) {
      read_relation(key, node);
    } else if (node.contains("funcname") || node.contains("names")) {
      read_routine_or_type(node);
    } else if (key == "alias") {
      mentions_.labels.insert(postgres::text(node, "aliasname"));
      mentions_.computed = mentions_.computed || node.contains("colnames");
    } else if (key == "JoinExpr" && node.contains("alias")) {
      const JsonValue& alias = postgres::child(node, "alias");
      joins_.insert(postgres::text(alias, "aliasname"));
      if (alias.contains("colnames")) add_all_columns(node);
    } else if (key == "CommonTableExpr") {
      queries_.insert(postgres::text(node, "ctename"));
    }
    if (key == "CommonTableExpr" || (key.starts_with("Range") && key != "RangeVar")) mentions_.computed = true;
  }

  void read_relation(std::string_view key, const JsonValue& node) {
    const std::string schema = postgres::text(node, "schemaname");
    const std::string name = postgres::text(node, "relname");
    const std::string alias = postgres::text(postgres::child(node, "alias"), "aliasname");
    if (!schema.empty()) mentions_.schemas.insert(schema);
    if (key == "rel") {  // INTO, or CREATE TABLE AS
      mentions_.created.insert(name);
    } else if (is_system_name(schema, name)) {
      catalog_table_ = true;
    } else {
      relations_.emplace(alias.empty() ? name : alias, name);
      if (postgres::child(node, "alias").contains("colnames")) mentions_.columns.insert({name, ""});
    }
  }

  void read_routine_or_type(const JsonValue& node) {
    const bool routine = node.contains("funcname");
    const migration::ObjectName name = postgres::qualified(postgres::list(node, routine ? "funcname" : "names"), {});
    if (!name.schema.empty()) mentions_.schemas.insert(name.schema);
    if (!is_system_name(name.schema, name.name)) {
      (routine ? mentions_.routines : mentions_.relations).insert(name.name);
      user_routine_ = user_routine_ || (routine && !migration::volatility_of(name.name));
    } else if (routine) {
      catalog_routine_ = true;
    }
  }

  void read_columns(std::string_view key, const JsonValue& node) {
    if (key == "ColumnRef") {
      read_reference(postgres::list(node, "fields"));
    } else if (key == "SelectStmt" || key == "larg" || key == "rarg") {
      for (const JsonValue& item : postgres::list(node, "targetList")) {
        mentions_.labels.insert(postgres::text(postgres::child(item, "ResTarget"), "name"));
      }
    } else if (key == "IndexElem" && node.contains("name")) {
      mentions_.columns.insert({"", postgres::text(node, "name")});
    } else if (key == "JoinExpr") {
      if (postgres::flag(node, "isNatural")) add_all_columns(node);
      add_listed("", postgres::list(node, "usingClause"));
    } else if (key == "A_Indirection") {  // (f(x)).field
      add_listed("", postgres::list(node, "indirection"));
      mentions_.computed = true;
    }
  }

  void read_writes(std::string_view key, const JsonValue& node) {
    const std::string target = target_of(node);
    if (key == "InsertStmt") {
      if (!node.contains("cols") && node.contains("selectStmt")) mentions_.columns.insert({target, ""});
      add_assigned(target, postgres::list(node, "cols"));
      add_assigned(target, postgres::list(postgres::child(node, "onConflictClause"), "targetList"));
    } else if (key == "UpdateStmt") {
      add_assigned(target, postgres::list(node, "targetList"));
    } else if (key == "MergeWhenClause") {
      if (node.contains("values") && !node.contains("targetList")) mentions_.columns.insert({"", ""});
      add_assigned("", postgres::list(node, "targetList"));
    } else if (key == "CopyStmt" && !target.empty()) {
      if (!node.contains("attlist")) mentions_.columns.insert({target, ""});
      add_listed(target, postgres::list(node, "attlist"));
    }
    mentions_.writes = mentions_.writes || key == "InsertStmt" || key == "UpdateStmt" || key == "DeleteStmt" ||
                       key == "MergeStmt" || key == "TruncateStmt" || postgres::flag(node, "is_from");
  }

  // SELECT * and RETURNING *.
  void read_stars(const JsonValue& node) {
    if (has_bare_star(postgres::list(node, "targetList")) ||
        has_bare_star(postgres::list(postgres::child(node, "returningClause"), "exprs"))) {
      if (const std::string target = target_of(node); !target.empty()) mentions_.columns.insert({target, ""});
      add_all_columns(postgres::list(node, "fromClause"));
      add_all_columns(postgres::list(node, "usingClause"));
    }
  }

  // The table that a statement changes; empty if the node is no such statement.
  static std::string target_of(const JsonValue& node) {
    return postgres::text(postgres::child(node, "relation"), "relname");
  }

  void read_reference(const JsonValue& fields) {
    std::vector<std::string> path;  // * is empty
    for (const JsonValue& field : fields) path.push_back(field.contains("String") ? postgres::string_of(field) : "");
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

  void add_assigned(const std::string& relation, const JsonValue& targets) {
    for (const JsonValue& item : targets) {
      mentions_.columns.insert({relation, postgres::text(postgres::child(item, "ResTarget"), "name")});
    }
  }

  void add_listed(const std::string& relation, const JsonValue& names) {
    for (const JsonValue& item : names) {
      if (item.contains("String")) mentions_.columns.insert({relation, postgres::string_of(item)});
      if (item.contains("A_Star")) mentions_.columns.insert({relation, ""});
    }
  }

  void add_all_columns(const JsonValue& from) {
    from.walk([this](std::string_view key, const JsonValue& node) {
      if (node.contains("relname")) mentions_.columns.insert({postgres::text(node, "relname"), ""});
      return key != "SelectStmt";
    });
  }

  static bool has_bare_star(const JsonValue& targets) {
    return std::any_of(targets.begin(), targets.end(), [](const JsonValue& item) {
      const JsonValue& value = postgres::child(postgres::child(item, "ResTarget"), "val");
      const JsonValue& fields = postgres::list(postgres::child(value, "ColumnRef"), "fields");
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

bool accesses_rows(const JsonValue& statement) {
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
    for (const JsonValue& item : tree->root()) {
      const JsonValue& node = postgres::child(item, "stmt");
      if (accesses_rows(node)) {
        MentionReader reader(mentions);
        reader.read(node);
        mentions.internal = tree->root().size() == 1 && reader.reads_only_catalog();
      } else if (node.contains("DoStmt")) {
        graph::add_words(statement, graph::kStringDepthMax, mentions);
      } else if (node.contains("CreateStmt")) {
        mentions.created.insert(postgres::text(postgres::child(node.front(), "relation"), "relname"));
      }
    }
  } else {
    graph::add_words(statement, is_block(statement) ? graph::kStringDepthMax : 0, mentions);
  }
  mentions.internal =
      mentions.internal || mentions.schemas.contains(std::string(kOwnSchema)) || statement.contains(db::kOwnMark);
  return mentions;
}

std::string shape_of(std::string_view statement) {
  if (is_block(statement)) return std::string(statement);
  std::string shape;
  for (const std::string& name : migration::names_in(migration::Dialect::kPostgres, statement)) {
    if (name != "true" && name != "false" && name != "null") shape.append(name).push_back(' ');
  }
  return shape;
}

}  // namespace syzygy::workload
