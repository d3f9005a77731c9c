// drop_rule.h - the drops of a release that are not shown to be harmless, as questions for the verdict. Pure.
//
// Each table and column that the release drops must be removed, carried or declared, as `syzygy explain dropped-data`
// describes. trace.h collects the facts, doubts.h decides, advice.h words the question, and declarations.h reads the
// author's answers.
#pragma once

#include <cstddef>
#include <optional>
#include <string>
#include <vector>

#include "migration/rules/linter/linter.h"
#include "migration/rules/verdict/verdict.h"

namespace syzygy::migration {

// About one statement, which is a drop or a copy of what is dropped.
struct DropQuestion {
  std::size_t migration = 0;  // its index in the directory
  Place place;
  std::size_t drop = 0;                         // the migration with the drop, which may be a later one
  std::optional<AuthorsStatement> origin = {};  // of a step, if it is known
  const Rule* answer = nullptr;                 // what an ignore comment should name
  std::string problem = {};
  std::string question = {};
  Fix instead = {};
  std::string names = {};  // that the reason of that comment must have; empty if the statement drops only one object
  // The migration with a fill that `split` can keep current in both directions.
  std::optional<std::size_t> fill = {};
  bool split_has_recipe = false;
  std::optional<Fix> archive = {};             // how to keep a backup, if the copy may be one
  bool is_specific = false;                    // no form explains it better
  bool has_form = false;                       // see forms.h
  bool is_certain = false;                     // an empty column takes the place of the dropped one
  std::optional<std::size_t> lossy_copy = {};  // the migration with Doubt::lossy_copy

  // Whether the loss is evident enough for `migrate` to refuse.
  [[nodiscard]] bool is_loss() const { return is_certain || lossy_copy; }
};

// Whether the rule only explains a question about a drop, by recognising one form of it.
bool explains_drops(const Rule& rule);

// The questions about the migrations[i] with pending[i], including their copies whose source a later migration drops.
// REQUIRES: as judge_release().
std::vector<DropQuestion> questions_about_drops(const std::vector<Migration>& migrations,
                                                const std::vector<bool>& pending, const VerdictOptions& options);

}  // namespace syzygy::migration
