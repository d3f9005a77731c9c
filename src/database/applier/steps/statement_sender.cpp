#include "applier/steps/statement_sender.h"

#include <algorithm>
#include <utility>

#include "applier/repeat.h"
#include "applier/row_access.h"
#include "applier/statements.h"
#include "db/counting.h"
#include "migration/rewrite/sql/swap.h"

namespace syzygy::applier {
namespace {

constexpr std::size_t kAnnouncementsMax = 200;  // per transaction: each costs the server a little time under the lock

}  // namespace

db::Sql<void> StatementSender::submit_statements(std::size_t from, std::size_t end, LockWaiter& waiter,
                                                 const db::RunOptions& waits) {
  const bool other_syntax = changes_syntax(step_);
  const std::size_t every = (end - from) / kAnnouncementsMax + 1;
  for (std::size_t i = from; i < end; ++i) {
    if (step_.step.atomic && sets_transaction(step_, i) && i < prelude_end(step_)) continue;
    const bool announce = i > from && (i - from) % every == 0 && does_work(step_, i);
    auto done = guard_rows(i);
    if (done && is_swap(i) && (i == from || !is_swap(i - 1))) done = prepare_swaps(i, end, waits);
    if (done) done = waiter.take_locks(i);
    if (done) done = db_.submit({step_.statements[i].sql(), i, announce}, waits);
    if (done && db_.counting() != nullptr && does_work(step_, i)) db_.counting()->note_locks();
    // The server parses a whole message with the settings that it had when the message arrived.
    if (done && other_syntax && sets_syntax(step_, i)) done = db_.send();
    if (done) continue;
    if (!done.error().origin) done.error().origin = db::Origin{db::Origin::Part::kMigration, i};
    guarded_.reset();  // the transaction is rolled back
    return done;
  }
  return end_row_guard();
}

bool StatementSender::is_swap(std::size_t index) const {
  return db_.split_support() != nullptr && migration::is_preparable_swap(step_.statements[index].text);
}

// Any other statement may change what a later swap has to read.
db::Sql<void> StatementSender::prepare_swaps(std::size_t first, std::size_t end, const db::RunOptions& waits) {
  const std::string set = "set local " + std::string(migration::kPrepareSwapSetting);
  auto done = db_.write({set + " = 'on'"});
  for (std::size_t i = first; done && i < end && is_swap(i); ++i)
    done = db_.submit({step_.statements[i].sql(), i}, waits);
  return done ? db_.write({set + " = 'off'"}) : done;
}

db::Sql<void> StatementSender::submit_settings(std::size_t end, const db::RunOptions& waits) {
  for (std::size_t i = 0; i < end; ++i) {
    if (!is_setting(step_, i) || sets_transaction(step_, i)) continue;
    SYZYGY_TRY(db_.submit({step_.statements[i].text, i}, waits));
  }
  return {};
}

db::Sql<void> StatementSender::guard_rows(std::size_t index) {
  if (db_.visibility() == nullptr || runner_.context().options.allows_filtered_rows) return {};
  auto access = row_access(step_, index);
  // Any statement but a plain write may have changed the role, the settings or the policies.
  if (access && access == guarded_ &&
      std::ranges::all_of(step_.analyses[index - 1].actions, &migration::Action::is<migration::op::Write>))
    return {};
  SYZYGY_TRY(end_row_guard());
  if (!access) return {};
  SYZYGY_TRY(db_.visibility()->begin_row_guard(*access, {db::Origin::Part::kMigration, index}));
  guarded_ = std::move(access);
  return {};
}

db::Sql<void> StatementSender::end_row_guard() {
  return std::exchange(guarded_, std::nullopt) ? db_.visibility()->end_row_guard() : db::Sql<void>{};
}

}  // namespace syzygy::applier
