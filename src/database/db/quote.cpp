#include "db/quote.h"

namespace syzygy::db {

std::string quoted_identifier(std::string_view name) {
  std::string quoted = "\"";
  for (const char c : name) {
    quoted += c;
    if (c == '"') quoted += '"';
  }
  return quoted + "\"";
}

std::string quoted_name(const migration::ObjectName& name) {
  return (name.schema.empty() ? "" : quoted_identifier(name.schema) + ".") + quoted_identifier(name.name);
}

std::string quoted_literal(std::string_view text) {
  // The meaning of a backslash in a plain literal depends on standard_conforming_strings.
  std::string quoted = text.contains('\\') ? " E'" : "'";
  for (const char c : text) {
    quoted += c;
    if (c == '\'' || c == '\\') quoted += c;
  }
  return quoted + "'";
}

}  // namespace syzygy::db
