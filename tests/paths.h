// paths.h - where the checkout and its build tree are.
//
// Only paths.cpp has these paths compiled in, so the compiler cache serves every other test file in any checkout.
#pragma once

#include <string>
#include <string_view>

namespace syzygy::test {

std::string source_path(std::string_view relative);
std::string build_path(std::string_view relative);

}  // namespace syzygy::test
