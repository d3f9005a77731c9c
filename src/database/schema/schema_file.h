// schema_file.h - the file in a repository that has the text of its schema (description.h).
#pragma once

#include <string>

#include "base/result.h"

namespace syzygy::schema {

struct SchemaFile {
  std::string path;
  std::string text;  // with Unix line ends; empty if the file does not exist yet
  int major = 0;     // of the PostgreSQL that it describes; 0: none
};

// Error: SCHEMA_FILE_INVALID, also for a file that Syzygy has not written and so must not replace.
Result<SchemaFile> read_schema_file(const std::string& path);

// Replaces the file atomically. False: it had that text already. Error: SCHEMA_FILE_INVALID.
Result<bool> write_schema_file(const SchemaFile& file, const std::string& text);

}  // namespace syzygy::schema
