#include "capture/rails.h"

#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include "capture/files.h"
#include "capture/rails_guards.h"

namespace syzygy::capture {
namespace {

RecordedMigration guarded_by(const std::string& ruby, const std::vector<std::string>& sent) {
  return with_rails_guards({.record = {}, .transactions = {sent}, .source = SourceFile{"1_change.rb", ruby}});
}

TEST(RailsGuards, ReachOnlyTheStatementsOfTheirCalls) {
  const RecordedMigration guarded = guarded_by(
      R"(def up
  add_column :t, :a, :text,  # restored by hand
             if_not_exists: true
  add_column :t, :b, :text # no if_not_exists: true
  add_reference :t, :user, if_not_exists: true
  remove_column(:t, :c, :if_exists => true)
  remove_column :u, :c, if_exists: false
  remove_index :t, :d, algorithm: :concurrently, if_exists: true
  remove_foreign_key :t, :users, if_exists: true
end
def down
  remove_column :t, :a if column_exists?(:t, :a)
end)",
      {"ALTER TABLE t ADD a text", "ALTER TABLE t ADD b text", "ALTER TABLE t ADD user_id bigint",
       "ALTER TABLE t DROP COLUMN c", "ALTER TABLE u DROP COLUMN c", "DROP INDEX CONCURRENTLY index_t_on_d",
       "ALTER TABLE t DROP CONSTRAINT fk_rails_1"});
  EXPECT_EQ(guarded.program, "");
  EXPECT_THAT(
      guarded.transactions.front(),
      testing::ElementsAre("ALTER TABLE t ADD IF NOT EXISTS a text", "ALTER TABLE t ADD b text",
                           "ALTER TABLE t ADD IF NOT EXISTS user_id bigint", "ALTER TABLE t DROP COLUMN IF EXISTS c",
                           "ALTER TABLE u DROP COLUMN c", "DROP INDEX CONCURRENTLY IF EXISTS index_t_on_d",
                           "ALTER TABLE t DROP CONSTRAINT IF EXISTS fk_rails_1"));
}

TEST(RailsGuards, OneThatSqlCannotKeepMakesAProgram) {
  for (const char* ruby :
       {"add_column :t, :a, :text unless column_exists?(:t, :a)", "add_foreign_key :t, :users, if_not_exists: true",
        "add_reference :t, :a, foreign_key: true, if_not_exists: true",
        "add_column :t, :a, :text\nadd_column :t, :skipped, :text, if_not_exists: true"}) {
    EXPECT_THAT(guarded_by(ruby, {"ALTER TABLE t ADD a text"}).program, testing::HasSubstr("in Ruby")) << ruby;
  }
  EXPECT_EQ(guarded_by("add_index :t, :a, if_not_exists: true", {"CREATE INDEX IF NOT EXISTS i ON t (a)"}).program, "");
}

TEST(RailsNumbers, OnlyANewDirectoryKeepsTimestamps) {
  FileNumbers fresh({}, true);
  EXPECT_EQ(fresh.next(), "00000000000010");
  EXPECT_EQ(fresh.next("12"), "00000000000020");
  EXPECT_EQ(fresh.next("20240101000005"), "20240101000005");
  EXPECT_EQ(fresh.next("20240101000005"), "20240101000010");

  std::vector<migration::Migration> released(1);
  released.front().id = StepId{"0010"};
  EXPECT_EQ(FileNumbers(released, true).next("20240101000005"), "0020");
}

TEST(RailsColumnList, AMergeConflictIsNoList) {
  const std::string line = R"({"table":"t","column":"a","default":null,"primary_key":1})";
  EXPECT_EQ(parse_column_list(line + "\n"), (ListedColumns{{"t", {"a"}}}));
  EXPECT_EQ(parse_column_list("<<<<<<< HEAD\n" + line), std::nullopt);
  EXPECT_EQ(parse_column_list("[1]"), std::nullopt);
}

}  // namespace
}  // namespace syzygy::capture
