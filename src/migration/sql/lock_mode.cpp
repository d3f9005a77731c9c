#include "migration/sql/lock_mode.h"

#include <array>
#include <utility>

namespace syzygy::migration {

std::string_view to_string(LockMode mode) {
  static constexpr std::array<std::string_view, 9> kNames = {
      "none",  "ACCESS SHARE",        "ROW SHARE", "ROW EXCLUSIVE",   "SHARE UPDATE EXCLUSIVE",
      "SHARE", "SHARE ROW EXCLUSIVE", "EXCLUSIVE", "ACCESS EXCLUSIVE"};
  return kNames.at(std::to_underlying(mode));
}

}  // namespace syzygy::migration
