#include "workflow/edit/recorded_answers.h"

#include <algorithm>
#include <set>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "migration/rewrite/reverses.h"
#include "migration/rewrite/steps_binding.h"
#include "migration/sql/split_output.h"

namespace syzygy::workflow {
namespace {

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

std::vector<std::string> recorded_values(const migration::StepsFile& file, std::string_view flag) {
  const std::vector<std::string> words = unquoted_words(file.answers);
  std::vector<std::string> values;
  for (std::size_t i = 1; i < words.size(); ++i) {
    if (words[i - 1] == flag) values.push_back(words[i]);
  }
  return values;
}

std::set<Stage> recorded_stages(migration::Dialect dialect, const migration::StepsFile& file) {
  std::set<Stage> stages;
  for (const migration::GeneratedStep& step : file.steps) {
    if (const auto stage = migration::split_answer_of(dialect, step.up.text)) stages.insert(*stage);
  }
  return stages;
}

}  // namespace

SplitRequest with_recorded_answers(SplitRequest given, migration::Dialect dialect,
                                   std::span<const migration::Migration> written,
                                   const migration::Migration& migration) {
  const std::vector<std::string> words = unquoted_words(migration.steps_file->answers);
  const auto has = [&](std::string_view flag) { return std::ranges::count(words, flag) > 0; };
  given.organize |= has("--organize");
  given.bridge_renames |= has("--bridge-renames");
  given.allow_triggers |= has("--allow-triggers");
  given.allow_published |= has("--allow-published");
  given.drop_defaults |= has("--drop-defaults");
  if (given.reverses.empty()) given.reverses = recorded_values(*migration.steps_file, "--reverse");
  // A later default replaces an earlier one for the same column.
  const std::vector<std::string> defaults = recorded_values(*migration.steps_file, "--default");
  given.bridging_defaults.insert(given.bridging_defaults.begin(), defaults.rbegin(), defaults.rend());
  const std::set<Stage> stages = recorded_stages(dialect, *migration.steps_file);
  if (given.answers.empty() && !migration.up.stage && stages.size() == 1 &&
      !migration::has_unforeseen_key(dialect, written, migration)) {
    given.answers.emplace_back(to_string(*stages.begin()));
  }
  return given;
}

void add_recorded_fills(const migration::Migration& migration, migration::FillAnswers& given) {
  if (!migration.steps_file) return;
  const auto recorded = migration::read_fill_answers(recorded_values(*migration.steps_file, "--fill"));
  for (const auto& [name, mode] : recorded.value_or(migration::FillAnswers{})) {
    const std::size_t dot = name.find('.');
    if (!migration::fill_answer(given, name.substr(0, dot), name.substr(dot + 1))) given.emplace(name, mode);
  }
}

bool has_unasked_fills(const migration::Migration& migration) {
  if (!has_current_steps(migration) || !recorded_values(*migration.steps_file, "--fill").empty()) return false;
  return std::ranges::any_of(migration.steps_file->steps, [](const migration::GeneratedStep& step) {
    return step.up.text.contains("_syzygy_state");
  });
}

Result<void> check_recorded_reverses(const migration::Migration& migration, migration::SplitOptions options) {
  if (!migration.steps_file || !options.reverses.empty()) return {};
  const migration::StepsFile& file = *migration.steps_file;
  const auto recorded = migration::read_reverses(recorded_values(file, "--reverse"));
  const auto still_applies = [&](const migration::Reverse& reverse) {
    options.reverses = {reverse};
    return migration::check_reverses(migration, options).has_value();
  };
  if (!recorded || std::ranges::none_of(*recorded, still_applies)) return {};
  return failure(ErrorCode::kFailedPrecondition, "SPLIT_REFUSED",
                 migration.up.path + ": its steps copy new code's writes back, which this split would end. To split " +
                     "without --reverse, delete " + file.path +
                     " first. If the expression is still right, run: " + file.split_command(),
                 {{"file", migration.up.path}});
}

}  // namespace syzygy::workflow
