#include "migration/sql/object_name.h"

#include <algorithm>

#include "base/escaping.h"
#include "base/join.h"
#include "migration/sql/builtins.h"

namespace syzygy::migration {

bool belongs_to_table(ObjectKind kind) {
  return kind == ObjectKind::kTrigger || kind == ObjectKind::kPolicy || kind == ObjectKind::kRule;
}

bool is_of_catalogue(const ObjectName& relation) {
  return relation.schema == "information_schema" || relation.name.starts_with("pg_");
}

std::string_view to_string(ObjectKind kind) {
  switch (kind) {
    case ObjectKind::kTable:
      return "table";
    case ObjectKind::kView:
      return "view";
    case ObjectKind::kMaterializedView:
      return "materialized view";
    case ObjectKind::kIndex:
      return "index";
    case ObjectKind::kSequence:
      return "sequence";
    case ObjectKind::kSchema:
      return "schema";
    case ObjectKind::kType:
      return "type";
    case ObjectKind::kDomain:
      return "domain";
    case ObjectKind::kFunction:
      return "function";
    case ObjectKind::kTrigger:
      return "trigger";
    case ObjectKind::kPolicy:
      return "policy";
    case ObjectKind::kRule:
      return "rule";
    case ObjectKind::kExtension:
      return "extension";
    case ObjectKind::kDatabase:
      return "database";
    case ObjectKind::kRole:
      return "role";
    case ObjectKind::kNone:
    case ObjectKind::kOther:
      break;
  }
  return "object";
}

std::string describe(const ObjectName& object) {
  const std::string_view kind = to_string(object.kind);
  std::string text;
  text.reserve(kind.size() + object.schema.size() + object.name.size() + 2);
  text += kind;
  if (!object.name.empty()) {
    text += ' ';
    if (!object.schema.empty()) (text += object.schema) += '.';
    text += object.name;
  }
  return sanitize_line(text);
}

std::string sql_name(std::string_view name) {
  const auto plain = [](char c) { return (c >= 'a' && c <= 'z') || (c >= '0' && c <= '9') || c == '_'; };
  if (!name.empty() && std::ranges::all_of(name, plain) && (name.front() < '0' || name.front() > '9') &&
      !is_reserved_word(name)) {
    return std::string(name);
  }
  std::string quoted = "\"";
  for (const char c : name) {
    if (c == '"') quoted.push_back('"');
    quoted.push_back(c);
  }
  return quoted + "\"";
}

std::string sql_name(const ObjectName& object) {
  return (object.schema.empty() ? "" : sql_name(object.schema) + ".") + sql_name(object.name);
}

std::string sql_names(const std::vector<std::string>& names) {
  std::string all;
  for (const auto& name : names) append_item(all, ", ", (name.empty() ? "(...)" : sql_name(name)));
  return all;
}

std::string as_sql_text(std::string_view text) {
  std::string literal = text.contains('\\') ? "E'" : "'";
  for (const char c : text) {
    literal.push_back(c);
    if (c == '\'' || c == '\\') literal.push_back(c);
  }
  return literal + "'";
}

}  // namespace syzygy::migration
