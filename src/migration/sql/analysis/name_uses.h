// name_uses.h - the objects that a PostgreSQL statement names, and what it does to each. Pure; accepts any bytes.
#pragma once

#include <cstdint>
#include <set>
#include <string>
#include <string_view>
#include <vector>

#include "migration/sql/analysis.h"

namespace syzygy::migration {

struct NameUse {
  enum class Kind : std::uint8_t { kReference, kCreation, kChange, kRemoval };

  Kind kind = Kind::kReference;
  // As written. Its kind is the catalog in which the server looks it up: kTable for any relation, kType or kFunction.
  ObjectName object;
  bool is_optional = false;  // unqualified, in DROP ... IF EXISTS or ALTER ... IF EXISTS
};

// It includes nextval('s') and 't'::regclass, and the qualified names in a routine's body and in dynamic SQL.
std::vector<NameUse> name_uses(std::string_view statement, const Analysis& analysis);

// The relation that a string of type regclass names. Its name is empty if the string is no name.
ObjectName relation_named(std::string_view regclass);

// The statement with `schema` before those of its optional names that are in `names`.
std::string with_optional_names_in(std::string_view schema, const std::set<std::string>& names,
                                   std::string_view statement);

}  // namespace syzygy::migration
