#include "applier/steps/statement_sender.h"

#include <algorithm>
#include <utility>

#include "applier/repeat.h"
#include "applier/row_access.h"
#include "applier/statements.h"
#include "applier/steps/role_drops.h"
#include "db/counting.h"
#include "migration/rewrite/sql/swap.h"

namespace syzygy::applier {
namespace {

constexpr std::size_t kAnnouncementsMax = 200;  // per transaction: each costs the server a little time under the lock

struct StatementRange {
  std::size_t first;
  std::size_t end;
};

// The blocks of split that can be prepared before the statement `next`. Any other statement may change what a later
// swap has to read. A guard may pass the ADD COLUMN of a move or a fill, which would otherwise hold its lock meanwhile.
StatementRange preparable_blocks(const migration::PlannedStep& step, std::size_t next, std::size_t end) {
  const bool is_block = migration::is_preparable_swap(step.statements[next].text);
  const auto is_preparable = is_block ? migration::is_preparable_swap : migration::is_preparable_guard;
  std::size_t first = next;
  while (!is_block && first < end && only_adds_columns(step, first)) ++first;
  std::size_t after = first;
  while (after < end && is_preparable(step.statements[after].text)) ++after;
  return {first, after};
}

}  // namespace

db::Sql<void> StatementSender::submit_statements(std::size_t from, std::size_t end, LockWaiter& waiter,
                                                 const db::RunOptions& waits) {
  const bool other_syntax = changes_syntax(step_);
  const std::size_t every = (end - from) / kAnnouncementsMax + 1;
  std::size_t unprepared = db_.split_support() != nullptr ? from : end;
  for (std::size_t i = from; i < end; ++i) {
    if (step_.step.atomic && sets_transaction(step_, i) && i < prelude_end(step_)) continue;
    const bool announce = i > from && (i - from) % every == 0 && does_work(step_, i);
    auto done = release_roles(runner_.session(), step_, i);
    if (done) done = guard_rows(i);
    if (done && i >= unprepared) {
      const StatementRange blocks = preparable_blocks(step_, i, end);
      unprepared = blocks.end;
      done = prepare_blocks(blocks.first, blocks.end, waits);
    }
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

db::Sql<void> StatementSender::prepare_blocks(std::size_t first, std::size_t end, const db::RunOptions& waits) {
  if (first == end) return {};
  const std::string set = "set local " + std::string(migration::kPrepareSwapSetting);
  auto done = db_.write({set + " = 'on'"});
  for (std::size_t i = first; done && i < end; ++i) done = db_.submit({step_.statements[i].sql(), i}, waits);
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
