// target_session.h - the connection to a target, and Syzygy's tables in it. Every part of the applier works through it.
//
// The parts keep references to it and to each other. GuardedTarget owns them all, and they belong to its thread.
#pragma once

#include <functional>
#include <memory>
#include <string_view>
#include <type_traits>
#include <utility>

#include "applier/replicas.h"
#include "applier/target.h"
#include "db/driver.h"
#include "db/pacing.h"
#include "history/backfill_table.h"
#include "history/ledger.h"

namespace syzygy::applier {

class TargetSession {
 public:
  TargetSession(std::unique_ptr<db::Driver> driver, Replicas replicas, db::TargetOptions options);

  [[nodiscard]] const db::TargetOptions& options() const { return options_; }
  [[nodiscard]] std::string describe() const { return db_->describe(); }
  db::Driver& db() { return *db_; }
  Replicas& replicas() { return replicas_; }
  history::Ledger& ledger() { return ledger_; }
  history::BackfillTable& backfills() { return backfills_; }

  // Connects, and reads the identity without what the fence row says. REQUIRES: no transaction.
  Result<db::Identity> read_identity();
  // The last one read, for use inside a transaction.
  [[nodiscard]] const db::Identity& identity() const { return identity_; }

  // During a break-glass run this session holds the step lock, so a new session cannot replace it.
  [[nodiscard]] bool in_break_glass() const { return break_glass_; }
  void set_break_glass(bool active) { break_glass_ = active; }

  // Runs `call`, which must be repeatable. Retries it after a lock timeout, and once on a new session if the idle one
  // has died. `doing` completes "could not ...".
  template <class T>
  Result<T> with_retries(std::string_view doing, const std::function<db::Sql<T>()>& call);

 private:
  db::TargetOptions options_;
  std::unique_ptr<db::Driver> db_;
  Replicas replicas_;
  history::Ledger ledger_;
  history::BackfillTable backfills_;
  db::Identity identity_;
  bool break_glass_ = false;
};

template <class T>
Result<T> TargetSession::with_retries(std::string_view doing, const std::function<db::Sql<T>()>& call) {
  bool fresh = !db_->connected();
  Backoff backoff(options_.retry_delay_min, options_.retry_delay_max);
  for (int attempt = 1;; ++attempt) {
    SYZYGY_TRY(db_->connect());
    db::Sql<T> result = call();
    if (result) {
      if constexpr (std::is_void_v<T>) {
        return {};
      } else {
        return std::move(*result);
      }
    }
    db_->rollback();
    // An idle session may have died. In a break-glass run a new session would lack the lock, so settle() has to take it
    // again.
    if (result.error().kind == db::SqlError::Kind::kLost && !std::exchange(fresh, true) && !break_glass_) continue;
    // SQLite also blocks readers while a writer commits.
    if (result.error().kind == db::SqlError::Kind::kLockTimeout && attempt < options_.lock_attempts) {
      static_cast<void>(db::pause(backoff.pause(db::chance()), {}));
      continue;
    }
    return std::unexpected(db::to_error(result.error(), *db_, doing));
  }
}

}  // namespace syzygy::applier
