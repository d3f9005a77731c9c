#include "workflow/release/manifest.h"

#include <algorithm>
#include <cstddef>
#include <span>
#include <string>

#include "base/name.h"
#include "base/repeatable.h"
#include "migration/source/steps.h"
#include "workflow/daemon/convert.h"

namespace syzygy::workflow {
namespace {

constexpr std::size_t kListedChecksumDigits = 16;
constexpr std::size_t kIdsAfterText = 32;
// Besides one for each file. The release of a superseded text that is left out needs a database.
constexpr std::size_t kSupersededTextsMax = 192;

// Empty, which matches any checksum, if `content` is not one.
std::string listed_checksum(const std::string& content) {
  std::string digits = content.substr(0, kListedChecksumDigits);
  if (digits.size() < kListedChecksumDigits || digits.find_first_not_of("0123456789abcdef") != std::string::npos) {
    digits.clear();
  }
  return digits;
}

bool is_text_id(const std::string& id) { return !repeatable_file(StepId{id}).empty(); }

// The daemon keeps the last 256 IDs of Snapshot.standing, and only a text among them tells `can-deploy --release` that
// the project has repeatable migrations, which it cannot check.
void keep_among_recent_ids(const std::string& text, v1::Snapshot& snapshot) {
  std::vector<std::string> standing(snapshot.standing().begin(), snapshot.standing().end());
  std::erase(standing, text);
  standing.insert(standing.end() - static_cast<std::ptrdiff_t>(std::min(standing.size(), kIdsAfterText)), text);
  snapshot.mutable_standing()->Assign(standing.begin(), standing.end());
}

}  // namespace

StageHints stage_hints(const migration::MigrationPlan& plan) {
  StageHints hints;
  for (const Step& step : plan.plan.steps) hints[step.id] = step.stage;
  const Stage other = plan.plan.stage == PlanStage::kPostDeploy ? Stage::kPreDeploy : Stage::kPostDeploy;
  for (const migration::HeldBack& deferred : plan.held_back) hints[deferred.id] = other;
  for (const migration::WaitingStep& waiting : plan.waiting) hints[waiting.id] = waiting.stage;
  return hints;
}

std::optional<v1::Manifest> manifest_of(const std::vector<migration::Migration>& directory, const StageHints& hints) {
  // A release contains the steps, also for a database that has applied their original.
  const auto is_original = [](const migration::Migration& one) {
    return one.step == 0 && one.steps_file && !one.steps_file->steps.empty();
  };
  if (std::ranges::any_of(directory, is_original)) return manifest_of(migration::as_steps(directory), hints);
  if (directory.size() > kPlanStepsMax) return std::nullopt;
  v1::Manifest manifest;
  bool lowest = true;  // no later migration has an id below the floor
  for (const migration::Migration& file : directory) {
    if (!check_name("step", file.id.value)) return std::nullopt;
    if (file.baseline || (manifest.floor().empty() && !file.repeatable)) manifest.set_floor(file.id.value);
    if (file.baseline) lowest = true;
    if (!file.repeatable && compare_ids(file.id.value, manifest.floor()) < 0) lowest = false;
    if (file.baseline) continue;
    v1::ListedStep& step = *manifest.add_steps();
    step.set_id(file.id.value);
    if (!file.up.cannot_run) step.set_checksum(listed_checksum(file.up.content));
    if (const auto hint = hints.find(file.id); hint != hints.end()) step.set_stage(stage_to_proto(hint->second));
  }
  // The daemon compares ids by number, and would count every later migration below the floor as shipped.
  if (!lowest) manifest.clear_floor();
  return manifest;
}

std::optional<v1::AppliedSteps> applied_list_of(const std::vector<migration::AppliedStep>& history) {
  if (history.size() > kPlanStepsMax) return std::nullopt;
  v1::AppliedSteps applied;
  for (const migration::AppliedStep& row : history) {
    const std::string& id = row.id.value;
    if (!check_name("step", id)) return std::nullopt;
    v1::ListedStep& step = *applied.add_steps();
    step.set_id(id);
    step.set_checksum(listed_checksum(row.content));
    // Only a pre-deploy step may be missing from a release. An adopted row has no stage, and each release has only its
    // own version of a repeatable migration.
    const bool repeatable = !repeatable_file(row.id).empty();
    step.set_stage(row.stage && !repeatable ? stage_to_proto(*row.stage) : v1::STAGE_PRE_DEPLOY);
  }
  return applied;
}

void list_repeatable_texts(const std::vector<StepId>& superseded, v1::Snapshot& snapshot) {
  if (!snapshot.has_applied()) return;
  std::vector<std::string> texts;
  for (const v1::ListedStep& step : snapshot.applied().steps()) {
    if (is_text_id(step.id())) texts.push_back(step.id());
  }
  if (texts.empty()) return;
  keep_among_recent_ids(texts.back(), snapshot);
  const std::size_t files = texts.size();
  const std::size_t room =
      std::min(files + kSupersededTextsMax, kPlanStepsMax - static_cast<std::size_t>(snapshot.applied().steps_size()));
  for (const StepId& id : std::span(superseded).last(std::min(superseded.size(), room))) {
    if (std::ranges::count(texts, id.value) > 0) continue;  // replaced since the snapshot was read
    texts.push_back(id.value);
    v1::ListedStep& step = *snapshot.mutable_applied()->add_steps();
    step.set_id(id.value);
    step.set_stage(v1::STAGE_PRE_DEPLOY);
  }
}

}  // namespace syzygy::workflow
