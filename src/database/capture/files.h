// files.h - the SQL files for a recording. Only write_new_files() and replace_file() change the directory.
#pragma once

#include <filesystem>
#include <set>
#include <string>
#include <vector>

#include "base/result.h"
#include "capture/recording.h"
#include "migration/source/source.h"

namespace syzygy::capture {

struct CapturedFile {
  std::string name;  // "0020_ae1027a6acf_add_email.sql"
  std::string text;
  std::string tool_id = {};   // empty for the setup and for a baseline
  std::string program = {};   // as in RecordedMigration
  bool lacks_source = false;  // the migration's code was not found, so the file is not bound to it
};

// Numbers the files in tens, which leaves room for the parts that `split` adds.
//
// With `prefers_timestamps`, a new directory keeps the tool's timestamps instead, so that two branches never take the
// same number. Its first file is padded to their width, by which later runs recognise such a directory.
class FileNumbers {
 public:
  explicit FileNumbers(const std::vector<migration::Migration>& directory, bool prefers_timestamps = false);
  std::string next(const std::string& tool_id = {});

 private:
  bool keeps_timestamps_;
  std::string last_;
  std::set<std::string> taken_;
};

CapturedFile migration_file(const RecordedMigration& migration, const std::string& number);
CapturedFile setup_file(const std::vector<std::string>& statements, const std::string& number);
CapturedFile baseline_file(const std::string& dump, std::vector<migration::ToolRecord> records,
                           const std::string& number);

// Creates all of them, or none. Never replaces a file. Error: CAPTURE_UNWRITABLE.
Result<void> write_new_files(const std::filesystem::path& directory, const std::vector<CapturedFile>& files);
// Atomically; it also creates the file. The same error.
Result<void> replace_file(const std::filesystem::path& path, const std::string& text);

}  // namespace syzygy::capture
