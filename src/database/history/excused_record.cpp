#include "history/excused_record.h"

#include <algorithm>
#include <ranges>
#include <string_view>

#include "base/join.h"

namespace syzygy::history {
namespace {

constexpr std::string_view kExcusedEntry = "compatible";
// The detail is "0002=5d41402abc4b2a76/0005=7d793037a0760186". IDs come from file names, so they have no slash.
constexpr std::string_view kExcusedSeparator = "/";
constexpr char kExcusedChecksumMark = '=';

}  // namespace

AuditEntry excused_entry(const std::string& release, const ExcusedSteps& steps, const std::string& who) {
  std::string detail;
  for (const auto& [id, checksum] : steps) append_item(detail, kExcusedSeparator, id + kExcusedChecksumMark + checksum);
  return {.what = std::string(kExcusedEntry),
          .step = StepId{release},
          .detail = detail,
          .who = who,
          .reason = steps.empty() ? "the declaration has ended" : "the release can run without these migrations",
          .at = {},
          .token = Token{}};
}

ExcusedSteps excused_in(std::span<const AuditEntry> audit, const std::string& release) {
  const auto latest = std::find_if(audit.rbegin(), audit.rend(), [&](const AuditEntry& entry) {
    return entry.what == kExcusedEntry && entry.step.value == release;
  });
  ExcusedSteps steps;
  if (latest == audit.rend()) return steps;
  for (const auto part : std::views::split(latest->detail, kExcusedSeparator)) {
    const std::string step(part.begin(), part.end());
    const std::size_t mark = step.rfind(kExcusedChecksumMark);
    if (mark != std::string::npos) steps[step.substr(0, mark)] = step.substr(mark + 1);
  }
  return steps;
}

}  // namespace syzygy::history
