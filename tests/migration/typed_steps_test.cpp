// The kind and the undo that each recipe gives its steps.
#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include <string>
#include <variant>
#include <vector>

#include "migration/rewrite/split.h"
#include "migration/schema/replay.h"

namespace syzygy::migration {
namespace {

using testing::Contains;
using testing::ElementsAre;
using testing::HasSubstr;
using testing::StartsWith;

constexpr const char* kArchivedTable =
    "CREATE SCHEMA archive; CREATE TABLE archive.t (id int PRIMARY KEY, a int, b int NOT NULL);"
    "CREATE INDEX t_a_b ON archive.t (a, b)";

std::vector<SplitPart> typed_parts(const std::string& change) {
  Schema schema;
  replay(Dialect::kPostgres, split_statements(Dialect::kPostgres, kArchivedTable, ""), schema);
  Migration migration;
  migration.up.text = change;
  SplitOptions options;
  options.bridge_renames = true;
  options.unclear = Stage::kPostDeploy;
  auto split = split_migration(migration, schema, options);
  EXPECT_TRUE(split) << split.error().message;
  return split ? split->parts : std::vector<SplitPart>{};
}

std::vector<std::string> step_kinds(const std::string& change) {
  std::vector<std::string> kinds;
  for (const SplitPart& part : typed_parts(change)) kinds.emplace_back(to_string(part.kind));
  return kinds;
}

std::vector<std::string> step_undos(const std::string& change) {
  std::vector<std::string> undos;
  for (const SplitPart& part : typed_parts(change)) undos.push_back(part.undo.sql + part.undo.obstacle);
  return undos;
}

TEST(TypedSteps, EachHasTheKindThatItsRecipeGaveIt) {
  EXPECT_THAT(step_kinds("CREATE INDEX i ON archive.t (a)"), ElementsAre("create-index"));
  EXPECT_THAT(step_kinds("DROP INDEX archive.t_a_b"), ElementsAre("drop-index"));
  EXPECT_THAT(step_kinds("ALTER TABLE archive.t ADD UNIQUE (a)"), ElementsAre("create-index", "transaction"));
  EXPECT_THAT(step_kinds("ALTER TABLE archive.t ALTER a SET NOT NULL"), ElementsAre("verify", "transaction"));
  EXPECT_THAT(step_kinds("ALTER TABLE archive.t RENAME a TO c"),
              ElementsAre("transaction", "backfill", "create-index", "maintenance", "verify", "transaction"));
}

TEST(TypedSteps, TheAuthorsOwnStatementsHaveAKindToo) {
  const std::string add = "ALTER TABLE archive.t ADD c int;";
  EXPECT_THAT(step_kinds(add + "CREATE INDEX CONCURRENTLY i ON archive.t (c)"),
              ElementsAre("transaction", "create-index"));
  EXPECT_THAT(step_kinds(add + "DROP INDEX CONCURRENTLY archive.t_a_b"), ElementsAre("transaction", "drop-index"));
  EXPECT_THAT(step_kinds(add + "VACUUM archive.t"), ElementsAre("transaction", "no-transaction"));
}

TEST(TypedSteps, ABackfillAndAVerificationHoldWhatTheirSqlSays) {
  const std::vector<SplitPart> parts =
      typed_parts("ALTER TABLE archive.t ADD c uuid NOT NULL DEFAULT gen_random_uuid()");
  ASSERT_EQ(parts.size(), 4U);
  EXPECT_THAT(parts[1].up, HasSubstr(backfill_sql(std::get<Backfill>(parts[1].work))));
  EXPECT_THAT(parts[2].up, HasSubstr(validation_sql(std::get<Validation>(parts[2].work))));
}

TEST(TypedSteps, ACheckKeepsItsClauses) {
  const std::vector<SplitPart> parts =
      typed_parts("ALTER TABLE IF EXISTS ONLY archive.t ADD CONSTRAINT k CHECK (a > 0 OR b > 0) NO INHERIT");
  ASSERT_FALSE(parts.empty());
  const auto& validation = std::get<Validation>(parts.front().work);
  EXPECT_EQ(validation.table, "IF EXISTS ONLY archive.t");
  EXPECT_EQ(validation.check, "(a > 0 OR b > 0) NO INHERIT");
}

TEST(TypedSteps, AnUndoNamesTheSchemaOfItsObject) {
  const std::string path = "SET search_path TO archive; ";
  EXPECT_THAT(step_undos(path + "ALTER TABLE t ADD CONSTRAINT k UNIQUE (a)"),
              ElementsAre("DROP INDEX IF EXISTS archive.k;\n", "ALTER TABLE archive.t DROP CONSTRAINT IF EXISTS k;\n"));
  EXPECT_THAT(step_undos(path + "ALTER TABLE t DROP b"),
              ElementsAre(HasSubstr("ALTER TABLE archive.t ALTER COLUMN b SET NOT NULL;"),
                          "changes the data of table archive.t"));
  EXPECT_THAT(step_undos(path + "ALTER TABLE t RENAME TO u"), Contains("DROP VIEW IF EXISTS archive.u;\n"));
}

TEST(TypedSteps, ABridgeIsUndoneByItsFirstStepAlone) {
  EXPECT_THAT(step_undos("ALTER TABLE archive.t RENAME a TO c"),
              ElementsAre(HasSubstr("ALTER TABLE archive.t DROP COLUMN c;"), "", "", "", "",
                          StartsWith("replaces a column of table archive.t")));
}

TEST(TypedSteps, TwoRenamesInOneIndexShareItsCopy) {
  std::vector<std::string> builds;
  for (const SplitPart& part :
       typed_parts("ALTER TABLE archive.t RENAME a TO c; ALTER TABLE archive.t RENAME b TO d")) {
    if (part.kind == StepKind::kCreateIndex) builds.push_back(part.up);
  }
  EXPECT_THAT(builds, ElementsAre(HasSubstr("syzygy_t_a_b_copy ON archive.t (c, d);")));
}

}  // namespace
}  // namespace syzygy::migration
