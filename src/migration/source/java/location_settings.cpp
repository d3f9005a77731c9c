#include "migration/source/java/location_settings.h"

#include <toml++/toml.h>

#include <algorithm>
#include <map>
#include <utility>
#include <vector>

#include "base/join.h"
#include "base/text.h"
#include "migration/source/formats.h"

namespace syzygy::migration::java {
namespace {

constexpr std::size_t kNowhere = std::string_view::npos;
constexpr std::size_t kYamlDepthMax = 16;  // deeper keys are ignored

using Document = std::map<std::string, std::string>;  // by dotted key

bool is_for_production(Document& document) {
  std::string profiles = document["spring.config.activate.on-profile"] + document["spring.profiles"];
  if (profiles.empty()) return true;
  std::ranges::replace_if(profiles, [](char c) { return std::string_view(",|[]\"'").contains(c); }, ' ');
  profiles = " " + profiles + " ";
  return profiles.contains(" prod ") || profiles.contains(" production ") ||
         (trim(profiles).starts_with('!') && !profiles.contains("!prod"));
}

std::string locations_in(std::vector<Document> documents) {
  std::string locations;
  for (Document& document : documents) {
    if (!is_for_production(document)) continue;
    for (const char* prefix : {"", "spring.", "quarkus.", "%prod.quarkus."}) {
      if (const std::string& value = document[prefix + std::string("flyway.locations")]; !value.empty())
        locations = value;
    }
  }
  return locations;
}

std::string_view after(std::string_view text, std::string_view mark) {
  const std::size_t at = text.find(mark);
  return at == kNowhere ? std::string_view() : text.substr(at + mark.size());
}

std::string_view before(std::string_view text, std::string_view mark) { return text.substr(0, text.find(mark)); }

std::string without_sections(std::string_view text, std::string_view open, std::string_view close) {
  std::string kept;
  for (; !text.empty(); text = after(after(text, open), close)) kept += before(text, open);
  return kept;
}

// The strings of the expression at the start of `code`, which ends with its line unless a bracket is open.
std::string strings_in_expression(std::string_view code) {
  std::string strings;
  int depth = 0;
  while (!code.empty() && (depth > 0 || !std::string_view("\n;}").contains(code.front()))) {
    const std::string_view first = code.substr(0, 1);
    code.remove_prefix(1);
    if (first == "(" || first == "[") ++depth;
    if (first == ")" || first == "]") --depth;
    if (first == "/" && code.starts_with('/')) code.remove_prefix(before(code, "\n").size());
    if (first == "+") strings += "${...}";  // a computed location
    if (first != "\"" && first != "'") continue;
    append_item(strings, ",", before(code, first));
    code = after(code, first);
  }
  return strings;
}

}  // namespace

std::string locations_in_properties(std::string_view text) {
  std::vector<Document> documents(1);
  std::string setting;
  for (const Line& line : lines_of(text)) {
    const std::string_view part = trim(line.text);
    if (part == "#---" || part == "!---") documents.emplace_back();
    if (setting.empty() && (part.starts_with('#') || part.starts_with('!'))) continue;
    setting += part;
    if (part.ends_with('\\')) continue;
    std::erase(setting, '\\');
    const std::string key = setting.substr(0, setting.find_first_of("=: \t"));
    std::string& value = documents.back()[std::string(before(key, "["))];
    if (!key.contains('[')) value.clear();
    append_item(value, ",", trim(std::string_view(setting).substr(key.size()), "=: \t"));
    setting.clear();
  }
  return locations_in(std::move(documents));
}

std::string locations_in_yaml(std::string_view text) {
  std::vector<Document> documents(1);
  std::vector<std::pair<std::size_t, std::string>> keys;  // with their indentation
  for (const Line& line : lines_of(text)) {
    std::string_view value = trim(before(line.text, " #"));
    if (value.empty() || value.starts_with('#')) continue;
    if (value == "---") {
      documents.emplace_back();
      keys.clear();
      continue;
    }
    if (value.starts_with("- ")) {
      value.remove_prefix(2);
    } else if (value.contains(": ") || value.ends_with(':')) {
      const std::size_t indentation = line.text.find_first_not_of(' ');
      while (!keys.empty() && keys.back().first >= indentation) keys.pop_back();
      keys.emplace_back(indentation, trim(before(value, ": "), "\"': "));
      value = after(value, ": ");
    }
    if (trim(value, ">|- ").empty() || keys.size() > kYamlDepthMax) continue;
    append_item(documents.back()[join_text(keys, ".", &decltype(keys)::value_type::second)], ",", value);
  }
  return locations_in(std::move(documents));
}

std::string locations_in_pom(std::string_view text) {
  const std::string pom = without_sections(without_sections(text, "<!--", "-->"), "<profiles>", "</profiles>");
  constexpr std::string_view kPlugin = ">flyway-maven-plugin<";
  std::string locations(before(after(pom, "<flyway.locations>"), "<"));
  for (std::string_view rest = after(pom, kPlugin); locations.empty() && !rest.empty(); rest = after(rest, kPlugin)) {
    std::string_view list = before(after(before(rest, "</plugin>"), "<locations>"), "</locations>");
    for (; !list.empty(); list = after(after(list, "<"), ">")) append_item(locations, ",", trim(before(list, "<")));
  }
  return locations;
}

std::string locations_in_toml(std::string_view text) {
  try {
    const toml::table file = toml::parse(text);
    const auto setting = file["flyway"]["locations"];
    const toml::array* list = setting.as_array();
    if (list == nullptr) return setting.value_or(std::string());
    return join_text(*list, ",", [](const toml::node& location) { return location.value_or(std::string()); });
  } catch (const toml::parse_error&) {
    return {};  // read_flyway_toml() reports it
  }
}

std::string locations_in_script(std::string_view text) {
  std::ptrdiff_t depth = 0;  // of braces, within flyway { ... }
  for (const Line& line : lines_of(text)) {
    const std::string_view code = trim(line.text);
    if (code.starts_with("//") || code.starts_with("/*") || code.starts_with('*')) continue;
    const bool in_block = depth > 0 || trim(before(code, "{")) == "flyway" || code.contains("FlywayExtension>");
    const std::string_view rest = trim(after(code, "locations"));
    if ((in_block || code.starts_with("flyway.locations")) && rest.starts_with('='))
      return strings_in_expression(trim(text.substr(static_cast<std::size_t>(rest.data() - text.data()) + 1)));
    if (in_block) depth += std::ranges::count(code, '{') - std::ranges::count(code, '}');
  }
  return {};
}

}  // namespace syzygy::migration::java
