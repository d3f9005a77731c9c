#include "capture/source_binding.h"

#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include "capture/files.h"

namespace syzygy::capture {
namespace {

using Code = std::vector<SourceFile>;

SourceFile code_file(const std::string& path, const std::string& text) {
  return {path.substr(path.rfind('/') + 1), text, path};
}

// A directory with the captured file of migration 2_prices.
migration::Listing captured_from(const Code& code) {
  const RecordedMigration migration{.record = {{"", "applied", "id"}, "2_prices"},
                                    .transactions = {{"UPDATE prices SET cents = cents * 10"}},
                                    .hashes = hash_sources("2_prices", code)};
  const CapturedFile file = migration_file(migration, "0030");
  return {"sql", {{file.name, "sql/" + file.name, file.text, {}}}, {}, {}};
}

Code prices(const std::string& text) { return {code_file("versions/2_prices.js", text)}; }

TEST(SourceBinding, TheStoredFormatsDoNotChange) {
  const migration::Listing listing = captured_from(prices("abc"));
  EXPECT_THAT(listing.files[0].text,
              testing::HasSubstr("\n-- source versions/2_prices.js sha256:ba7816bf8f01cfea\n\n"));
  EXPECT_THAT(with_acceptances("", changed_sources(listing, prices(""), "")),
              testing::EndsWith("\n2_prices: ba7816bf8f01cfea -> e3b0c44298fc1c14\n"));
}

TEST(SourceBinding, AnyEditIsAChangeButAWindowsCheckoutIsNot) {
  const migration::Listing listing = captured_from(prices("a\nb\n"));
  for (const std::string same : {"a\nb\n", "a\r\nb\r\n", "\uFEFFa\r\nb\n"})
    EXPECT_TRUE(changed_sources(listing, prices(same), "").empty()) << same;
  for (const std::string other : {"a\nc\n", "a\n b\n", "a\rb\n", ""})
    EXPECT_EQ(changed_sources(listing, prices(other), "").size(), 1U) << other;
  EXPECT_TRUE(changed_sources(captured_from(prices("a\r\n")), prices("a\n"), "").empty());
}

TEST(SourceBinding, AFileWithoutAHashIsNotCompared) {
  EXPECT_TRUE(changed_sources(captured_from({}), prices("a"), "").empty());
}

TEST(SourceBinding, ASourceMayMoveButNotDisappear) {
  const migration::Listing listing = captured_from(prices("a"));
  EXPECT_TRUE(changed_sources(listing, {code_file("db/versions/2_prices.js", "a")}, "").empty());
  EXPECT_EQ(changed_sources(listing, {code_file("db/2_prices.ts", "b")}, "").at(0).source, "db/2_prices.ts");
  const auto changes = changed_sources(listing, {}, "");
  EXPECT_TRUE(changes.at(0).removed);
  EXPECT_TRUE(changed_sources(listing, {}, with_acceptances("", changes)).empty());
}

TEST(SourceBinding, EachFileOfAMigrationCounts) {
  const SourceFile script = code_file("m/2_prices.js", "run()");
  const migration::Listing listing = captured_from({script, code_file("m/sqls/2_prices-up.sql", "10")});
  EXPECT_EQ(changed_sources(listing, {script, code_file("m/sqls/2_prices-up.sql", "100")}, "").at(0).source,
            "m/sqls/2_prices-up.sql");
  EXPECT_TRUE(changed_sources(listing, {script}, "").empty());
}

TEST(SourceBinding, AnAcceptanceCoversOneVersionOfOneCapture) {
  const migration::Listing listing = captured_from(prices("a"));
  std::string accepted = with_acceptances("other: 1 -> 2\r\n", changed_sources(listing, prices("b"), ""));
  EXPECT_THAT(accepted, testing::EndsWith("\nother: 1 -> 2\n"));
  accepted.insert(accepted.find("\nother"), "\r");
  EXPECT_TRUE(changed_sources(listing, prices("b"), accepted).empty());
  EXPECT_EQ(changed_sources(listing, prices("c"), accepted).size(), 1U);
  EXPECT_EQ(changed_sources(captured_from(prices("c")), prices("b"), accepted).size(), 1U);
}

TEST(SourceBinding, AMergedFileIsNeverToBeDeleted) {
  const ChangedSource change = changed_sources(captured_from(prices("a")), prices("b"), "").at(0);
  EXPECT_THAT(message_of(change, Merged::kNo), testing::HasSubstr("Delete this file"));
  EXPECT_THAT(message_of(change, Merged::kYes),
              testing::AllOf(testing::Not(testing::HasSubstr("elete")), testing::EndsWith("capture --accept 0030")));
}

}  // namespace
}  // namespace syzygy::capture
