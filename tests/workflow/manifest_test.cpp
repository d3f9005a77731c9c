// A release's manifest, the list of applied migrations, and their comparison without a daemon.
#include "workflow/release/manifest.h"

#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include "workflow/exit_codes.h"
#include "workflow/release/compatibility.h"

namespace syzygy::workflow {
namespace {

std::string checksum_of(char digit) { return std::string(64, digit); }

migration::Migration shipped_file(const std::string& id, char digit, const std::string& sql = "") {
  migration::Migration file;
  file.id = StepId{id};
  file.up.path = id + ".sql";
  file.up.text = sql;
  file.up.content = checksum_of(digit);
  return file;
}

// The first `files` of: create a table, add a column, drop a column.
std::vector<migration::Migration> shipped_files(std::size_t files) {
  std::vector<migration::Migration> all{shipped_file("0001", 'a', "CREATE TABLE users (id int, fax text);"),
                                        shipped_file("0002", 'b', "ALTER TABLE users ADD COLUMN phone text;"),
                                        shipped_file("0003", 'c', "ALTER TABLE users DROP COLUMN fax;")};
  all.resize(files);
  return all;
}

std::vector<migration::AppliedStep> history_rows(std::size_t rows) {
  std::vector<migration::AppliedStep> all{{StepId{"0001"}, checksum_of('a'), Stage::kPreDeploy},
                                          {StepId{"0002"}, checksum_of('b'), Stage::kPreDeploy},
                                          {StepId{"0003"}, checksum_of('c'), Stage::kPostDeploy}};
  all.resize(rows);
  return all;
}

StageHints hints_for(const std::vector<migration::Migration>& files, const std::vector<migration::AppliedStep>& rows,
                     PlanStage stage) {
  migration::PlanRequest asked;
  asked.target = TargetName{"orders"};
  asked.stage = stage;
  const auto plan = migration::make_plan(files, rows, asked);
  return plan ? stage_hints(*plan) : StageHints{};
}

template <class List>
std::vector<std::string> ids_and_checksums(const List& list) {
  std::vector<std::string> lines;
  for (const v1::ListedStep& step : list.steps()) lines.push_back(step.id() + " " + step.checksum());
  return lines;
}

v1::Compatibility judge_locally(const std::vector<migration::Migration>& files,
                                const std::vector<migration::AppliedStep>& rows) {
  return compatibility_of(manifest_of(files, hints_for(files, rows, PlanStage::kPreDeploy)).value(),
                          applied_list_of(rows).value(), "v1");
}

TEST(ReleaseManifest, ListsEveryFileWithSixteenDigits) {
  const v1::Manifest manifest = manifest_of(shipped_files(2)).value();
  EXPECT_THAT(ids_and_checksums(manifest), testing::ElementsAre("0001 aaaaaaaaaaaaaaaa", "0002 bbbbbbbbbbbbbbbb"));
  EXPECT_EQ(manifest.floor(), "0001");
  EXPECT_EQ(manifest.steps(0).stage(), v1::STAGE_UNSPECIFIED);
}

TEST(ReleaseManifest, HasTheSameSetAndHintsInEitherStage) {
  const auto files = shipped_files(3);
  for (const PlanStage stage : {PlanStage::kPreDeploy, PlanStage::kPostDeploy, PlanStage::kAll}) {
    const v1::Manifest manifest = manifest_of(files, hints_for(files, history_rows(1), stage)).value();
    EXPECT_EQ(ids_and_checksums(manifest), ids_and_checksums(manifest_of(files).value()));
    EXPECT_EQ(manifest.steps(0).stage(), v1::STAGE_UNSPECIFIED);
    EXPECT_EQ(manifest.steps(1).stage(), v1::STAGE_PRE_DEPLOY);
    EXPECT_EQ(manifest.steps(2).stage(), v1::STAGE_POST_DEPLOY);
  }
}

TEST(ReleaseManifest, TheLastBaselineIsTheFloorAndIsNotListed) {
  std::vector<migration::Migration> files{shipped_file("1", 'a'), shipped_file("1-baseline", 'b'),
                                          shipped_file("3-baseline", 'c'), shipped_file("4", 'd')};
  files[1].baseline = true;
  files[2].baseline = true;
  const v1::Manifest manifest = manifest_of(files).value();
  EXPECT_EQ(manifest.floor(), "3-baseline");
  EXPECT_THAT(ids_and_checksums(manifest), testing::ElementsAre("1 aaaaaaaaaaaaaaaa", "4 dddddddddddddddd"));
}

TEST(ReleaseManifest, ARepeatableMigrationIsNeverTheFloor) {
  std::vector<migration::Migration> files{shipped_file("R__views@5d41402abc4b", 'a')};
  files[0].repeatable = true;
  const v1::Manifest manifest = manifest_of(files).value();
  EXPECT_EQ(manifest.floor(), "");
  EXPECT_EQ(manifest.steps_size(), 1);
}

TEST(ReleaseManifest, AFileThatCannotRunOrHasNoChecksumMatchesAny) {
  auto files = shipped_files(2);
  files[0].up.cannot_run = Error{};
  files[1].up.content.clear();
  EXPECT_THAT(ids_and_checksums(manifest_of(files).value()), testing::ElementsAre("0001 ", "0002 "));
}

TEST(ReleaseManifest, IsLeftOutIfTheDaemonWouldRefuseIt) {
  std::vector<migration::Migration> files(kPlanStepsMax, shipped_file("1", 'a'));
  EXPECT_TRUE(manifest_of(files).has_value());
  files.push_back(shipped_file("2", 'b'));
  EXPECT_FALSE(manifest_of(files).has_value());
  EXPECT_FALSE(manifest_of({shipped_file(std::string(201, '1'), 'a')}).has_value());
  EXPECT_FALSE(
      applied_list_of(std::vector<migration::AppliedStep>(kPlanStepsMax + 1, history_rows(1).front())).has_value());
}

TEST(AppliedList, AdoptedAndRepeatableStepsArePreDeploy) {
  const std::vector<migration::AppliedStep> rows{
      {StepId{"1"}, "not a checksum at all", std::nullopt},
      {StepId{"2"}, checksum_of('b'), Stage::kPostDeploy},
      {StepId{"3"}, checksum_of('c'), Stage::kUnknown},
      {StepId{"R__views@5d41402abc4b"}, checksum_of('d'), Stage::kPostDeploy}};
  const v1::AppliedSteps list = applied_list_of(rows).value();
  EXPECT_EQ(list.steps(0).checksum(), "");
  EXPECT_EQ(list.steps(1).checksum(), "bbbbbbbbbbbbbbbb");
  EXPECT_EQ(list.steps(0).stage(), v1::STAGE_PRE_DEPLOY);
  EXPECT_EQ(list.steps(1).stage(), v1::STAGE_POST_DEPLOY);
  EXPECT_EQ(list.steps(2).stage(), v1::STAGE_UNKNOWN);
  EXPECT_EQ(list.steps(3).stage(), v1::STAGE_PRE_DEPLOY);
}

TEST(LocalCompatibility, FollowsAReleaseThroughItsStages) {
  struct Case {
    std::size_t files;
    std::size_t rows;
    v1::Compatibility::Kind kind;
    const char* step;
    int code;
  };
  for (const Case& c : {Case{3, 1, v1::Compatibility::KIND_NEEDS_PENDING, "0002", kExitPlan},
                        Case{3, 2, v1::Compatibility::KIND_COMPATIBLE, "", kExitOk},
                        Case{1, 2, v1::Compatibility::KIND_COMPATIBLE, "", kExitOk},
                        Case{3, 3, v1::Compatibility::KIND_COMPATIBLE, "", kExitOk},
                        Case{1, 3, v1::Compatibility::KIND_LACKS_APPLIED, "0003", kExitPlan}}) {
    SCOPED_TRACE(std::to_string(c.files) + " files, " + std::to_string(c.rows) + " applied");
    const v1::Compatibility answer = judge_locally(shipped_files(c.files), history_rows(c.rows));
    EXPECT_EQ(answer.kind(), c.kind);
    EXPECT_EQ(answer.step(), c.step);
    EXPECT_EQ(exit_code(answer), c.code);
  }
  EXPECT_EQ(exit_code(v1::Compatibility()), kExitGate);
}

TEST(LocalCompatibility, AChecksumDifferenceComesFirstAndIdsCompareByValue) {
  const std::vector<migration::Migration> files{shipped_file("1", 'a'), shipped_file("2", 'f')};
  const v1::Compatibility answer = judge_locally(files, history_rows(3));
  EXPECT_EQ(answer.kind(), v1::Compatibility::KIND_CHECKSUM_DIFFERS);
  EXPECT_EQ(answer.step(), "0002");
}

TEST(LocalCompatibility, AReleaseContainsTheStepsBelowItsFirstFile) {
  auto rows = history_rows(3);
  rows.push_back({StepId{"0004"}, checksum_of('d'), Stage::kPreDeploy});
  EXPECT_EQ(judge_locally({shipped_file("0004", 'd')}, rows).kind(), v1::Compatibility::KIND_COMPATIBLE);
}

}  // namespace
}  // namespace syzygy::workflow
