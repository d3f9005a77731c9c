// linter.h - computes the findings for a directory. Pure: no files, database or clock.
//
// Each migration is parsed once and given a stage. Every rule then checks every action against the schema left by the
// earlier migrations, or against the catalog. An unreadable or ambiguous migration is a finding, never an error. 10,000
// files of 20 statements take about three seconds.
#pragma once

#include <cstddef>
#include <deque>
#include <functional>
#include <map>
#include <memory>
#include <optional>
#include <stop_token>
#include <string>
#include <string_view>
#include <vector>

#include "migration/rules/rule.h"
#include "migration/source/source.h"
#include "migration/stage/stage.h"

namespace syzygy::migration {

struct LintCheckpoints;

struct LintOptions {
  Dialect dialect = Dialect::kPostgres;
  StageRules stages;
  int server = 15;               // PostgreSQL's major version
  bool server_known = false;     // from a connection or a flag; otherwise reported as an assumption
  bool one_plan = false;         // the selected migrations run together, so one's objects are new to the next
  bool one_phase = false;        // assume that everything runs before the deployment
  bool assume_required = false;  // an unknown column counts as NOT NULL without a default, as in split
  bool quality = false;          // enable the quality group
  bool unseen = false;           // the directory has other migrations that could not be read
  bool fingerprints = true;      // false skips computing them
  bool deduplicate = false;      // skips repetitions of a data statement (deduplication.h)
  std::map<std::string, Severity> severities;  // by rule id
  const Schema* catalogue = nullptr;           // the database, before the first selected migration
  std::stop_token quit;                        // once it is requested, the report is incomplete
  Orm orm = Orm::kUnknown;                     // of the project
  // With `one_plan`: the texts of repeatable migrations that have run before the selected ones. No stage depends on
  // them.
  std::vector<Migration> repeatables = {};
  LintCheckpoints* checkpoints = nullptr;  // optional; they change no result
  bool rejects_null = false;               // the project declares that NULL fails in a column of any type
};

// A statement of a migration that has a steps file, as its author wrote it.
struct AuthorsStatement {
  Place place;
  std::string text;
};

struct Finding {
  const Rule* rule = nullptr;
  Severity severity = Severity::kError;
  StepId id;
  std::string file;
  Place place;
  std::size_t length = 0;       // bytes of the source that the caret underlines, on that line
  std::string line;             // the source line; if long, the part around the place
  std::size_t line_column = 1;  // the column at which `line` begins
  std::string message;
  std::string safe;
  std::string fingerprint;                                   // for baselines; see fingerprint.h
  std::string other_fingerprint;                             // that a baseline may have for it instead; usually empty
  std::optional<std::string> ignored_because;                // suppressed in the file, with this reason
  bool assumed = false;                                      // see Report::Entry
  bool fails_on_any_row = false;                             // likewise
  std::function<bool(const Schema&)> holds_after;            // likewise
  std::function<std::string(const LaterDrops&)> completion;  // likewise
  ObjectName about;                                          // likewise
  std::size_t migration = 0;                                 // its index in the directory
  std::optional<AuthorsStatement> origin;                    // of a finding in a step, if it is known; see steps_lint.h
  std::string question;                                      // the rule's, with this statement's names
  std::string merged_rules;  // all that it stands for in its file; see tool_steps/locks.h
  std::optional<Citation> citation;
  std::optional<BatchObstacle> obstacle;  // of backfill-obstacle
  bool spares_written_steps = false;      // see Report::Entry
};

struct LintReport {
  std::deque<Finding> findings;              // in the order of the directory, then of the file; ignored ones included
  std::vector<std::string> assumptions;      // made without a connection; one sentence each
  std::size_t migrations = 0;                // that were linted
  std::vector<std::optional<Stage>> stages;  // of those, as in `plan`; nullopt if ambiguous
  std::map<std::size_t, StageDecision> decisions;  // of the readable ones, by index in the directory
  std::size_t statements = 0;
  std::size_t inferred_post_deploy = 0;  // migrations whose inferred stage is post_deploy
  std::shared_ptr<void> knowledge;       // slow to free; a process that is about to exit may leak the report
};

// Lints migrations[i] if selected[i]; the others only contribute to the schema. REQUIRES: equal sizes, and
// read_directory()'s order.
LintReport lint(const std::vector<Migration>& migrations, const std::vector<bool>& selected,
                const LintOptions& options);

// The finding for a file that read_directory() rejected; nullopt if the rule is off.
std::optional<Finding> refused_file(const Error& error, const LintOptions& options);

}  // namespace syzygy::migration
