// Placeholders as Flyway and goose fill them in, and the settings that Flyway takes them from.
#include "migration/source/placeholders.h"
#include "migration/source/tern_template.h"

#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include <string>

#include "base/sha256.h"
#include "migration/source/flyway_settings.h"

namespace syzygy::migration {
namespace {

using testing::HasSubstr;

TEST(FlywayPlaceholders, AreFilledInEverywhereAndOnce) {
  FlywayPlaceholders placeholders;
  placeholders.values = {{"schema", "app"}, {"twice", "${schema}"}, {"none", ""}};
  EXPECT_EQ(
      fill_flyway("CREATE TABLE ${schema}.a; -- ${SCHEMA}\nSELECT '${Schema}$', $1, ${none}${twice};", placeholders),
      "CREATE TABLE app.a; -- app\nSELECT 'app$', $1, ${schema};");
  const auto unknown = fill_flyway("SELECT 1;\nSELECT '${other}';", placeholders);
  ASSERT_FALSE(unknown);
  EXPECT_EQ(unknown.error().what, "${other}");
  EXPECT_EQ(unknown.error().offset, 18U);
  EXPECT_FALSE(fill_flyway("SELECT ${schema", placeholders));
  placeholders.prefix = "@";
  placeholders.suffix = "@";
  EXPECT_EQ(fill_flyway("SELECT '@schema@', '${schema}'", placeholders), "SELECT 'app', '${schema}'");
  placeholders.filled_in = false;
  EXPECT_EQ(fill_flyway("SELECT '@schema@'", placeholders), "SELECT '@schema@'");
}

TEST(GoosePlaceholders, FollowTheShell) {
  const EnvironmentVariables environment = {{"ROLE", "app"}, {"EMPTY", ""}, {"LONG", "abcdef"}};
  const auto filled = [&](const std::string& line) {
    const auto text = fill_goose("-- +goose ENVSUB ON\n" + line, environment);
    return text ? text->substr(20) : "cannot: " + text.error().what + " " + text.error().why;
  };
  const struct {
    const char* line;
    const char* becomes;
  } cases[] = {
      {"GRANT x TO $ROLE;", "GRANT x TO app;"},
      {"GRANT x TO ${ROLE}_ro;", "GRANT x TO app_ro;"},
      {"'$EMPTY'", "''"},
      {"${EMPTY:-other}", "other"},
      {"${EMPTY-other}", ""},
      {"${UNSET-other}", "other"},
      {"${UNSET:-${ROLE:-x}}", "app"},
      {"${ROLE:-${UNSET}}", "app"},
      {"${LONG:2}", "cdef"},
      {"${LONG:1:2}", "bc"},
      {"${LONG: -2}", "ef"},
      {"${ROLE?must be set}", "app"},
      {"$$ costs 5$", "$ costs 5$"},
      {"\\$ROLE $(x)", "$ROLE $(x)"},
      {"$UNSET", "cannot: $UNSET is not set in the environment; set UNSET"},
      {"${UNSET?why}", "cannot: ${UNSET?why} is not set in the environment; set UNSET"},
  };
  for (const auto& c : cases) EXPECT_EQ(filled(c.line), c.becomes) << c.line;
  EXPECT_THAT(filled("SELECT $1;"), HasSubstr("write $$ where a dollar is meant"));
  EXPECT_THAT(filled("${ROLE"), HasSubstr("is not closed"));
  std::string deep;
  for (int i = 0; i < 100'000; ++i) deep += "${A:-";
  EXPECT_THAT(filled(deep), HasSubstr("nested too deeply"));
}

TEST(GoosePlaceholders, OnlyBetweenTheDirectives) {
  const std::string text =
      "-- +goose Up\nSELECT '$ROLE';\n-- +goose envsub on\nSELECT '$ROLE';\n-- $NOT_SET\n"
      "-- +goose ENVSUB OFF\nSELECT $$ $ROLE $$;\n";
  EXPECT_EQ(fill_goose(text, {{"ROLE", "app"}}),
            "-- +goose Up\nSELECT '$ROLE';\n-- +goose envsub on\nSELECT 'app';\n-- $NOT_SET\n"
            "-- +goose ENVSUB OFF\nSELECT $$ $ROLE $$;\n");
}

TEST(Placeholders, AContentTellsTheFileFromWhatWasFilledIn) {
  const std::string file = sha256_hex("SELECT '${a}'");
  const std::string one = content_of_filled(file, sha256_hex("SELECT '1'"));
  const std::string two = content_of_filled(file, sha256_hex("SELECT '2'"));
  EXPECT_EQ(one.size(), file.size());
  EXPECT_NE(one, two);
  EXPECT_EQ(one.substr(0, 32), two.substr(0, 32));
  EXPECT_EQ(content_of_filled(file, file), file);
}

TEST(TernTemplates, WhatNeedsNoProgramIsFilledIn) {
  const TernData data{{{"prefix", "app"}, {"n", "{{.prefix}}"}},
                      {{"shared/v.sql", "SELECT '{{ .prefix }}';\n"},
                       {"shared/bad.sql", "{{ if }}"},
                       {"shared/round.sql", "{{ template \"shared/round.sql\" . }}"}},
                      {{"WHO", "me"}}};
  EXPECT_EQ(fill_tern("CREATE TABLE {{.prefix}}.a; -- {{ env \"WHO\" }} {{`{{`}}{{/* no word */}}", data),
            "CREATE TABLE app.a; -- me {{");
  EXPECT_EQ(fill_tern("{{ template \"shared/v.sql\" . }}x  {{- .n -}}  y", data), "SELECT 'app';\nx{{.prefix}}y");
  EXPECT_EQ(fill_tern("-- {{ if x }}\n/* {{ */ SELECT 1", data), "-- {{ if x }}\n/* {{ */ SELECT 1");
  for (const auto& [text, why] : std::vector<std::pair<std::string, std::string>>{
           {"SELECT {{.none}}", "has no value"},
           {"SELECT {{ if .prefix }}", "has no {{ end }}"},
           {"{{ if .none }}{{ end }}", "has no value"},
           {"{{ if gt .n 1 }}{{ end }}", "print-migrations"},
           {"{{ if not .n }}{{ range .n }}{{ end }}{{ end }}", "print-migrations"},
           {"{{ end }}", "print-migrations"},
           {"{{ template \"shared/v.sql\" }}", "has no value"},
           {"{{ .prefix | quote }}", "print-migrations"},
           {"{{ env \"NONE\" }}", "not set"},
           {"{{ template \"none.sql\" . }}", "no folder"},
           {"{{ template \"shared/bad.sql\" . }}", "{{ if }}"},
           {"{{ template \"shared/round.sql\" . }}", "includes itself"},
           {"SELECT {{", "never ends"}}) {
    const auto refused = fill_tern(text, data);
    ASSERT_FALSE(refused) << text;
    EXPECT_THAT(refused.error().why, HasSubstr(why)) << text;
  }
}

TEST(TernTemplates, ConditionsChooseABranch) {
  const TernData data{{{"seed", "true"}, {"tier", "test"}, {"empty", ""}}, {{"data/rows.sql", "rows"}}, {{"CI", "1"}}};
  for (const auto& [text, filled] : std::vector<std::pair<std::string, std::string>>{
           {R"(a {{ if eq .seed "true" }}{{ template "data/rows.sql" }}{{ end }} b)", "a rows b"},
           {R"(a {{- if ne .seed "true" }} {{ .none }} {{ end -}} b)", "ab"},
           {R"({{ if .empty }}1{{ else if eq .tier "live" "test" }}2{{ else if .none }}3{{ else }}4{{ end }})", "2"},
           {R"({{ if .empty }}{{ if .seed }}1{{ else }}2{{ end }}{{ else }}3{{ end }})", "3"},
           {R"({{ if and (not .empty) (or .empty (eq (env "CI") "1")) }}1{{ end }})", "1"},
       }) {
    EXPECT_EQ(fill_tern(text, data), filled) << text;
  }
}

TEST(FlywaySettings, OfAPropertiesFile) {
  FlywaySettings settings;
  read_flyway_conf(
      "# flyway.placeholders.no=1\r\n  flyway.placeholders.Schema = app\r\nflyway.password=s3cret\n"
      "flyway.placeholders.path=C:\\temp\\\nflyway.placeholders.env=${WHO}!\n"
      "flyway.placeholders.long=a,\\\n  b\nflyway.placeholderPrefix=@\nflyway.schemas=one, two\n"
      "flyway.placeholders.empty=\nflyway.placeholderReplacement=false",
      {{"WHO", "me"}}, settings);
  const std::map<std::string, std::string> values = {
      {"schema", "app"}, {"path", "C:\\temp\\"}, {"env", "me!"}, {"long", "a,b"}, {"empty", ""}};
  EXPECT_EQ(settings.placeholders.values, values);
  EXPECT_EQ(settings.placeholders.prefix, "@");
  EXPECT_EQ(settings.first_schema(), "one");
  EXPECT_EQ(settings.schemas, (std::vector<std::string>{"one", "two"}));
  EXPECT_FALSE(settings.placeholders.filled_in);
}

TEST(FlywaySettings, OfATomlFileAndTheEnvironment) {
  const EnvironmentVariables environment = {
      {"TENANT", "acme"}, {"FLYWAY_PLACEHOLDERS_SCHEMA", "late"}, {"FLYWAY_TABLE", "t"}};
  FlywaySettings settings;
  ASSERT_TRUE(
      read_flyway_toml("[environments.prod]\nurl = 'x'\nschemas = ['app', 'b']\n[flyway]\nenvironment = 'prod'\n"
                       "placeholderSuffix = '%'\n[flyway.placeholders]\nSchema = 'app'\ntenant = '${env.TENANT}'\n"
                       "size = 3\n",
                       "flyway.toml", environment, settings));
  read_flyway_environment(environment, settings);
  const std::map<std::string, std::string> values = {{"schema", "late"}, {"tenant", "acme"}, {"size", "3"}};
  EXPECT_EQ(settings.placeholders.values, values);
  EXPECT_EQ(settings.placeholders.suffix, "%");
  EXPECT_EQ(settings.first_schema(), "app");
  EXPECT_EQ(settings.schemas, (std::vector<std::string>{"app", "b"}));
  EXPECT_EQ(settings.table, "t");
  const auto broken = read_flyway_toml("[flyway]\nx = ", "conf/flyway.toml", {}, settings);
  ASSERT_FALSE(broken);
  EXPECT_THAT(broken.error().message, HasSubstr("conf/flyway.toml:2: "));
}

}  // namespace
}  // namespace syzygy::migration
