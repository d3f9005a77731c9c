#include "workflow/edit/recorded_answers.h"

#include <algorithm>
#include <set>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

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
  const bool has_reverses = !given.reverses.empty();
  for (std::size_t i = 1; i < words.size(); ++i) {
    if (words[i - 1] == "--reverse" && !has_reverses) given.reverses.push_back(words[i]);
    // A later default replaces an earlier one for the same column.
    if (words[i - 1] == "--default") given.bridging_defaults.insert(given.bridging_defaults.begin(), words[i]);
  }
  const std::set<Stage> stages = recorded_stages(dialect, *migration.steps_file);
  if (given.answers.empty() && !migration.up.stage && stages.size() == 1 &&
      !migration::has_unforeseen_key(dialect, written, migration)) {
    given.answers.emplace_back(to_string(*stages.begin()));
  }
  return given;
}

}  // namespace syzygy::workflow
