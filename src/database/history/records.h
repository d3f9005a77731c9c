// records.h - the rows of Syzygy's own tables and of other tools' history tables. Plain values.
#pragma once

#include <cstddef>
#include <cstdint>
#include <optional>
#include <set>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "base/ids.h"
#include "base/plan.h"
#include "base/time.h"
#include "db/types.h"
#include "history/backfill_record.h"
#include "migration/plan/plan.h"
#include "migration/source/source.h"
#include "migration/source/steps_file.h"

namespace syzygy::history {

// A migration of the directory, for other tools' tables and for adopting them. Its version is the number in its id.
// Those tools know no steps, so one that has a steps file is listed as its author wrote it.
struct KnownStep {
  StepId id;
  std::string content;  // of the up direction
  // The values for the other tool's row; empty if the directory is not in its format.
  std::string name = {};      // "add_email"
  std::string script = {};    // "V4__add_email.sql"
  std::string checksum = {};  // Flyway's, Atlas'
  std::size_t statements = 0;
  bool repeatable = false;
  bool text_order = false;                         // as in Migration
  std::optional<std::string> text = std::nullopt;  // of the up direction, if its tool records it
  migration::Captured captured = {};
  bool backfill = false;
  std::vector<StepId> split_into = {};      // of a captured migration: the further files that `split` made of it
  bool amended = false;                     // it replaces an earlier text (migration/source/amendment.h)
  std::vector<migration::Undo> undos = {};  // of its steps
};
std::vector<KnownStep> known_steps(const std::vector<migration::Migration>& directory);

// The applier and its election.
struct RunInfo {
  RoundId round;
  Token token;
  IncarnationId incarnation;
  std::string who;                           // "eu-west (host ci-7, user deploy)": goes into the history
  bool first_deployment = false;             // applies both stages; its first step records that for FirstDeployment
  bool empty_database = false;               // at the claim, so no release can be using the tables that this run locks
  std::vector<KnownStep> directory;          // all of it, in order: needed while another tool's table is kept
  std::set<std::string> new_relations = {};  // see applier/new_relations.h

  [[nodiscard]] db::Grant grant() const { return {round, token, incarnation}; }
};

// A step that is applied and has not been reverted. An adopted one has no stage (plan.h).
struct AppliedRow {
  migration::AppliedStep step;
  std::string who;
  Instant at;
  Duration took{0};
  RoundId round;
  Token token;
};

// The mark of a non-transactional step that was started. It is removed when the step enters the history.
struct BegunStep {
  StepId id;
  Direction direction = Direction::kUp;
  RoundId round;
  Token token;
  Instant at;
  std::string ended;         // the database's error or the operator's note; empty if the outcome is unknown
  std::string reached = {};  // the last committed position, from which to resume; empty: none

  friend bool operator==(const BegunStep&, const BegunStep&) = default;
};

enum class Outcome : std::uint8_t { kSucceeded, kFailed };

struct OutcomeRow {
  RoundId round;
  Token token;
  Outcome outcome = Outcome::kSucceeded;

  friend bool operator==(const OutcomeRow&, const OutcomeRow&) = default;
};

// A claim on the target, and whether its run can still change anything.
struct ClaimRow {
  Token token;  // 0: never claimed
  IncarnationId incarnation;
  RoundId round;
  bool fenced = true;
  bool ended = true;  // false only for an unfenced run whose end is unconfirmed

