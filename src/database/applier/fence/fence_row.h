// fence_row.h - what claims, break-glass runs and settling share: taking the fence row and the step lock.
//
// Every wait polls with short transactions: a blocked claimer would hold a snapshot, and the step that it waits for
// (CREATE INDEX CONCURRENTLY) would wait for it.
#pragma once

#include <chrono>
#include <optional>
#include <string>
#include <variant>

#include "applier/target_session.h"

namespace syzygy::applier {

// Another session holds the lock, and this one holds nothing.
struct LockBusy {
  std::optional<db::Blocker> blocker;
};

// Begins a transaction and locks the fence row in it, without waiting. LockBusy and errors: rolled back.
db::Sql<std::variant<history::Ledger::Fence, LockBusy>> take_fence_row(TargetSession& session);
// Replaces the claim, and records the target's name if the row has none. Deferred. REQUIRES: the row is locked.
db::Sql<void> write_claim(TargetSession& session, const history::ClaimRow& claim, const history::Ledger::Fence& fence);
// Finds the holder of a step lock that was refused.
db::Sql<LockBusy> step_lock_busy(db::Driver& db);
// nullopt: the step lock is free in that mode until the transaction ends. Otherwise the transaction is rolled back.
db::Sql<std::optional<LockBusy>> check_step_lock(db::Driver& db, db::StepLock mode);

// Reports the session that blocks a claim, and terminates it if the policy says so.
class BlockerHandler {
 public:
  // The references must outlive it. `local`: the claim is that of a local run.
  BlockerHandler(db::Driver& db, BlockedPolicy policy, const OnProgress& progress, bool local)
      : db_(db), policy_(policy), progress_(progress), local_(local) {}

  void handle(const db::Blocker& blocker);

 private:
  db::Driver& db_;
  const BlockedPolicy policy_;
  const OnProgress& progress_;
  const bool local_;
  const std::chrono::steady_clock::time_point began_ = std::chrono::steady_clock::now();
  std::string last_reported_;
};

}  // namespace syzygy::applier
