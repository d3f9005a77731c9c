// object_name.h - the name of a database object, as a statement spells it.
#pragma once

#include <compare>
#include <cstdint>
#include <string>
#include <string_view>
#include <vector>

namespace syzygy::migration {

enum class ObjectKind : std::uint8_t {
  kNone,
  kTable,
  kView,
  kMaterializedView,
  kIndex,
  kSequence,
  kSchema,
  kType,  // enum, composite, range, base
  kDomain,
  kFunction,  // or procedure, aggregate
  kTrigger,
  kPolicy,
  kRule,
  kExtension,
  kDatabase,
  kRole,
  kOther,  // operator, cast, publication, statistics, foreign server ...
};

struct ObjectName {
  ObjectKind kind = ObjectKind::kNone;
  std::string schema;  // empty if unqualified
  std::string name;

  friend auto operator<=>(const ObjectName&, const ObjectName&) = default;
};

// pg_class, information_schema.columns ...
bool is_of_catalogue(const ObjectName& relation);
// Whether objects of this kind are named per table: triggers, policies and rules.
bool belongs_to_table(ObjectKind kind);

// "table public.users"; "index users_email"
std::string describe(const ObjectName& object);
std::string_view to_string(ObjectKind kind);

// "public.users", as SQL would name it; quoted where it must be.
std::string sql_name(const ObjectName& object);
std::string sql_name(std::string_view name);
// "a, b"
std::string sql_names(const std::vector<std::string>& names);
std::string as_sql_text(std::string_view text);  // as a string literal

}  // namespace syzygy::migration
