#include "migration/sql/uses/analysis_cache.h"

#include <gtest/gtest.h>

#include <vector>

#include "migration/sql/analysis/script_analysis.h"

namespace syzygy::migration {
namespace {

TEST(CachedAnalyses, EqualFreshOnes) {
  const auto statements = split_statements(Dialect::kPostgres, R"sql(
    CREATE TABLE a (id int CHECK (id > 0)); DROP TABLE a; DROP TABLE "A"; DROP TABLE a;
    DO $$ BEGIN DROP TABLE a; DO $b$ BEGIN DROP TABLE b; END $b$; END $$; DO $b$ BEGIN DROP TABLE b; END $b$;
    CREATE FUNCTION f() RETURNS void LANGUAGE plpgsql AS $$ BEGIN DROP TABLE a; END $$)sql",
                                           "");
  ASSERT_TRUE(statements);
  const std::vector<Analysis> fresh = analyze_statements(Dialect::kPostgres, *statements);
  const AnalysisCache cache;
  EXPECT_TRUE(analyze_statements(Dialect::kPostgres, *statements) == fresh);
  for (std::size_t i = 0; i < fresh.size(); ++i) {
    EXPECT_NE(AnalysisCache::find((*statements)[i].text), nullptr) << i;
    EXPECT_TRUE(analyze_statement(Dialect::kPostgres, (*statements)[i].text) == fresh[i]) << i;
  }
}

TEST(CachedAnalyses, EndWithTheirCache) {
  {
    const AnalysisCache cache;
    analyze_statement(Dialect::kPostgres, "DROP TABLE a");
    analyze_statement(Dialect::kSqlite, "DROP TABLE b");
    EXPECT_NE(AnalysisCache::find("DROP TABLE a"), nullptr);
    EXPECT_EQ(AnalysisCache::find("DROP TABLE b"), nullptr);
  }
  EXPECT_EQ(AnalysisCache::find("DROP TABLE a"), nullptr);
}

}  // namespace
}  // namespace syzygy::migration
