// no_database.h - the DatabaseAccess of the portable program. It skips the replays, and refuses everything else.
#pragma once

#include <string>
#include <utility>

#include "workflow/database_access.h"

namespace syzygy::workflow {

class NoDatabase : public DatabaseAccess {
 public:
  // `advice` follows every refusal, and says where the command can run.
  explicit NoDatabase(std::string advice) : advice_(std::move(advice)) {}

  [[nodiscard]] Result<void> require(const std::string& flag) const override;
  [[nodiscard]] Result<LiveSchema> catalog(const Context& context, const std::string& url,
                                           CatalogNames names) const override;
  [[nodiscard]] Result<std::vector<migration::AppliedStep>> history(const Context& context,
                                                                    Applied where) const override;
  [[nodiscard]] Result<DatabasePlan> plan(const Context& context) const override;
  [[nodiscard]] Result<void> run_guards(const Context& context, const migration::Migration& original,
                                        const std::vector<std::string>& steps, bool is_settled) const override;
  [[nodiscard]] Attempt<void> compare_schema_file(const Context& context, CheckReport& report) const override;
  [[nodiscard]] Attempt<void> replay_steps(const Context& context, CheckReport& report) const override;
  void check_privileges(const Context&) const override {}  // the flags that lead here are refused earlier
  [[nodiscard]] Attempt<void> capture_branch(const Context& context, const std::string& base) const override;
  [[nodiscard]] Attempt<void> check_rows(const Context& context, Duration time_limit,
                                         CheckReport& report) const override;

  // `asker` is a flag or a command, and `needs` completes "it needs".
  [[nodiscard]] std::unexpected<Error> refusal(const std::string& asker, const std::string& needs) const;

 private:
  [[nodiscard]] std::unexpected<Error> refuse_database() const;

  std::string advice_;
};

}  // namespace syzygy::workflow
