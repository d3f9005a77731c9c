// hidden_characters.h - finds invisible and look-alike characters outside strings and comments.
//
// Text copied from a document can contain no-break or zero-width spaces, soft hyphens, curly quotes and dashes.
// PostgreSQL treats each as a letter, so a name that contains one looks right but is a different name. Dollar-quoted
// routine bodies are checked as code. Pure; accepts any bytes.
#pragma once

#include <cstddef>
#include <optional>
#include <string>
#include <string_view>

#include "migration/sql/dialect.h"

namespace syzygy::migration {

struct HiddenCharacter {
  std::size_t offset = 0;  // its first byte
  std::size_t size = 0;    // in bytes
  std::string name;        // "a no-break space (U+00A0)"
  std::string instead;     // "a space", "nothing"
};

// The first such character; nullopt if there is none.
std::optional<HiddenCharacter> hidden_character(Dialect dialect, std::string_view text);

}  // namespace syzygy::migration
