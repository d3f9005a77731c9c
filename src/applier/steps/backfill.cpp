// backfill.cpp - the backfill that `split` writes, run batch by batch.
//
// Each batch is a fenced transaction that records its position in the step's mark. The outcome is therefore never
// unknown, and the next applier resumes there. The mark names no round, because no round has to resolve it.
#include <algorithm>
#include <cstdlib>
#include <utility>

#include "applier/guarded_target.h"
#include "base/escaping.h"
#include "base/sha256.h"
#include "db/postgres/backfill.h"

namespace syzygy::migration {
namespace {

constexpr std::string_view kPage = "page ";
constexpr std::string_view kResumes = "the backfill was interrupted; the next run resumes it";
constexpr std::uint64_t kPagesMin = 16;  // smaller batches are mostly overhead
constexpr Duration kBatchAim{8};         // the target for how long its rows stay locked
constexpr Duration kRowWait{20};         // for a locked row, while the batch holds others
constexpr int kRowsMoved = 1'000;
constexpr int kSearchesMax = 100;  // for rows that updates moved to finished pages

void warn_about(const SideEffects& effects, const Backfill& backfill, const OnProgress& progress) {
  const auto warn = [&](const std::string& text) {
    tell(progress, {.kind = Progress::Kind::kNotice,
                    .text = shown("warning: the backfill of " + backfill.table + " " + text),
                    .blocker = std::nullopt});
  };
  if (!effects.triggers.empty()) warn("fires these triggers for every row: " + effects.triggers);
  if (effects.rows_hidden) warn("skips the rows that row-level security hides from this role");
}

std::string reached_page(std::uint64_t page, const Backfill& backfill, const TableLayout& layout) {
  const std::string what = backfill.table + '\0' + backfill.set + '\0' + backfill.where + '\0' + layout.files;
  return std::string(kPage) + std::to_string(page) + " " + sha256_hex(what).substr(0, 32);
}

std::uint64_t first_page_left(const BegunStep& mark, const Backfill& backfill, const TableLayout& layout) {
  if (!mark.reached.starts_with(kPage)) return 0;
  const std::uint64_t page = std::strtoull(mark.reached.c_str() + kPage.size(), nullptr, 10);
  return reached_page(page, backfill, layout) == mark.reached ? page : 0;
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
  TableLayout layout;
  SideEffects effects;
  std::uint64_t page = 0;
  const Body begin = [&](const RunOptions&) -> Sql<void> {
    if (auto pending = require_pending(context); !pending) return pending;
    auto found = read_layout(*db_, backfill.table);
    if (!found) return std::unexpected(found.error());
    layout = std::move(*found);
    auto seen = read_side_effects(*db_, backfill);
    if (!seen) return std::unexpected(seen.error());
    effects = std::move(*seen);
    auto before = ledger_.begun(step.step.id);
    if (!before) return std::unexpected(before.error());
    const bool same_way = *before && (*before)->direction == step.step.direction;
    page = same_way ? first_page_left(**before, backfill, layout) : 0;
    RunInfo without_round = run;
    without_round.round = RoundId{};
    auto done = ledger_.write_begun(without_round, step.step);
    if (done) done = ledger_.write_begun_ended(step.step.id, kResumes);
    if (done) done = ledger_.write_reached(run, step.step.id, reached_page(page, backfill, layout));
    if (done && run.first_deployment) done = ledger_.mark_first_deployment(run);
    return done;
  };
  auto ended = in_transaction(context,
                              {.points = {"target_begun_before_commit", "target_begun_after_commit"},
                               .left = Left::kResumes,
                               .statement = index},
                              begin);
  if (ended) return std::move(*ended);
  // A crash or failover can lose the last batches. Each transaction therefore checks the mark of the one before it.
  const auto expect_mark = [&] {
    step_.reached = ledger_.has_reached(run, step.step.id, reached_page(page, backfill, layout));
  };
  expect_mark();
  warn_about(effects, backfill, progress);
  if (page > 0) {
    tell(progress,
         {.kind = Progress::Kind::kNotice,
          .text = "resuming at page " + std::to_string(page) + " of " + std::to_string(layout.pages) + ": " + what,
          .blocker = std::nullopt});
  }

  const RunOptions heard = run_options(context, what, YieldPolicy::kNever);
  Duration tell_at = options_.tell_after;
  const auto tell_how_far = [&] {
    StatementStatus seen;
    seen.done = std::min(1.0, static_cast<double>(page) / static_cast<double>(layout.pages + 1));
    seen.phase = "page " + std::to_string(std::min(page, layout.pages)) + " of " + std::to_string(layout.pages);
    heard.on_seen(seen);
    const Duration worked = since(started);
    if (worked < tell_at) return;
    tell_at = worked + std::min(worked, Duration{60'000});
    heard.on_waiting(worked, true);
  };

  Duration worked{0};  // the last batch
  // One transaction with one statement. nullopt: committed.
  const auto batch = [&](const std::function<std::string(int attempt)>& statement, Duration row_wait,
                         const std::function<Sql<void>()>& then) -> Ended {
    Waiting waiting(options_, {});
    waiting.limit = row_wait;
    int attempt = 0;
    const Body body = [&](const RunOptions& waits) {
      const std::string sql = statement(++attempt);
      auto done = ledger_.write_reached(run, step.step.id, reached_page(page, backfill, layout));
      if (done) done = db_->table_locking()->limit_lock_wait(row_wait);
      if (done) done = db_->submit({sql, index}, waits);
      return done && then ? then() : done;
    };
    Ended stopped = in_transaction(context,
                                   {.points = {"target_batch_before_commit", "target_batch_after_commit"},
                                    .left = Left::kResumes,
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
    while (page <= layout.pages) {
      const std::uint64_t from = page;
      const auto next = [&](int attempt) {
        if (attempt > 1) pages = std::max<std::uint64_t>(1, pages / 2);
        page = from + pages;
        return fills + in_pages(layout, from, page) + " AND " + backfill.where;
      };
      if (auto stopped = batch(next, kRowWait, {})) return std::move(*stopped);
      if (worked < kBatchAim) pages = std::min(backfill.pages, pages * 2);
      if (worked > kBatchAim * 2) pages = pages / 2;
      pages = std::max(pages, pages_min);
      tell_how_far();
      // Leaves time for other queries, the standbys and claimers.
      static_cast<void>(pause(std::max(Duration{1}, std::min(worked, kBatchAim) / 2), stop));
    }
    auto found = read_layout(*db_, backfill.table);
    if (!found) return result_of({std::move(found.error()), index, ""}, step, Left::kResumes);
    if (found->files == layout.files) break;
    layout = std::move(*found);  // the table was rewritten, so unfilled rows can be on any page
    page = 0;
  }

  bool all = backfill.filled == Filled::kByTrigger;
  for (int searches = 0; !all && searches < kSearchesMax; ++searches) {
    const auto rest = [&](int) { return fill_remaining(backfill, kRowsMoved); };
    const auto count = [&]() -> Sql<void> {
      auto filled = rows_filled(*db_);
      if (!filled) return std::unexpected(filled.error());
      all = *filled == 0;
      return {};
    };
    if (auto stopped = batch(rest, options_.lock_timeout, count)) return std::move(*stopped);
  }
  if (!all) {  // filled rows still match the condition: run the statement as written
    const auto whole = [&](int) { return fills + backfill.where; };
    if (auto stopped = batch(whole, options_.lock_timeout, {})) return std::move(*stopped);
  }

  return record_applied(context, Guard::kClaim, Left::kResumes, since(started));
}

}  // namespace syzygy::migration
