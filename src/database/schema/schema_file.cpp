#include "schema/schema_file.h"

#include <unistd.h>

#include <cerrno>
#include <cstdio>
#include <cstring>
#include <filesystem>
#include <fstream>

#include "base/escaping.h"
#include "base/text_decoding.h"
#include "migration/source/source.h"
#include "schema/description.h"

namespace syzygy::schema {
namespace {

std::unexpected<Error> invalid_file(const std::string& path, const std::string& problem) {
  return failure(ErrorCode::kInvalidArgument, "SCHEMA_FILE_INVALID",
                 "the schema file " + sanitize_line(path) + " " + problem, {{"file", path}});
}

}  // namespace

Result<SchemaFile> read_schema_file(const std::string& path) {
  std::error_code error;
  const std::uintmax_t bytes = std::filesystem::file_size(path, error);
  if (error == std::errc::no_such_file_or_directory) return SchemaFile{path, ""};
  std::ifstream in;
  if (!error && bytes <= migration::kMigrationFileBytesMax) in.open(path, std::ios::binary);
  if (!in.is_open()) return invalid_file(path, "is not a readable file of at most 256 MiB. Check schema_file");
  SchemaFile file{path, ""};
  // Git may convert the line ends.
  for (std::string line; std::getline(in, line);) {
    if (file.text.empty()) {
      const auto first = decode_text(line);
      if (!first) return invalid_file(path, first.error());
      line = *first;
    }
    if (line.ends_with('\r')) line.pop_back();
    file.text.append(line).append("\n");
  }
  const std::optional<int> major = major_version_in(file.text);
  if (!major && !file.text.empty()) {
    return invalid_file(path, "was not written by syzygy schema. Remove it, or set schema_file to another path");
  }
  file.major = major.value_or(0);
  return file;
}

Result<bool> write_schema_file(const SchemaFile& file, const std::string& text) {
  if (text == file.text) return false;
  const std::string fresh = file.path + ".tmp" + std::to_string(::getpid());
  std::ofstream out(fresh, std::ios::binary);
  out << text;
  out.close();
  if (out && std::rename(fresh.c_str(), file.path.c_str()) == 0) return true;
  const std::string cause = std::strerror(errno);
  std::remove(fresh.c_str());
  return invalid_file(file.path, "cannot be written: " + cause + ". Check that its directory exists and is writable");
}

}  // namespace syzygy::schema
