// What is filled into migrations: Flyway's placeholders with the settings that they come from, goose's environment.
#include "migration/source/placeholders.h"
#include "migration/source/tern_template.h"

#include <string>
#include <string_view>

#include "base/name.h"
#include "migration/source/flyway_settings.h"
#include "target.h"

namespace syzygy::fuzz {
namespace {

const migration::EnvironmentVariables kEnvironment = {
    {"ROLE", "app"}, {"EMPTY", ""}, {"FLYWAY_PLACEHOLDERS_A", "$${b}"}};

void require_placed(const migration::FilledText& filled, std::string_view text) {
  if (filled) return;
  require(filled.error().offset < text.size(), "what cannot be filled in stands in the text", text);
  require(!filled.error().why.empty(), "and it is said why", text);
}

// A byte that chooses, the settings, an empty line, and the text.
SYZYGY_FUZZ_TARGET(placeholders) {
  Choices choices(input);
  const bool toml = (choices.byte() & 1U) != 0;
  const std::string_view rest = choices.rest();
  const std::size_t cut = rest.find("\n\n");
  const std::string_view conf = rest.substr(0, cut);
  const std::string_view text = cut == std::string_view::npos ? std::string_view() : rest.substr(cut + 2);
  if (!is_utf8(conf) || !is_utf8(text)) return;  // refused where the files are read

  migration::FlywaySettings settings;
  if (toml) {
    const auto read = migration::read_flyway_toml(conf, "flyway.toml", kEnvironment, settings);
    if (!read)
      require(read.error().message.starts_with("flyway.toml:"), "an error names the file", read.error().message);
  } else {
    migration::read_flyway_conf(conf, kEnvironment, settings);
  }
  migration::read_flyway_environment(kEnvironment, settings);
  const migration::FilledText flyway = migration::fill_flyway(text, settings.placeholders);
  require_placed(flyway, text);
  if (!settings.placeholders.prefix.empty() && !text.contains(settings.placeholders.prefix)) {
    require(flyway == std::string(text), "a text without placeholders stays as it is", text);
  }
  const migration::TernData data{{{"name", std::string(conf)}}, {{"shared/a.sql", std::string(text)}}, kEnvironment};
  const migration::FilledText tern = migration::fill_tern(text, data);
  require_placed(tern, text);
  if (!text.contains("{{")) require(tern == std::string(text), "so it does for tern", text);
  const migration::FilledText goose = migration::fill_goose(text, kEnvironment);
  require_placed(goose, text);
  if (!text.contains('$') && !text.contains('\\')) require(goose == std::string(text), "so it does for goose", text);
}

}  // namespace
}  // namespace syzygy::fuzz
