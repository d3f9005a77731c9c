// dynamic_sql.h - the statements that PL/pgSQL builds with format() and ||. Pure; accepts any bytes.
#pragma once

#include <string>
#include <string_view>
#include <vector>

namespace syzygy::migration {

// The value of a string expression. An unknown schema is left out, and any other unknown part becomes %I.
struct BuiltString {
  std::string value;
  bool is_exact = true;
  std::vector<std::string> literals = {};  // only if it is not exact

  friend auto operator<=>(const BuiltString&, const BuiltString&) = default;
};

std::vector<BuiltString> strings_built_by(std::string_view code);

}  // namespace syzygy::migration
