#include "base/typed_path.h"

#include "client/wasm/platform/host.h"

namespace syzygy {

std::string from_typed_path(const std::string& typed) { return wasm::ask_host({"typed_path", typed}).at(0); }

}  // namespace syzygy
