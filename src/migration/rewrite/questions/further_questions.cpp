#include "migration/rewrite/questions/further_questions.h"

#include <algorithm>
#include <cstdint>
#include <iterator>
#include <map>
#include <optional>
#include <ranges>
#include <sstream>
#include <utility>

#include "migration/rewrite/questions/stage_answers.h"

namespace syzygy::migration {
namespace {

constexpr std::size_t kQuestionsMax = 16;  // any further ones are reported by a later run

bool gives_stage(const Fix& fix) { return fix.kind == Fix::Kind::kSplit && fix.code.contains("--stage "); }

// By line. A fix can answer for several lines; `line` is that of its question.
std::map<std::size_t, LineAnswer> answers_of(const Fix& fix, std::size_t line) {
  std::vector<std::string> values;
  std::istringstream words(fix.code);
  for (std::string word; words >> word;) {
    if (word == "--stage" && words >> word)
      values.push_back(word.contains('=') ? word : std::to_string(line) + "=" + word);
  }
  SplitOptions answered;
  return read_answers(values, answered) ? answered.answers : std::map<std::size_t, LineAnswer>{};
}

bool asks_for_stage(const Diagnostic& question) { return std::ranges::any_of(question.fixes, gives_stage); }

bool is_question(const Error& refusal) {
  return refusal.reason.ends_with("_NEEDED") || refusal.metadata.contains("flag");
}

enum class Prospect : std::uint8_t { kRefusedHere, kBreaksElsewhere, kUnknown, kShips };

Prospect prospect_of(const Fix& fix, const Diagnostic& question, SplitOptions options, const SplitAttempt& attempt) {
  const std::size_t line = question.place.value_or(Place{}).line;
  for (const auto& [answered, answer] : answers_of(fix, line)) options.answers[answered] = answer;
  const auto next = attempt(options);
  if (!next) {
    const bool is_dead_end = !is_question(next.error()) || diagnostic_of(next.error()).problem == question.problem;
    return line_of(next.error()) == line && is_dead_end ? Prospect::kRefusedHere : Prospect::kUnknown;
  }
  const auto broken = std::ranges::find(next->refusals, "", &Diagnostic::question);
  if (broken == next->refusals.end()) return Prospect::kShips;
  return broken->place == question.place ? Prospect::kRefusedHere : Prospect::kBreaksElsewhere;
}

// Removes the stages that lead nowhere, unless all do, and records the first that remains in `options`.
bool assume_stage(Diagnostic& question, SplitOptions& options, const SplitAttempt& attempt) {
  const std::size_t line = question.place.value_or(Place{}).line;
  std::map<std::string, Prospect> prospects;  // by Fix::code
  for (const Fix& fix : question.fixes) {
    if (gives_stage(fix)) prospects[fix.code] = prospect_of(fix, question, options, attempt);
  }
  const bool one_ships = std::ranges::count(prospects | std::views::values, Prospect::kShips) > 0;
  Diagnostic pruned = question;
  std::erase_if(pruned.fixes, [&](const Fix& fix) {
    const auto found = prospects.find(fix.code);
    return found != prospects.end() &&
           found->second <= (one_ships ? Prospect::kBreaksElsewhere : Prospect::kRefusedHere);
  });
  if (!asks_for_stage(pruned)) return false;
  question = std::move(pruned);
  if (options.answers.contains(line)) return false;
  options.answers.merge(answers_of(*std::ranges::find_if(question.fixes, gives_stage), line));
  return options.answers.contains(line);
}

// Without a line, --stage would answer the other questions too.
void name_line(Diagnostic& question) {
  for (Fix& fix : question.fixes) {
    if (gives_stage(fix) && question.place && !fix.code.contains('='))
      fix.code.insert(fix.code.rfind(' ') + 1, std::to_string(question.place->line) + "=");
  }
}

// The advice for a lock has the stage that was assumed, and must not pass for an answer.
void mark_assumed_stage(Diagnostic& later) {
  for (Fix& fix : later.fixes) {
    if (fix.kind == Fix::Kind::kEdit && fix.code.contains("-- syzygy:stage "))
      fix = with_condition("with the stage that you choose above", std::move(fix));
  }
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

bool is_same_refusal(const Error& a, const Error& b) {
  const auto agree_on = [&](const char* key) { return metadata_of(a, key) == metadata_of(b, key); };
  return a.reason == b.reason && agree_on("line") && agree_on("table") && agree_on("column") && agree_on("flag") &&
         agree_on("other_line");
}

std::vector<Diagnostic> with_later_questions(const Error& first, SplitOptions options, const SplitAttempt& attempt) {
  const bool has_stage = options.unclear || options.both || !options.answers.empty();
  std::vector<Diagnostic> questions;
  bool is_conditional = false;  // on a stage that was assumed
  for (Error refusal = first; questions.size() < kQuestionsMax;) {
    Diagnostic& question = questions.emplace_back(diagnostic_of(refusal));
    const bool takes_flag = assume_flag(refusal, options);
    const bool takes_stage = asks_for_stage(question) && assume_stage(question, options, attempt);
    if (!takes_flag && !takes_stage) break;
    is_conditional = is_conditional || takes_stage;
    auto next = attempt(options);
    if (next) {
      std::ranges::copy_if(next->refusals, std::back_inserter(questions), [&](const Diagnostic& one) {
        return !is_conditional ||
               (!one.question.empty() && !options.answers.contains(one.place.value_or(Place{}).line));
      });
      // `check` would refuse these steps.
      if (is_conditional) std::ranges::for_each(next->notes, mark_assumed_stage);
      std::ranges::copy_if(next->notes, std::back_inserter(questions), [&](const Diagnostic& one) {
        return options.writes_steps && one.question.empty() && one.file == questions.front().file;
      });
      break;
    }
    // A refusal of the same statement may be about the value that was assumed.
    const bool is_about_value = refusal.reason == "SPLIT_DEFAULT_NEEDED" && line_of(next.error()) == line_of(refusal);
    if (!is_question(next.error()) && (is_conditional || is_about_value)) break;
    if (is_same_refusal(next.error(), refusal)) break;
    refusal = next.error();
  }
  if (has_stage || std::ranges::count_if(questions, asks_for_stage) > 1) std::ranges::for_each(questions, name_line);
  return questions;
}

}  // namespace syzygy::migration
