// clients.h - processes of `syzygy migrate` and `syzygy exec`, modelled on client/cpp/session.cpp and the applier.
//
// A process sees each new record at once, and no message is lost: tests/sim covers the network and the store.
#pragma once

#include <deque>
#include <functional>
#include <optional>
#include <set>
#include <vector>

#include "tests/sim/fleet/facts.h"
#include "tests/sim/fleet/liveness.h"
#include "tests/sim/fleet/safety.h"

namespace syzygy::fleet {

struct Invocation {
  enum class Kind : std::uint8_t {
    kPreDeploy,   // --pre-deploy --quorum 1
    kPostDeploy,  // --post-deploy --quorum N --vote --hold D
    kRevert,      // --revert-to ID --quorum 1
  };
  Kind kind = Kind::kPreDeploy;
  std::size_t region = 0;
  std::size_t release = 0;
  Duration timeout = 30min;
  bool unattended = false;
  bool is_retry = false;      // of a job that was killed a moment ago
  std::size_t revert_to = 0;  // the number of migrations that stay
  std::function<void(bool succeeded)> on_exit = {};
};

class Clients {
 public:
  Clients(World& world, Facts& facts, Safety& safety) : world_(world), facts_(facts), safety_(safety) {}

  void run(Invocation invocation);
  // Interrupts the region's processes, except one that is applying.
  void cancel(std::size_t region);
  // The region's vote was withdrawn. Its processes keep running, but their joins are no longer votes.
  void note_withdrawal(std::size_t region);
  // Lets the processes react to the record until none has anything to do. Returns the current post-deploy calls.
  std::vector<Caller> react();
  [[nodiscard]] bool any_applying() const;

  // Called when a process learns that it is elected to run these changes.
  std::function<void(const Changes&)> on_elected;
  // As Instances::relay().
  std::function<bool(bool ends)> relay;

 private:
  struct Process {
    enum class Phase : std::uint8_t { kWaiting, kApplying, kExited };

    Invocation invocation;
    Client client = Client::kCurrent;
    RegionSet quorum;
    round::RequestId request;
    Instant deadline;
    Phase phase = Phase::kWaiting;
    Changes changes;  // that it joined with
    Changes prefix;   // that the daemon offered
    RoundId round;
    bool killed = false;
    bool settling = false;
    bool vote_replaced = false;  // its region has since withdrawn it, or voted for another release
    Token token;                 // of its last grant

    [[nodiscard]] bool votes() const { return invocation.kind == Invocation::Kind::kPostDeploy; }
    round::RequestId next_request() { return {request.incarnation, ++request.sequence}; }
  };

  struct Run {
    RoundId round;
    Changes changes;
    std::size_t done = 0;
    bool opaque = false;  // one step for the daemon, however many changes
  };

  // clients.cpp
  [[nodiscard]] std::optional<Changes> read_pending(const Process& process) const;
  round::Join join_of(Process& process);
  void join(Process& process);
  void record_join(Process& process, const round::Reply& reply);
  void check_retry_may_exit(const Process& retry);
  bool follow(Process& process);
  void rejoin(Process& process);
  void succeed(Process& process);
  void acknowledge(Process& process, const RoundId& failed);
  void leave(Process& process);
  void exit(Process& process, bool succeeded);
  void renew(Process& process);
  [[nodiscard]] const round::Round* find(const RoundId& id) const;
  [[nodiscard]] static std::string name_of(const Process& process);

  // applying.cpp
  void accept_grant(Process& process, const round::Round& round);
  [[nodiscard]] round::Finding compare(const Process& process, const round::Round& round) const;
  void claim(Process& process, const RoundId& id);
  void begin_change(Process& process, const Run& run);
  void schedule_change(Process& process, const Run& run);
  void make_change(Process& process, Run run);
  void report(Process& process, const Run& run, round::RunResult result);
  bool is_lost(Process& process);

  World& world_;
  Facts& facts_;
  Safety& safety_;
  std::deque<Process> processes_;
  std::vector<Process*> active_;
  std::vector<Caller> answered_;
  std::set<RoundId> failed_;  // in which a migration has failed
};

}  // namespace syzygy::fleet
