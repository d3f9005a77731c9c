#include "migration/rewrite/refusals.h"

#include <fmt/format.h>

#include <optional>
#include <utility>

namespace syzygy::migration {
namespace {

constexpr int kLaterRefusalsMax = 16;  // any further ones are reported by a later run

std::optional<Error> refusal_with(const SplitOptions& options, const SplitAttempt& attempt) {
  const Result<SplitVerdict> verdict = attempt(options);
  if (!verdict) return verdict.error();
  if (verdict->refusals.empty()) return std::nullopt;
  return failure(ErrorCode::kFailedPrecondition, "SPLIT_REFUSED", fmt::format("{}", fmt::join(verdict->refusals, "\n")))
      .error();
}

// The recipes' question that follows once `asked` is answered, which `options` then records.
std::optional<Error> next_question(const Error& asked, SplitOptions& options, const SplitAttempt& attempt) {
  for (const Stage stage : {Stage::kPostDeploy, Stage::kPreDeploy}) {
    options.answers[line_of(asked)].stage = stage;
    auto next = refusal_with(options, attempt);
    for (int flags = 0; flags < kLaterRefusalsMax && next && assume_flag(*next, options); ++flags)
      next = refusal_with(options, attempt);
    if (!next) break;
    if (next->reason == asked.reason && !options.answers.contains(line_of(*next))) return next;
  }
  return std::nullopt;
}

// The other questions that --stage without a line would answer, and how to answer them one by one.
std::string further_questions(const Error& first, SplitOptions options, const SplitAttempt& attempt) {
  std::string text;
  auto next = next_question(first, options, attempt);
  for (int listed = 0; next && listed < kLaterRefusalsMax; ++listed) {
    text += "\nAlso: " + next->message;
    next = next_question(*next, options, attempt);
  }
  if (text.empty()) return text;
  return fmt::format(
      "{}{}\nWithout a line number, --stage answers all of these. To answer one, pass for example --stage {}=STAGE",
      text, next ? "\nAlso: further statements" : "", line_of(first));
}

// What follows a refusal, a paragraph each.
std::string refusals_after(Error refusal, SplitOptions options, const SplitAttempt& attempt, int budget) {
  std::string text;
  for (; budget > 0 && assume_flag(refusal, options); --budget) {
    auto next = refusal_with(options, attempt);
    if (!next) return text;
    // It may object to the value that was assumed.
    const bool about_value = refusal.reason == "SPLIT_DEFAULT_NEEDED" && next->reason == "SPLIT_REFUSED" &&
                             metadata_of(*next, "line") == metadata_of(refusal, "line");
    if (about_value) return text;
    text += "\nAfter that: " + next->message;
    refusal = std::move(*next);
  }
  if (refusal.reason != "SPLIT_STAGE_NEEDED" || options.unclear) return text;
  text += further_questions(refusal, options, attempt);
  std::vector<std::pair<Stage, std::string>> outcomes;
  for (const Stage stage : {Stage::kPreDeploy, Stage::kPostDeploy}) {
    options.unclear = stage;
    const auto next = refusal_with(options, attempt);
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

bool assume_flag(const Error& refusal, SplitOptions& options) {
  const std::string column = metadata_of(refusal, "table") + "." + metadata_of(refusal, "column");
  if (refusal.reason == "SPLIT_DEFAULT_NEEDED") return options.defaults.emplace(column, "''").second;
  if (refusal.reason == "SPLIT_FILL_NEEDED") return options.fills.emplace(column, FillMode::kFollow).second;
  const std::string flag = metadata_of(refusal, "flag");
  if (flag == "--bridge-renames") return !std::exchange(options.bridge_renames, true);
  if (flag == "--allow-published") return !std::exchange(options.allow_published, true);
  return flag == "--allow-triggers" && !std::exchange(options.allow_triggers, true);
}

std::size_t line_of(const Error& refusal) {
  const std::string line = metadata_of(refusal, "line");
  return line.empty() ? 0 : std::stoul(line);
}

Error with_later_refusals(Error first, SplitOptions options, const SplitAttempt& attempt) {
  first.message += refusals_after(first, std::move(options), attempt, kLaterRefusalsMax);
  return first;
}

}  // namespace syzygy::migration
