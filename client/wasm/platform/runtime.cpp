// What Emscripten's C library needs beside files: arguments, environment, clocks, memory and the exit.
#include <wasi/api.h>

#include <algorithm>
#include <cstring>

#include "client/wasm/platform/host.h"

namespace syzygy::wasm {
namespace {

__wasi_errno_t measure_strings(const Fields& strings, __wasi_size_t* count, __wasi_size_t* size) {
  *count = strings.size();
  *size = 0;
  for (const std::string& one : strings) *size += one.size() + 1;
  return 0;
}

__wasi_errno_t copy_strings(const Fields& strings, std::uint8_t** pointers, std::uint8_t* buffer) {
  for (const std::string& one : strings) {
    *pointers++ = buffer;
    buffer = std::copy_n(one.c_str(), one.size() + 1, buffer);
  }
  return 0;
}

}  // namespace

extern "C" {

__wasi_errno_t __wasi_args_sizes_get(__wasi_size_t* count, __wasi_size_t* size) {
  return measure_strings(ask_host({"arguments"}), count, size);
}

__wasi_errno_t __wasi_args_get(std::uint8_t** pointers, std::uint8_t* buffer) {
  return copy_strings(ask_host({"arguments"}), pointers, buffer);
}

__wasi_errno_t __wasi_environ_sizes_get(__wasi_size_t* count, __wasi_size_t* size) {
  return measure_strings(ask_host({"environment"}), count, size);
}

__wasi_errno_t __wasi_environ_get(std::uint8_t** pointers, std::uint8_t* buffer) {
  return copy_strings(ask_host({"environment"}), pointers, buffer);
}

__wasi_errno_t __wasi_clock_time_get(__wasi_clockid_t clock, __wasi_timestamp_t /*precision*/,
                                     __wasi_timestamp_t* now) {
  *now = number_in(ask_host({clock == __WASI_CLOCKID_REALTIME ? "time" : "monotonic_time"}).at(0));
  return 0;
}

// A trap unwinds to the host without running a handler or a destructor, which an exception from the host would.
void __wasi_proc_exit(__wasi_exitcode_t code) {
  ask_host({"exit", std::to_string(code)});
  __builtin_trap();
}

// Replaces the function that grows the memory by just what is needed. Node collects garbage at each growth.
int __wrap_emscripten_resize_heap(std::size_t bytes) {
  constexpr std::size_t kPageBytes = 64 << 10;
  constexpr auto kRefused = static_cast<std::size_t>(-1);
  const std::size_t pages = __builtin_wasm_memory_size(0);
  const std::size_t needed = bytes / kPageBytes + 1 - pages;
  return __builtin_wasm_memory_grow(0, std::max(needed, pages / 2)) != kRefused ||
         __builtin_wasm_memory_grow(0, needed) != kRefused;
}

}  // extern "C"

}  // namespace syzygy::wasm
