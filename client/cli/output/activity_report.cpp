#include "client/cli/output/activity_report.h"

#include <fmt/format.h>

#include "base/name.h"

namespace syzygy::cli {
namespace {

std::string activity_heading(const v1::ActivityStatus& status) {
  std::string from = escape_controls(status.party());
  if (!status.host().empty()) from += (from.empty() ? "host " : " on host ") + escape_controls(status.host());
  return fmt::format("  {}\n    since {}; last report at {}{}\n", escape_controls(status.cause().text()),
                     workflow::time_text(status.cause().since()), workflow::time_text(status.reported_at()),
                     from.empty() ? "" : " from " + from);
}

}  // namespace

std::string activity_report(const v1::TargetActivity& target, const workflow::CommandCompleter& complete) {
  std::string out;
  for (const v1::UsageHold& hold : target.holds()) {
    out += activity_heading(hold.status());
    for (const v1::UsageHold::Evidence& evidence : hold.evidence()) {
      out += "    " + escape_controls(evidence.text()) + "\n";
      if (!evidence.statement().empty()) out += "      " + escape_controls(evidence.statement()) + "\n";
    }
    if (hold.evidence_omitted() > 0) out += fmt::format("    and {} more\n", hold.evidence_omitted());
  }
  for (const v1::Backfill& backfill : target.backfills()) {
    out += activity_heading(backfill.status());
    for (const v1::NextCommand& next : backfill.status().cause().next()) {
      out += "    " + escape_controls(next.does()) + ": " + complete(next) + "\n";
    }
  }
  return out;
}

std::string activity_lines(const v1::TargetActivity& target) {
  std::string out;
  const auto add = [&](const char* kind, const v1::ActivityStatus& status) {
    out += fmt::format("{:<24} {:<14} {}\n", escape_controls(target.target()), kind,
                       escape_controls(status.cause().text()));
  };
  for (const v1::UsageHold& hold : target.holds()) add("HELD", hold.status());
  for (const v1::Backfill& backfill : target.backfills()) add("BACKFILL", backfill.status());
  return out;
}

}  // namespace syzygy::cli
