#include "migration/rewrite/refusals.h"

#include <fmt/format.h>

#include <utility>

namespace syzygy::migration {
namespace {

constexpr int kLaterRefusalsMax = 16;  // any further ones are reported by a later run

std::string detail_of(const Error& refusal, const std::string& key) {
  const auto found = refusal.metadata.find(key);
  return found == refusal.metadata.end() ? "" : found->second;
}

// Acts as if the flag that the refusal asks for had been passed. False if it asks for none, or for a choice.
bool assume_flag(const Error& refusal, SplitOptions& options) {
  if (refusal.reason == "SPLIT_DEFAULT_NEEDED")
    return options.defaults.emplace(detail_of(refusal, "table") + "." + detail_of(refusal, "column"), "''").second;
  const std::string flag = detail_of(refusal, "flag");
  if (flag == "--bridge-renames") return !std::exchange(options.bridge_renames, true);
  if (flag == "--allow-published") return !std::exchange(options.allow_published, true);
  return flag == "--allow-triggers" && !std::exchange(options.allow_triggers, true);
}

// What follows a refusal, a paragraph each.
std::string refusals_after(Error refusal, SplitOptions options, const SplitAttempt& attempt, int budget) {
  std::string text;
  for (; budget > 0 && assume_flag(refusal, options); --budget) {
    auto next = attempt(options);
    if (!next) return text;
    // It may object to the value that was assumed.
    const bool about_value = refusal.reason == "SPLIT_DEFAULT_NEEDED" && next->reason == "SPLIT_REFUSED" &&
                             detail_of(*next, "line") == detail_of(refusal, "line");
    if (about_value) return text;
    text += "\nAfter that: " + next->message;
    refusal = std::move(*next);
  }
  if (refusal.reason != "SPLIT_STAGE_NEEDED" || options.unclear) return text;
  std::vector<std::pair<Stage, std::string>> outcomes;
  for (const Stage stage : {Stage::kPreDeploy, Stage::kPostDeploy}) {
    options.unclear = stage;
    const auto next = attempt(options);
    // The same question again means that it does not offer this answer.
    const bool repeats = next && next->reason == refusal.reason && next->metadata == refusal.metadata;
    if (next && !repeats) outcomes.emplace_back(stage, next->message + refusals_after(*next, options, attempt, budget));
  }
  if (outcomes.size() == 2 && outcomes.front().second == outcomes.back().second)
    return text + "\nWith either stage: " + outcomes.front().second;
  for (const auto& [stage, outcome] : outcomes) text += fmt::format("\nWith {}: {}", to_string(stage), outcome);
  return text;
}

}  // namespace

Error with_later_refusals(Error first, SplitOptions options, const SplitAttempt& attempt) {
  first.message += refusals_after(first, std::move(options), attempt, kLaterRefusalsMax);
  return first;
}

}  // namespace syzygy::migration
