// block_definitions.h - the CREATE, ALTER and DROP statements of a DO block. Pure.
#pragma once

#include <string>
#include <string_view>
#include <vector>

#include "migration/sql/lexer.h"

namespace syzygy::migration {

inline bool begins_definition(const Lexeme& token) {
  return token.is("CREATE") || token.is("ALTER") || token.is("DROP");
}

// In the order written, without the control structures around them, and without dynamic SQL.
std::vector<std::string> definitions_in_block(std::string_view statement);

}  // namespace syzygy::migration
