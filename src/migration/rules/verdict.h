// verdict.h - whether pending migrations can ship as one release: pre-deploy, deployment, post-deploy.
//
// This is the only place that decides it; `check`, `split`, `plan` and `migrate --pre-deploy` differ only in what they
// do with the answer. It judges by the contract in docs/stages.md. Every objection is a finding of `lint`, so an ignore
// comment removes it. It never changes a stage. Pure.
#pragma once

#include <cstdint>
#include <stop_token>
#include <string>
#include <string_view>
#include <vector>

#include "base/ids.h"
#include "migration/source/source.h"
#include "migration/sql/dialect.h"
#include "migration/sql/statements.h"
#include "migration/stage/stage.h"

namespace syzygy::migration {

// From best to worst.
enum class ReleaseAnswer : std::uint8_t { kShips, kNeedsDecision, kBreaksRelease };

struct Objection {
  ReleaseAnswer answer = ReleaseAnswer::kBreaksRelease;  // never kShips
  std::string_view rule;  // its id: "rename-column"; "stage-ambiguous" if the stage is unknown
  StepId id;
  std::string file;
  Place place;
  std::string statement;    // its beginning, on one line; empty if the objection is about the whole file
  std::string problem;      // "renames column name of table users to title: old code uses only the old name, ..."
  std::string question;     // of kNeedsDecision: "Does new code work with the old type?"
  std::string fix;          // what to run or write, as sentences without the last full stop
  std::string alternative;  // the part of `fix` that changes the migration by hand; may be empty
  Stage stage = Stage::kPreDeploy;  // of the migration, if it has one
  bool split_has_recipe = false;
  // The author chose the migration's stage. That answers most questions, but neither a break nor a loss of data.
  bool staged_by_author = false;
  // Only an ignore comment answers it. Until then, the migration has no other objection, whose fix could cause the
  // loss.
  bool loses_data = false;
  bool stops_migrate = false;  // `migrate --pre-deploy` applies nothing; about any other objection, it warns
};

struct ReleaseVerdict {
  std::vector<Objection> objections;  // in the order of the directory, then of the file

  // The worst answer of the objections.
  [[nodiscard]] ReleaseAnswer answer() const;
};

struct VerdictOptions {
  Dialect dialect = Dialect::kPostgres;
  StageRules stages = {};
  std::stop_token quit = {};  // once it is requested, the verdict is incomplete
};

// Judges the release that consists of the migrations[i] with pending[i]. The caller exempts a first deployment.
// REQUIRES: equal sizes, read_directory()'s order, and pending migrations that can be split into statements.
ReleaseVerdict judge_release(const std::vector<Migration>& migrations, const std::vector<bool>& pending,
                             const VerdictOptions& options);

// The comment that waives the objection, as a clause of its fix: "add above the statement: -- syzygy:ignore ...".
std::string ignore_advice(const Objection& objection);

// "If not, CHANGE. ", without a full stop after an SQL statement.
std::string if_not(const std::string& change);

// The whole message: place, problem, question, fix and statement.
std::string describe(const Objection& objection);

}  // namespace syzygy::migration
