// records.h - the rows of Syzygy's own tables and of other tools' history tables. Plain values.
#pragma once

#include <cstddef>
#include <cstdint>
#include <optional>
#include <string>
#include <utility>
#include <vector>

#include "base/ids.h"
#include "base/plan.h"
#include "base/time.h"
#include "db/types.h"
#include "migration/plan/plan.h"
#include "migration/source/source.h"

namespace syzygy::migration {

// A migration of the directory, for other tools' tables and for adopting them. Its version is the number in its id.
struct KnownStep {
  StepId id;
  std::string content;  // of the up direction
  // What the other tool's own row of it would say; empty where the directory is not that tool's.
  std::string name = {};      // "add_email"
  std::string script = {};    // "V4__add_email.sql"
  std::string checksum = {};  // Flyway's, Atlas'
  std::size_t statements = 0;
  bool repeatable = false;
};
std::vector<KnownStep> known_steps(const std::vector<Migration>& directory);

// Who applies, and under which grant.
struct RunInfo {
  RoundId round;
  Token token;
  IncarnationId incarnation;
  std::string who;                   // "eu-west (host ci-7, user deploy)": goes into the history
  bool first_deployment = false;     // of a plan of both stages: its first step leaves the mark that Beginning tells
  std::vector<KnownStep> directory;  // all of it, in order: needed while another tool's table is kept

  [[nodiscard]] Grant grant() const { return {round, token, incarnation}; }
};

// A row of the history that stands: applied, and not reverted since. An adopted one has no stage (plan.h).
struct AppliedRow {
  AppliedStep step;
  std::string who;
  Instant at;
  Duration took{0};
  RoundId round;
  Token token;
};

// A step outside a transaction that was begun: its mark. It leaves here when it is in the history.
struct BegunStep {
  StepId id;
  Direction direction = Direction::kUp;
  RoundId round;
  Token token;
  Instant at;
  std::string ended;         // the database's words, where it is known to have failed, or the operator's who looked
  std::string reached = {};  // how far it had come for certain, for who begins it anew; empty: nowhere

  friend bool operator==(const BegunStep&, const BegunStep&) = default;
};

enum class Outcome : std::uint8_t { kSucceeded, kFailed };

struct OutcomeRow {
  RoundId round;
  Token token;
  Outcome outcome = Outcome::kSucceeded;

  friend bool operator==(const OutcomeRow&, const OutcomeRow&) = default;
};

// Who claimed the target last, and whether that run can still do something.
struct ClaimRow {
  Token token;  // 0: nobody ever
  IncarnationId incarnation;
  RoundId round;
  bool fenced = true;
  bool ended = true;  // an unfenced run whose end is confirmed; a fenced one needs no end

  friend bool operator==(const ClaimRow&, const ClaimRow&) = default;
};

// Another tool's history table in this database.
struct ForeignHistory {
  std::string tool;                        // "golang-migrate", "goose", "dbmate", "Flyway", ...
  std::string table;                       // as it is to be named in SQL
  std::vector<std::string> versions = {};  // applied, ascending; golang-migrate has one, the highest
  bool cumulative = false;                 // one version stands for itself and everything below
  bool dirty = false;                      // the other tool left a migration half-way
  bool kept = false;                       // adopted: we write it together with ours where it can say what happened
  bool readable = true;                    // false: only its presence is known (adopt --at is the way)
  bool refuses = true;                     // `migrate` refuses beside it while ours is empty (refuses_unadopted)
  std::string baseline = {};               // everything up to this version counts as applied; empty: none
  std::vector<std::pair<std::string, std::string>> repeatables = {};  // Flyway's R__: script and checksum
  std::string half_way = {};  // the dirty one, where the table says it beside `versions`
  std::vector<std::string> scripts =
      {};  // of `versions`, at the same positions, where several files may have one number
};

// The history describes another schema than the one in which this session would create objects.
struct OtherSchema {
  std::string recorded;
  std::string current;    // "" if no schema on the search path exists
  bool excluded = false;  // the connection chose a search path that does not contain `recorded`
};

inline constexpr std::size_t kRecentMax = 256;

// All of it read in one snapshot of the database.
struct Snapshot {
  bool prepared = false;  // false: no fence here yet, and everything below but `foreign` is empty
  std::string id;
  std::string target;  // the name in the fence row; empty: none yet
  ClaimRow claim;
  std::vector<AppliedRow> applied;  // in the order in which they were applied
  // The last thing that happened to each step, up or down: newest first, at most kRecentMax (what a join brings).
  // Without those that have no stage (adopted ones).
  std::vector<Step> recent;
  std::vector<BegunStep> begun;
  std::optional<OutcomeRow> last_outcome;
  std::optional<OutcomeRow> outcome;   // of the round that was asked for
  bool adopted = false;                // adopt() was called: other tools' tables are settled
  std::optional<Beginning> beginning;  // nullopt: this application has used the database
  std::vector<ForeignHistory> foreign;
  std::optional<OtherSchema> other_schema = std::nullopt;
};

// The history shows the result of the step: an up is applied, a down is not.
bool is_done(const Snapshot& snapshot, const Step& step);

std::vector<AppliedStep> applied_steps(const Snapshot& snapshot);  // as make_plan() wants them

// One line of the log that `syzygy history` shows: ups and downs, in order.
struct HistoryEntry {
  StepId id;
  Direction direction = Direction::kUp;
  std::optional<Stage> stage;
  std::string content;
  std::string who;
  Instant at;
  Duration took{0};
  RoundId round;
  Token token;
  bool reverted = false;  // an up that a later down took back
  bool adopted = false;
};

// What was done by hand: break-glass, accept, adopt.
struct AuditEntry {
  std::string what;
  StepId step;
  std::string detail;
  std::string who;
  std::string reason;
  Instant at;
  Token token;
};

}  // namespace syzygy::migration
