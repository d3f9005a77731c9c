// text.h - reads a migration file as valid UTF-8 without BOM or CR.
//
// CR LF becomes LF, so that a Windows checkout has the same checksum. Any other CR is rejected, since dropping it could
// change a literal. The checksummed text is therefore exactly what is applied.
#pragma once

#include <filesystem>
#include <string>
#include <string_view>

#include "base/result.h"

namespace syzygy::migration {

// Reads a file's raw bytes. Rejects anything but a regular file (a pipe would block), and files larger than
// kMigrationFileBytesMax. Errors: MIGRATIONS_UNREADABLE, MIGRATIONS_TOO_LARGE.
Result<std::string> read_bytes(const std::filesystem::path& path);

// Those bytes as text; `path` is for messages. Errors: MIGRATIONS_BAD_TEXT.
Result<std::string> clean_text(std::string bytes, std::string_view path);

}  // namespace syzygy::migration
