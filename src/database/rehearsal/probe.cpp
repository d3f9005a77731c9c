#include "rehearsal/probe.h"

#include <cstdlib>

#include "applier/repeat.h"
#include "db/pacing.h"
#include "db/postgres/reading.h"
#include "db/shared_sql.h"

namespace syzygy::rehearsal {
namespace {

constexpr Duration kLockSampleEvery{10};
constexpr Duration kToolSessionsExitMax{5'000};  // after that, the tool's counts are incomplete

// A session adds its counts to the shared ones before it leaves this view.
constexpr const char* kNewerSessionsQuery =
    "select pg_catalog.count(*) from pg_catalog.pg_stat_activity where datname = pg_catalog.current_database() "
    "and backend_type = 'client backend' and backend_start > $1::timestamptz and pid <> pg_catalog.pg_backend_pid()";

// The applier reads its own locks before each commit that it sends. A tool, a procedure and VACUUM commit by
// themselves.
bool needs_lock_samples(const migration::PlannedStep& step) {
  if (!step.tool_id.empty()) return true;
  if (step.step.atomic || step.statements.empty()) return false;
  if (!std::holds_alternative<std::monostate>(migration::work_of(step).statement)) return false;
  for (std::size_t i = 0; i < step.analyses.size(); ++i) {
    const bool refuses_transaction = step.analyses[i].in_transaction == migration::InTransaction::kRefused;
    if (refuses_transaction || applier::commits_itself(step, i) == applier::Commits::kLikely) return true;
  }
  return false;
}

}  // namespace

bool Probe::reaches_other_systems() {
  return value_of({db::shared_sql("reaches other systems")}) == "t" ||
         value_of({db::shared_sql("has subscriptions")}) == "t";
}

void Probe::begin(const migration::PlannedStep& step) {
  sampler_ = {};
  sampled_ = {};
  before_ = read_states();
  tool_started_ =
      step.tool_id.empty() ? std::nullopt : value_of({"select pg_catalog.to_json(pg_catalog.now()) #>> '{}'"});
  if (needs_lock_samples(step)) sampler_ = std::jthread([this](const std::stop_token& stop) { sample_locks(stop); });
}

void Probe::finish(db::Counted& counted, applier::StepReport& step) {
  if (sampler_.joinable()) step.caveats.insert(applier::Caveat::kSampledLocks);
  sampler_ = {};
  for (const auto& [id, lock] : sampled_.locks()) counted.locks[id].add(lock);
  const bool tool_has_left = tool_started_ && await_tool_sessions();
  const std::optional<TableStates> after = read_states();
  if (!before_ || !after) {
    counted.incomplete = true;
    return;
  }
  if (tool_started_) {
    counted.tables = rows_written_between(*before_, *after);
    counted.incomplete = !tool_has_left || !after->tracked;
    counted.transactions = {before_->next_transaction, after->next_transaction};
    step.caveats.insert(applier::Caveat::kOtherSessions);
  }
  const auto has_at_most = [this](const TableState& table, std::uint64_t rows) {
    return value_of({"select exists (select from only " + table.name + " offset " + std::to_string(rows) + ")"}) == "f";
  };
  add_fates_and_locks(*before_, *after, counted.locks, has_at_most, step);
  step.caveats.erase(applier::Caveat::kTruncated);  // those tables are named as emptied
  if (before_->wal_position && after->wal_position)
    step.wal_bytes = *after->wal_position - std::min(*after->wal_position, *before_->wal_position);
}

std::optional<std::string> Probe::value_of(const db::Query& query) {
  if (!db_->connect()) return std::nullopt;
  // One message is one transaction, to which the settings are local.
  auto results = db_->query_all(
      {{"set local lock_timeout = '5s'"}, {"set local row_security = off"}, {"set local jit = off"}, query});
  if (!results || results->back().empty()) return std::nullopt;
  return std::move(results->back().front().front());
}

std::optional<TableStates> Probe::read_states() {
  auto states = read_table_states(value_of({db::expanded_sql("table states")}).value_or(""));
  const auto position = value_of({db::shared_sql("wal position")});
  if (states && position) states->wal_position = std::strtoull(position->c_str(), nullptr, 10);
  return states;
}

void Probe::sample_locks(const std::stop_token& stop) {
  const db::Query query{db::expanded_sql("blocking locks"), {"false"}};
  do {
    if (const auto locks = value_of(query)) sampled_.add(db::reading::parse(*locks).root());
  } while (db::pause(kLockSampleEvery, stop));
}

bool Probe::await_tool_sessions() {
  const db::Deadline deadline(kToolSessionsExitMax);
  while (value_of({kNewerSessionsQuery, {*tool_started_}}) != "0") {
    if (deadline.over()) return false;
    static_cast<void>(db::pause(kLockSampleEvery, {}));
  }
  return true;
}

}  // namespace syzygy::rehearsal
