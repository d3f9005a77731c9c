// step_origins.h - finds the author's statement that a statement of a steps file comes from. The author cannot edit
// the steps, so that is where a message must point, and where its ignore comment is. Pure.
#pragma once

#include <optional>
#include <string>
#include <vector>

#include "migration/rules/linter/linter.h"

namespace syzygy::migration {

class StepOrigins {
 public:
  StepOrigins(Dialect dialect, const Migration& original);

  // Sets Finding::origin and Finding::ignored_because. With an origin, the message then cites the author's lines.
  // REQUIRES: the finding is in `step`.
  void trace(const Migration& step, Finding& finding) const;
  // The author's statement for the one at that place of the step; nullopt if it is not known.
  [[nodiscard]] std::optional<AuthorsStatement> origin_at(const Migration& step, Place place) const;

 private:
  [[nodiscard]] const Statement* source_of(const Statement& generated) const;

  Dialect dialect_;
  std::vector<Statement> statements_;
  std::vector<Analysis> analyses_;
};

// The statement that contains the place; nullptr if it precedes all of them.
const Statement* statement_at(const std::vector<Statement>& statements, Place place);

}  // namespace syzygy::migration
