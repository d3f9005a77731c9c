// Stored baselines must keep matching after messages are reworded. If a test here fails, extend
// rules/linter/fingerprint.cpp instead of changing the expected values.
#include "migration/rules/linter/fingerprint.h"

#include <gtest/gtest.h>

#include <fstream>
#include <set>
#include <string>
#include <vector>

#include "migration/rules/linter/linter.h"
#include "migration/rules/rules.h"
#include "migration/source/formats.h"
#include "migration/source/markers.h"
#include "migration/source/text.h"
#include "tests/paths.h"

namespace syzygy::migration {
namespace {

Migration plain_migration(const std::string& id, std::string_view text) {
  const Marked marked = read_markers(Dialect::kPostgres, text, id + "_example.sql").value();
  Migration migration;
  migration.id = StepId{id};
  migration.up = marked.up;
  migration.down = marked.down;
  return migration;
}

TEST(Fingerprints, OfRuleExamplesMatchTheReleasedBaseline) {
  LintOptions options;
  options.quality = true;
  options.severities["no-lock-timeout"] = Severity::kWarning;
  std::set<std::string> found;
  for (const Rule* rule : all_rules()) {
    for (const Example& example : rule->fires) {
      const std::vector migrations = {plain_migration("0001", kExampleTables), plain_migration("0002", example.before),
                                      plain_migration("0003", example.sql)};
      for (const Finding& finding : lint(migrations, {false, false, true}, options).findings) {
        found.insert(finding.fingerprint + " " + std::string(finding.rule->id));
      }
    }
  }
  std::ifstream baseline(test::source_path("tests/migration/released.baseline"));
  int entries = 0;
  for (std::string line; std::getline(baseline, line);) {
    if (line.starts_with('#')) continue;
    ++entries;
    EXPECT_TRUE(found.contains(line)) << line;
  }
  EXPECT_GT(entries, 100);
}

TEST(Fingerprints, OfUnreadableFilesMatchTheReleasedOnes) {
  struct Case {
    const char* name;
    const char* text;
    const char* fingerprint;
  };
  const std::vector<Case> cases = {
      {"x.sql", "SELECT 1;", "b6e0fc7e39ed590d"},
      {"1_a.down.sql", "SELECT 1;", "b6c31efe71e76f0a"},
      {"U1__a.sql", "SELECT 1;", "c4724ea5965d1b4d"},
      {"V1__a.sql", "SELECT 1;\n-- syzygy:down\n", "9648283dd2aeb7b5"},
      {"V1__a.sql", "SELECT ${x};", "91d1bc301a2ff9d4"},
      {"1_a.sql", "-- syzygy:stage soon\n", "e196aaa2f0cea6f5"},
      {"1_a.sql", "-- Syzygy:down\n", "33fd6eaff238ee9b"},
      {"1_a.sql", "-- syzygy:up\n", "f62a165f98c30ab3"},
      {"1_a.sql", "SELECT 1;\n-- Down\nSELECT 2;", "0da2e1bbd72f0557"},
      {"1_a.sql", "SELECT 1;\n-- +goose Up\n", "1cdbb942eb752e55"},
      {"1_a.sql", "-- migrate:up x\n", "e54d59a1cb08a5e8"},
      {"1_a.sql", "\\connect shop\n", "bed6a6eccda42dcb"},
      {"1_a.sql", "COPY t FROM STDIN;\n", "ebf113fa896a6389"},
      {"1_a.sql", "SELECT 'x;\n", "acac7cf691a24217"},
  };
  for (const Case& one : cases) {
    Listing listing;
    listing.path = "m";
    listing.files.push_back({one.name, listing.path / one.name, one.text, {}});
    const auto migrations = read_listing(listing, {});
    const Finding finding =
        migrations ? lint(*migrations, {true}, {}).findings.at(0) : refused_file(migrations.error(), {}).value();
    EXPECT_EQ(finding.fingerprint, one.fingerprint) << finding.message;
  }
}

TEST(Fingerprints, OfAFileThatIsNotUtf8MatchBothEncodingsThatBaselinesName) {
  const Finding finding = refused_file(clean_text("SELECT 'caf\xE9';", "m/1_a.sql").error(), {}).value();
  EXPECT_EQ(finding.fingerprint, "04e24fea331ee298");
  EXPECT_EQ(finding.other_fingerprint, "582a153283d5ae16");
}

// The message names the parser's version, and a baseline may have the fingerprint of another.
TEST(Fingerprints, OfSyntaxErrorsHashTheReleasedWording) {
  const Finding finding = lint({plain_migration("1", "ALTER TABEL t")}, {true}, {}).findings.at(0);
  const std::string released = released_wording(kNotUnderstood, finding.message);
  EXPECT_TRUE(released.starts_with("is not understood by PostgreSQL 17")) << released;
  EXPECT_EQ(finding.other_fingerprint, "064a7d9d4088ff1d");
  EXPECT_TRUE(released.ends_with(R"('s grammar (syntax error at or near "TABEL"): mend it, unless it is newer syntax)"))
      << released;
}

}  // namespace
}  // namespace syzygy::migration
