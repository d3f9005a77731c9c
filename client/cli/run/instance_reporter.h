// instance_reporter.h - reports one application instance to the daemon, for `syzygy run` and `syzygy sidecar`.
//
// A daemon outage never prevents the application from starting or running. Until a daemon accepts the instance, it
// shows its release in --database. An end that cannot be reported is left to the next process with the same instance
// file. The caller drives it: step() whenever due() has come. Belongs to one thread.
#pragma once

#include <cstdint>
#include <memory>
#include <optional>
#include <random>
#include <string>
#include <vector>

#include "applier/release_lock.h"
#include "base/backoff.h"
#include "base/process.h"
#include "client/cli/context.h"
#include "client/cpp/client.h"

namespace syzygy::cli {

// Checks the settings that a report needs, and warns about a region that is not listed.
Attempt<void> require_instance(const Context& context);

class InstanceReporter {
 public:
  static constexpr Duration kAttempt{5'000};          // one report, over all endpoints
  static constexpr Duration kFinalReportMax{10'000};  // for the report of the end, if this process then exits

  // `context` must outlive it. `instance_file` may be empty.
  InstanceReporter(const Context& context, std::string instance_file, Duration start_within);

  // Call it first. It fails if the daemon's settings or the instance file are unusable.
  Attempt<void> prepare();

  Client& client() { return *client_; }

  // Starts to report a new instance. The daemon has not answered since `unanswered_since`.
  void begin(BootTime unanswered_since = BootClock::now());
  // Until the daemon has answered once, the application may start after `within` instead of `start_within`.
  void hurry(Duration within) { patience_ = within; }
  // Reports the end of the instance, if there is one, or if the last call could not.
  void end(Duration within);
  // Whether the last end() has failed for a reason that can pass, such as an outage of the daemon.
  [[nodiscard]] bool can_retry_end() const { return owes_end_ && end_may_heal_; }

  // `stop` interrupts a report; the default is the context's.
  void step(const StopSource* stop = nullptr);
  [[nodiscard]] BootTime due() const;

  [[nodiscard]] bool has_instance() const { return !instance_.empty(); }
  [[nodiscard]] bool was_reported() const { return reported_; }
  // Whether the application no longer has to wait for the daemon.
  [[nodiscard]] bool is_admitted() const { return admission_ != Admission::kWaiting; }
  // A sentence that says why. It approves the start only if neither the caller nor the daemon has found the release
  // incompatible. REQUIRES: is_admitted().
  [[nodiscard]] std::string admission_text(bool is_incompatible = false) const;

 private:
  enum class Admission : std::uint8_t { kWaiting, kReported, kUnreachable, kRejected };

  static constexpr Duration kAttendDefault{20'000};  // report interval until the daemon sets one

  [[nodiscard]] v1::AttendRequest request() const;
  void attend(const StopSource& stop);
  bool report_end(Duration within);
  void refused(const Error& error);
  void accepted(const v1::AttendResponse& answer);
  void admit(Admission why);
  void show_in_database();
  void keep();
  void warn(const std::string& text);

  const Context& context_;
  const Settings& s_;
  const std::string instance_file_;
  const Duration start_within_;
  Duration patience_ = start_within_;
  std::string host_ = host_name();
  std::shared_ptr<Client> client_;
  std::string instance_;              // the current instance; empty after the application exits
  std::vector<std::string> earlier_;  // earlier instances whose exit is unreported, newest first
  bool instance_accepted_ = false;
  std::optional<applier::ReleaseLock> release_lock_;
  Admission admission_ = Admission::kWaiting;
  Duration waited_{};            // the patience that has run out, for kUnreachable
  bool reported_ = false;        // a daemon has accepted a report from this process
  bool owes_end_ = false;        // the first of `earlier_` is this process's last instance
  bool end_may_heal_ = false;    // of the last report of an end
  BootTime last_response_at_{};  // the last response from a daemon
  BootTime attend_at_{};
  Backoff backoff_{Duration{500}, kAttendDefault};
  std::string notice_;
  std::string warned_;
  std::mt19937_64 random_{std::random_device{}()};
};

}  // namespace syzygy::cli
