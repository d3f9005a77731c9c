// The commands that compare the directory with a database, or change its history.
#include "tests/workflow/project.h"
#include "workflow/pending/listing.h"
#include "workflow/release/deploy_check.h"
#include "workflow/release/wait.h"
#include "workflow/repair/doctor.h"
#include "workflow/repair/history_edits.h"
#include "workflow/repair/resolve.h"
#include "workflow/run/backfill_worker.h"
#include "workflow/run/take_back.h"

namespace syzygy::workflow {
namespace {

using testing::ElementsAre;

class DatabaseCommands : public WithoutDaemon {
 protected:
  DatabaseCommands() {
    config.reason = "a test";
    EXPECT_EQ(migrate().outcome, Outcome::kApplied);
  }

  Migrations opened() { return Migrations::open(context).value(); }

  std::vector<std::string> states() {
    std::vector<std::string> all;
    const auto listed = list_migrations(context).value();
    for (const ListedMigration& one : listed) all.push_back(one.id + " " + one.state);
    return all;
  }
};

TEST_F(DatabaseCommands, AnEditedFileIsChangedUntilItIsAccepted) {
  write("0001_users", "CREATE TABLE users (id int, fax text); -- of the office");
  EXPECT_THAT(states(), ElementsAre("0001 changed"));
  Migrations migrations = opened();
  EXPECT_EQ(accept_file(config, migrations, "0007").error().exit_code, kExitPlan);
  const auto accepted = accept_file(config, migrations, "0001");
  ASSERT_TRUE(accepted);
  EXPECT_NE(accepted->previous_content.value(), accepted->content);
  EXPECT_THAT(states(), ElementsAre("0001 applied"));
}

TEST_F(DatabaseCommands, MarkingWaitsForTheRequiredMigration) {
  write("0002_phone", "ALTER TABLE users ADD COLUMN phone text;");
  write("0003_mail", "ALTER TABLE users ADD COLUMN mail text;");
  Migrations migrations = opened();
  EXPECT_EQ(mark_applied(config, migrations, "0002", "0003").error().exit_code, kExitPlan);
  EXPECT_TRUE(mark_applied(config, migrations, "0002", "0001"));
  EXPECT_THAT(states(), ElementsAre("0001 applied", "0002 applied", "0003 pending"));
}

TEST_F(DatabaseCommands, WaitNeedsTheDaemonOnlyWhileAMigrationIsPending) {
  EXPECT_TRUE(wait_for_directory(context, {}, no_daemon));
  write("0002_phone", "ALTER TABLE users ADD COLUMN phone text;");
  EXPECT_EQ(wait_for_directory(context, {}, no_daemon).error().exit_code, kExitDaemon);
}

TEST_F(DatabaseCommands, AReleaseCanDeployOnceItsMigrationsAreApplied) {
  write("0002_phone", "ALTER TABLE users ADD COLUMN phone text;");
  const auto kind = [&] { return can_deploy_directory(context, no_daemon).value().compatibility.kind(); };
  EXPECT_EQ(kind(), v1::Compatibility::KIND_NEEDS_PENDING);
  ASSERT_EQ(migrate().outcome, Outcome::kApplied);
  EXPECT_EQ(kind(), v1::Compatibility::KIND_COMPATIBLE);
}

TEST_F(DatabaseCommands, TheDoctorFindsAnEditedMigration) {
  const auto failing = [&] {
    std::vector<std::string> names;
    for (const db::Finding& one : diagnose(context).findings) {
      if (!one.ok) names.push_back(one.name);
    }
    return names;
  };
  EXPECT_THAT(failing(), testing::IsEmpty());
  write("0001_users", "CREATE TABLE users (id int);");
  EXPECT_THAT(failing(), ElementsAre("history"));
}

TEST_F(DatabaseCommands, RedoRevertsAndAppliesTheLastMigration) {
  write("0002_phone", "ALTER TABLE users ADD COLUMN phone text;");
  std::ofstream(config.dir + "/0002_phone.down.sql") << "ALTER TABLE users DROP COLUMN phone;\n";
  ASSERT_EQ(migrate().outcome, Outcome::kApplied);
  Migrations migrations = opened();
  EXPECT_EQ(run_redo(context, migrations).value().steps_done, 2U);
}

TEST_F(DatabaseCommands, TheWorkerRefusesAnUnknownBackfill) {
  Migrations migrations = opened();
  ActivityReporter activity(config);
  EXPECT_THAT(work_on_backfills(context, {}, migrations.target(), activity, {}).value(), testing::IsEmpty());
  const auto refused = work_on_backfills(context, {.step = "0009"}, migrations.target(), activity, {});
  EXPECT_EQ(refused.error().error.reason, "BACKFILL_UNKNOWN");
}

TEST_F(DatabaseCommands, ResolveNeedsEvidenceBeforeItConnects) {
  config.database.clear();
  ResolveOptions options;
  EXPECT_EQ(resolve_round(context, options, no_daemon).error().exit_code, kExitUsage);
  options.attest_stopped = true;
  EXPECT_EQ(resolve_round(context, options, no_daemon).error().exit_code, kExitDaemon);
}

}  // namespace
}  // namespace syzygy::workflow
