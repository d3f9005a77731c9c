// The commands that read or edit the migrations of a branch.
#include "base/process.h"
#include "tests/workflow/project.h"
#include "workflow/check/branch_check.h"
#include "workflow/edit/split.h"
#include "workflow/edit/withdraw.h"
#include "workflow/lint/lint.h"
#include "workflow/no_database.h"

namespace syzygy::workflow {
namespace {

class FileCommands : public WithoutDaemon {
 protected:
  FileCommands() {
    config.database.clear();
    git({"init"});
    commit();
  }

  void git(std::vector<std::string> words) const {
    words.insert(words.begin(), {"git", "-C", config.dir, "-c", "user.name=test", "-c", "user.email=test@example.com"});
    ASSERT_EQ(capture_output(words, {.null_input = true, .null_errors = true}).value().code, 0) << words.back();
  }

  void commit() const {
    git({"add", "."});
    git({"commit", "--no-gpg-sign", "--message", "merged"});
  }

  [[nodiscard]] CheckReport check() const { return check_branch(context, {.base = "HEAD", .database = ""}).value(); }

  SplitFiles split(const AnswersByFile& answers = {}) {
    SplitRequest options;
    options.since = "HEAD";
    return split_files(context, options, answers).value();
  }
};

TEST_F(FileCommands, CheckPutsEachMigrationIntoItsStage) {
  write("0002_phone", "ALTER TABLE users ADD COLUMN phone text;");
  write("0003_fax", "-- syzygy:ignore dropped-data because it is unused\nALTER TABLE users DROP COLUMN fax;");
  const CheckReport report = check();
  EXPECT_EQ(exit_code(report), kExitOk);
  EXPECT_THAT(report.before,
              testing::ElementsAre(testing::Field(&CheckedFile::path, testing::EndsWith("phone.up.sql"))));
  EXPECT_THAT(report.first_irreversible, testing::EndsWith("0003_fax.up.sql"));
}

TEST_F(FileCommands, AMergedMigrationMustBeWithdrawnInsteadOfRemoved) {
  write("0002_fax", "ALTER TABLE users DROP COLUMN fax;");
  commit();
  std::filesystem::remove(config.dir + "/0002_fax.up.sql");
  EXPECT_EQ(check().problems.at(0).reason, "MERGED_REMOVED");
  config.reason = "the mobile app still reads fax";
  const auto done = withdraw_migrations(context, {.migrations = {"0002"}, .base = "HEAD"});
  ASSERT_TRUE(done) << done.error().error.message;
  EXPECT_THAT(done->written, testing::ElementsAre(testing::EndsWith("0002_fax.up.sql")));
  EXPECT_EQ(exit_code(check()), kExitOk);
}

TEST_F(FileCommands, LintReadsOnlyTheBranchIfAsked) {
  write("0002_index", "CREATE INDEX ON users (fax);");
  LintRequest options;
  options.since = "HEAD";
  EXPECT_THAT(lint_directory(context, options, false).value().report.findings, testing::Not(testing::IsEmpty()));
  commit();
  EXPECT_THAT(lint_directory(context, options, false).value().report.findings, testing::IsEmpty());
}

TEST_F(FileCommands, SplitAsksForAMissingDefaultAndWritesNothing) {
  write("0002_age", "ALTER TABLE users ADD COLUMN age int NOT NULL;");
  const SplitFiles unanswered = split();
  const migration::Diagnostic& question = unanswered.refusals.at(0).diagnostic;
  EXPECT_EQ(question.fixes.at(0).code, "--default age=EXPRESSION");
  EXPECT_THAT(unanswered.files, testing::IsEmpty());

  const SplitFiles answered = split({{question.file, answers_in("--default age=42")}});
  EXPECT_THAT(answered.refusals, testing::IsEmpty());
  EXPECT_THAT(answered.files,
              testing::Contains(testing::Field(&migration::LaidFile::bytes, testing::HasSubstr("DEFAULT 42"))));
  EXPECT_EQ(read_migrations(context).value().size(), 2U);
}

// The same directory, in the portable program.
class PortableCommands : public FileCommands {
 protected:
  PortableCommands() { write("0002_index", "CREATE INDEX users_fax ON users (fax);"); }

  const NoDatabase none{"Run it in the container"};
  const Context portable{config, reporter, StopSource::never(), {}, none};
};

MATCHER_P(RefusesFlag, flag, "") {
  *result_listener << arg.message;
  return arg.reason == kCannotConnect && plan_exit_code(arg) == kExitUsage && arg.message.starts_with(flag) &&
         arg.message.contains("Run it in the container");
}

TEST_F(PortableCommands, CheckListsTheSchemaFileAsSkipped) {
  const CheckOptions options{.base = "HEAD", .database = ""};
  CheckReport report = check_branch(portable, options).value();
  ASSERT_TRUE(check_schema(portable, options, report));
  EXPECT_THAT(report.skipped, testing::IsEmpty());

  config.schema_file = "schema.sql";
  ASSERT_TRUE(check_schema(portable, options, report));
  EXPECT_THAT(report.skipped, testing::ElementsAre(testing::Field(&SkippedCheck::part, "schema_file")));
  EXPECT_EQ(exit_code(report), kExitOk);
}

TEST_F(PortableCommands, CheckFailsIfAFlagAsksForADatabase) {
  config.schema_file = "schema.sql";
  CheckReport report;
  const auto schema = check_schema(portable, {.base = "HEAD", .database = "", .schema_flag = "--scratch"}, report);
  EXPECT_THAT(schema.error().error, RefusesFlag("--scratch"));
  EXPECT_THAT(none.check_rows(portable, Duration{0}, report).error().error, RefusesFlag("--rows"));
  const auto catalog = check_branch(portable, {.base = "HEAD", .database = "postgresql://db/orders"});
  EXPECT_THAT(catalog.error().error, RefusesFlag("--database"));
  EXPECT_EQ(catalog.error().exit_code, kExitUsage);
}

// Their results would differ from the native program's, so they do not go on without the database.
TEST_F(PortableCommands, LintAndSplitRefuseAConfiguredDatabase) {
  SplitRequest request;
  request.since = "HEAD";
  EXPECT_THAT(lint_directory(portable, {}, false).value().report.findings, testing::Not(testing::IsEmpty()));
  EXPECT_THAT(split_files(portable, request).value().files, testing::Not(testing::IsEmpty()));

  config.database = "postgresql://db/orders";
  EXPECT_THAT(lint_directory(portable, {}, false).error(), RefusesFlag("--database"));
  const auto refused = split_files(portable, request);
  EXPECT_THAT(refused.error().error, RefusesFlag("--database"));
  EXPECT_EQ(refused.error().exit_code, kExitUsage);
}

TEST_F(WithoutDaemon, TheNativeAccessReadsTheHistoryAndThePlan) {
  ASSERT_EQ(migrate().exit_code, kExitOk);
  write("0002_phone", "ALTER TABLE users ADD COLUMN phone text;");
  EXPECT_THAT(native.history(context, DatabaseAccess::Applied::kEverywhere).value(), testing::SizeIs(1));
  const DatabasePlan pending = native.plan(context).value();
  EXPECT_THAT(pending.directory, testing::SizeIs(2));
  ASSERT_THAT(pending.plan.steps, testing::SizeIs(1));
  EXPECT_EQ(pending.plan.steps.front().name, "phone");
}

}  // namespace
}  // namespace syzygy::workflow
