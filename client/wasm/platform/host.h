// host.h - how the WebAssembly module reaches the program that runs it, its host. README.md lists the operations.
//
// The module has one thread, and a call returns when the host has finished. A host that sends a malformed reply, or an
// error from an operation that cannot fail, ends the program.
#pragma once

#include <cstdint>
#include <expected>
#include <string>
#include <string_view>
#include <vector>

namespace syzygy::wasm {

using Fields = std::vector<std::string>;

// `request` is the operation's name and its arguments. Returns its results, or a value of errno.
std::expected<Fields, int> call_host(const std::vector<std::string_view>& request);

// For an operation that cannot fail.
Fields ask_host(const std::vector<std::string_view>& request);

// Numbers travel as decimal text.
std::uint64_t number_in(const std::string& field);

}  // namespace syzygy::wasm
