// rule.h - a lint rule as data: its trigger, rationale, claims about the database, safe form and examples.
//
// Each rule has its own file, and registry.cpp lists them. `syzygy explain` and docs/rules.md are generated from these
// fields. Tests verify each claim on a real PostgreSQL server, and fail if a rule about locks, scans or rewrites has no
// claim or a wrong one. Checks are pure.
#pragma once

#include <cstdint>
#include <functional>
#include <optional>
#include <span>
#include <string>
#include <string_view>
#include <unordered_map>
#include <unordered_set>
#include <utility>
#include <vector>

#include "base/plan.h"
#include "migration/effects/effects.h"
#include "migration/rules/consequence.h"
#include "migration/rules/diagnostics/diagnostic.h"
#include "migration/schema/schema.h"
#include "migration/source/orm.h"
#include "migration/source/source.h"
#include "migration/sql/analysis.h"
#include "migration/sql/text/statements.h"

namespace syzygy::migration {

enum class Severity : std::uint8_t { kOff, kNote, kWarning, kError };

enum class HazardGroup : std::uint8_t {
  kBreaksOldCode,
  kBreaksNewCode,
  kBlocks,
  kRewrites,
  kCannotWork,
  kLosesData,
  kQuality,  // off by default
};

// What a firing example does to two of the tables of kExampleTables.
struct Claim {
  LockMode lock = LockMode::kNone;   // the strongest lock on `table`
  LockMode other = LockMode::kNone;  // and on `other_table`
  bool scans = false;                // reads all of `table` while it holds the lock
  bool rewrites = false;             // rewrites `table` or one of its indexes
  std::string_view table = "orders";
  std::string_view other_table = "customers";

  friend bool operator==(const Claim&, const Claim&) = default;
};

// When Example::breaks fails.
enum class Breaks : std::uint8_t {
  kAfterwards,
  kBetweenTransactions,  // only after the example's first COMMIT
  kIfPrepared,           // only if it was prepared before the example
};

// A migration on the tables of kExampleTables. Markers in it count (-- syzygy:stage, -- syzygy:no-transaction).
struct Example {
  std::string_view sql;
  std::string_view before = {};  // a migration of an earlier release
  std::string_view then = {};    // a post-deploy migration of the same release
  std::string_view breaks = {};  // an application statement that works before and fails after
  Breaks breaks_when = Breaks::kAfterwards;
  std::optional<Claim> claim = {};   // where it differs from the rule's
  std::string_view refused_as = {};  // the SQLSTATE with which the server rejects it
  std::string_view seen = {};        // a query that is true, or a statement that works, only afterwards
};

// Which tables a rule is about.
enum class Tables : std::uint8_t {
  kAny,
  kInUse,   // not those that the same plan creates
  kFilled,  // also not those that the catalog reports as small
};

// In which stage the change is a problem.
enum class When : std::uint8_t {
  kAlways,
  kBeforeDeployment,  // old code still runs: pre_deploy, ambiguous, or applied in one phase
  kAfterDeployment,   // new code runs already
};

// The actions of a migration so far, by object and part.
class Done {
 public:
  void note(const Analysis& analysis);
  // The first action of that kind on that part of the object; nullptr if none. Without a part, only drops and row
  // copies are recorded.
  template <class Kind>
  [[nodiscard]] const Action* find(const ObjectName& object, std::string_view part) const {
    for (const Action* action : actions_on(object, part)) {
      if (action->is<Kind>()) return action;
    }
    return nullptr;
  }
  // Whether the current transaction has added the constraint.
  [[nodiscard]] bool holds_constraint(const ObjectName& table, std::string_view name) const;
  void end_transaction() { held_.clear(); }

 private:
  static std::string key(const ObjectName& object, std::string_view part);
  [[nodiscard]] std::span<const Action* const> actions_on(const ObjectName& object, std::string_view part) const;

  std::unordered_map<std::string, std::vector<const Action*>> first_;  // of each kind
  std::unordered_set<std::string> held_;
};

// The names that a migration assigns with CREATE or RENAME, and the privileges that it grants. Refers to the analyses.
class Given {
 public:
  Given(std::span<const Analysis> migration, bool as_written);

  struct Giver {
    std::size_t statement = 0;
    const Action* action = nullptr;
  };
  // The next statement that assigns the name to an object of that kind. A table can also replace a view.
  [[nodiscard]] std::optional<Giver> next(std::size_t statement, const ObjectName& object) const;
  [[nodiscard]] bool in_one_transaction(std::size_t a, std::size_t b) const {
    return transactions_[a] == transactions_[b];
  }
  // As the migration leaves them, if there were none before.
  [[nodiscard]] const Privileges& privileges() const { return privileges_; }

 private:
  std::unordered_map<std::string, std::vector<Giver>> givers_;  // by kind and name, in order
  std::vector<std::size_t> transactions_;                       // by statement
  Privileges privileges_;
};

class LaterDrops;

// Everything that a check may inspect. It refers to data that the linter owns.
struct Subject {
  Dialect dialect = Dialect::kPostgres;
  int server = 15;  // PostgreSQL's major version, assumed where there is no connection
  const Script& script;
  std::span<const Statement> statements;
  std::span<const Analysis> analyses;
  std::size_t index;  // of the statement
  bool in_transaction = true;
  bool as_written = false;  // the file has its own transactions, or is marked no-transaction
  bool utc = false;         // an earlier statement of the file has set TimeZone to UTC
  const Schema& schema;     // before this statement
  const Done& done;         // including this statement
  const Given& given;
  const KnownTriggers& triggers;    // as this migration leaves them
  std::size_t release_since = 0;    // the first migration of this release, as Schema numbers them
  Effects effects = {};             // of the action, as far as they are known
  LockMode held = LockMode::kNone;  // the strongest lock that the transaction holds already, on a table in use
  std::size_t held_since = 0;       // the statement that took it
  ObjectName held_on;               // and the table
  bool lock_timeout = false;        // an earlier statement of the file has set it
  bool has_down = false;            // the migration has a down migration
  bool others_have_down = false;    // other migrations of the directory have one
  bool in_body = false;             // the action is in a DO block or a called function
  bool assume_required = false;     // see LintOptions
  std::vector<const Action*> enum_values = {};  // that earlier statements of the transaction have added
  bool row_security_off = false;  // set by an earlier statement of the file: hidden rows are then an error
  Orm orm = Orm::kUnknown;
  bool staged_by_split = false;               // see is_staged_by_split()
  bool rejects_null = false;                  // see LintOptions
  std::span<const Migration> preceding = {};  // in the directory, whether or not they are linted

