// native_database.h - the DatabaseAccess of the native program, which connects.
#pragma once

#include "workflow/database_access.h"

namespace syzygy::workflow {

class NativeDatabase final : public DatabaseAccess {
 public:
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
  void check_privileges(const Context& context) const override;
  [[nodiscard]] Attempt<void> capture_branch(const Context& context, const std::string& base) const override;
  [[nodiscard]] Attempt<void> check_rows(const Context& context, Duration time_limit,
                                         CheckReport& report) const override;
};

}  // namespace syzygy::workflow
