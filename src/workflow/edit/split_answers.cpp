#include "workflow/edit/split_answers.h"

#include <algorithm>
#include <array>
#include <charconv>
#include <set>
#include <tuple>
#include <utility>

#include "base/join.h"
#include "base/name.h"
#include "base/shell.h"
#include "base/text.h"
#include "migration/rewrite/questions/stage_answers.h"
#include "migration/rewrite/sql/reverse_expressions.h"
#include "migration/rewrite/write/steps_binding.h"
#include "migration/sql/generated/split_output.h"
#include "workflow/project.h"

namespace syzygy::workflow {
namespace {

using migration::SplitOptions;

struct SplitSwitch {
  const char* flag;
  bool SplitRequest::* requested;
  bool SplitOptions::* option;
};
constexpr std::array<SplitSwitch, 5> kSplitSwitches{{
    {"--organize", &SplitRequest::organize, &SplitOptions::organize},
    {"--bridge-renames", &SplitRequest::bridge_renames, &SplitOptions::bridge_renames},
    {"--allow-triggers", &SplitRequest::allow_triggers, &SplitOptions::allow_triggers},
    {"--allow-published", &SplitRequest::allow_published, &SplitOptions::allow_published},
    {"--drop-defaults", &SplitRequest::drop_defaults, &SplitOptions::drop_defaults},
}};

// Reverses for_shell() for words that each follow a blank.
std::vector<std::string> unquoted_words(std::string_view text) {
  std::vector<std::string> words(1);
  bool quoted = false;
  for (std::size_t i = 0; i < text.size(); ++i) {
    if (text[i] == '\'') {
      quoted = !quoted;
    } else if (!quoted && text[i] == ' ') {
      words.emplace_back();
    } else {
      if (!quoted && text[i] == '\\' && i + 1 < text.size()) ++i;
      words.back() += text[i];
    }
  }
  return words;
}

std::vector<std::string> values_of(const SplitAnswers& answers, std::string_view flag) {
  std::vector<std::string> values;
  for (const SplitAnswer& answer : answers) {
    if (answer.flag == flag) values.push_back(answer.value);
  }
  return values;
}

// COLUMN=VALUE or "A Column"=VALUE. In a bare expression, an = does not follow a plain name.
std::pair<std::string, std::string> name_and_value(const std::string& given) {
  const bool quoted = given.starts_with('"') && given.contains("\"=");
  const auto equals = quoted ? given.find("\"=") + 1 : given.find('=');
  const std::string name = quoted ? given.substr(1, equals - 2) : given.substr(0, equals);
  const bool named =
      quoted || (equals != std::string::npos && !name.empty() && name.find_first_of(" '\"()") == std::string::npos);
  return named ? std::pair{name, given.substr(equals + 1)} : std::pair{std::string(), given};
}

std::vector<std::size_t> statement_lines(migration::Dialect dialect, const migration::Script& script) {
  std::vector<std::size_t> lines;
  for (const auto& statement : statements_of(dialect, script).value_or(std::vector<migration::Statement>{}))
    lines.push_back(statement.place.line);
  return lines;
}

// Stored format: a file without `-- Stages:` records a stage only in the steps that it affects.
SplitAnswers recorded_stages(migration::Dialect dialect, const migration::Migration& migration) {
  const migration::StepsFile& file = *migration.steps_file;
  const std::vector<std::size_t> lines = statement_lines(dialect, migration.up);
  SplitAnswers answers;
  for (const std::string& value : file.stages) {
    SplitAnswer answer{"--stage", value};
    if (answer.line() > lines.size()) return {};
    if (answer.line() > 0) answer.value.replace(0, value.find('='), std::to_string(lines[answer.line() - 1]));
    answers = overridden(std::move(answers), {answer});
  }
  std::set<Stage> stages;
  for (const migration::GeneratedStep& step : file.steps) {
    if (const auto stage = migration::split_answer_of(dialect, step.up.text)) stages.insert(*stage);
  }
  if (answers.empty() && !migration.up.stage && stages.size() == 1)
    answers.push_back({"--stage", std::string(to_string(*stages.begin()))});
  return answers;
}

}  // namespace

std::string SplitAnswer::question() const {
  const std::string name =
      flag == "--reverse" ? std::string(trim(value.substr(0, value.find('=')))) : name_and_value(value).first;
  return flag + " " + name;
}

std::size_t SplitAnswer::line() const {
  std::size_t number = 0;
  if (is_stage()) std::ignore = std::from_chars(value.data(), value.data() + value.size(), number);
  return number;
}

std::string SplitAnswer::text() const { return value.empty() ? flag : flag + " " + for_shell(value); }

SplitAnswers answers_in(const SplitRequest& request) {
  SplitAnswers answers;
  for (const SplitSwitch& one : kSplitSwitches) {
    if (request.*one.requested) answers.push_back({one.flag});
  }
  for (const auto& [flag, values] : {std::pair{"--default", &request.bridging_defaults},
                                     {"--reverse", &request.reverses},
                                     {"--fill", &request.fills},
                                     {"--stage", &request.answers}}) {
    for (const std::string& value : *values) answers.push_back({flag, value});
  }
  return answers;
}

SplitAnswers answers_in(std::string_view flags) {
  SplitAnswers answers;
  bool needs_value = false;
  for (std::string& word : unquoted_words(trim(flags))) {
    if (std::exchange(needs_value, false)) {
      answers.back().value = std::move(word);
    } else if (!word.empty()) {
      needs_value = std::ranges::none_of(kSplitSwitches, [&](const SplitSwitch& one) { return word == one.flag; });
      answers.push_back({std::move(word)});
    }
  }
  return answers;
}

SplitAnswers overridden(SplitAnswers older, const SplitAnswers& newer) {
  // The older answer may name a table, a column or a line that the newer one omits, and would then take precedence.
  const auto replaces = [](const SplitAnswer& answer, const SplitAnswer& old) {
    const std::string name = answer.question().substr(answer.flag.size() + 1);
    return answer.flag == old.flag && (answer.question() == old.question() || old.question().ends_with("." + name) ||
                                       (name.empty() && answer.flag != "--default"));
  };
  for (const SplitAnswer& answer : newer)
    std::erase_if(older, [&](const SplitAnswer& old) { return replaces(answer, old); });
  older.insert(older.end(), newer.begin(), newer.end());
  return older;
}

Result<SplitOptions> split_options_of(const Config& config, const SplitAnswers& answers) {
  SplitOptions options;
  options.dialect = dialect_of(config);
  options.stages = config.stages;
  for (const SplitSwitch& one : kSplitSwitches) options.*one.option = !values_of(answers, one.flag).empty();
  SYZYGY_TRY(migration::read_answers(values_of(answers, "--stage"), options));
  options.reverses = SYZYGY_TRY(migration::read_reverses(values_of(answers, "--reverse")));
  options.fills = SYZYGY_TRY(migration::read_fill_answers(values_of(answers, "--fill")));
  for (const std::string& given : values_of(answers, "--default")) {
    const auto [name, expression] = name_and_value(given);
    if (expression.empty()) {
      return failure(ErrorCode::kInvalidArgument, "SPLIT_REFUSED",
                     "--default " + ascii_excerpt(given) + " has no expression; for an empty string, use --default \"" +
                         (name.empty() ? "COLUMN" : name) + "=''\"");
    }
    options.defaults[name] = expression;
  }
  return options;
}

std::string flags_to_record(const SplitOptions& options, const migration::SplitResult& split) {
  std::string flags;
  for (const SplitSwitch& one : kSplitSwitches) {
    if (options.*one.option) flags.append(" ").append(one.flag);
  }
  for (const auto& [column, expression] : options.defaults)
    flags += " --default " + for_shell(migration::default_assignment(column, expression));
  for (const migration::Reverse& reverse : options.reverses) flags += " --reverse " + for_shell(assignment_of(reverse));
  for (const migration::SplitPart& part : split.parts) {
    for (const auto& [column, mode] : part.fills) flags += " " + migration::fill_flag(column, mode);
  }
  return flags;
}

std::vector<std::string> stages_to_record(const SplitAnswers& answers, migration::Dialect dialect,
                                          const migration::Migration& migration) {
  const std::vector<std::size_t> lines = statement_lines(dialect, migration.up);
  std::vector<std::string> stages;
  for (const SplitAnswer& answer : answers) {
    if (!answer.is_stage()) continue;
    const auto number = std::ranges::find(lines, answer.line()) - lines.begin() + 1;
    stages.push_back(answer.line() == 0 ? answer.value
                                        : std::to_string(number) + answer.value.substr(answer.value.find('=')));
  }
  std::ranges::sort(stages);
  return stages;
}

SplitAnswers recorded_answers(migration::Dialect dialect, std::span<const migration::Migration> written,
                              const migration::Migration& migration, bool is_stale) {
  if (!migration.steps_file) return {};
  SplitAnswers answers = answers_in(migration.steps_file->answers);
  if (!migration.steps_file->has_same_statements) {
    std::erase_if(answers,
                  [](const SplitAnswer& one) { return one.flag == "--reverse" || one.question() == "--default "; });
    return answers;
  }
  if (migration.up.stage && !has_current_steps(migration)) return answers;  // the marker may be the newer answer
  const bool has_same_tables = has_current_steps(migration) && !is_stale;
  if (!has_same_tables && migration::has_unforeseen_key(dialect, written, migration)) return answers;
  return overridden(std::move(answers), recorded_stages(dialect, migration));
}

Result<void> check_recorded_reverses(const migration::Migration& migration, SplitOptions options) {
  if (!migration.steps_file || !options.reverses.empty()) return {};
  const migration::StepsFile& file = *migration.steps_file;
  const auto recorded = migration::read_reverses(values_of(answers_in(file.answers), "--reverse"));
  const auto still_applies = [&](const migration::Reverse& reverse) {
    options.reverses = {reverse};
    return migration::check_reverses(migration, options).has_value();
  };
  if (!recorded || std::ranges::none_of(*recorded, still_applies)) return {};
  std::string flags;
  for (const migration::Reverse& reverse : *recorded)
    append_item(flags, " ", "--reverse " + for_shell(assignment_of(reverse)));
  return std::unexpected(migration::error_with(
      "SPLIT_REFUSED",
      {.file = migration.up.path,
       .problem =
           "the existing steps copy new code's writes back to the old columns, but this command has no --reverse",
       .question = "Does the earlier --reverse expression still compute the old columns from the new ones?",
       .fixes = {migration::split_fix("if the expression is still right, keep copying new code's writes back", flags),
                 migration::edit_fix("to split without --reverse, delete " + file.path + " first")}}));
}

}  // namespace syzygy::workflow
