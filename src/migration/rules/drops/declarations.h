// declarations.h - the ignore comments by which an author answers for a drop. Pure.
#pragma once

#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "migration/rules/linter/ignore.h"
#include "migration/source/source.h"
#include "migration/sql/action.h"
#include "migration/sql/analysis.h"

namespace syzygy::migration::drop_rule {

// Whether a comment says that nothing writes what the statement copies, or what any statement of the file does.
bool declares_copy(const Statement& statement);
bool declares_copies(Dialect dialect, const Script& script);

struct Declaration {
  std::string reason;
  bool is_about_copy = false;  // otherwise it only says that the values may be discarded
};

// The statements of a migration as its author wrote them.
class AuthorsFile {
 public:
  AuthorsFile(Dialect dialect, const Script& script);

  // Each is nullptr if there is none.
  [[nodiscard]] const Statement* at(Place place) const;
  [[nodiscard]] const Statement* source_of(const Action& of_step);

  // The comments that answer for a drop by that statement, which may be nullptr.
  [[nodiscard]] std::vector<Declaration> declarations_for(const Statement* statement) const;

 private:
  Dialect dialect_;
  std::vector<Statement> statements_;
  std::vector<Analysis> analyses_;  // on first use
  std::vector<Ignore> file_ignores_;
};

// Whether the text has the name as a word of its own, in any case.
bool mentions(std::string_view text, std::string_view name);

}  // namespace syzygy::migration::drop_rule
