#include "db/postgres/estimate.h"

#include <algorithm>
#include <cstdlib>
#include <utility>

namespace syzygy::db {
namespace {

constexpr Duration kEstimateEvery{500};
constexpr Duration kEstimateMax{100};        // per check, because the same session watches for blocked queries
constexpr std::int64_t kCopyPagesMin = 128;  // between two checks; less is attributed to the application
constexpr double kNearlyDone = 0.99;

// The largest tables that $1 has locked: their names, their pages, those of long values, and what can be seen of the
// work on them. Only the catalogue is read, since pg_relation_size() takes a lock. A copy is a relation that is locked
// and not yet in the catalogue.
constexpr std::string_view kTablesAtWork =
    "with l as materialized (select relation, bool_or(mode = 'AccessExclusiveLock') as alone "
    "from pg_catalog.pg_locks where pid = $1::int and locktype = 'relation' group by relation) "
    "select c.oid::regclass, c.relpages, coalesce(t.relpages, 0), case "
    "when not l.alone and pg_catalog.has_schema_privilege(c.relnamespace, 'usage') "
    "and pg_catalog.has_table_privilege(c.oid, 'select') and not pg_catalog.row_security_active(c.oid) "
    "and c.relpages > (select setting::bigint / 4 from pg_catalog.pg_settings where name = 'shared_buffers') "
    "then 'scan' "
    "when l.alone and exists (select from l n where not exists (select from pg_catalog.pg_class where oid = "
    "n.relation)) "
    "then 'copy' else '' end "
    "from l join pg_catalog.pg_class c on c.oid = l.relation left join pg_catalog.pg_class t on t.oid = "
    "c.reltoastrelid "
    "where c.relkind in ('r', 'm') and c.relpages > 0 order by c.relpages desc limit 16";

// The statements of a script are one transaction, with which these limits end.
std::optional<std::int64_t> query_number(PostgresSession& session, const std::string& query) {
  Replies replies;
  const auto done = session.script("set local lock_timeout = 1; set local statement_timeout = " +
                                       std::to_string(kEstimateMax.count()) + "; " + query,
                                   replies, nullptr);
  const Sql<Rows> rows = done ? Sql<Rows>(std::move(replies.rows.back())) : std::unexpected(done.error());
  if (!rows || rows->empty()) return std::nullopt;
  return std::atoll(rows->front()[0].c_str());
}

}  // namespace

std::optional<PostgresEstimate::Guess> PostgresEstimate::sample(PostgresSession& session) {
  if (!next_sample_.over()) return guess_;
  const Rows tables = session.one(kTablesAtWork, {pid_}).value_or(Rows{});
  const Deadline enough(kEstimateMax);
  bool copied = false;  // growth is attributed to the largest table
  for (const Row& row : tables) {
    const std::int64_t pages = std::atoll(row[1].c_str());
    if (row[3] == "scan") follow_scan(session, row[0], pages);
    if (row[3] == "copy" && !std::exchange(copied, true))
      follow_copy(session, row[0], pages + std::atoll(row[2].c_str()));
    if (enough.over()) break;
  }
  // Checks less often if it is expensive, as in a database with very many files.
  next_sample_ = Deadline(enough.over() ? 10 * kEstimateEvery : kEstimateEvery);
  return guess_;
}

void PostgresEstimate::follow_scan(PostgresSession& session, const std::string& table, std::int64_t pages) {
  const auto page = query_number(session, "select (ctid::text::point)[0]::bigint from only " + table + " limit 1");
  if (!page) return;
  Trace& scan = scans_.try_emplace(table, Trace{*page, *page}).first->second;
  if (std::exchange(scan.last, *page) == *page) return;
  // The statement's scan also started at an arbitrary page, and wraps around.
  guess("reading " + table, *page - scan.first + (*page < scan.first ? pages : 0), pages);
}

void PostgresEstimate::follow_copy(PostgresSession& session, const std::string& table, std::int64_t pages) {
  const auto size = query_number(session,
                                 "select pg_catalog.pg_database_size(pg_catalog.current_database()) / "
                                 "pg_catalog.current_setting('block_size')::int");
  if (!size) return;
  if (!size_) size_ = Trace{*size, *size};
  if (*size - std::exchange(size_->last, *size) >= kCopyPagesMin)
    guess("rewriting " + table, *size - size_->first, pages);
}

void PostgresEstimate::guess(const std::string& phase, std::int64_t done, std::int64_t pages) {
  guess_ = Guess{phase + ", estimated",
                 std::clamp(static_cast<double>(done) / static_cast<double>(pages), 0.0, kNearlyDone)};
}

}  // namespace syzygy::db
