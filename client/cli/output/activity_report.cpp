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

std::string activity_with_commands(const v1::ActivityStatus& status, const workflow::CommandCompleter& complete) {
  std::string out = activity_heading(status);
  for (const v1::NextCommand& next : status.cause().next()) {
    out += "    " + escape_controls(next.does()) + ": " + complete(next) + "\n";
  }
  return out;
}

}  // namespace

std::string activity_report(const v1::TargetActivity& target, const workflow::CommandCompleter& complete) {
  std::string out = target.has_tenants() ? activity_with_commands(target.tenants().status(), complete) : "";
  for (const v1::UsageHold& hold : target.holds()) {
    out += activity_heading(hold.status());
    for (const v1::UsageHold::Evidence& evidence : hold.evidence()) {
      out += "    " + escape_controls(evidence.text()) + "\n";
      if (!evidence.statement().empty()) out += "      " + escape_controls(evidence.statement()) + "\n";
    }
    if (hold.evidence_omitted() > 0) out += fmt::format("    and {} more\n", hold.evidence_omitted());
  }
  for (const v1::Backfill& backfill : target.backfills()) out += activity_with_commands(backfill.status(), complete);
  return out;
}

std::string activity_lines(const v1::TargetActivity& target) {
  std::string out;
  const auto add = [&](const char* kind, const v1::ActivityStatus& status) {
    out += fmt::format("{:<24} {:<14} {}\n", escape_controls(target.target()), kind,
                       escape_controls(status.cause().text()));
  };
  if (target.has_tenants()) add("TENANTS", target.tenants().status());
  for (const v1::UsageHold& hold : target.holds()) add("HELD", hold.status());
  for (const v1::Backfill& backfill : target.backfills()) add("BACKFILL", backfill.status());
  return out;
}

}  // namespace syzygy::cli
