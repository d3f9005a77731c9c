// project.h - a directory of migrations and a SQLite file, on which a test calls workflows without a process or a
// daemon.
#pragma once

#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include <filesystem>
#include <fstream>

#include "tests/store/temporary_directory.h"
#include "workflow/daemon/calls.h"
#include "workflow/native_database.h"
#include "workflow/run/direct.h"

namespace syzygy::workflow {

struct RecordingReporter final : Reporter {
  void info(const std::string& line) override { lines.push_back(line); }
  void warn(const std::string& line) override { warnings.push_back(line); }
  void set_status(const std::string&) override {}
  void show(const std::string&) override {}
  void tick() override {}

  std::vector<std::string> lines;
  std::vector<std::string> warnings;
};

class WithoutDaemon : public testing::Test {
 protected:
  WithoutDaemon() {
    config.keep_dropped = Duration{0};  // as the command line has it for SQLite
    config.dir = folder / "migrations";
    config.database = "sqlite:" + (folder / "app.db").string();
    config.local = true;
    config.timeout = Duration{0};
    std::filesystem::create_directory(config.dir);
    write("0001_users", "CREATE TABLE users (id int, fax text);");
  }

  void write(const std::string& name, const std::string& sql) const {
    std::ofstream(config.dir + "/" + name + ".up.sql") << sql << "\n";
  }

  Ended migrate(const MigrateOptions& options = {}) {
    auto migrations = Migrations::open(context, Reach::kWithRetries);
    const auto ended = migrations ? run_direct(context, *migrations, options) : std::unexpected(migrations.error());
    return ended ? *ended : plan_failure(ended.error());
  }

  store_tests::TemporaryDirectory folder;
  Config config;
  RecordingReporter reporter;
  StopSource stop;
  const NativeDatabase native;
  const Context context{config, reporter, stop, {}, native};
  const Connect no_daemon = [] { return exit_with(kExitDaemon, "there is no daemon"); };
};

}  // namespace syzygy::workflow
