// classifier.h - classifies each statement of a migration as pre-deploy, post-deploy, neutral or ambiguous.
//
// Pre-deploy statements must be compatible with old code, and new code must work until the post-deploy ones have run.
// The class depends on the statement's effects (sql/analysis.h), the schema left by earlier migrations
// (schema/schema.h), and what the rest of the migration restores (lookahead.h). Pure.
#pragma once

#include <cstddef>
#include <cstdint>
#include <functional>
#include <optional>
#include <string>
#include <vector>

#include "base/plan.h"
#include "migration/schema/schema.h"
#include "migration/sql/analysis.h"

namespace syzygy::migration {

enum class Verdict : std::uint8_t {
  kPreDeploy,
  kPostDeploy,
  kAmbiguous,  // needs an explicit stage
  kNeutral,    // takes the stage of the other statements: SET, COMMENT, SELECT
};

struct Classification {
  Verdict verdict = Verdict::kAmbiguous;
  std::string why;  // "drops column email of table users". Django's linter hashes pre- and post-deploy reasons.

  friend bool operator==(const Classification&, const Classification&) = default;
};

struct ClassifiedAction {
  Classification classification;
  Use use = Use::kInUse;   // of the action's object
  bool recreated = false;  // the migration drops and recreates the object
  bool restored = false;   // a constraint that is dropped and re-added unchanged
  // Evidence for context.h.
  bool given_back = false;    // its transaction grants again what it revokes, or replaces the routine compatibly
  bool changes_rows = false;  // it is ambiguous only because it changes rows in use, and fills no new column
  bool is_seed = false;       // such a change that only adds constants to a list of values
  bool restricts = false;     // a constraint, unique index or NOT NULL that old code may violate
  bool prepared = false;      // a restriction that follows its cleanup; only read_in_context() sets it
  // Of a view that its transaction has dropped, if nothing else was lost with it.
  std::optional<ViewChange> view_change = {};
  // A unique key that old code is said to satisfy, although the key that it has obeyed has other expressions. The
  // verdict must stay, because the stages of existing files rest on it, so `split` and `check` read this instead.
  bool may_be_stricter = false;
};

struct ClassifiedStatement {
  Classification whole;
  std::vector<ClassifiedAction> actions;  // parallel to Analysis::actions
};

// The classification of a statement with these actions.
Classification combined(const std::vector<ClassifiedAction>& actions);

// Called for each action after it is classified and before it is applied to the schema. `outer` is the statement's own
// action: the same one, or the call of the routine whose body contains it.
using Witness = std::function<void(const Action& action, const Action& outer, std::size_t statement,
                                   const ClassifiedAction& classified)>;

// Returns one result per statement, and applies the migration to `schema`. `new_constraint` is the stage of a new
// constraint on a table in use. REQUIRES: names are qualified (qualify()).
std::vector<ClassifiedStatement> classify(const std::vector<Analysis>& migration, bool no_transaction,
                                          Stage new_constraint, Schema& schema, const Witness& witness = {});

}  // namespace syzygy::migration
