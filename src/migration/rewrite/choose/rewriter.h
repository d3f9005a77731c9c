// rewriter.h - cuts the statements of a migration into pieces, by giving each action to its recipe. Pure.
#pragma once

#include <cstddef>
#include <optional>
#include <span>
#include <string>
#include <vector>

#include "base/result.h"
#include "migration/rewrite/context.h"
#include "migration/rewrite/piece.h"
#include "migration/rewrite/split.h"

namespace syzygy::migration {

// The migration that is rewritten.
struct Original {
  std::string path;
  std::span<const Statement> statements;
  std::span<const Analysis> analyses;  // of the statements
  std::string schema;                  // Migration::schema
  bool staged = false;                 // the result has several parts, between which the application writes
  bool answered = false;               // SplitOptions::unclear is the author's choice, not that of an earlier split
  bool no_transaction = false;
  RemovedStatements removed = {};
};

class Rewriter {
 public:
  // `schema` is the database before the migration, `directory` what the earlier migrations alone reveal of it. The
  // references and spans must outlive the rewriter.
  Rewriter(const SplitOptions& options, const Schema& schema, const Schema& directory, Original original,
           std::vector<std::string>& notes);

  // After the statements that pieces_of() has seen.
  [[nodiscard]] const Schema& schema() const { return schema_; }
  [[nodiscard]] const std::vector<std::string>& decisions() const { return memory_.decisions; }
  [[nodiscard]] std::size_t released_with() const { return memory_.released_with; }

  // REQUIRES: called for each statement in order. Errors: as split_migration().
  Result<Pieces> pieces_of(std::size_t statement, const ClassifiedStatement& classified);

  // In place of pieces_of(), for a statement whose only piece is given.
  Piece accept(std::size_t statement, Piece prepared);

 private:
  // An action of the current statement, and what its recipe has made of it.
  struct Command {
    std::size_t action = 0;
    std::optional<Pieces> pieces;
  };

  recipes::Context context_of(std::size_t statement);
  Result<Pieces> rewrite(const recipes::Context& context, const ClassifiedStatement& classified);
  // Returns them in the order of their execution.
  Result<std::vector<Command>> run_recipes(const recipes::Context& context, const ClassifiedStatement& classified);
  Result<Pieces> take_apart(const recipes::Context& context, const ClassifiedStatement& classified,
                            std::vector<Command> commands);

  const SplitOptions& options_;
  Schema schema_;
  const Schema& initial_;
  const Schema& directory_;
  Original original_;
  std::vector<std::string>& notes_;
  recipes::Memory memory_;
  std::size_t commands_ = 0;
};

}  // namespace syzygy::migration
