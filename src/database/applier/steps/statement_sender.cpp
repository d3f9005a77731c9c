#include "applier/steps/statement_sender.h"

#include "applier/repeat.h"
#include "applier/statements.h"
#include "base/escaping.h"
#include "migration/rewrite/swap.h"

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
    auto done = warn_of_hidden_rows(i, waits);
    if (done && is_swap(i) && (i == from || !is_swap(i - 1))) done = prepare_swaps(i, end, waits);
    if (done) done = waiter.take_locks(i);
    if (done) done = db_.submit({step_.statements[i].sql(), i, announce}, waits);
    // The server parses a whole message with the settings that it had when the message arrived.
    if (done && other_syntax && sets_syntax(step_, i)) done = db_.send();
    if (done) continue;
    if (!done.error().origin) done.error().origin = db::Origin{db::Origin::Part::kMigration, i};
    return done;
  }
  return {};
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

db::Sql<void> StatementSender::warn_of_hidden_rows(std::size_t index, const db::RunOptions& waits) {
  db::Visibility* visibility = db_.visibility();
  if (visibility == nullptr) return {};
  const auto tables = changed_tables(step_, index);
  if (index > 0 && tables == changed_tables(step_, index - 1)) return {};
  for (const std::string& table : tables) {
    SYZYGY_TRY(visibility->warn_if_rows_hidden(
        table,
        shown(
            step_.file + ":" + std::to_string(step_.statements[index].place.line) + ": row-level security applies to " +
            table +
            ", so this statement skips the rows that its policies hide. To change all rows, use a role with BYPASSRLS"),
        waits));
  }
  return {};
}

}  // namespace syzygy::applier
