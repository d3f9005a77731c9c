#include "tests/paths.h"

namespace syzygy::test {

std::string source_path(std::string_view relative) { return SYZYGY_SOURCE_DIR "/" + std::string(relative); }
std::string build_path(std::string_view relative) { return SYZYGY_BUILD_DIR "/" + std::string(relative); }

}  // namespace syzygy::test
