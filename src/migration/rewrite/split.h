// split.h - splits one migration into pre-deploy and post-deploy parts, with as many transactions as each needs.
//
// Implements the table in docs/split.md: changes compatible with old code come first and the rest last, locks are
// brief, and scans do not block. Statements that need no rewriting keep every byte. A change that cannot be split
// safely is refused with a recipe, and so is a reordering that is not provably harmless. The result is a function of
// the migration, the schema and the answers. It never depends on steps that were written before. Pure.
#pragma once

#include <cstddef>
#include <map>
#include <optional>
#include <set>
#include <span>
#include <string>
#include <utility>
#include <vector>

#include "base/result.h"
#include "migration/rewrite/choose/unreleased.h"
#include "migration/rewrite/purpose.h"
#include "migration/rewrite/questions/fill_answers.h"
#include "migration/schema/schema.h"
#include "migration/source/orm.h"
#include "migration/source/source.h"
#include "migration/source/step_work.h"
#include "migration/source/steps_file.h"
#include "migration/sql/text/statements.h"
#include "migration/stage/stage.h"

namespace syzygy::migration {

inline constexpr std::size_t kSplitStatementsMax = 500;  // of one migration

// The author's answer to the questions about the statements that begin on one line.
struct LineAnswer {
  Stage stage = Stage::kPreDeploy;
  bool places = true;        // recipes may use it; otherwise it only confirms the stage that they choose
  bool settles_keys = true;  // it also answers the verdict's questions about keys and constraints
  bool both = false;         // the statement runs before the deployment, and again after it; see pieces/both_stages.h

  [[nodiscard]] bool names(Stage other) const { return both || stage == other; }
};

struct SplitOptions {
  Dialect dialect = Dialect::kPostgres;
  bool organize = false;        // only sort the statements by stage; rewrite none
  bool bridge_renames = false;  // both names work until post-deploy; implied for most columns if `writes_steps`
  bool allow_triggers = false;  // a backfill may fire the table's known UPDATE triggers, if it cannot skip them
  bool drop_defaults = false;   // the code holds the defaults of new NOT NULL columns: drop them afterwards
  // The stage for ambiguous statements (a backfill, UNIQUE, a DO block). Defaults to the file's own marker.
  std::optional<Stage> unclear;
  // Bridging defaults, as SQL expressions: by "table.column", "column", or "" for all.
  std::map<std::string, std::string> defaults;
  StageRules stages;
  // For SQLite, the statements' net effects (SqliteReplay). If empty, the statements are taken literally.
  std::vector<Analysis> effects;
  const Schema* catalogue = nullptr;  // the database before the migration, if available
  // The earlier migrations. Their text shows the routines that use columns by position.
  std::span<const Migration> earlier = {};
  std::span<const Migration> later = {};  // what they drop is not kept current
  bool record_stage = false;              // write `unclear` into a file that needs no change, if that is its stage
  bool allow_published = false;           // a published table may get a helper column, which its subscribers then need
  std::map<std::size_t, LineAnswer> answers = {};  // by line; they take precedence over `unclear`. See stage_answers.h
  bool writes_steps = false;                       // the parts go into a steps file, not into migrations of their own
  bool keeps_single_step = false;                  // a migration that needs no change becomes one part, not none
  std::vector<Reverse> reverses = {};
  std::vector<Reverse> proposed_reverses = {};  // a note offers them where a copy has no way back
  FillAnswers fills = {};
  Orm orm = Orm::kUnknown;                // see orm_of()
  std::optional<bool> rejects_null = {};  // as the project declares it; see declared_harm()
  Unreleased unreleased = {};
  bool batches_constants = true;  // see pieces/constant_fills.h
  bool is_respelled = false;      // set by choose/spelling.h
  bool is_later_part = false;     // of a file with its own transactions, so `earlier` is not all that precedes it
  bool both = false;              // --stage both without a line, until with_scoped_answers() has found its lines
  std::set<std::size_t> oversized = {};  // the lines whose statements `check` rejects for their size
  // Set by split: the lines whose constraints are added NOT VALID, in the transaction that drops their predecessors.
  std::set<std::size_t> swapped = {};
  // By key_of(): the tables whose rows change in batches in that stage, whatever the size of the change.
  std::set<std::pair<Stage, std::string>> batched = {};

  // The value of --default for the column.
  [[nodiscard]] std::optional<std::string> default_for(const ObjectName& table, const std::string& column) const {
    for (const std::string& key : {table.name + "." + column, column, std::string()}) {
      if (const auto found = defaults.find(key); found != defaults.end()) return found->second;
    }
    return std::nullopt;
  }

  // The stage that the author has given for the statements that begin on that line.
  [[nodiscard]] std::optional<Stage> stage_for(std::size_t line) const {
    const auto answer = answers.find(line);
    return answer != answers.end() && answer->second.places ? answer->second.stage : unclear;
  }
  [[nodiscard]] bool runs_twice(std::size_t line) const { return answers.contains(line) && answers.at(line).both; }
};

// The value of --default. `column` may be empty.
inline std::string default_assignment(const std::string& column, std::string_view expression) {
  const bool is_plain = column.find_first_of(" '\"()=") == std::string::npos;
  return (column.empty() ? "" : is_plain ? column + "=" : "\"" + column + "\"=") + std::string(expression);
}

// One output file: a transaction, or statements that run outside one.
struct SplitPart {
  Stage stage = Stage::kPreDeploy;
  bool no_transaction = false;
  std::string up;
  std::string down;
  bool down_no_transaction = false;
  std::vector<Purpose> purposes = {};  // of its statements
  Undo undo = {.obstacle = "runs statements that have no automatic undo"};
  bool answered = false;  // one of SplitOptions::answers names its stage, which the file records
  StepKind kind = no_transaction ? StepKind::kNoTransaction : StepKind::kTransaction;
  TypedStatement work = {};            // what a kBackfill or a kVerify part runs
  FillAnswers fills = {};              // the answers that it rests on, by "table.column"
  std::vector<Reverse> reverses = {};  // see Script
};

// SQL of the result, and the author's statement that it comes from.
struct SplitSource {
  std::string sql;
  Place place;
  bool is_movable_key = false;    // the statement adds or removes a key, which an answer can do before the deployment
  std::string drops_key_of = {};  // key_of() the table, if the statement drops a unique key
  std::string adds_key_to = {};   // the same, if it adds one
  std::set<std::size_t> successor_lines = {};  // of the statements that replace what it removes
  bool widens_key = false;                     // see questions/widened_keys.h
};

struct SplitResult {
  std::vector<SplitPart> parts;  // in order; empty: there is nothing to split, `why_not` says why
  std::string why_not;
  std::vector<std::string> notes;    // assumptions and limitations to show to the user
  std::optional<Stage> answer = {};  // the stage that the author gave, which the files record
  std::vector<SplitSource> sources = {};
  std::vector<std::string> decisions = {};  // the questions that split has answered itself, each as a clause
  std::size_t released_with = 0;            // see StepsFile
};

// `before`: the schema as replay_with_attachments() of the migrations before this one leaves it. Errors
// (made by error_with()): reasons SPLIT_DEFAULT_NEEDED (metadata "table", "column"),
// SPLIT_FILL_NEEDED (the same), SPLIT_STAGE_NEEDED, SPLIT_REFUSED (metadata "flag" if one
// overcomes it), SPLIT_ORDER, SPLIT_NOT_UNDERSTOOD, SPLIT_DOWN.
Result<SplitResult> split_migration(const Migration& migration, const Schema& before, const SplitOptions& options);

}  // namespace syzygy::migration
