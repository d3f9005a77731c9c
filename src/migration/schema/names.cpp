#include "migration/schema/names.h"

#include <algorithm>

#include "base/utf8.h"

namespace syzygy::migration {

bool is_relation(ObjectKind kind) {
  return kind == ObjectKind::kTable || kind == ObjectKind::kView || kind == ObjectKind::kMaterializedView ||
         kind == ObjectKind::kIndex || kind == ObjectKind::kSequence;
}

std::string function_key(const ObjectName& function) {
  return function.schema.empty() || function.schema == "public" ? function.name : function.schema + "." + function.name;
}

std::string key_of(const ObjectName& object) {
  const ObjectKind kind = is_relation(object.kind)             ? ObjectKind::kTable
                          : object.kind == ObjectKind::kDomain ? ObjectKind::kType
                                                               : object.kind;
  std::string key;
  key.reserve(object.schema.size() + object.name.size() + 2);
  key += static_cast<char>('a' + static_cast<int>(kind));
  if (object.schema != "public") key += object.schema;
  key += '\n';
  return key += object.name;
}

ObjectName type_named(std::string_view spelled) {
  spelled = spelled.substr(0, spelled.find_first_of("[("));
  const auto dot = spelled.rfind('.');
  if (dot == std::string_view::npos) return {ObjectKind::kType, "", std::string(spelled)};
  return {ObjectKind::kType, std::string(spelled.substr(0, dot)), std::string(spelled.substr(dot + 1))};
}

std::string servers_name(const std::vector<std::string_view>& words) {
  std::string columns;
  for (std::size_t i = 1; i + 1 < words.size() && columns.size() <= kServersNameMax; ++i) {
    columns += (i == 1 ? "" : "_") + std::string(words[i]);
  }
  std::size_t table = words.front().size();
  std::size_t rest = columns.size();
  const std::size_t room = kServersNameMax - (columns.empty() ? 0 : 1) - 1 - words.back().size();
  while (table + rest > room) --(table > rest ? table : rest);
  return std::string(whole_characters(words.front(), table)) + (columns.empty() ? "" : "_") +
         std::string(whole_characters(columns, rest)) + "_" + std::string(words.back());
}

std::string servers_index_name(std::string_view table, std::vector<std::string> columns, std::string_view suffix) {
  columns.resize(std::min(columns.size(), kServersNameMax));  // the others cannot fit, and numbering is cubic
  std::vector<std::string_view> words{table};
  for (std::string& column : columns) {
    const std::string own = column;
    for (int n = 1; std::find(words.begin() + 1, words.end(), column) != words.end(); ++n)
      column = own + std::to_string(n);
    words.emplace_back(column);
  }
  words.push_back(suffix);
  return servers_name(words);
}

std::string servers_name(const Action& unnamed) {
  const auto& added = unnamed.get<op::Constraint>();
  const std::string& table = unnamed.object.name;
  std::vector<std::string> columns = added.columns;
  columns.insert(columns.end(), added.included.begin(), added.included.end());
  if (unnamed.is<op::CreateIndex>()) return servers_index_name(unnamed.on.name, std::move(columns), "idx");
  switch (added.kind) {
    case ConstraintKind::kPrimaryKey:
      return servers_name({table, "pkey"});
    case ConstraintKind::kCheck:
      if (columns.size() != 1 || unnamed.object.kind == ObjectKind::kDomain) return servers_name({table, "check"});
      return servers_name({table, columns.front(), "check"});
    case ConstraintKind::kForeignKey:
      return servers_index_name(table, std::move(columns), "fkey");
    case ConstraintKind::kExclude:
      return servers_index_name(table, std::move(columns), "excl");
    default:
      return servers_index_name(table, std::move(columns), "key");
  }
}

std::string servers_index_name(const Action& unnamed, const std::function<bool(const std::string&)>& is_taken) {
  const std::vector<std::string>& parts = unnamed.get<op::CreateIndex>().name_parts;
  std::string name = servers_index_name(unnamed.on.name, parts, "idx");
  for (int n = 1; is_taken && is_taken(name); ++n)
    name = servers_index_name(unnamed.on.name, parts, "idx" + std::to_string(n));
  return name;
}

}  // namespace syzygy::migration
