// repeatable.h - the IDs of Flyway's repeatable migrations. Each text of a file has its own. Pure.
#pragma once

#include <string_view>

#include "base/ids.h"

namespace syzygy {

// "R__views" for "R__views@5d41402abc4b", and empty for a versioned migration. The result refers to `id`.
inline std::string_view repeatable_file(const StepId& id) {
  const std::string_view text = id.value;
  return text.starts_with("R__") && text.contains('@') ? text.substr(0, text.rfind('@')) : std::string_view();
}

}  // namespace syzygy
