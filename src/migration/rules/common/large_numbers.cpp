#include "migration/rules/common/large_numbers.h"

#include "migration/rules/common/type_family.h"
#include "migration/schema/names.h"
#include "migration/source/orm_facts.h"

namespace syzygy::migration {
namespace {

bool is_large_number(std::string_view type) {
  return type == "int8" || type == "bigserial" || type == "serial8" || type == "numeric";
}

}  // namespace

bool becomes_string_in_node(const Schema& schema, std::string_view from, std::string_view to) {
  if (!is_large_number(type_named(schema.stored_as(to)).name)) return false;
  if (from.empty()) return true;
  const std::string old_type = type_named(schema.stored_as(from)).name;
  return (is_integer(old_type) && !is_large_number(old_type)) || old_type == "float4" || old_type == "float8";
}

std::string string_warning(Orm orm, const Schema& schema, std::string_view from, std::string_view to) {
  const OrmFacts facts = facts_of(orm);
  const bool passes_strings_on = facts.large_numbers == LargeNumbers::kAsStrings ||
                                 (facts.large_numbers == LargeNumbers::kAsStringsIfSerial && from.contains("serial"));
  if (!passes_strings_on || !becomes_string_in_node(schema, from, to)) return {};
  return ", which " + std::string(facts.name) +
         " returns as a string, so that 2500 + 100 gives \"2500100\". In either stage, one release sees both numbers "
         "and strings";
}

}  // namespace syzygy::migration
