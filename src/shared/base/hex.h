// hex.h - bytes as lower-case hexadecimal digits.
#pragma once

#include <string>
#include <string_view>

namespace syzygy {

inline std::string in_hex(std::string_view bytes) {
  static constexpr char kDigits[] = "0123456789abcdef";
  std::string hex;
  hex.reserve(2 * bytes.size());
  for (const unsigned char byte : bytes) {
    hex.push_back(kDigits[byte >> 4]);
    hex.push_back(kDigits[byte & 15]);
  }
  return hex;
}

}  // namespace syzygy
