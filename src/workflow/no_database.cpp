#include "workflow/no_database.h"

#include "base/escaping.h"

namespace syzygy::workflow {

std::unexpected<Error> NoDatabase::refusal(const std::string& asker, const std::string& needs) const {
  return failure(ErrorCode::kUnimplemented, kCannotConnect,
                 asker + " needs " + needs + ", and this portable build of syzygy works only on files.\n" + advice_);
}

std::unexpected<Error> NoDatabase::refuse_database() const {
  auto refused = refusal("--database", "a connection");
  refused.error().message += "\nTo ignore the database of SYZYGY_DATABASE or syzygy.toml instead, pass --database \"\"";
  return refused;
}

Result<void> NoDatabase::require(const std::string& flag) const { return refusal(flag, "a database"); }

Result<LiveSchema> NoDatabase::catalog(const Context&, const std::string&, CatalogNames) const {
  return refuse_database();
}

Result<std::vector<migration::AppliedStep>> NoDatabase::history(const Context&, Applied) const {
  return refuse_database();
}

Result<DatabasePlan> NoDatabase::plan(const Context&) const { return refuse_database(); }

Result<void> NoDatabase::run_guards(const Context&, const migration::Migration&, const std::vector<std::string>&,
                                    bool) const {
  return refuse_database();
}

Attempt<void> NoDatabase::compare_schema_file(const Context& context, CheckReport& report) const {
  report.skipped.push_back(
      {"schema_file",
       "whether " + sanitize_line(context.config.schema_file) +
           " is up to date, which needs a temporary database. To check it, run syzygy check in the container"});
  return {};
}

Attempt<void> NoDatabase::replay_steps(const Context& context, CheckReport&) const {
  context.reporter.warn("the branch's steps were not replayed: " + require("--scratch").error().message);
  return {};
}

Attempt<void> NoDatabase::capture_branch(const Context& context, const std::string&) const {
  context.reporter.warn(
      "nothing is captured, because that needs a temporary database. For new or changed migrations, "
      "run syzygy split in the container");
  return {};
}

Attempt<void> NoDatabase::check_rows(const Context&, Duration, CheckReport&) const {
  return or_exit(kExitUsage, require("--rows"));
}

}  // namespace syzygy::workflow
