// split_answers.h - the answers to the questions of `split`, from its flags and from a steps file. Pure.
#pragma once

#include <span>
#include <string>
#include <string_view>
#include <vector>

#include "base/result.h"
#include "migration/rewrite/split.h"
#include "migration/source/source.h"
#include "workflow/config.h"

namespace syzygy::workflow {

struct SplitAnswer {
  std::string flag;
  std::string value = {};

  [[nodiscard]] bool is_stage() const { return flag == "--stage"; }
  // Equal for two answers to one question.
  [[nodiscard]] std::string question() const;
  [[nodiscard]] std::size_t line() const;  // of a stage; 0 if it names none
  [[nodiscard]] std::string text() const;  // for a shell

  friend bool operator==(const SplitAnswer&, const SplitAnswer&) = default;
};
using SplitAnswers = std::vector<SplitAnswer>;

SplitAnswers answers_in(const SplitRequest& request);
SplitAnswers answers_in(std::string_view flags);  // as a shell reads them
// An answer of `newer` replaces an older one to the same question.
SplitAnswers overridden(SplitAnswers older, const SplitAnswers& newer);

// Errors: kInvalidArgument.
Result<migration::SplitOptions> split_options_of(const Config& config, const SplitAnswers& answers);

// The flags that a steps file lists. Each --fill names its column, so that it cannot answer for one that an edit adds.
std::string flags_to_record(const migration::SplitOptions& options, const migration::SplitResult& split);
// For with_digests().
std::vector<std::string> stages_to_record(const SplitAnswers& answers, migration::Dialect dialect,
                                          const migration::Migration& migration);

// The answers of the migration's steps file that still hold. After an edit of its statements, those are the ones that
// cannot answer a question which the author has not seen. REQUIRES: `migration` is an element of `written`.
SplitAnswers recorded_answers(migration::Dialect dialect, std::span<const migration::Migration> written,
                              const migration::Migration& migration, bool is_stale);

// Refuses to drop a recorded --reverse silently, if an edit may have made it wrong.
Result<void> check_recorded_reverses(const migration::Migration& migration, migration::SplitOptions options);

}  // namespace syzygy::workflow
