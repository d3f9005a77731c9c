// errors.h - the errors that a host reports. They travel by name, because every system has its own numbers.
#pragma once

#include <string_view>

namespace syzygy::wasm {

// The value of errno for a name such as "ENOENT", or EIO for an unknown one.
int error_named(std::string_view name);

}  // namespace syzygy::wasm
