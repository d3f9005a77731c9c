// libpq_version.h - the version of the libpq that this process loaded, which determines the URL parameters it accepts.
#pragma once

#include <string>

namespace syzygy::address {

// For example "17.6". (postgres.cpp)
std::string libpq_version();

}  // namespace syzygy::address
