#include "client/cli/run/compatibility.h"

#include <map>
#include <string_view>

#include "base/name.h"
#include "base/step_order.h"

namespace syzygy::cli {
namespace {

struct ListedIdOrder {
  bool operator()(std::string_view a, std::string_view b) const { return compare_ids(a, b) < 0; }
};

v1::Compatibility compatibility_answer(v1::Compatibility::Kind kind, const std::string& step, const std::string& text) {
  v1::Compatibility answer;
  answer.set_kind(kind);
  answer.set_step(step);
  answer.set_text(text);
  return answer;
}

const char* compatibility_advice(v1::Compatibility::Kind kind) {
  switch (kind) {
    case v1::Compatibility::KIND_UNKNOWN_HISTORY:
      return ". To check the database directly, pass --dir and --database instead of --release";
    case v1::Compatibility::KIND_UNKNOWN_RELEASE:
      return ". Check the name, or pass its migrations directory with --dir instead of --release";
    case v1::Compatibility::KIND_CHECKSUM_DIFFERS:
      return ". Restore the file that was applied, and make the change in a new migration";
    case v1::Compatibility::KIND_LACKS_APPLIED:
      return ". Deploy a release that contains that migration, or revert it first";
    case v1::Compatibility::KIND_NEEDS_PENDING:
      return ". Apply the release's pre-deploy migrations first";
    default:
      return "";
  }
}

}  // namespace

v1::Compatibility compatibility_of(const v1::Manifest& manifest, const v1::AppliedSteps& applied,
                                   const std::string& release) {
  const std::string subject = release.empty() ? "this release" : "release " + release;
  const std::string incompatible = subject + " is incompatible with the schema: ";
  std::map<std::string_view, const v1::ListedStep*, ListedIdOrder> shipped;
  for (const v1::ListedStep& step : manifest.steps()) shipped.emplace(step.id(), &step);

  const v1::ListedStep* lacked = nullptr;
  for (const v1::ListedStep& step : applied.steps()) {
    const auto own = shipped.find(step.id());
    if (own == shipped.end()) {
      const bool covered = !manifest.floor().empty() && compare_ids(step.id(), manifest.floor()) <= 0;
      if (lacked == nullptr && !covered && step.stage() != v1::STAGE_PRE_DEPLOY) lacked = &step;
      continue;
    }
    const std::string& checksum = own->second->checksum();
    if (!checksum.empty() && !step.checksum().empty() && checksum != step.checksum()) {
      return compatibility_answer(v1::Compatibility::KIND_CHECKSUM_DIFFERS, step.id(),
                                  incompatible + "a different migration was applied as " + step.id());
    }
  }
  if (lacked != nullptr) {
    return compatibility_answer(v1::Compatibility::KIND_LACKS_APPLIED, lacked->id(),
                                incompatible + "it lacks post-deploy migration " + lacked->id() + ", which is applied");
  }
  for (const v1::ListedStep& step : manifest.steps()) {
    if (step.stage() != v1::STAGE_PRE_DEPLOY && step.stage() != v1::STAGE_UNKNOWN) continue;
    return compatibility_answer(v1::Compatibility::KIND_NEEDS_PENDING, step.id(),
                                subject + " needs migration " + step.id() + ", which is not applied");
  }
  return compatibility_answer(v1::Compatibility::KIND_COMPATIBLE, "", subject + " is compatible with the schema");
}

std::string compatibility_text(const v1::Compatibility& answer) {
  return legible(answer.text()) + compatibility_advice(answer.kind());
}

}  // namespace syzygy::cli
