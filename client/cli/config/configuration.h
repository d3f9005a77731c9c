// configuration.h - reads syzygy.toml: values for flags, and the tables that have no flag.
#pragma once

#include <toml++/toml.h>
#include <map>
#include <optional>
#include <set>
#include <string>
#include <vector>

#include "client/cli/config/settings.h"

namespace syzygy::cli {

struct Configuration {
  toml::table table;
  std::string wrong;  // the error, or empty
};

// A missing file counts as empty, unless `must_exist` is set.
Configuration read_configuration(const std::string& path, bool must_exist);

// Returns an error for a key that no command knows, which would otherwise be silently ignored, or an empty string.
// `keys` holds each command's valid keys.
std::string unknown_key(const toml::table& file, const std::map<std::string, std::set<std::string>>& keys);

// Reads `exclude`, `migrates_at_startup`, [stages], [capture] and [lint.severity]. Returns an error, or an empty
// string.
std::string read_tables(const toml::table& file, Settings& settings);

// A key's values for this command, as command-line text. nullopt if the key is absent; empty if its type is
// unsupported.
std::optional<std::vector<std::string>> configured(const toml::table& file, const std::string& command,
                                                   const std::string& key);

}  // namespace syzygy::cli
