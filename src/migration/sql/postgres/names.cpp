#include <algorithm>
#include <utility>

#include <array>
#include <set>
#include "migration/sql/postgres/families.h"
#include "migration/sql/postgres/postgres_parser.h"

namespace syzygy::migration::postgres {
namespace {

// What COMMENT ON is about: a relation, or the one whose column, constraint, trigger, policy or rule it is.
ObjectName commented(const JsonValue& comment) {
  const std::string type = text(comment, "objtype");
  const auto& object = child(comment, "object");
  if (const auto& routine = child(object, "ObjectWithArgs"); !routine.empty()) {
    return qualified(list(routine, "objname"), ObjectKind::kFunction);
  }
  const JsonValue& names = list(child(object, "List"), "items");
  const bool part = type == "OBJECT_COLUMN" || type == "OBJECT_TABCONSTRAINT" || type == "OBJECT_TRIGGER" ||
                    type == "OBJECT_POLICY" || type == "OBJECT_RULE";
  return part ? qualified(names, ObjectKind::kTable, 1) : qualified(names, kind_of(type));
}

}  // namespace

void add_names(const JsonValue& tree, Reading& analysis) {
  std::vector<std::string> here;  // what WITH names
  const auto note = [&](auto&& name) {
    if (name.name.empty() || name.schema == "pg_catalog") return;
    if (std::ranges::find(analysis.names, name) == analysis.names.end()) {
      analysis.names.push_back(std::forward<decltype(name)>(name));
    }
  };
  tree.walk([&](std::string_view key, const JsonValue& found) {
    if (key == "CommonTableExpr") here.push_back(text(found, "ctename"));
    if (key == "CommentStmt") note(commented(found));
    if (key == "ObjectWithArgs" || key == "func") note(qualified(list(found, "objname"), ObjectKind::kFunction));
    if (key == "CreateTrigStmt" || key == "CreateEventTrigStmt") {
      note(qualified(list(found, "funcname"), ObjectKind::kFunction));
    }
    if (found.contains("relname")) {
      note(relation(found));
    } else if (key == "FuncCall" || key == "funccall") {
      note(qualified(list(found, "funcname"), ObjectKind::kFunction));
    } else if (key == "typeName" || key == "TypeName" || key == "returnType" || key == "argType") {
      const JsonValue& names = list(found, "names");
      if (names.size() != 2 || view_of(names.front()) != "pg_catalog") note(qualified(names, ObjectKind::kType));
    }
    return true;
  });
  for (const Action& action : analysis.actions) {
    note(action.object);
    note(action.on);
    note(action.other);
    if (const auto* const key = action.as<op::AddConstraint>()) {
      note(ObjectName{ObjectKind::kIndex, action.object.schema, key->using_index});
    }
  }
  std::erase_if(analysis.names, [&](const ObjectName& name) {
    return name.schema.empty() && std::ranges::find(here, name.name) != here.end();
  });
}

}  // namespace syzygy::migration::postgres

namespace syzygy::migration {

std::optional<std::vector<std::string>> columns_named_by(std::string_view statement) {
  using namespace postgres;
  static constexpr std::array kKinds = {"ViewStmt", "CreateTableAsStmt", "UpdateStmt", "DeleteStmt",
                                        "CreatePolicyStmt"};
  const auto tree = parse_postgres(statement);
  if (!tree || tree->root().empty()) return std::nullopt;
  const JsonValue& node = tree->root().front();
  if (node.key() == "CommentStmt" && view(node, "objtype") == "OBJECT_TABLE") return std::vector<std::string>();
  if (std::ranges::find(kKinds, node.key()) == kKinds.end()) return std::nullopt;
  std::set<std::string> columns;
  std::set<std::string> rows;  // names that can refer to a whole row
  bool all = false;
  node.walk([&](std::string_view key, const JsonValue& found) {
    all = all || key == "A_Star" || key == "InsertStmt" || flag(found, "isNatural") || found.contains("colnames") ||
          found.contains("groupClause");
    for (const char* name : {"relname", "aliasname"}) {
      if (found.contains(name)) rows.insert(text(found, name));
    }
    if (key == "ResTarget" && found.contains("name")) columns.insert(text(found, "name"));
    for (const JsonValue& joined : list(found, "usingClause")) columns.insert(string_of(joined));
    if (const JsonValue& fields = list(found, "fields"); !fields.empty()) columns.insert(string_of(fields.back()));
    return true;
  });
  columns.erase("");
  if (all || std::ranges::any_of(rows, [&](const std::string& row) { return columns.contains(row); }))
    return std::nullopt;
  return std::vector(columns.begin(), columns.end());
}

}  // namespace syzygy::migration
