#include "workflow/tenants/pass_log.h"

#include <fmt/format.h>

#include "base/join.h"

namespace syzygy::workflow {

void PassLog::begin_tenant(const std::string& name, std::size_t level, std::size_t total) {
  prefix_ = "tenant " + name + ": ";
  const std::string line =
      fmt::format("{}: {} of {} done; migrating {}", step_, level, quantity(total, "tenant"), name);
  reporter_.show(line);
  if (!next_progress_.over()) return;
  reporter_.info(line);
  next_progress_ = db::Deadline(kLineEvery);
}

void PassLog::end(const std::string& summary) {
  reporter_.show("");
  if (omitted_ > 0)
    reporter_.info("omitted " + quantity(omitted_, "line") + " about single tenants; --output json has all row counts");
  if (!summary.empty()) reporter_.info(step_ + ": " + summary);
}

bool PassLog::admits(std::size_t number) {
  if (number > kLinesMax && !next_line_.over()) {
    ++omitted_;
    return false;
  }
  next_line_ = db::Deadline(kLineEvery);
  return true;
}

void PassLog::info(const std::string& line) {
  if (admits(++lines_)) reporter_.info(prefix_ + line);
}

void PassLog::warn(const std::string& line) {
  if (!warnings_.insert(line).second) {
    ++omitted_;
  } else if (admits(warnings_.size())) {
    reporter_.warn(prefix_ + line);
  }
}

}  // namespace syzygy::workflow
