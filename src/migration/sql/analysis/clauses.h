// clauses.h - finds where a statement's clauses begin: the subcommands of ALTER TABLE, the elements of CREATE TABLE,
// the objects of DROP and the lines of a DO block. It computes offset_of() for many actions in one pass.
#pragma once

#include <cstddef>
#include <cstdint>
#include <string_view>
#include <vector>

#include "migration/sql/analysis.h"
#include "migration/sql/dialect.h"
#include "migration/sql/text/lexer.h"

namespace syzygy::migration {

class Clauses {
 public:
  // REQUIRES: `statement` outlives this.
  Clauses(Dialect dialect, std::string_view statement);

  // The byte at which the action's own clause begins; 0 where it is the whole statement.
  std::size_t begin_of(const Action& action);

 private:
  enum class Kind : std::uint8_t { kOne, kAlter, kCreate, kList, kBlock };

  void read_lines(std::string_view statement);
  bool read_head();  // of ALTER, up to its first command
  bool read_next();  // false if there are no more clauses
  void look(const Lexeme& token);

  Kind kind_ = Kind::kOne;
  Lexer lexer_;
  Lexeme previous_;
  std::size_t depth_ = 0;
  bool begins_next_ = false;         // with the next token
  std::vector<std::size_t> begins_;  // so far
};

}  // namespace syzygy::migration
