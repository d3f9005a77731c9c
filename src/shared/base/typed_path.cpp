#include "base/typed_path.h"

namespace syzygy {

std::string from_typed_path(const std::string& typed) { return typed; }

}  // namespace syzygy
