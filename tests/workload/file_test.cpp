#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include <utility>

#include "workload/workload.h"

namespace syzygy::workload {
namespace {

TEST(WorkloadFile, SurvivesARoundTrip) {
  const Workload written{150018, {"0001", "0002"},
                         true,   {{"SELECT \"é\" FROM t WHERE a = $1", "app", UINT64_MAX, 0}},
                         3,      2,
                         "",     {{"app", "\"$user\", shop"}},
                         3'600,  7};
  EXPECT_EQ(parse_workload(workload_json(written), "w.json"), written);
  EXPECT_EQ(parse_workload(workload_json({}), "w.json"), Workload{});
}

TEST(WorkloadFile, ReadsAndScrubsSql) {
  const Workload expected{
      0, {}, false, {{"SELECT a FROM t WHERE b = $1", "", 0, 2, {}, "SELECT a FROM t WHERE b = 'x'"}}, 1, 1};
  EXPECT_EQ(parse_workload("\xef\xbb\xbf-- a\r\nSELECT a FROM t WHERE b = 'x';\nBEGIN;\nDO $$ $$;", "w.sql"), expected);
  EXPECT_EQ(parse_workload("EXPLAIN ANALYZE DELETE FROM t WHERE b = 'x';", "w.sql")->statements.at(0).with_constants,
            "");
}

TEST(WorkloadFile, ExplainsWhatIsWrong) {
  for (const auto& [text, expected] : {
           std::pair("{", "not valid JSON"),
           std::pair("{}", "lacks the field syzygy_workload"),
           std::pair(R"({"syzygy_workload": 2})", "upgrade syzygy"),
           std::pair(R"({"syzygy_workload": 1})", "no list of statements"),
           std::pair(R"({"syzygy_workload": 1, "applied": [1], "statements": []})", "applied is not a list"),
           std::pair(R"({"syzygy_workload": 1, "statements": [{"text": "SELECT", "calls": -1}]})", "statement 1 "),
           std::pair(R"({"syzygy_workload": 1, "search_paths": {"app": 1}, "statements": []})", "search_paths"),
           std::pair("SELECT 1;\nSELECT 'secret", "at line 2"),
           std::pair("\xff\xfeS", "UTF-16"),
       }) {
    const auto read = parse_workload(text, "w");
    ASSERT_FALSE(read) << text;
    EXPECT_THAT(read.error().message, testing::HasSubstr(expected));
    EXPECT_THAT(read.error().message, testing::Not(testing::HasSubstr("secret")));
  }
  EXPECT_THAT(read_workload("/no/such/workload.json").error().message, testing::HasSubstr("cannot be read"));
  EXPECT_THAT(read_workload("/").error().message, testing::HasSubstr("cannot be read"));
}

}  // namespace
}  // namespace syzygy::workload
