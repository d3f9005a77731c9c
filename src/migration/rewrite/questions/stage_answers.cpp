#include "migration/rewrite/questions/stage_answers.h"

#include <fmt/format.h>
#include <fmt/ranges.h>

#include <algorithm>
#include <charconv>
#include <map>
#include <set>
#include <utility>

#include "base/name.h"

namespace syzygy::migration {
namespace {

constexpr int kAttemptsMax = 24;  // in a file with more questions, the answer without a line serves every recipe

// The number of actions, by the line on which their statements begin.
std::map<std::size_t, std::size_t> actions_by_line(Dialect dialect, const Script& script) {
  std::map<std::size_t, std::size_t> actions;
  for (const Statement& statement : statements_of(dialect, script).value_or(std::vector<Statement>{}))
    actions[statement.place.line] += analyze_statement(dialect, statement.text).actions.size();
  return actions;
}

std::set<std::size_t> lines_that_write(Dialect dialect, const Script& script) {
  std::set<std::size_t> lines;
  for (const Statement& statement : statements_of(dialect, script).value_or(std::vector<Statement>{})) {
    if (std::ranges::any_of(analyze_statement(dialect, statement.text).actions, &Action::is<op::Write>))
      lines.insert(statement.place.line);
  }
  return lines;
}

// The lines that --stage both is for: the data changes that split asks about, or without such a question all of them.
std::set<std::size_t> lines_for_both(const Migration& migration, SplitOptions trial, const SplitAttempt& attempt) {
  std::set<std::size_t> writes = lines_that_write(trial.dialect, migration.up);
  std::set<std::size_t> asked;
  for (int attempts = 0; attempts < kAttemptsMax; ++attempts) {
    const Result<SplitVerdict> verdict = attempt(trial);
    if (verdict) break;
    if (assume_flag(verdict.error(), trial)) continue;
    const std::size_t line = line_of(verdict.error());
    if (!trial.answers.try_emplace(line, LineAnswer{.both = writes.contains(line)}).second) break;
    if (writes.contains(line)) asked.insert(line);
  }
  return asked.empty() ? writes : asked;
}

class AnswerScope {
 public:
  AnswerScope(const SplitOptions& given, std::map<std::size_t, std::size_t> actions)
      : given_(given), actions_(std::move(actions)), trial_(given) {
    trial_.unclear.reset();
    std::erase_if(trial_.answers, [](const auto& answer) { return !answer.second.both; });
  }

  SplitOptions find(const SplitAttempt& attempt) {
    for (int attempts = 0; attempts < kAttemptsMax; ++attempts) {
      const Result<SplitVerdict> verdict = attempt(trial_);
      if (verdict) {
        answer_verdict(*verdict);
        return result(!used_);
      }
      if (!assume_flag(verdict.error(), trial_) && !answer_recipe(line_of(verdict.error()))) break;
    }
    return result(true);
  }

 private:
  [[nodiscard]] std::optional<Stage> given_for(std::size_t line) const {
    const auto answer = given_.answers.find(line);
    return answer != given_.answers.end() ? std::optional(answer->second.stage) : std::nullopt;
  }

  // False if there is no answer, or if it has not helped.
  bool answer_recipe(std::size_t line) {
    const std::optional<Stage> own = given_for(line);
    const std::optional<Stage> stage = own ? own : given_.unclear;
    if (!stage) return false;
    used_ = used_ || !own;
    const bool is_alone = actions_.contains(line) && actions_.at(line) == 1;
    return trial_.answers.try_emplace(line, LineAnswer{.stage = *stage, .settles_keys = is_alone}).second;
  }

  void answer_verdict(const SplitVerdict& verdict) {
    const std::optional<Stage> for_all = used_ ? std::nullopt : given_.unclear;
    for (const auto& [line, asked] : verdict.questions) {
      const std::optional<Stage> own = given_for(line);
      const std::optional<Stage> stage = own ? own : for_all;
      if (!stage) continue;
      used_ = used_ || !own;
      trial_.answers.try_emplace(line, LineAnswer{.stage = *stage, .places = *stage != asked});
    }
  }