  friend bool operator==(const ClaimRow&, const ClaimRow&) = default;
};

// What identifies a migration to a tool that does not use its version: its name, or its time. `loose` finds it after
// that has changed, and counts only if a single migration has it.
struct RowKey {
  std::string exact;
  std::string loose;
};

// The rounds of `migrate --local` begin with this. It is stored, so never change it.
inline constexpr std::string_view kLocalRoundPrefix = "local-";

// An application whose migrations a daemon coordinates.
struct Coordinated {
  std::string application;
  std::string target;  // empty if the client that claimed it recorded no name
};

// Another tool's history table in this database.
struct ForeignHistory {
  std::string tool;                        // "golang-migrate", "goose", "dbmate", "Flyway", ...
  std::string table;                       // as it is to be named in SQL
  std::vector<std::string> versions = {};  // applied, ascending; golang-migrate has one, the highest
  bool cumulative = false;                 // a version implies all lower ones
  bool dirty = false;                      // the other tool left a migration partly applied
  bool kept = false;                       // adopted, and kept in sync as far as its format allows
  bool readable = true;                    // false: it can only be detected, so adopt needs --at
  bool refuses = true;                     // it blocks `migrate` until adopted (refuses_unadopted)
  std::string baseline = {};               // everything up to this version counts as applied; empty: none
  std::vector<std::pair<std::string, std::string>> repeatables = {};  // Flyway's R__: script and checksum
  std::string dirty_version = {};  // the partly applied version, if it is not in `versions`
  std::vector<RowKey> rows = {};   // the applied migrations, if the tool has such keys; they override `versions`
  std::vector<std::string> programs = {};  // those of `versions` that are code, which may be kept outside the directory
  std::set<std::pair<std::string, std::string>> replaced_repeatables = {};  // the earlier texts of `repeatables`
};

// The history does not describe the schema in which this session would create objects.
struct OtherSchema {
  std::string recorded;
  std::string current;    // "" if no schema on the search path exists
  bool excluded = false;  // the connection chose a search path that does not contain `recorded`
  // Set if `recorded` had tables after the last step, and neither schema has any now: the quoted schema of the history.
  std::string surviving_history = {};
  bool restored = false;  // it is the recorded schema, but all of its tables were replaced, and the history was not
};

inline constexpr std::size_t kRecentMax = 256;

// The table that the records of a captured directory name.
struct CapturedTable {
  migration::ToolTable table;
  bool exists = false;
  std::vector<std::string> ids = {};
};

// Everything here is read in one database snapshot.
struct Snapshot {
  bool prepared = false;  // false: no fence here yet, and everything below but `foreign` is empty
  std::string id;
  std::string target;  // the name in the fence row; empty: none yet
  ClaimRow claim;
  std::vector<AppliedRow> applied;  // in the order in which they were applied
  // The latest up or down of each step, for a join: newest first, at most kRecentMax. Adopted steps have no stage and
  // are omitted.
  std::vector<Step> recent;
  std::vector<BegunStep> begun;
  std::optional<OutcomeRow> last_outcome;
  std::optional<OutcomeRow> outcome;  // of the round that was asked for
  bool adopted = false;               // adopt() was called, so other tools' tables no longer block a run
  std::optional<migration::FirstDeployment> first_deployment;  // nullopt: this application has used the database
  int server_version = 0;                                      // as in db::Driver
  std::vector<ForeignHistory> foreign;
  std::optional<OtherSchema> other_schema = std::nullopt;
  std::vector<BackfillRecord> backfills = {};  // the incomplete ones of -- syzygy:backfill; none is in `applied`
  std::optional<CapturedTable> captured = std::nullopt;
  // The steps that Syzygy has listed in another tool's table before applying them (record_ahead.h). They may have been
  // applied since.
  std::vector<StepId> recorded_ahead = {};
  bool records_ahead_by_default = false;  // see kRecordsAheadByDefault
  bool tables_unrecorded = false;         // a restore of the schema might go unnoticed until Target::record_tables()
  bool leads_tenants = false;             // see kLeadEntry

  // It has no history, and no table, type or function of any application.
  [[nodiscard]] bool is_of_empty_database() const {
    return first_deployment && !first_deployment->in_progress && first_deployment->existing_objects.empty();
  }
};

// The target shows the result of the step: an up is applied or queued as a background backfill, a down is neither.
bool is_done(const Snapshot& snapshot, const Step& step);

// How many rows of Snapshot::applied a dump contains whose last migration or step is `at`; "0042+step1" is the first
// step alone, and "zero" is nothing. nullopt: that is not applied.
std::optional<std::size_t> rows_up_to(const Snapshot& snapshot, const StepId& at);

// As make_plan() wants them. The first includes the queued backfills.
std::vector<migration::AppliedStep> applied_steps(const Snapshot& snapshot);
std::vector<migration::IncompleteBackfill> incomplete_backfills(const Snapshot& snapshot);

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
  bool reverted = false;  // an up that a later down reverted
  bool adopted = false;
};

// The AuditEntry::what that tells the mark of an amended migration from one of its earlier text. The entry has the
// mark's token, and the checksum as its detail. It is stored, so never change it.
inline constexpr std::string_view kBeganAmended = "begin-amended";

// The AuditEntry::what of deployment_record.h. It is stored, so never change it.
inline constexpr std::string_view kDeploymentEntry = "deployment";
// Older ones are not read, so `migrate` may ask about a rollback to their release.
inline constexpr std::size_t kDeploymentsReadMax = 512;

// The AuditEntry::what that marks the lead of tenants, until it is rebound. It is stored, so never change it.
inline constexpr std::string_view kLeadEntry = "lead";

// A manual action, such as break-glass, accept or adopt.
struct AuditEntry {
  std::string what;
  StepId step;
  std::string detail;
  std::string who;
  std::string reason;
  Instant at;
  Token token;
};

}  // namespace syzygy::history
