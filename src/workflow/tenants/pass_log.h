// pass_log.h - what a pass through the tenants reports. It stays short however many there are.
#pragma once

#include <set>
#include <string>

#include "db/pacing.h"
#include "workflow/failure.h"

namespace syzygy::workflow {

// The Reporter of the tenant that is being migrated. After the first lines, it passes on one now and then.
class PassLog final : public Reporter {
 public:
  // `step` names the work in the lines of progress.
  PassLog(Reporter& reporter, std::string step) : reporter_(reporter), step_(std::move(step)) {}

  void begin_tenant(const std::string& name, std::size_t level, std::size_t total);
  // `summary` is empty if no step has run or failed.
  void end(const std::string& summary);

  void info(const std::string& line) override;
  void warn(const std::string& line) override;
  void set_status(const std::string& line) override { show(line); }
  void show(const std::string& line) override { reporter_.show(line.empty() ? line : prefix_ + line); }
  void tick() override { reporter_.tick(); }

 private:
  static constexpr std::size_t kLinesMax = 20;  // of each severity
  static constexpr Duration kLineEvery{10'000};

  bool admits(std::size_t number);

  Reporter& reporter_;
  std::string step_;
  std::string prefix_;
  std::size_t lines_ = 0;
  std::size_t omitted_ = 0;
  std::set<std::string> warnings_;
  db::Deadline next_line_{kLineEvery};
  db::Deadline next_progress_{kLineEvery};
};

}  // namespace syzygy::workflow
