#include "migration/rules/common/type_family.h"

#include <algorithm>
#include <array>
#include <string>

#include "migration/schema/types.h"

namespace syzygy::migration {
namespace {

std::string family_of(const Schema& schema, std::string_view type) {
  std::string name = type_named(schema.stored_as(type)).name;
  if (is_integer(name)) return "integer";
  return name == "varchar" ? "text" : name;
}

}  // namespace

bool is_integer(std::string_view type) {
  static constexpr auto kIntegers = std::to_array<std::string_view>(
      {"int2", "int4", "int8", "smallserial", "serial", "bigserial", "serial2", "serial4", "serial8"});
  return std::ranges::count(kIntegers, type) > 0;
}

bool is_wider_in_family(const Schema& schema, std::string_view narrow, std::string_view wide) {
  if (narrow.empty() || wide.empty()) return false;
  const auto* const few = schema.parts_of(type_named(narrow));
  const auto* const many = schema.parts_of(type_named(wide));
  if (few != nullptr && many != nullptr) {
    return std::ranges::all_of(*few, [&](const std::string& value) { return std::ranges::count(*many, value) > 0; });
  }
  const TypeChange change = type_change(schema, narrow, wide);
  if (change.narrows || !change.alike) return false;
  const std::string family = family_of(schema, narrow);
  // A longer char(n) pads every value.
  return !change.rewrites || (family == family_of(schema, wide) && family != "bpchar");
}

}  // namespace syzygy::migration
