// instance_reporter.h - reports one application instance to the daemon, for `syzygy run` and `syzygy sidecar`.
//
// A daemon outage never prevents the application from starting or running. An end that cannot be reported is left to
// the next process with the same instance file. The caller drives it: step() whenever due() has come. Belongs to one
// thread.
#pragma once

#include <memory>
#include <random>
#include <string>
#include <vector>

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

  // Reads the instance file, and checks that it can be written. Errors: those of write_instances().
  Result<void> prepare();

  // Null if the connection settings are unusable, for example if a secret is not mounted yet. Each call retries.
  Client* client();

  // Starts to report a new instance. The daemon has not answered since `unanswered_since`.
  void begin(BootTime unanswered_since = BootClock::now());
  // Until the daemon has answered once, the application may start after `within` instead of `start_within`.
  void hurry(Duration within) { patience_ = within; }
  // Reports the end of the instance, if there is one, or if the last call could not.
  void end(Duration within);

  // `stop` interrupts a report; the default is the context's.
  void step(const StopSource* stop = nullptr);
  [[nodiscard]] BootTime due() const;

  [[nodiscard]] bool has_instance() const { return !instance_.empty(); }
  [[nodiscard]] bool was_reported() const { return reported_; }
  // Empty until the application may start, and then a sentence that says why it may.
  [[nodiscard]] const std::string& permission() const { return permission_; }

 private:
  static constexpr Duration kAttendDefault{20'000};  // report interval until the daemon sets one

  [[nodiscard]] v1::AttendRequest request() const;
  void attend(const StopSource& stop);
  bool report_end(Duration within);
  void refused(const Error& error);
  void accepted(const v1::AttendResponse& answer);
  void permit(std::string why);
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
  std::string permission_;
  bool reported_ = false;        // a daemon has accepted a report from this process
  bool owes_end_ = false;        // the first of `earlier_` is this process's last instance
  BootTime last_response_at_{};  // the last response from a daemon
  BootTime attend_at_{};
  Backoff backoff_{Duration{500}, kAttendDefault};
  std::string notice_;
  std::string warned_;
  std::mt19937_64 random_{std::random_device{}()};
};

}  // namespace syzygy::cli
