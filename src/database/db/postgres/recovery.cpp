#include "db/postgres/recovery.h"

#include <cstdlib>

#include "db/postgres/locks.h"
#include "db/quote.h"

namespace syzygy::db {
namespace {

// An index that a statement builds concurrently, and its table as SQL spells it; "": it does not say.
struct ConcurrentIndex {
  std::string name;
  std::string table;
};

std::vector<ConcurrentIndex> concurrent_indexes(const migration::Analysis& analysis) {
  std::vector<ConcurrentIndex> indexes;
  for (const migration::Action& action : analysis.actions) {
    const bool builds = action.is<migration::op::CreateIndex>();
    if (!builds || !action.concurrently || action.object.name.empty()) continue;
    indexes.push_back({action.object.name, action.on.name.empty() ? "" : quoted_name(action.on)});
  }
  return indexes;
}

// $1: its name, $2: its table. An index lies in its table's schema.
constexpr std::string_view kInvalidIndexes =
    "select i.indexrelid, i.indrelid from pg_catalog.pg_index i join pg_catalog.pg_class c on c.oid = i.indexrelid "
    "where c.relname = $1 and not i.indisvalid and (($2 = '' and pg_catalog.pg_table_is_visible(i.indrelid)) "
    "or i.indrelid = pg_catalog.to_regclass(nullif($2, '')))";

}  // namespace

std::optional<std::uint64_t> PostgresRecovery::transactions_begun() {
  if (db_.pooled()) return std::nullopt;
  auto rows = db_.query(
      "select pg_catalog.split_part(virtualtransaction, '/', 2) from pg_catalog.pg_locks "
      "where locktype = 'virtualxid' and pid = pg_catalog.pg_backend_pid()");
  if (!rows || rows->empty()) return std::nullopt;
  return std::strtoull(rows->front()[0].c_str(), nullptr, 10);
}

// After the crash of one backend, the postmaster recovers without restarting, and a pooler keeps its clients connected.
// Unflushed commits are lost all the same. The recovery shows in the statistics, which it resets.
Sql<Query> PostgresRecovery::same_server() {
  const std::string started = db_.millis(
      db_.pooled() ? "greatest(pg_catalog.pg_postmaster_start_time(), (pg_catalog.pg_stat_get_archiver()).stats_reset)"
                   : "pg_catalog.pg_postmaster_start_time()");
  auto rows = SYZYGY_TRY(db_.query("select " + started));
  return Query{started + " = $1", {rows.front()[0]}};
}

Sql<std::vector<std::string>> PostgresRecovery::drop_invalid_indexes(const migration::Analysis& analysis) {
  std::vector<std::string> dropped;
  const auto drop = [&](const Sql<Rows>& found) -> Sql<void> {
    if (!found) return std::unexpected(found.error());
    for (const Row& row : *found) {
      SYZYGY_TRY(db_.script("drop index concurrently if exists " + row[0]));
      dropped.push_back(row[0]);
    }
    return {};
  };
  for (const ConcurrentIndex& index : concurrent_indexes(analysis)) {
    SYZYGY_TRY(
        drop(db_.query("select i.indexrelid::pg_catalog.regclass::text from (" + std::string(kInvalidIndexes) + ") i",
                       {index.name, index.table})));
  }
  for (const migration::Action& action : analysis.actions) {
    if (!action.is<migration::op::Reindex>() || !action.concurrently || action.object.name.empty()) continue;
    // The replacement indexes, or the replaced ones. Another session that is reindexing this table would hold a lock on
    // it throughout.
    SYZYGY_TRY(drop(db_.query(
        "select i.indexrelid::pg_catalog.regclass::text from pg_catalog.pg_index i "
        "join pg_catalog.pg_class c on c.oid = i.indexrelid where not i.indisvalid and c.relname ~ "
        "'_cc(new|old)[0-9]*$' "
        "and i.indrelid = (select coalesce(x.indrelid, t.oid) from (select pg_catalog.to_regclass($1)::pg_catalog.oid "
        "as oid) t left join pg_catalog.pg_index x on x.indexrelid = t.oid) and not exists (select 1 from "
        "pg_catalog.pg_locks l where l.relation = i.indrelid and l.mode = 'ShareUpdateExclusiveLock' and l.granted "
        "and l.pid <> pg_catalog.pg_backend_pid() and l.database = "
        "(select oid from pg_catalog.pg_database where datname = pg_catalog.current_database()))",
        {quoted_name(action.object)})));
  }
  return dropped;
}

Sql<std::optional<std::string>> PostgresRecovery::rest_of(const migration::Analysis& analysis) {
  for (const migration::Action& action : analysis.actions) {
    const auto* const detach = action.as<migration::op::DetachPartition>();
    if (detach == nullptr || !action.concurrently || detach->finalize) continue;  // servers before 14 do not know it
    auto rows =
        SYZYGY_TRY(db_.query("select 1 from pg_catalog.pg_inherits where inhrelid = pg_catalog.to_regclass($1) "
                             "and inhparent = pg_catalog.to_regclass($2) and inhdetachpending",
                             {quoted_name(action.other), quoted_name(action.object)}));
    if (rows.empty()) continue;
    return "ALTER TABLE " + quoted_name(action.object) + " DETACH PARTITION " + quoted_name(action.other) + " FINALIZE";
  }
  return std::nullopt;
}

Sql<bool> PostgresRecovery::is_index_done(const migration::Analysis& analysis) {
  const migration::Action& action = analysis.actions.front();
  const auto rows = SYZYGY_TRY(
      action.is<migration::op::CreateIndex>()
          ? db_.query("select 1 from pg_catalog.pg_index i join pg_catalog.pg_class c on c.oid = i.indexrelid "
                      "where c.relname = $1 and i.indrelid = pg_catalog.to_regclass($2) and i.indisvalid",
                      {action.object.name, quoted_name(action.on)})
          : db_.query("select 1 where pg_catalog.to_regclass($1) is null", {quoted_name(action.object)}));
  return !rows.empty();
}

Sql<std::optional<Blocker>> PostgresRecovery::index_builder(const migration::Analysis& analysis) {
  for (const ConcurrentIndex& index : concurrent_indexes(analysis)) {
    // For another role's build, the server shows only the session. But every build holds this lock on its table
    // throughout, and only one session can.
    auto rows = SYZYGY_TRY(db_.query(
        "select l.pid, coalesce(a.application_name, ''), coalesce(a.state, ''), "
        "coalesce(extract(epoch from pg_catalog.clock_timestamp() - a.xact_start)::bigint::text, '') from (" +
            std::string(kInvalidIndexes) +
            ") i join pg_catalog.pg_locks l on l.relation = i.indrelid and l.locktype = 'relation' and l.granted "
            "and l.mode = 'ShareUpdateExclusiveLock' and l.pid <> pg_catalog.pg_backend_pid() "
            "and l.database = (select oid from pg_catalog.pg_database where datname = pg_catalog.current_database()) "
            "join pg_catalog.pg_stat_progress_create_index p on p.pid = l.pid "
            "left join pg_catalog.pg_stat_activity a on a.pid = l.pid limit 1",
        {index.name, index.table}));
    if (!rows.empty()) return postgres_blocker(rows.front());
  }
  return std::nullopt;
}

}  // namespace syzygy::db
