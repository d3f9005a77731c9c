// backfill.cpp - the backfill that `split` writes, run batch by batch.
//
// Each batch is a transaction that the fence's row guards, like an atomic step, and leaves in the step's mark how far
// the table is filled. So nothing of it is ever in doubt: whoever has the claim goes on there. The mark names no round,
// for no round has to answer for it.
#include <algorithm>
#include <cstdlib>
#include <utility>

#include "applier/guarded_target.h"
#include "base/sha256.h"
#include "base/shown.h"
#include "migration/rewrite/bridge.h"
#include "migration/sql/generated/pattern.h"

namespace syzygy::migration {
namespace {

constexpr std::string_view kPage = "page ";
constexpr std::string_view kGoesOn = "a backfill that was stopped; the next run goes on where it stood";
constexpr std::uint64_t kPagesMin = 16;  // fewer would cost more than they fill
constexpr Duration kBatchAim{8};         // its rows are locked for so long
constexpr Duration kRowWait{20};         // for a row of somebody else's, while those of this batch are locked
constexpr int kRowsMoved = 1'000;
constexpr int kSearchesMax = 100;  // for rows that were moved behind its back

// A table as it lies on the disk.
struct Lies {
  std::uint64_t pages = 0;
  std::string as;           // where it was written anew, its pages hold other rows
  bool finds_pages = true;  // the server reads a range of pages without reading the others
  std::string rows_a_page;  // at most
};

Sql<Lies> look_how_it_lies(Driver& db, const std::string& table) {
  auto rows = db.query(
      "select coalesce(pg_catalog.max(pg_catalog.pg_relation_size(part)), 0) / "
      "pg_catalog.current_setting('block_size')::bigint, (select oid from pg_catalog.pg_database where datname = "
      "pg_catalog.current_database()) || pg_catalog.string_agg(' ' || part::pg_catalog.oid || ':' || "
      "coalesce(pg_catalog.pg_relation_filenode(part), 0), '' order by part::pg_catalog.oid), "
      "pg_catalog.current_setting('server_version_num')::int >= 140000, "
      "pg_catalog.current_setting('block_size')::int / 28 "
      "from (select $1::pg_catalog.regclass as part "
      "union select relid from pg_catalog.pg_partition_tree($1::pg_catalog.regclass)) parts",
      {table});
  if (!rows) return std::unexpected(rows.error());
  const Row& row = rows->front();
  return Lies{std::strtoull(row[0].c_str(), nullptr, 10), row[1], row[2] == "t", row[3]};
}

// What a backfill does to the table besides filling it, and what it belongs to.
struct SideEffects {
  std::string triggers;  // of the application, that it fires
  bool rows_hidden = false;
  std::string bridge_removal;  // how to remove the helper column and its triggers; empty if it has none
};

Sql<SideEffects> read_side_effects(Driver& db, const Backfill& backfill) {
  const auto assignment = match_sql(backfill.set, "{column} = {value}");
  const std::string column = assignment ? assignment->at("column") : backfill.set;
  auto rows = db.query(
      R"(select pg_catalog.string_agg(distinct pg_catalog.quote_ident(tgname), ', ')
    filter (where tgname !~ '^[!~]?syzygy_' and tgtype & 16 <> 0 and tgattr::text = '' and tgenabled in ('O', 'A')),
  pg_catalog.row_security_active($1::pg_catalog.regclass),
  pg_catalog.min(tgfoid::pg_catalog.regprocedure::text)
    filter (where tgname ~ '^~?syzygy_' and pg_catalog.strpos(prosrc, 'NEW.' || $2 || ' :=') > 0)
from pg_catalog.pg_trigger join pg_catalog.pg_proc p on p.oid = tgfoid
where not tgisinternal and tgrelid in
  (select $1::pg_catalog.regclass union select relid from pg_catalog.pg_partition_tree($1::pg_catalog.regclass)))",
      {backfill.table, column});
  if (!rows) return std::unexpected(rows.error());
  const Row& row = rows->front();
  SideEffects effects{row[0], row[1] == "t", {}};
  if (!row[2].empty()) effects.bridge_removal = abandon_advice(backfill.table, column, row[2]);
  return effects;
}

void warn_about(const SideEffects& effects, const Backfill& backfill, const OnProgress& progress) {
  const auto warn = [&](const std::string& text) {
    tell(progress, {.kind = Progress::Kind::kNotice,
                    .text = shown("warning: the backfill of " + backfill.table + " " + text),
                    .blocker = std::nullopt});
  };
  if (!effects.triggers.empty()) warn("fires these triggers for every row: " + effects.triggers);
  if (effects.rows_hidden) warn("skips the rows that row-level security hides from this role");
}

std::string pages_of(const Lies& lies, std::uint64_t from, std::uint64_t end) {
  const std::string first = std::to_string(from);
  if (lies.finds_pages) {
    return "ctid >= '(" + first + ",0)'::pg_catalog.tid AND ctid < '(" + std::to_string(end) + ",0)'::pg_catalog.tid";
  }
  return "ctid = ANY (ARRAY(SELECT pg_catalog.format('(%s,%s)', page, item)::pg_catalog.tid FROM "
         "pg_catalog.generate_series(" +
         first + ", " + std::to_string(end - 1) + ") AS page, pg_catalog.generate_series(1, " + lies.rows_a_page +
         ") AS item))";
}

std::string reached_page(std::uint64_t page, const Backfill& backfill, const Lies& lies) {
  const std::string what = backfill.table + '\0' + backfill.set + '\0' + backfill.where + '\0' + lies.as;
  return std::string(kPage) + std::to_string(page) + " " + sha256_hex(what).substr(0, 32);
}

std::uint64_t first_page_left(const BegunStep& mark, const Backfill& backfill, const Lies& lies) {
  if (!mark.reached.starts_with(kPage)) return 0;
  const std::uint64_t page = std::strtoull(mark.reached.c_str() + kPage.size(), nullptr, 10);
  return reached_page(page, backfill, lies) == mark.reached ? page : 0;
}

}  // namespace

