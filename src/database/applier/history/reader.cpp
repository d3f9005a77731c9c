#include "applier/history/reader.h"

#include <algorithm>
#include <chrono>
#include <utility>

#include "history/captured_table.h"

namespace syzygy::applier {
namespace {

constexpr Duration kUnflushedAgeMax{60'000};  // PostgreSQL flushes its WAL within a second; allows for clock skew

}  // namespace

Result<history::Snapshot> HistoryReader::snapshot(const RoundId& round) {
  return session_.with_retries<history::Snapshot>("read the history", [&]() -> db::Sql<history::Snapshot> {
    // On this session, and outside the transaction, which an error would abort.
    if (auto here = session_.read_identity(); !here) {
      const auto kind = db_.connected() ? db::SqlError::Kind::kRefused : db::SqlError::Kind::kLost;
      return std::unexpected(db::SqlError{kind, here.error().message, "", 0});
    }
    history::Snapshot snap;
    const auto read = [&]() -> db::Sql<void> {
      snap = SYZYGY_TRY(read_snapshot(round));
      return {};
    };
    SYZYGY_TRY(db_.read_ahead(follow_ups_, read));
    // The caller may report success from this snapshot, and the server can still lose a recent commit.
    using Clock = std::chrono::system_clock;
    const Instant now{std::chrono::duration_cast<Duration>(Clock::now().time_since_epoch()).count()};
    const auto maybe_unflushed = [now](const history::AppliedRow& row) { return row.at + kUnflushedAgeMax > now; };
    const bool durable = !session_.identity().standby && std::ranges::any_of(snap.applied, maybe_unflushed);
    SYZYGY_TRY(db_.end_read(durable));
    return snap;
  });
}

Result<std::vector<history::HistoryEntry>> HistoryReader::history() {
  return session_.with_retries<std::vector<history::HistoryEntry>>("read the history",
                                                                   [&] { return ledger_.history(); });
}

Result<std::vector<history::AuditEntry>> HistoryReader::audit() {
  return session_.with_retries<std::vector<history::AuditEntry>>("read the audit log", [&] { return ledger_.audit(); });
}

Result<std::vector<history::AuditEntry>> HistoryReader::deployments() {
  return session_.with_retries<std::vector<history::AuditEntry>>("read the recorded deployments",
                                                                 [&] { return ledger_.deployments(); });
}

db::Sql<history::Snapshot> HistoryReader::reread(const RoundId& round) {
  SYZYGY_TRY(db_.begin_read());
  auto snap = read_history(round);
  db_.rollback();
  return snap;
}

db::Sql<history::Snapshot> HistoryReader::read_snapshot(const RoundId& round) {
  auto snap = SYZYGY_TRY(read_history(round));
  snap.first_deployment = SYZYGY_TRY(read_first_deployment(snap));
  snap.server_version = db_.server_version();
  return snap;
}

db::Sql<history::Snapshot> HistoryReader::read_history(const RoundId& round) {
  auto read = SYZYGY_TRY(ledger_.read_all(round, history::foreign_candidates(db_)));
  auto foreign = SYZYGY_TRY(history::read_foreign(db_, read.also, options_.schemas));
  history::Snapshot snap;
  snap.foreign = std::move(foreign);
  if (auto table = options_.captured_table) {
    // A new tenant's search path would find the lead's table.
    if (options_.is_tenant_schema && table->schema.empty()) {
      const auto schema = SYZYGY_TRY(db_.query(db_.default_schema().sql));
      table->schema = schema.front().front();
    }
    snap.captured = SYZYGY_TRY(history::read_captured_table(db_, *table));
  }
  tool_history_.cache("", snap);
  if (read.has_tables && read.applied.empty() && !snap.foreign.empty()) {
    SYZYGY_TRY(ignore_tables_of_others(snap.foreign));
  }
  if (!read.fence) return snap;

  const history::Ledger::Fence& fence = *read.fence;
  snap.prepared = true;
  snap.adopted = fence.adopted;
  // Of a copy, only the history describes this database. prepare() records that.
  if (!history::is_copied(fence.id, session_.identity())) {
    snap.id = fence.id;
    snap.target = fence.target;
    snap.claim = fence.claim;
    snap.last_outcome = std::move(read.last_outcome);
    snap.leads_tenants = read.leads_tenants;
    snap.tables_unrecorded = read.tables_unrecorded;
    if (!read.other_schema && !read.restored_schema.empty())
      read.other_schema = {.recorded = read.restored_schema, .current = read.restored_schema, .restored = true};
  }
  snap.applied = std::move(read.applied);
  snap.recent = std::move(read.recent);
  snap.begun = std::move(read.begun);
  snap.outcome = std::move(read.outcome);
  snap.other_schema = std::move(read.other_schema);
  if (std::ranges::any_of(snap.begun, history::is_of_keyed_backfill)) SYZYGY_TRY(add_backfills(snap));

  snap.recorded_ahead = history::recorded_ahead_in(read.listings);
  snap.records_ahead_by_default =
      std::ranges::count(read.listings, history::kRecordsAheadByDefault, &history::AuditEntry::what) > 0;

  const auto kept = history::kept_table(fence.kept_table);
  for (history::ForeignHistory& history : snap.foreign) {
    history.kept = kept && history.table == kept->table && history.tool == kept->tool;
  }
  tool_history_.cache(fence.kept_table, snap);
  return snap;
}

db::Sql<std::optional<migration::FirstDeployment>> HistoryReader::read_first_deployment(const history::Snapshot& seen) {
  const bool succeeded = seen.last_outcome && seen.last_outcome->outcome == history::Outcome::kSucceeded;
  if (seen.adopted || succeeded) return std::nullopt;
  migration::FirstDeployment first;
  if (!seen.applied.empty() || !seen.recent.empty() || !seen.begun.empty()) {
    auto in_progress = SYZYGY_TRY(ledger_.first_deployment_in_progress());
    if (!in_progress) return std::nullopt;
    first.in_progress = true;
  } else {
    first.existing_objects = SYZYGY_TRY(db_.existing_objects());
  }
  if (options_.is_tenant_schema) {
    first.existing_objects.emplace_back();  // stands for the other schemas, whose shared tables are in use
  } else {
    first.other_histories = SYZYGY_TRY(ledger_.histories_of_others());
  }
  return first;
}

db::Sql<void> HistoryReader::ignore_tables_of_others(std::vector<history::ForeignHistory>& foreign) {
  const auto others = SYZYGY_TRY(ledger_.tables_of_others());
  for (history::ForeignHistory& history : foreign) {
    if (std::ranges::count(others, history::to_text(history::KeptTable{history.tool, history.table})) > 0)
      history.refuses = false;
  }
  return {};
}

db::Sql<void> HistoryReader::add_backfills(history::Snapshot& snap) {
  auto records = SYZYGY_TRY(backfills_.all());
  for (history::BackfillRecord& record : records) {
    if (record.complete || record.key.empty()) continue;
    if (record.background) snap.recent.insert(snap.recent.begin(), record.step);
    snap.backfills.push_back(std::move(record));
  }
  if (snap.recent.size() > history::kRecentMax) snap.recent.resize(history::kRecentMax);
  return {};
}

}  // namespace syzygy::applier
