#include "migration/source/flyway_settings.h"

#include <toml++/toml.h>

#include <algorithm>
#include <vector>

#include "base/join.h"
#include "base/text.h"
#include "migration/source/formats.h"

namespace syzygy::migration {
namespace {

// Substitutes each `open`NAME} from the environment. As in Flyway, an unset variable is empty.
std::string with_variables(std::string_view text, std::string_view open, const EnvironmentVariables& environment) {
  std::string filled;
  while (true) {
    const auto at = text.find(open);
    const auto end = at == std::string_view::npos ? at : text.find('}', at);
    if (end == std::string_view::npos) return filled + std::string(text);
    filled += text.substr(0, at);
    const auto value = environment.find(std::string(text.substr(at + open.size(), end - at - open.size())));
    if (value != environment.end()) filled += value->second;
    text.remove_prefix(end + 1);
  }
}

// "flyway.placeholders.schema", "defaultSchema"; the toml's tables joined with dots.
void apply(std::string_view key, const std::string& value, FlywaySettings& settings) {
  constexpr std::string_view kValue = "placeholders.";
  if (key.starts_with("flyway.")) key.remove_prefix(7);
  if (key.starts_with(kValue)) {
    settings.placeholders.values[to_lower(key.substr(kValue.size()))] = value;
  } else if (key == "placeholderPrefix") {
    settings.placeholders.prefix = value;
  } else if (key == "placeholderSuffix") {
    settings.placeholders.suffix = value;
  } else if (key == "placeholderSeparator") {
    settings.separator = value;
  } else if (key == "placeholderReplacement") {
    settings.placeholders.filled_in = to_lower(value) != "false";
  } else if (key == "defaultSchema") {
    settings.default_schema = value;
  } else if (key == "schemas") {
    settings.schemas.clear();
    for (std::string_view rest = value; !rest.empty();) {
      const std::string_view one = rest.substr(0, rest.find(','));
      if (!trimmed(one).empty()) settings.schemas.emplace_back(trimmed(one));
      rest.remove_prefix(std::min(one.size() + 1, rest.size()));
    }
  } else if (key == "createSchemas") {
    settings.create_schemas = to_lower(value) != "false";
  } else if (key == "table") {
    settings.table = value;
  } else if (key == "environment") {
    settings.environment = value;
  } else if (key == "callbackLocations") {
    settings.callback_locations = value;
  }
}

std::string text_of(const toml::node& node) {
  if (const auto text = node.value<std::string>()) return *text;
  if (const auto* flag = node.as_boolean()) return flag->get() ? "true" : "false";
  if (const auto* number = node.as_integer()) return std::to_string(number->get());
  std::string all;
  if (const auto* list = node.as_array()) {
    for (const toml::node& one : *list) append_item(all, ",", text_of(one));
  }
  return all;
}

// [flyway] or [environments.NAME], with its table of placeholders.
void apply_table(const toml::table* table, const EnvironmentVariables& environment, FlywaySettings& settings) {
  if (table == nullptr) return;
  for (const auto& [key, node] : *table) {
    const std::string name(key.str());
    if (const auto* inner = node.as_table()) {
      if (name != "placeholders") continue;
      for (const auto& [placeholder, value] : *inner) {
        apply("placeholders." + std::string(placeholder.str()), with_variables(text_of(value), "${env.", environment),
              settings);
      }
    } else {
      apply(name, with_variables(text_of(node), "${env.", environment), settings);
    }
  }
}

}  // namespace

void read_flyway_conf(std::string_view text, const EnvironmentVariables& environment, FlywaySettings& settings) {
  const std::vector<Line> lines = lines_of(text);
  const auto part_of = [&](std::size_t i) {
    std::string_view part = lines[i].text;
    if (part.ends_with('\r')) part.remove_suffix(1);
    return trimmed(part);
  };
  std::string whole;
  for (std::size_t i = 0; i < lines.size(); ++i) {
    const std::string_view part = part_of(i);
    if (whole.empty() && (part.starts_with('#') || part.starts_with('!'))) continue;
    whole += part;
    if (whole.ends_with('\\') && i + 1 < lines.size()) {
      // A trailing backslash belongs to a path if a blank line or another setting follows.
      const std::string_view next = part_of(i + 1);
      if (!next.empty() && !(next.starts_with("flyway.") && next.contains('='))) {
        whole.pop_back();
        continue;
      }
    }
    const std::string_view setting = whole;
    if (const auto cut = setting.find_first_of("=: \t"); cut != std::string_view::npos) {
      std::string_view value = trimmed(setting.substr(cut));
      if (value.starts_with('=') || value.starts_with(':')) value = trimmed(value.substr(1));
      apply(setting.substr(0, cut), with_variables(value, "${", environment), settings);
    }
    whole.clear();
  }
}

Result<void> read_flyway_toml(std::string_view text, const std::string& path, const EnvironmentVariables& environment,
                              FlywaySettings& settings) {
  try {
    const toml::table file = toml::parse(text, path);
    apply_table(file["flyway"].as_table(), environment, settings);
    if (const auto* chosen = file["environments"][settings.environment].as_table()) {
      if (const auto* schemas = chosen->get("schemas"); schemas != nullptr && settings.schemas.empty()) {
        apply("schemas", text_of(*schemas), settings);
      }
      apply_table((*chosen)["flyway"].as_table(), environment, settings);
    }
    return {};
  } catch (const toml::parse_error& error) {
    return bad_line(
        "MIGRATIONS_FORMAT", {path, path, {}, {}}, error.source().begin.line,
        "Flyway's settings cannot be read: " + std::string(error.description()) + "; correct the TOML syntax there");
  }
}

void read_flyway_environment(const EnvironmentVariables& environment, FlywaySettings& settings) {
  constexpr std::string_view kPlaceholder = "FLYWAY_PLACEHOLDERS_";
  const std::map<std::string_view, std::string_view> known = {
      {"FLYWAY_PLACEHOLDER_PREFIX", "placeholderPrefix"},
      {"FLYWAY_PLACEHOLDER_SUFFIX", "placeholderSuffix"},
      {"FLYWAY_PLACEHOLDER_SEPARATOR", "placeholderSeparator"},
      {"FLYWAY_PLACEHOLDER_REPLACEMENT", "placeholderReplacement"},
      {"FLYWAY_DEFAULT_SCHEMA", "defaultSchema"},
      {"FLYWAY_SCHEMAS", "schemas"},
      {"FLYWAY_CREATE_SCHEMAS", "createSchemas"},
      {"FLYWAY_CALLBACK_LOCATIONS", "callbackLocations"},
      {"FLYWAY_TABLE", "table"},
      {"FLYWAY_ENVIRONMENT", "environment"}};
  for (const auto& [name, value] : environment) {
    if (name.starts_with(kPlaceholder)) {
      apply("placeholders." + name.substr(kPlaceholder.size()), value, settings);
    } else if (const auto key = known.find(name); key != known.end()) {
      apply(key->second, value, settings);
    }
  }
}

}  // namespace syzygy::migration