  [[nodiscard]] const Statement& statement() const { return statements[index]; }
  [[nodiscard]] bool is_new(const ObjectName& object) const { return schema.is_new(object); }
  // Whether a KnownColumn::since or the like is a migration of this release, of which old code knows nothing.
  [[nodiscard]] bool is_of_release(std::size_t since) const { return since != 0 && since >= release_since; }
  // Whether an action of the migration matches. In a long file, only the statements near this one are searched.
  [[nodiscard]] bool any_nearby(const std::function<bool(const Action&, const Statement&)>& matches) const;
};

// A second statement whose line a finding's message names.
struct Citation {
  Place place;
  std::function<std::string(const std::string& line)> message;  // the message with other words for "line 2"
};

// What stands in the way of a backfill's batches. The Django package needs no key for its own.
struct BatchObstacle {
  enum class Cause : std::uint8_t {
    kTable,       // the statement's target cannot have batches at all
    kKey,         // no key orders the rows, and stays unchanged
    kDependency,  // a batch may change what a later one does
  };

  Cause cause = Cause::kDependency;
  std::string reason;  // and what to do
};

// A check's findings, in order.
class Report {
 public:
  struct Entry {
    std::string message;
    std::string safe = {};  // the safe form with this statement's names; empty: the rule's
    When when = When::kAlways;
    bool assumed = false;  // it rests on a guess, so it must not stop a release
    // Withdraws the finding if it returns false for the schema after the migration, or after the whole plan.
    std::function<bool(const Schema&)> holds_after = {};
    // The rest of the message, from what the release goes on to drop. An empty result withdraws the finding.
    std::function<std::string(const LaterDrops&)> completion = {};
    bool needs_stage = false;  // not in a migration whose stage is unknown, which `split` will rearrange
    ObjectName about = {};     // for a summary of several findings
    // Replaces `safe` with a form that keeps the migration's stage, which is nullopt if it is unknown.
    std::function<std::string(std::optional<Stage>)> safe_in_stage = {};
    bool fails_on_any_row = false;   // an ignore comment would only move the failure to production
    bool deferred_by_split = false;  // so in a migration whose stage is unknown, it runs after the deployment
    std::optional<Citation> citation = {};
    std::optional<BatchObstacle> obstacle = {};
    std::string objects = {};           // that its question names, if there are several
    bool spares_written_steps = false;  // stored steps of 0.7.0 have no answer to this, and `check` accepts them
  };
  void add(Entry entry) { entries_.push_back(std::move(entry)); }
  // `message` says what this statement does: "drops column email of table users, which old code still reads". It is
  // part of the finding's fingerprint; see fingerprint.h before rewording it.
  void add(std::string message, std::string safe = {}, When when = When::kAlways) {
    entries_.push_back({std::move(message), std::move(safe), when});
  }
  [[nodiscard]] std::vector<Entry> take() { return std::exchange(entries_, {}); }
  [[nodiscard]] bool empty() const { return entries_.empty(); }

 private:
  std::vector<Entry> entries_;
};

struct Rule {
  std::string_view id;                         // "drop-column"
  std::vector<std::string_view> aliases = {};  // what django-migration-linter and squawk call it
  std::string_view title;
  HazardGroup group;
  Severity severity;
  Consequence consequence;
  Ruling ruling = {};
  bool about_meaning = false;  // of a migration with steps, it reads the author's text; other rules read what runs
  std::vector<const Rule*> also_ignored_as = {};  // an ignore comment for one of these accepts the same harm
  Tables tables = Tables::kInUse;
  When when = When::kAlways;
  bool sqlite = false;         // holds for SQLite, too
  bool despite_stage = false;  // a rule about old code that also applies where inference finds the change compatible
  std::string_view triggers;
  std::string_view why;
  std::string_view safe;
  std::optional<Claim> claim = {};
  std::vector<Example> fires = {};
  std::vector<Example> silent = {};  // near misses

  // Called for each action of a migration and, if `parts` is set, for the columns and constraints of new tables.
  void (*check)(const Action& action, const Subject& subject, Report& report) = nullptr;
  bool parts = false;
};

// Every rule, in the order of the documentation: by group, then by id.
std::span<const Rule* const> all_rules();

// Finds a rule by id or alias, ignoring case and treating _ as -. Nullptr if there is none.
const Rule* find_rule(std::string_view name);

// The schema that the examples use: `orders`, which has rows and is in use, and related objects.
extern const std::string_view kExampleTables;

std::string_view to_string(Severity severity);  // "off", "note", "warning", "error"
std::string_view to_string(HazardGroup group);  // "breaks old code"

std::optional<Severity> severity_of(std::string_view word);

// "ACCESS EXCLUSIVE on orders; reads all of orders"
std::string describe(const Claim& claim);

}  // namespace syzygy::migration
