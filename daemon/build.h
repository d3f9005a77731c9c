// build.h - the program's version and build information.
#pragma once

#include <string>

namespace syzygy::daemon {

std::string version();     // "0.1.0"
std::string commit();      // abbreviated; "unknown" outside a checkout
std::string build_text();  // for --version: version, commit, compiler, libraries

}  // namespace syzygy::daemon
