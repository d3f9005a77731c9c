// configuration.h - syzygy.toml: what it says for flags, and the tables that no flag has.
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
  std::string wrong;  // why it could not be read, or nothing
};

// A file that is not there is an empty one, unless it must exist.
Configuration read_configuration(const std::string& path, bool must_exist);

// A key that no command knows is a mistake that would otherwise go unseen. `keys`: those of each command's flags.
// Returns what is wrong, or nothing.
std::string unknown_key(const toml::table& file, const std::map<std::string, std::set<std::string>>& keys);

// `exclude`, [stages] and [lint.severity]. Returns what is wrong, or nothing.
std::string read_tables(const toml::table& file, Settings& settings);

// What the file says of a flag's key to this command: nothing, or values as they would be typed; none where it is no
// such value.
std::optional<std::vector<std::string>> configured(const toml::table& file, const std::string& command,
                                                   const std::string& key);

}  // namespace syzygy::cli
