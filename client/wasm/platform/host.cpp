#include "client/wasm/platform/host.h"

#include <cstdlib>
#include <cstring>
#include <utility>

#include "client/wasm/platform/errors.h"

// The module's only imports.
extern "C" {
[[clang::import_module("syzygy"), clang::import_name("call")]] std::size_t host_call(const char* request, std::size_t);
[[clang::import_module("syzygy"), clang::import_name("reply")]] void host_reply(char* buffer);
}

namespace syzygy::wasm {
namespace {

using FieldSize = std::uint32_t;  // WebAssembly is little-endian

std::string pack(const std::vector<std::string_view>& fields) {
  std::string message;
  for (const std::string_view field : fields) {
    const FieldSize size = field.size();
    message.append(reinterpret_cast<const char*>(&size), sizeof size).append(field);
  }
  return message;
}

Fields unpack(std::string_view message) {
  Fields fields;
  while (!message.empty()) {
    FieldSize size = 0;
    if (message.size() < sizeof size) std::abort();
    std::memcpy(&size, message.data(), sizeof size);
    message.remove_prefix(sizeof size);
    if (message.size() < size) std::abort();
    fields.emplace_back(message.substr(0, size));
    message.remove_prefix(size);
  }
  return fields;
}

}  // namespace

std::expected<Fields, int> call_host(const std::vector<std::string_view>& request) {
  const std::string sent = pack(request);
  std::string received(host_call(sent.data(), sent.size()), '\0');
  host_reply(received.data());
  Fields fields = unpack(received);
  if (!fields.at(0).empty()) return std::unexpected(error_named(fields[0]));
  fields.erase(fields.begin());
  return fields;
}

Fields ask_host(const std::vector<std::string_view>& request) {
  auto results = call_host(request);
  if (!results) std::abort();
  return std::move(*results);
}

std::uint64_t number_in(const std::string& field) { return std::stoull(field); }

}  // namespace syzygy::wasm
