// drop_rule.h - the drops of a release that are not shown to be harmless, as questions for the verdict. Pure.
//
// Each table and column that the release drops must be removed, carried or declared, as `syzygy explain dropped-data`
// describes. trace.h collects the facts, doubts.h decides, and declarations.h reads the author's answers.
#pragma once

#include <cstddef>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "migration/rules/linter.h"
#include "migration/rules/verdict.h"

namespace syzygy::migration {

// About one statement.
struct DropQuestion {
  // Where a statement is.
  struct Span {
    StepId id;
    std::string file;
    Place begin;
    Place end;

    [[nodiscard]] bool contains(const Objection& objection) const;
  };

  std::size_t migration = 0;  // its index in the directory
  Place place;
  std::optional<AuthorsStatement> origin = {};  // of a step, if it is known
  const Rule* answer = nullptr;                 // what an ignore comment should name
  std::string problem = {};
  std::string_view question = {};
  Fix instead = {};
  std::string names = {};  // that the reason of that comment must have; empty if the statement drops only one object
  // The migration with a fill that `split` can keep current in both directions.
  std::optional<std::size_t> fill = {};
  bool is_specific = false;  // no other rule explains it better
  Span statement = {};       // as its author wrote it
  std::vector<Span> copies = {};
};

// Whether the rule only explains a question about a drop, by recognising one form of it.
bool explains_drops(const Rule& rule);

// The questions about the migrations[i] with pending[i], and about those that follow all of them, in their order.
// REQUIRES: as judge_release().
std::vector<DropQuestion> questions_about_drops(const std::vector<Migration>& migrations,
                                                const std::vector<bool>& pending, const VerdictOptions& options);

}  // namespace syzygy::migration
