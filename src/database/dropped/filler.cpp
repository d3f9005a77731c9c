#include "dropped/filler.h"

#include <fmt/format.h>

#include <algorithm>
#include <utility>

#include "base/escaping.h"
#include "base/join.h"
#include "base/kill_point.h"
#include "db/pacing.h"
#include "db/quote.h"
#include "dropped/copies.h"

namespace syzygy::dropped {
namespace {

constexpr Duration kBatchTimeInUse{20};
constexpr Duration kBatchTimeUnused{1'000};

// Stored in a mark in place of a file node.
constexpr const char* kFilled = "filled";

// The copy has no statistics, and a batch must not scan the live table.
constexpr const char* kBatchSettings =
    "select set_config('enable_seqscan', 'off', true), set_config('enable_hashjoin', 'off', true), "
    "set_config('enable_mergejoin', 'off', true)";

std::uint64_t next_batch_pages(std::uint64_t pages, Duration took, Duration aim) {
  if (took > aim) return std::max<std::uint64_t>(1, pages / 2);
  return took * 2 < aim ? pages * 2 : pages;
}

}  // namespace

std::string Pages::has_row(std::string_view alias) const {
  return fmt::format("{0}.ctid >= '({1},0)' and {0}.ctid < '({2},0)'", alias, first, end);
}

Filler::Filler(CopySession& session, Copy copy, RestoreMark wanted)
    : session_(session), copy_(std::move(copy)), wanted_(std::move(wanted)) {
  wanted_.storage = copy_.storage;
  wanted_.next_page = copy_.restore ? copy_.restore->next_page : 0;
  if (!can_resume()) wanted_.next_page = 0;
}

bool Filler::can_resume() const { return copy_.restore == wanted_; }

bool Filler::has_begun() const {
  return copy_.restore && copy_.restore->column == wanted_.column && copy_.restore->name == wanted_.name &&
         (copy_.restore->into_existing || !wanted_.into_existing);
}

bool Filler::is_filled() const { return !is_forgotten_ && has_begun() && copy_.restore->storage == kFilled; }

std::string Filler::remaining() const { return fmt::format("kept.ctid >= '({},0)'", wanted_.next_page); }

Result<void> Filler::advance(std::string_view doing, const std::optional<RestoreMark>& mark, const Work& work,
                             bool is_complete) {
  const auto mark_and_work = [&]() -> db::Sql<void> {
    SYZYGY_TRY(hold_copy(session_, copy_));
    // Before the work, whose locks are then held for less time.
    SYZYGY_TRY(write_mark(session_, copy_, mark, is_complete));
    return work();
  };
  SYZYGY_TRY(session_.write(doing, mark_and_work));
  copy_.restore = mark;
  SYZYGY_KILL_POINT("restore.advanced");
  return {};
}

Result<void> Filler::start(const Work& create) {
  wanted_.next_page = 0;
  return advance("begin the restore", wanted_, [&]() -> db::Sql<void> {
    SYZYGY_TRY(drop_staging(session_, copy_));
    return create();
  });
}

Result<std::uint64_t> Filler::count_pages(const std::string& table) {
  return session_.count(
      "measure a table",
      fmt::format("select max(pg_relation_size(id)) / current_setting('block_size')::int from (select "
                  "{0}::regclass union select relid from pg_partition_tree({0})) parts (id)",
                  db::quoted_literal(table)));
}

// The table's checks and triggers need their search path.
db::Sql<void> Filler::run_batch(const FillWork& work, Pages pages) {
  SYZYGY_TRY(session_.wait_briefly());
  if (work.skips_triggers) SYZYGY_TRY(session_.execute("set local session_replication_role = replica"));
  if (!work.is_one_batch) SYZYGY_TRY(session_.execute(kBatchSettings));
  SYZYGY_TRY(session_.use_application_path());
  return session_.execute(work.statement(pages));
}

Result<void> Filler::fill(const FillWork& work, const RestoreObserver& observer, const Work& with_each) {
  const std::uint64_t end = SYZYGY_TRY(count_pages(copy_.sql()));
  for (std::uint64_t pages = work.is_one_batch ? end : 1; wanted_.next_page < end;) {
    RestoreMark next = wanted_;
    next.next_page = std::min(end, wanted_.next_page + pages);
    const auto began = db::Steady::now();
    const auto restore_batch = [&]() -> db::Sql<void> {
      if (with_each) SYZYGY_TRY(with_each());
      return run_batch(work, {wanted_.next_page, next.next_page});
    };
    SYZYGY_TRY(advance("restore a batch of rows", next, restore_batch));
    wanted_ = next;
    pages = next_batch_pages(pages, db::since(began), work.is_in_use ? kBatchTimeInUse : kBatchTimeUnused);
    if (observer.on_batch) observer.on_batch(static_cast<double>(next.next_page) / static_cast<double>(end));
  }
  return {};
}

Result<void> Filler::sweep(const FillWork& work, const std::string& table) {
  const std::uint64_t end = SYZYGY_TRY(count_pages(table));
  for (std::uint64_t first = 0, pages = 1; first < end;) {
    const auto began = db::Steady::now();
    const Pages batch{first, std::min(end, first + pages)};
    SYZYGY_TRY(session_.write("fill the newer rows", [&] { return run_batch(work, batch); }));
    first = batch.end;
    pages = next_batch_pages(pages, db::since(began), kBatchTimeInUse);
  }
  // An update may have moved a row to a finished page, or out of a batch that was waiting for it.
  return session_.write("fill the newer rows", [&] { return run_batch(work, Pages{}); });
}

Result<void> Filler::finish(const Work& publish) {
  const RestoreMark filled{wanted_.column, wanted_.name, true, kFilled, 0};
  return advance("complete the restore", filled, [&]() -> db::Sql<void> {
    // Behind a pooler, a crash that empties the copy need not end this connection.
    SYZYGY_TRY(session_.db().require({"pg_relation_size($1::regclass) > 0", {copy_.sql()}}));
    return publish();
  });
}

Result<void> Filler::conclude(const Restored& restored, const RestoreOptions& options) {
  const bool is_effective = restored.equal > 0 || restored.different == 0;
  const CompletedRestore completed{wanted_.column, wanted_.name, options.overwrites};
  const auto record = [&] { return is_effective ? write_completed(session_, copy_, completed) : db::Sql<void>{}; };
  SYZYGY_TRY(advance("end the restore", std::nullopt, record, is_effective));
  if (is_effective) return {};
  return refusal("RESTORE_INEFFECTIVE",
                 sanitize_text(fmt::format("{} was not restored: nothing in it equals the copy.\n{}",
                                           restored.forecast.destination, join_text(restored.notes, "\n"))));
}

}  // namespace syzygy::dropped
