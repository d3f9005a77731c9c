// batch_key.h - decides whether a table allows a statement to run in batches, and along which key. Pure.
//
// Batches are ranges of a key. Each row is in exactly one of them as long as its key does not change, and the result
// equals that of the whole statement as long as no row depends on another. The applier takes the facts from the
// catalog, and `check` from the migrations.
#pragma once

#include <cstdint>
#include <expected>
#include <map>
#include <set>
#include <string>
#include <utility>
#include <vector>

#include "migration/sql/editing/batched_statement.h"

namespace syzygy::migration {

// Of the table that a statement changes. Names are as name_of() gives them.
struct BatchedTable {
  enum class Obstacle : std::uint8_t { kNone, kNotATable, kChildTables, kRules };
  struct Trigger {
    std::string name;
    std::string code;
    bool on_every_row = false;  // it is the application's, and no column list limits it
    bool changes_row = false;   // it can change a row before that is stored
  };

  Obstacle obstacle = Obstacle::kNone;
  // The unique keys without NULL whose index returns rows in the order of `<`, and whose values survive as text. The
  // primary key is first.
  std::vector<std::vector<std::string>> keys = {};
  // The types of those key columns whose bounds also hold for any column that equals them; text could differ by
  // collation.
  std::map<std::string, std::string> bounding_types = {};
  std::vector<Trigger> triggers = {};  // for the statement's verb
  bool refers_to_itself = false;       // by a foreign key, directly or through cascading deletes
  // The columns that a constraint compares between rows only when the statement or transaction ends.
  std::set<std::string> checked_late = {};
  std::set<std::string> cascades_to = {};  // the tables that the statement may change through foreign key actions
};

// A relation or function that a statement refers to.
struct UsedDefinition {
  enum class Kind : std::uint8_t {
    kTarget,    // it has rows of the table that the statement changes
    kRelation,  // any other
    kFunction,
    kVolatileFunction,
  };
  std::string name;
  Kind kind = Kind::kRelation;
  std::string code = {};  // of a view or function
};

// Why no key would allow batches, and what to do; empty if one may.
std::string why_not_with_any_key(Dialect dialect, const BatchedStatement& statement, const BatchedTable& table);

// The key's columns, or why there is none and what to do. `wanted` is the key that must be used, if it is not empty.
std::expected<std::vector<std::string>, std::string> choose_key(Dialect dialect, const BatchedStatement& statement,
                                                                const BatchedTable& table,
                                                                const std::vector<std::string>& wanted);

// Examines the relations and functions that a statement uses, and those that they use in turn, each once.
class DefinitionCheck {
 public:
  DefinitionCheck(Dialect dialect, const BatchedStatement& statement, const BatchedTable& table);

  struct Names {
    std::vector<ObjectName> relations;
    std::vector<std::string> functions;
  };
  [[nodiscard]] bool is_done() const { return next_.relations.empty() && next_.functions.empty(); }
  // Those whose definitions are needed next.
  Names take_names() { return std::exchange(next_, {}); }
  // Why it rules out batches, and what to do; empty if it does not. `indirect`: the statement does not name it.
  std::string why_not(const UsedDefinition& definition, bool indirect);

 private:
  void follow(const SqlReferences& references);

  Dialect dialect_;
  std::set<std::string> side_effects_;  // the tables that triggers and foreign keys change
  std::set<std::string> called_once_;   // the functions that a subquery may call once for the whole statement
  std::set<std::string> seen_;
  Names next_;
};

}  // namespace syzygy::migration
