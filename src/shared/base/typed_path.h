// typed_path.h - reads a path as the user's system spells it.
#pragma once

#include <string>

namespace syzygy {

// The path with slashes, and with its names in the case in which they are stored, so that the program prints and writes
// the same text on every system. Only the WebAssembly build, which also runs on Windows and macOS, changes anything.
std::string from_typed_path(const std::string& typed);

}  // namespace syzygy
