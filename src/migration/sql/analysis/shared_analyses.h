// shared_analyses.h - an analysis for each statement of a script, in which similar statements share one.
//
// An analysis takes about a kilobyte, and a dump can have a million statements (deduplication.h). A value type.
#pragma once

#include <cstddef>
#include <cstdint>
#include <span>
#include <utility>
#include <vector>

#include "migration/sql/analysis.h"
#include "migration/sql/text/statements.h"

namespace syzygy::migration {

class SharedAnalyses {
 public:
  [[nodiscard]] std::size_t size() const { return which_.size(); }
  // REQUIRES: statement < size().
  [[nodiscard]] const Analysis& operator[](std::size_t statement) const { return distinct_[which_[statement]]; }

  // Each analysis once, in the order of the statements.
  [[nodiscard]] std::span<const Analysis> distinct() const { return distinct_; }
  // The first statement of the script that has each of those.
  [[nodiscard]] std::vector<Statement> representatives(std::span<const Statement> script) const {
    std::vector<Statement> firsts;
    for (std::size_t i = 0; i < size(); ++i) {
      if (which_[i] == firsts.size()) firsts.push_back(script[i]);
    }
    return firsts;
  }

  // Appends a statement with its own analysis, and returns the position of that in distinct().
  std::uint32_t push_back(Analysis analysis) {
    which_.push_back(static_cast<std::uint32_t>(distinct_.size()));
    distinct_.push_back(std::move(analysis));
    return which_.back();
  }
  // Appends a statement that shares an analysis. REQUIRES: push_back() has returned `position`.
  void repeat(std::uint32_t position) { which_.push_back(position); }

 private:
  std::vector<Analysis> distinct_;
  std::vector<std::uint32_t> which_;
};

}  // namespace syzygy::migration