  [[nodiscard]] SplitOptions result(bool for_whole_file) const {
    SplitOptions options = given_;
    if (!for_whole_file) options.unclear.reset();
    for (const auto& [line, answer] : trial_.answers) options.answers[line] = answer;
    return options;
  }

  const SplitOptions& given_;
  std::map<std::size_t, std::size_t> actions_;
  SplitOptions trial_;
  bool used_ = false;  // the answer without a line
};

std::optional<std::string> note_on_shared_line(const Migration& migration, const SplitOptions& scoped) {
  if (scoped.answers.empty()) return std::nullopt;
  const auto statements = statements_of(scoped.dialect, migration.up).value_or(std::vector<Statement>{});
  const auto shared = std::ranges::adjacent_find(statements, [&](const Statement& first, const Statement& second) {
    return first.place.line == second.place.line && scoped.answers.contains(first.place.line);
  });
  if (shared == statements.end()) return std::nullopt;
  return fmt::format(
      "{}: --stage answers the questions about every statement on line {}; to answer them separately, put each "
      "statement on its own line",
      migration.up.path, shared->place.line);
}

// Zero if the text is not a positive number.
std::size_t line_number(std::string_view text) {
  std::size_t line = 0;
  const char* const last = text.data() + text.size();
  return std::from_chars(text.data(), last, line).ptr == last ? line : 0;
}

}  // namespace

Result<void> read_answers(const std::vector<std::string>& values, SplitOptions& options) {
  for (const std::string& value : values) {
    const auto wrong = [&](const std::string& why) {
      return failure(ErrorCode::kInvalidArgument, "SPLIT_REFUSED", "--stage " + ascii_excerpt(value) + " " + why);
    };
    const std::size_t equals = value.find('=');
    const bool has_line = equals != std::string::npos;
    const std::size_t line = has_line ? line_number(std::string_view(value).substr(0, equals)) : 0;
    const std::string word = has_line ? value.substr(equals + 1) : value;
    if ((has_line && line == 0) || (word != "pre_deploy" && word != "post_deploy" && word != "both"))
      return wrong("is not valid; write pre_deploy, post_deploy or both, or for the statement on line 3, 3=pre_deploy");
    if (has_line ? options.answers.contains(line) : options.unclear || options.both)
      return wrong("repeats an answer; give each statement its own, as in --stage 3=pre_deploy --stage 5=post_deploy");
    const Stage stage = word == "post_deploy" ? Stage::kPostDeploy : Stage::kPreDeploy;
    if (has_line) {
      options.answers[line] = {.stage = stage, .both = word == "both"};
    } else if (word == "both") {
      options.both = true;
    } else {
      options.unclear = stage;
    }
  }
  return {};
}

Result<SplitOptions> with_scoped_answers(const Migration& migration, const SplitOptions& given,
                                         const SplitAttempt& attempt) {
  if (given.both) {
    SplitOptions by_line = given;
    by_line.both = false;
    for (const std::size_t line : lines_for_both(migration, by_line, attempt))
      by_line.answers.try_emplace(line, LineAnswer{.both = true});
    return with_scoped_answers(migration, by_line, attempt);
  }
  if (!given.unclear && given.answers.empty()) return given;
  auto actions = actions_by_line(given.dialect, migration.up);
  for (const auto& [line, answer] : given.answers) {
    if (actions.contains(line)) continue;
    return failure(ErrorCode::kFailedPrecondition, "SPLIT_REFUSED",
                   migration.up.path + ": --stage names line " + std::to_string(line) +
                       ", on which no statement begins; run split without it to see the lines of its questions",
                   {{"file", migration.up.path}});
  }
  // A marker has answered every question already.
  return migration.up.stage ? given : AnswerScope(given, std::move(actions)).find(attempt);
}

std::optional<std::string> note_on_shared_answer(const Migration& migration, const SplitOptions& given,
                                                 const SplitOptions& scoped) {
  std::vector<std::size_t> lines;
  for (const auto& [line, answer] : scoped.answers) {
    if (!given.answers.contains(line)) lines.push_back(line);
  }
  if (!given.unclear || lines.size() < 2) return note_on_shared_line(migration, scoped);
  return fmt::format("{}: --stage {} answers the questions about lines {}", migration.up.path,
                     to_string(*given.unclear), fmt::join(lines, ", "));
}

}  // namespace syzygy::migration
