#include "history/deployment_record.h"

#include <ranges>
#include <string_view>

#include "base/join.h"

namespace syzygy::history {
namespace {

// The detail is "!4/=R__fee@5d41402abc4b/-R__views@7d793037a076". IDs come from file names, so they have no slash.
constexpr std::string_view kDeploymentSeparator = "/";
constexpr char kLackedMark = '!';

}  // namespace

AuditEntry deployment_entry(const migration::TextDeployment& deployment, const std::string& who) {
  std::string detail = deployment.lacks.empty() ? "" : kLackedMark + deployment.lacks.value;
  for (const auto& [text, use] : deployment.texts)
    append_item(detail, kDeploymentSeparator, static_cast<char>(use) + text.value);
  return {.what = std::string(kDeploymentEntry),
          .step = StepId{deployment.release},
          .detail = detail,
          .who = who,
          .reason = deployment.region,
          .at = {},
          .token = Token{deployment.position}};
}

migration::TextDeployment deployment_in(const AuditEntry& entry) {
  using enum migration::TextUse;
  migration::TextDeployment deployment{entry.step.value, entry.reason, entry.token.value};
  for (const auto part : std::views::split(entry.detail, kDeploymentSeparator)) {
    if (part.empty()) continue;
    const StepId id{std::string(part.begin() + 1, part.end())};
    if (part.front() == kLackedMark) deployment.lacks = id;
    for (const migration::TextUse use : {kShipped, kChosen, kSkipped}) {
      if (part.front() == static_cast<char>(use)) deployment.texts[id] = use;
    }
  }
  return deployment;
}

}  // namespace syzygy::history
