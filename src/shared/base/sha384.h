// sha384.h - SHA-384 (FIPS 180-4), for the checksums in other tools' history tables.
#pragma once

#include <string>
#include <string_view>

namespace syzygy {

// 96 lower-case hexadecimal digits. Any bytes, any length.
std::string sha384_hex(std::string_view bytes);

}  // namespace syzygy