ApplyResult GuardedTarget::apply_backfill(const Context& context, std::size_t index, const Backfill& backfill) {
  const RunInfo& run = context.run;
  const PlannedStep& step = context.step;
  const OnProgress& progress = context.progress;
  const std::stop_token& stop = context.stop;
  const auto started = Steady::now();
  const std::string fills = "UPDATE " + backfill.table + " SET " + backfill.set + " WHERE ";
  const std::string what = "filling " + one_shown_line(backfill.table + ": " + backfill.set);
  Lies lies;
  SideEffects effects;
  std::uint64_t page = 0;
  const Body begin = [&](const RunOptions&) -> Sql<void> {
    if (auto pending = require_pending(context); !pending) return pending;
    auto found = look_how_it_lies(*db_, backfill.table);
    if (!found) return std::unexpected(found.error());
    lies = std::move(*found);
    auto seen = read_side_effects(*db_, backfill);
    if (!seen) return std::unexpected(seen.error());
    effects = std::move(*seen);
    auto before = ledger_.begun(step.step.id);
    if (!before) return std::unexpected(before.error());
    const bool same_way = *before && (*before)->direction == step.step.direction;
    page = same_way ? first_page_left(**before, backfill, lies) : 0;
    RunInfo nobody = run;
    nobody.round = RoundId{};
    auto done = ledger_.write_begun(nobody, step.step);
    if (done) done = ledger_.write_begun_ended(step.step.id, kGoesOn);
    if (done) done = ledger_.write_reached(run, step.step.id, reached_page(page, backfill, lies));
    if (done && run.first_deployment) done = ledger_.mark_first_deployment(run);
    return done;
  };
  auto ended = in_transaction(context,
                              {.points = {"target_begun_before_commit", "target_begun_after_commit"},
                               .left = Left::kGoesOn,
                               .statement = index},
                              begin);
  if (ended) return std::move(*ended);
  // A crash or failover can lose the last batches. Each transaction therefore checks the mark of the one before it.
  const auto expect_mark = [&] {
    step_.reached = ledger_.has_reached(run, step.step.id, reached_page(page, backfill, lies));
  };
  expect_mark();
  warn_about(effects, backfill, progress);
  if (page > 0) {
    tell(progress, {.kind = Progress::Kind::kNotice,
                    .text = "goes on at page " + std::to_string(page) + " of " + std::to_string(lies.pages) +
                            ", where an earlier run stood: " + what,
                    .blocker = std::nullopt});
  }

  const RunOptions heard = run_options(context, what, GivesWay::kNever);
  Duration tell_at = options_.tell_after;
  const auto tell_how_far = [&] {
    Beside seen;
    seen.done = std::min(1.0, static_cast<double>(page) / static_cast<double>(lies.pages + 1));
    seen.phase = "page " + std::to_string(std::min(page, lies.pages)) + " of " + std::to_string(lies.pages);
    heard.on_seen(seen);
    const Duration worked = since(started);
    if (worked < tell_at) return;
    tell_at = worked + std::min(worked, Duration{60'000});
    heard.on_waiting(worked, true);
  };

  Duration worked{0};  // the last batch
  // One transaction of ours with one statement; nullopt: committed.
  const auto batch = [&](const std::function<std::string(int attempt)>& statement, Duration row_wait,
                         const std::function<Sql<void>()>& then) -> Ended {
    Waiting waiting(options_, {});
    waiting.limit = row_wait;
    int attempt = 0;
    const Body body = [&](const RunOptions& waits) {
      const std::string sql = statement(++attempt);
      auto done = ledger_.write_reached(run, step.step.id, reached_page(page, backfill, lies));
      if (done) done = db_->table_locking()->limit_lock_wait(row_wait);
      if (done) done = db_->submit({sql, index}, waits);
      return done && then ? then() : done;
    };
    Ended stopped = in_transaction(context,
                                   {.points = {"target_batch_before_commit", "target_batch_after_commit"},
                                    .left = Left::kGoesOn,
                                    .waiting = &waiting,
                                    .what = what,
                                    .flushes = false},
                                   body);
    expect_mark();
    // Without the round trip, which is no shorter for a smaller batch.
    worked = std::max(Duration{0}, step_.commit_took - db_->latency());
    auto* const failed = stopped ? std::get_if<StepFailed>(&*stopped) : nullptr;
    if (failed != nullptr && !effects.bridge_removal.empty()) {
      failed->message +=
          "\nA helper column and its trigger remain on " + backfill.table + ". " + effects.bridge_removal;
    }
    return stopped;
  };

  const std::uint64_t pages_min = std::min(kPagesMin, backfill.pages);
  std::uint64_t pages = pages_min;
  for (;;) {
    while (page <= lies.pages) {
      const std::uint64_t from = page;
      const auto next = [&](int attempt) {
        if (attempt > 1) pages = std::max<std::uint64_t>(1, pages / 2);
        page = from + pages;
        return fills + pages_of(lies, from, page) + " AND " + backfill.where;
      };
      if (auto stopped = batch(next, kRowWait, {})) return std::move(*stopped);
      if (worked < kBatchAim) pages = std::min(backfill.pages, pages * 2);
      if (worked > kBatchAim * 2) pages = pages / 2;
      pages = std::max(pages, pages_min);
      tell_how_far();
      // The others' queries, the standbys and whoever wants to claim have their turn.
      static_cast<void>(pause(std::max(Duration{1}, std::min(worked, kBatchAim) / 2), stop));
    }
    auto found = look_how_it_lies(*db_, backfill.table);
    if (!found) return result_of({std::move(found.error()), index, ""}, step, Left::kGoesOn);
    if (found->as == lies.as) break;
    lies = std::move(*found);  // somebody has written it anew meanwhile: what was not filled may stand anywhere
    page = 0;
  }

  bool all = backfill.filled == Filled::kByTrigger;
  for (int searches = 0; !all && searches < kSearchesMax; ++searches) {
    // Reads all of the table, and locks only what it finds.
    std::string rest = "WITH filled AS (" + fills + "ctid = ANY (ARRAY(SELECT ctid FROM " + backfill.table + " WHERE " +
                       backfill.where + " LIMIT " + std::to_string(kRowsMoved) + ")) AND " + backfill.where +
                       " RETURNING 1) SELECT pg_catalog.set_config('syzygy.filled', pg_catalog.count(*)::text, "
                       "true) FROM filled";
    const auto count = [&]() -> Sql<void> {
      auto filled = db_->query("select pg_catalog.current_setting('syzygy.filled')");
      if (!filled) return std::unexpected(filled.error());
      all = filled->front()[0] == "0";
      return {};
    };
    if (auto stopped = batch([&](int) { return rest; }, options_.lock_timeout, count)) return std::move(*stopped);
  }
  if (!all) {  // what is set is no value that ends the search: then as the file says it
    const auto whole = [&](int) { return fills + backfill.where; };
    if (auto stopped = batch(whole, options_.lock_timeout, {})) return std::move(*stopped);
  }

  return record_applied(context, Guard::kClaim, Left::kGoesOn, since(started));
}

}  // namespace syzygy::migration
