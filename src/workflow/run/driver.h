// driver.h - takes one process through a round: joins, reports progress while waiting, applies if elected, and returns
// the result.
//
// Shared by `migrate` and `exec`, which differ only in their Runner. Belongs to the calling thread, like the Session.
#pragma once

#include <cstdint>
#include <optional>
#include <string>
#include <variant>

#include "client/cpp/session.h"
#include "workflow/context.h"
#include "workflow/outcome.h"

namespace syzygy::workflow {

// The run ended with a result to report to the daemon. `exit_code`, if set, overrides the outcome's exit code.
struct RunReported {
  RunResult result;
  std::optional<int> exit_code;
  bool outcome_committed = false;  // the outcome is committed in the database, so it holds even if the report is lost
  std::string local_message = {};  // shown here in place of result.message, if set; it may name this process's flags
};
// The run was stopped and its database session has ended, so another party can resume.
struct RunLeft {
  std::string reason;
  std::optional<v1::Finding> finding;  // nullopt: the target could not be read
  int signal = 0;                      // the signal that stopped it, or 0
};
// This process cannot determine the outcome. Its lease expires, and the next claim reads the database.
struct RunLost {
  std::string message;
  std::optional<int> exit_code;  // overrides kExitIndeterminate
};
// The release gate has ended the round before a step. The session joins again with the remaining ones.
struct RunStopped {
  std::string why;
};
// The release gate could not be asked, so the next step was not started.
struct RunUnasked {
  Error why;
};
using RunEnd = std::variant<RunReported, RunLeft, RunLost, RunStopped, RunUnasked>;

// A process numbers its requests from 1. A request that an operator sends on its behalf uses this higher number, so
// that it supersedes all of them.
inline constexpr std::uint64_t kOperatorSequence = std::uint64_t{1} << 40;

class InstanceRelay;  // instance_relay.h

class Runner {
 public:
  virtual ~Runner() = default;
  virtual Result<Pending> read_pending(ReadCause cause) = 0;
  // Claims the fence and compares the history with the plan. May wait a long time for an earlier applier's session, and
  // reports progress to the Session meanwhile.
  virtual Claimed claim(const happening::Elected& elected) = 0;
  // Called once the daemon has accepted the target's name for this database. An error ends the process.
  virtual std::optional<Error> joined() = 0;
  // An error, found during the claim, that rules this process out as applier. It then leaves the round and exits.
  [[nodiscard]] virtual std::optional<Error> disqualification() const = 0;
  // Asked about once a second while the round is gathering. True: leave it, so that this party no longer counts.
  virtual bool withdraws() { return false; }
  virtual RunEnd run(const v1::Round& round, Token token, std::size_t from_step) = 0;
  virtual InstanceRelay& relay() = 0;
};

// What this process has done or seen in a round, and the daemon's last view does not show.
struct OwnPart {
  std::optional<RunReported> reported;  // its own report
  Token reported_under;
  int left_on = 0;              // the signal that interrupted its run
  std::string dissolve_reason;  // available only from the event
};

// The result of a session that has learnt its round's outcome. Pure.
Ended end_of(const happening::Finished& finished, const OwnPart& own, const Config& config);

Ended drive(Session& session, Runner& runner, const Context& context);

SessionOptions session_options(const Config& config);

// The time until --timeout expires, or 0 if it has expired.
Duration time_left(const Session& session);

}  // namespace syzygy::workflow
