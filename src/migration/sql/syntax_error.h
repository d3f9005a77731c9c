// syntax_error.h - recognises a statement that PostgreSQL's grammar rejects. Pure.
#pragma once

#include <string_view>

#include "migration/sql/meaning.h"

namespace syzygy {

// The start of such an action's note. The writer and the reader share it, so it can be reworded here.
inline constexpr std::string_view kSyntaxErrorNote = "is not understood by PostgreSQL";

// False for syntax of a newer PostgreSQL or of MySQL.
inline bool is_syntax_error(const Action& action) {
  return action.kind == ActionKind::kUnknown && action.note.starts_with(kSyntaxErrorNote);
}

}  // namespace syzygy
