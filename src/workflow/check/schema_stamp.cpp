#include "workflow/check/schema_stamp.h"

#include <cstdlib>
#include <filesystem>
#include <fstream>

#include "base/sha256.h"
#include "base/version.h"

namespace syzygy::workflow {
namespace {

std::string stamp_path(const std::string& schema_file) {
  const char* const cache = std::getenv("XDG_CACHE_HOME");
  const char* const home = std::getenv("HOME");
  std::filesystem::path root = cache != nullptr ? cache : "";
  if (!root.is_absolute() && home != nullptr) root = std::filesystem::path(home) / ".cache";
  std::error_code error;
  const std::filesystem::path file = std::filesystem::absolute(schema_file, error);
  if (!root.is_absolute() || error) return {};
  return root / "syzygy" / "schema-files" / sha256_hex(file.lexically_normal().string());
}

std::string hash_of_inputs(const ProjectFiles& files) {
  Sha256 hash;
  const auto add = [&](std::string_view field) { hash.add(std::to_string(field.size()).append(":").append(field)); };
  add(kVersion);
  add(files.project.format);
  const migration::ProjectSchemas& schemas = files.project.schemas;
  add(schemas.first);
  add(schemas.history);
  add(schemas.create ? "create" : "");
  for (const std::string& schema : schemas.all) add(schema);
  for (const migration::Migration& migration : files.directory) {
    add(migration.id.value);
    add(migration.up.content);
  }
  if (files.setup) {
    for (const migration::Statement& statement : files.setup->statements) add(statement.sql());
  }
  return hash.hex_digest();
}

}  // namespace

SchemaStamp::SchemaStamp(const std::string& schema_file, const ProjectFiles& files)
    : path_(stamp_path(schema_file)), inputs_(hash_of_inputs(files)) {}

bool SchemaStamp::builds(std::string_view text) const {
  std::string stored;
  std::getline(std::ifstream(path_), stored);
  return stored == stamp_of(text);
}

void SchemaStamp::remember(std::string_view text) const {
  if (path_.empty()) return;
  std::error_code ignored;
  std::filesystem::create_directories(std::filesystem::path(path_).parent_path(), ignored);
  std::ofstream(path_) << stamp_of(text) << '\n';
}

std::string SchemaStamp::stamp_of(std::string_view text) const { return inputs_ + " " + sha256_hex(text); }

}  // namespace syzygy::workflow
