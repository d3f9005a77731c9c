// pointer_iterators.h - makes the iterators of std::array and std::string_view pointers, as they are in libstdc++.
//
// Included before every file. clang-tidy requires `const auto*` for such an iterator, which Emscripten's libc++ would
// reject. Its wrapper holds only the pointer, so the compiled library passes both alike.
#pragma once

#include <version>

#undef _LIBCPP_ABI_USE_WRAP_ITER_IN_STD_ARRAY
#undef _LIBCPP_ABI_USE_WRAP_ITER_IN_STD_STRING_VIEW
