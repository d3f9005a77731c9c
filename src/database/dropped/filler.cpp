#include "dropped/filler.h"

#include <fmt/format.h>

#include <algorithm>
#include <cstdlib>
#include <utility>

#include "base/kill_point.h"
#include "db/pacing.h"
#include "db/quote.h"
#include "dropped/copies.h"

namespace syzygy::dropped {
namespace {

constexpr Duration kBatchTimeInUse{20};
constexpr Duration kBatchTimeUnused{1'000};

// The copy has no statistics, and a batch must not scan the live table. Its checks and triggers need their search path.
constexpr const char* kBatchSettings =
    "select set_config('enable_seqscan', 'off', true), set_config('enable_hashjoin', 'off', true), "
    "set_config('enable_mergejoin', 'off', true), set_config('search_path', current_setting('syzygy.search_path'), "
    "true)";

std::uint64_t next_batch_pages(std::uint64_t pages, Duration took, Duration aim) {
  if (took > aim) return std::max<std::uint64_t>(1, pages / 2);
  return took * 2 < aim ? pages * 2 : pages;
}

}  // namespace

Filler::Filler(CopySession& session, Copy copy, RestoreMark wanted)
    : session_(session), copy_(std::move(copy)), wanted_(std::move(wanted)) {
  wanted_.storage = copy_.storage;
  wanted_.next_page = copy_.restore ? copy_.restore->next_page : 0;
  if (!can_resume()) wanted_.next_page = 0;
}

bool Filler::can_resume() const { return copy_.restore == wanted_; }

std::string Filler::remaining() const { return fmt::format("kept.ctid >= '({},0)'", wanted_.next_page); }

Result<void> Filler::advance(std::string_view doing, const std::optional<RestoreMark>& mark, const Work& work) {
  const auto mark_and_work = [&]() -> db::Sql<void> {
    SYZYGY_TRY(hold_copy(session_, copy_));
    // Before the work, whose locks are then held for less time.
    SYZYGY_TRY(write_mark(session_, copy_, mark, !mark));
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

Result<void> Filler::fill(const FillWork& work, const RestoreObserver& observer) {
  const auto size =
      SYZYGY_TRY(session_.read("measure the copy", "select pg_relation_size(" + db::quoted_literal(copy_.sql()) +
                                                       ") / current_setting('block_size')::int"));
  const std::uint64_t end = std::strtoull(size.front().front().c_str(), nullptr, 10);
  for (std::uint64_t pages = 1; wanted_.next_page < end;) {
    RestoreMark next = wanted_;
    next.next_page = std::min(end, wanted_.next_page + pages);
    const auto began = db::Steady::now();
    const auto fill_batch = [&]() -> db::Sql<void> {
      SYZYGY_TRY(session_.wait_briefly());
      if (work.skips_triggers) SYZYGY_TRY(session_.execute("set local session_replication_role = replica"));
      SYZYGY_TRY(session_.execute(kBatchSettings));
      return session_.execute(
          fmt::format("{} and {} and kept.ctid < '({},0)'", work.statement, remaining(), next.next_page));
    };
    SYZYGY_TRY(advance("restore a batch of rows", next, fill_batch));
    wanted_ = next;
    pages = next_batch_pages(pages, db::since(began), work.is_in_use ? kBatchTimeInUse : kBatchTimeUnused);
    if (observer.on_batch) observer.on_batch(static_cast<double>(next.next_page) / static_cast<double>(end));
  }
  return {};
}

Result<void> Filler::finish(const Work& publish) {
  return advance("complete the restore", std::nullopt, [&]() -> db::Sql<void> {
    // Behind a pooler, a crash that empties the copy need not end this connection.
    SYZYGY_TRY(session_.db().require({"pg_relation_size($1::regclass) > 0", {copy_.sql()}}));
    return publish();
  });
}

}  // namespace syzygy::dropped
