// deduplication.h - analyses a script without analysing every one of its similar statements.
//
// A dump can repeat INSERT INTO t VALUES (...) a million times. Statements that differ only in plain literals have the
// same analysis until something other than data changes. So an analysis (about a kilobyte) is kept only for the first
// few statements of each shape, and the others share the last of those. Pure.
#pragma once

#include <cstddef>
#include <cstdint>
#include <functional>
#include <span>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "migration/sql/analysis.h"
#include "migration/sql/analysis/shared_analyses.h"
#include "migration/sql/dialect.h"
#include "migration/sql/text/statements.h"

namespace syzygy::migration {

struct ReadStatements {
  // The number that a message lists individually, so that deduplication does not change messages.
  static constexpr std::size_t kKeptMax = 5;

  std::vector<Statement> statements;  // the kept statements, in order
  std::vector<Analysis> analyses;     // theirs
  std::vector<std::size_t> times;     // how many statements each one represents

  [[nodiscard]] std::size_t count() const { return statements.size() + others_.size(); }
  // Visits the whole script in order, with the position of each statement's representative.
  void for_each(const std::function<void(const Statement&, std::size_t)>& visit) const;

  // Returns the whole script in order, without the kept statements at the positions in `omitted`. Consumes this object.
  // REQUIRES: an omitted statement represents no other.
  std::pair<std::vector<Statement>, SharedAnalyses> whole(std::span<const std::size_t> omitted = {}) &&;

 private:
  friend ReadStatements read_statements(Dialect, std::vector<Statement>, const std::function<bool()>&);
  std::vector<Statement> others_;
  std::vector<std::uint32_t> which_;  // for each statement of the script, its representative
};

// `stop` is polled before each statement. If it returns true, the result is partial.
ReadStatements read_statements(
    Dialect dialect, std::vector<Statement> script, const std::function<bool()>& stop = [] { return false; });

// The statement without its literals, if its analysis cannot depend on them (INSERT with VALUES, simple UPDATE and
// DELETE); otherwise empty. Statements of the same shape have the same analysis.
std::string shape_of(Dialect dialect, std::string_view statement);

}  // namespace syzygy::migration
