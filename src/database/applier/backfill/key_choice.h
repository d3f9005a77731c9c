// key_choice.h - decides whether a table allows a statement to run in batches, and along which key. Pure.
//
// Batches are ranges of a key. Each row is in exactly one of them as long as its key does not change, and the result
// equals that of the whole statement as long as no row depends on another.
#pragma once

#include <expected>
#include <set>
#include <string>
#include <utility>
#include <vector>

#include "db/backfilling.h"

namespace syzygy::applier {

// The key's columns, or why there is none and what to do. `wanted` is the key that must be used, if it is not empty.
std::expected<std::vector<std::string>, std::string> choose_key(migration::Dialect dialect,
                                                                const migration::BatchedStatement& statement,
                                                                const db::TableFacts& table,
                                                                const std::vector<std::string>& wanted);

// Examines the relations and functions that a statement uses, and those that they use in turn, each once.
class DefinitionCheck {
 public:
  DefinitionCheck(migration::Dialect dialect, const migration::BatchedStatement& statement,
                  const db::TableFacts& table);

  struct Names {
    std::vector<migration::ObjectName> relations;
    std::vector<std::string> functions;
  };
  [[nodiscard]] bool is_done() const { return next_.relations.empty() && next_.functions.empty(); }
  // Those whose definitions are needed next.
  Names take_names() { return std::exchange(next_, {}); }
  // Why it rules out batches, and what to do; empty if it does not. `indirect`: the statement does not name it.
  std::string why_not(const db::Definition& definition, bool indirect);

 private:
  void follow(const migration::SqlReferences& references);

  migration::Dialect dialect_;
  std::set<std::string> side_effects_;  // the tables that triggers and foreign keys change
  std::set<std::string> called_once_;   // the functions that a subquery may call once for the whole statement
  std::set<std::string> seen_;
  Names next_;
};

}  // namespace syzygy::applier
