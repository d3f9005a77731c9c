#include "capture/rails_databases.h"

#include <algorithm>
#include <cctype>
#include <optional>
#include <set>

#include "base/text.h"
#include "migration/source/formats.h"

namespace syzygy::capture {
namespace {

struct YamlEntry {
  std::size_t indent = 0;
  std::string key;
  std::string value;
};

// Nullopt for a comment, or a line of Ruby.
std::optional<YamlEntry> yaml_entry(std::string_view line) {
  line = line.substr(0, line.find('#'));
  const std::size_t colon = line.find(':');
  if (colon == std::string_view::npos) return std::nullopt;
  const std::string_view key = trim(line.substr(0, colon), " \"'");
  const auto is_of_name = [](unsigned char c) { return std::isalnum(c) != 0 || c == '_' || c == '-'; };
  if (key.empty() || (key != "<<" && !std::ranges::all_of(key, is_of_name))) return std::nullopt;
  return YamlEntry{line.find_first_not_of(' '), std::string(key), std::string(trim(line.substr(colon + 1), " \t\r"))};
}

bool turns_tasks_off(const YamlEntry& entry) {
  return (entry.key == "replica" && entry.value == "true") || (entry.key == "database_tasks" && entry.value == "false");
}

struct RailsEnvironment {
  std::string name;
  std::string anchor;               // "&live"
  std::set<std::string> keys = {};  // its settings, or else the databases that have tasks
  YamlEntry last_key = {};
};

// The keys that a value such as "*live" stands for.
std::set<std::string> aliased_keys(const std::vector<RailsEnvironment>& environments, const std::string& value) {
  if (!value.starts_with('*')) return {};
  const auto found = std::ranges::find(environments, "&" + value.substr(1), &RailsEnvironment::anchor);
  return found != environments.end() ? found->keys : std::set<std::string>{};
}

void add_yaml_entry(const YamlEntry& entry, std::vector<RailsEnvironment>& environments) {
  if (entry.indent == 0) {
    environments.push_back({entry.key, entry.value, aliased_keys(environments, entry.value)});
    return;
  }
  if (environments.empty()) return;
  RailsEnvironment& current = environments.back();
  const bool is_nested = current.last_key.indent != 0 && entry.indent > current.last_key.indent;
  if (is_nested) {
    if (turns_tasks_off(entry)) current.keys.erase(current.last_key.key);
    return;
  }
  current.last_key = entry;
  current.keys.merge(entry.key == "<<" ? aliased_keys(environments, entry.value) : std::set{entry.key});
}

}  // namespace

std::vector<std::string> environments_with_several_databases(std::string_view settings) {
  std::vector<RailsEnvironment> environments;
  for (const migration::Line& line : migration::lines_of(settings)) {
    if (const auto entry = yaml_entry(line.text)) add_yaml_entry(*entry, environments);
  }
  std::vector<std::string> names;
  for (const RailsEnvironment& environment : environments) {
    if (environment.name != "<<" && environment.keys.contains("primary") && environment.keys.size() > 1)
      names.push_back(environment.name);
  }
  return names;
}

}  // namespace syzygy::capture
