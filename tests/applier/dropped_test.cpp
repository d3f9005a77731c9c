// The pure parts of keeping dropped data: what a step's text destroys, and which copy a name means.
#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include "applier/losses.h"
#include "base/byte_size.h"
#include "base/join.h"
#include "dropped/lookup.h"

namespace syzygy::applier {
namespace {

using testing::ElementsAre;
using testing::IsEmpty;
using testing::UnorderedElementsAre;

migration::PlannedStep step_of_statements(const std::vector<std::string>& statements, bool atomic = true) {
  migration::PlannedStep step;
  step.step.atomic = atomic;
  for (const std::string& text : statements) {
    step.statements.emplace_back().text = text;
    step.analyses.push_back(migration::analyze_statement(migration::Dialect::kPostgres, text));
  }
  return step;
}

// As "path:schema.table.column".
std::vector<std::string> dropped_names(const StepLosses& losses) {
  std::vector<std::string> names;
  for (const db::Loss& loss : losses.listed) {
    if (loss.kind != db::Loss::Kind::kDrop) continue;
    std::string name = migration::sql_name(loss.object) + (loss.part.empty() ? "" : "." + loss.part);
    if (loss.search_path) name.insert(0, join_text(*loss.search_path, ",") + ":");
    names.push_back(std::move(name));
  }
  return names;
}

TEST(Losses, ASwapDropsTheTableThatHadTheNameBefore) {
  const auto step = step_of_statements({"ALTER TABLE a RENAME TO old", "ALTER TABLE b RENAME TO a", "DROP TABLE old"});
  EXPECT_THAT(dropped_names(losses_of(step)), ElementsAre("a"));
  EXPECT_THAT(dropped_names(losses_of(step, 2)), ElementsAre("old"));
}

TEST(Losses, ANameThatARenameHasFreedHadNoData) {
  const auto step =
      step_of_statements({"ALTER TABLE t RENAME a TO b", "ALTER TABLE t ADD a int", "ALTER TABLE t DROP a"});
  EXPECT_THAT(dropped_names(losses_of(step)), IsEmpty());
}

TEST(Losses, ARenameThatMayBeSkippedLeavesBothNames) {
  const auto step = step_of_statements(
      {"DO $$ BEGIN IF random() > 0.5 THEN ALTER TABLE t RENAME a TO b; END IF; END $$", "ALTER TABLE t DROP b"});
  EXPECT_THAT(dropped_names(losses_of(step)), UnorderedElementsAre("t.a", "t.b"));
}

TEST(Losses, ALocalSearchPathIsCertainOnlyInATransaction) {
  const std::vector<std::string> statements{"SET LOCAL search_path = x, y", "DROP TABLE t, public.u"};
  EXPECT_THAT(dropped_names(losses_of(step_of_statements(statements))), UnorderedElementsAre("x,y:t", "public.u"));
  EXPECT_THAT(dropped_names(losses_of(step_of_statements(statements, false))),
              UnorderedElementsAre("x,y:t", "t", "public.u"));
}

TEST(Losses, OnlyAStepThatCanHideOneIsChecked) {
  for (const char* text : {"DO $$ BEGIN NULL; END $$", "SELECT f()", "CALL p()", "DROP FUNCTION f CASCADE"})
    EXPECT_TRUE(losses_of(step_of_statements({text})).may_hide) << text;
  for (const char* text : {"CREATE TABLE t (id int)", "DROP TABLE t", "ALTER TABLE t RENAME TO u"})
    EXPECT_FALSE(losses_of(step_of_statements({text})).may_hide) << text;
}

// With `lost`, of that column by key.
dropped::Copy copy_named(std::string name, std::string schema, const std::string& lost) {
  dropped::Copy copy;
  copy.name = std::move(name);
  copy.schema = std::move(schema);
  copy.table = "users";
  for (const char* column : {"id", "fax"}) {
    dropped::KeptColumn& one = copy.columns.emplace_back();
    one.name = column;
    one.is_lost = lost == column;
  }
  copy.key.emplace();
  return copy;
}

std::string chosen_by(const std::vector<dropped::Copy>& copies, const std::string& name,
                      dropped::Purpose purpose = dropped::Purpose::kRestore) {
  const auto chosen = dropped::choose_copy(copies, name, purpose);
  if (!chosen) return chosen.error().reason;
  return chosen->copy->name + (chosen->column == nullptr ? "" : "." + chosen->column->name);
}

TEST(CopyLookup, PrefersTheCopyThatWasTakenForTheName) {
  const std::vector copies{copy_named("whole", "public", ""), copy_named("one", "public", "fax"),
                           copy_named("other", "archive", "fax")};
  EXPECT_EQ(chosen_by(copies, "users"), "whole");
  EXPECT_EQ(chosen_by(copies, "users.fax"), "one.fax");
  EXPECT_EQ(chosen_by(copies, "archive.users.fax"), "other.fax");
  EXPECT_EQ(chosen_by(copies, "whole.fax"), "whole.fax");
  EXPECT_EQ(chosen_by(copies, "archive.users"), "COPY_UNKNOWN");
}

TEST(CopyLookup, PurgingAColumnNeverRemovesTheCopyOfItsTable) {
  const std::vector copies{copy_named("whole", "public", "")};
  EXPECT_EQ(chosen_by(copies, "users.fax"), "whole.fax");
  EXPECT_EQ(chosen_by(copies, "users.fax", dropped::Purpose::kPurge), "COPY_UNKNOWN");
}

TEST(CopyLookup, TenantsWithOneNameNeedTheirSchema) {
  const std::vector copies{copy_named("a", "first", "fax"), copy_named("b", "second", "fax")};
  EXPECT_EQ(chosen_by(copies, "users.fax"), "COPY_AMBIGUOUS");
  EXPECT_EQ(dropped::shortest_name(copies, copies.back()), "second.users.fax");
}

TEST(ByteSize, IsRounded) {
  EXPECT_EQ(readable_size(1023), "1023 bytes");
  EXPECT_EQ(readable_size(1536), "1.5 kB");
  EXPECT_EQ(readable_size(102'400), "100 kB");
  EXPECT_EQ(readable_size(std::uint64_t{1} << 30), "1 GB");
}

}  // namespace
}  // namespace syzygy::applier
