// byte_size.h - a number of bytes in a message. Pure.
#pragma once

#include <cstdint>
#include <string>

namespace syzygy {

// Rounded, in units of 1024 as PostgreSQL and the flags count them: "512 bytes", "24 kB", "1.5 GB".
inline std::string readable_size(std::uint64_t bytes) {
  constexpr std::uint64_t kStep = 1024;
  if (bytes < kStep) return std::to_string(bytes) + " bytes";
  const char* prefix = "kMGT";
  std::uint64_t unit = kStep;
  for (; bytes / unit >= kStep && prefix[1] != '\0'; ++prefix) unit *= kStep;
  const std::uint64_t tenths = bytes / unit * 10 + (bytes % unit * 10 + unit / 2) / unit;
  const std::string number = tenths >= 100 || tenths % 10 == 0
                                 ? std::to_string((tenths + 5) / 10)
                                 : std::to_string(tenths / 10) + "." + std::to_string(tenths % 10);
  return number + " " + *prefix + "B";
}

}  // namespace syzygy
