#include "migration/schema/names.h"

#include <algorithm>

namespace syzygy::migration {
namespace {

// A prefix of the name, cut at a character boundary.
std::string_view clipped(std::string_view name, std::size_t size) {
  if (size >= name.size()) return name;
  while (size > 0 && (static_cast<unsigned char>(name[size]) & 0xC0) == 0x80) --size;
  return name.substr(0, size);
}

}  // namespace

bool is_relation(ObjectKind kind) {
  return kind == ObjectKind::kTable || kind == ObjectKind::kView || kind == ObjectKind::kMaterializedView ||
         kind == ObjectKind::kIndex || kind == ObjectKind::kSequence;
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
  return std::string(clipped(words.front(), table)) + (columns.empty() ? "" : "_") +
         std::string(clipped(columns, rest)) + "_" + std::string(words.back());
}

std::string servers_name(const Action& constraint) {
  const auto& added = constraint.get<op::Constraint>();
  std::vector<std::string_view> words{constraint.object.name};
  switch (added.kind) {
    case ConstraintKind::kPrimaryKey:
      words.emplace_back("pkey");
      return servers_name(words);
    case ConstraintKind::kCheck:
      if (added.columns.size() == 1 && constraint.object.kind != ObjectKind::kDomain) {
        words.push_back(added.columns.front());
      }
      words.emplace_back("check");
      return servers_name(words);
    default:
      words.insert(words.end(), added.columns.begin(), added.columns.end());
      words.emplace_back(added.kind == ConstraintKind::kForeignKey ? "fkey"
                         : added.kind == ConstraintKind::kExclude  ? "excl"
                                                                   : "key");
      return servers_name(words);
  }
}

}  // namespace syzygy::migration
