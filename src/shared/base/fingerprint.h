// fingerprint.h - a 64-bit hash of a name that, unlike std::hash, is the same in every program and on every machine.
//
// FNV-1a. Collisions are easy to construct, so do not rely on it to isolate one caller from another.
#pragma once

#include <cstdint>
#include <string_view>

namespace syzygy {

constexpr std::uint64_t fingerprint(std::string_view name) {
  std::uint64_t hash = 0xcbf29ce484222325;
  for (const char c : name) hash = (hash ^ static_cast<unsigned char>(c)) * 0x100000001b3;
  return hash;
}

}  // namespace syzygy
