// runner.h - runs the transactions of one step under the fence, and retries them while their locks are refused.
//
// The server checks the claim and the history itself (Connection::require), so that a step needs no round trip between
// its BEGIN and its COMMIT. Only when a check fails does the applier read the rows, to say which.
#pragma once

#include <cstddef>
#include <cstdint>
#include <functional>
#include <optional>
#include <string>
#include <utility>
#include <vector>

#include "applier/execution/context.h"
#include "applier/execution/failure.h"
#include "applier/execution/lock_waiter.h"
#include "applier/execution/reporter.h"
#include "applier/history/reader.h"
#include "applier/history/writer.h"

namespace syzygy::applier {

// The parts of a target that outlive a step.
struct StepServices {
  TargetSession& session;
  HistoryReader& reader;
  HistoryWriter& writer;
  ToolHistory& tool_history;
  StepReporter& reporter;
  Confinement& confinement;
};

// What proves that no other applier has taken over. Under the step lock, a lost session cannot be replaced. A
// background worker has no claim; its transactions check the backfill's row.
enum class StepGuard : std::uint8_t { kClaim, kClaimAndStepLock, kStepLock, kBackfillRow };

struct TransactionSpec {
  struct {
    const char* before;
    const char* after;
  } kill_points;                       // around its commit, where a test may kill this process
  Leftover left = Leftover::kNothing;  // of the step, if it fails
  StepGuard guard = StepGuard::kClaim;
  LockWaiter* waiter = nullptr;                         // for the locks of the step's own statements
  std::optional<std::size_t> statement = std::nullopt;  // of the step, that its own queries work for
  std::string what = "COMMIT";                          // shown while it runs
  YieldPolicy yield = YieldPolicy::kNever;
  bool announces = false;  // its statements are the step's, and are reported as they start
  bool flushes = true;
  std::vector<db::Submitted> prelude = {};
  const char* purpose = "the history update";  // names its own queries when they wait or fail
};

// The copies that have been taken for a step.
struct KeptData {
  std::optional<db::Query> is_whole;
  std::optional<std::string> covered;  // set if the server is to check that the step destroys no more
};

// The contents of a transaction. It is called once per attempt.
using TransactionBody = std::function<db::Sql<void>(const db::RunOptions& waits)>;

class StepRunner {
 public:
  // What the arguments refer to must outlive it.
  StepRunner(const StepServices& services, const StepContext& context) : services_(services), context_(context) {}
  StepRunner(const StepRunner&) = delete;
  StepRunner& operator=(const StepRunner&) = delete;

  [[nodiscard]] const StepContext& context() const { return context_; }
  TargetSession& session() { return services_.session; }
  ToolHistory& tool_history() { return services_.tool_history; }
  HistoryReader& reader() { return services_.reader; }
  StepReporter& reporter() { return services_.reporter; }
  Confinement& confinement() { return services_.confinement; }
  LockWaiter lock_waiter(db::LockRequest request = {}) { return {session(), reporter(), context_, std::move(request)}; }
  ApplyResult result_of(const Rejection& refused, Leftover left) { return failures_.result_of(refused, left); }

  // ---- transactions
  // Runs `body` under the guard, and retries it after a lock timeout. nullopt: committed.
  EarlyResult in_transaction(const TransactionSpec& transaction, const TransactionBody& body) {
    return retry(context_, transaction, body);
  }
  // The same without reports, and regardless of a request to stop. A failure is ignored.
  void try_silently(const TransactionSpec& transaction, const TransactionBody& body);
  // write_done() in a transaction of its own, for a step whose work is committed. It ignores a request to stop.
  ApplyResult record_applied(StepGuard guard, Leftover left, Duration took);
  // A single attempt. After an error the caller rolls back, and after kUnmet it calls explain_unmet().
  db::Sql<void> attempt(const TransactionSpec& transaction, const db::RunOptions& waits, const TransactionBody& body) {
    return attempt(context_, transaction, waits, body);
  }
  // Reads which condition was false.
  db::Sql<ApplyResult> explain_unmet(StepGuard guard);

  // ---- inside a TransactionBody
  // The step is not in the history, its predecessor is, and its copies exist. Deferred.
  db::Sql<void> require_pending();
  // Makes the later transactions of this step fail if the server has been restarted or replaced meanwhile.
  db::Sql<void> pin_server();
  // As in HistoryWriter. Both call verify_done_after_flush().
  db::Sql<void> write_done(Duration took, const db::RunOptions& waits);
  db::Sql<void> write_applied(Duration took, const db::RunOptions& waits);
  // The flush of this transaction must find the step done, which proves that its commit has survived.
  void verify_done_after_flush() { proof_ = ledger_.is_done(context_.step.step); }

  // Makes the later transactions of this step fail if the server has lost the progress that `reached` describes.
  void pin_progress(db::Query reached) { reached_ = std::move(reached); }

  void rely_on(KeptData kept) { kept_ = std::move(kept); }
  [[nodiscard]] const KeptData& kept() const { return kept_; }

 private:
  // `context` is context_, possibly without its stop token and its reports.
  EarlyResult retry(const StepContext& context, const TransactionSpec& transaction, const TransactionBody& body);
  db::Sql<void> attempt(const StepContext& context, const TransactionSpec& transaction, const db::RunOptions& waits,
                        const TransactionBody& body);
  db::Sql<void> begin(const TransactionSpec& transaction);

  const StepServices services_;
  const StepContext context_;
  db::Driver& db_ = services_.session.db();
  history::Ledger& ledger_ = services_.session.ledger();
  FailureExplainer failures_{services_.session, services_.tool_history, context_};
  std::optional<db::Query> same_server_;
  std::optional<db::Query> reached_;
  KeptData kept_;
  // Of the last attempt:
  bool requires_pending_ = false;
  std::optional<db::Query> proof_;
};

}  // namespace syzygy::applier
