// supervisor.h - runs an application as an init process would: forwards signals, reaps orphans, and notices when the
// command and all its descendants have exited. If the command fails or is stopped, so are its descendants.
//
// The constructor takes over the process's signal handlers, and start() makes it reap every child, so a process can
// have only one. Construct, start and destroy it on the main thread. A thread of its own does the work, so that a slow
// call to the daemon delays no signal. If this process is killed, the kernel kills the command (see spawn()).
#pragma once

#include <sys/types.h>

#include <atomic>
#include <cstdint>
#include <optional>
#include <set>
#include <string>
#include <thread>
#include <vector>

#include "client/cli/run/job_control.h"
#include "client/cpp/boot_clock.h"
#include "client/cpp/stop.h"
#include "client/cpp/waker.h"

namespace syzygy::cli {

class Supervisor {
 public:
  enum class State : std::uint8_t { kRunning, kOnlyDescendants, kEnded };

  // `changed` is woken when state() or take_reload() changes, and must outlive it. Signals that arrive before start()
  // are forwarded after it. Throws std::system_error where the process has no descriptor left.
  explicit Supervisor(Waker& changed);
  ~Supervisor();  // waits for kEnded, if the command has started
  Supervisor(const Supervisor&) = delete;
  Supervisor& operator=(const Supervisor&) = delete;

  // Returns 0, or a shell's exit code: 127 if the command is not found, 126 if it cannot be executed.
  int start(const std::vector<std::string>& command);

  [[nodiscard]] State state() const { return state_; }
  // The command's exit code, or 128 + the signal. REQUIRES: state() is not kRunning.
  [[nodiscard]] int code() const { return code_; }
  // Whether a signal has asked the application to stop. REQUIRES: state() is kEnded.
  [[nodiscard]] bool was_asked_to_stop() const { return stopping_; }
  // The last forwarded signal with which servers reload their code, such as "SIGUSR2"; null if none since the last
  // call.
  const char* take_reload() { return reload_.exchange(nullptr); }
  // Requested at kEnded, for calls that must not delay this process's exit.
  [[nodiscard]] const StopSource& ended() const { return ended_; }

 private:
  void supervise();
  void forward(int signal, bool from_terminal);
  bool reap();
  void stop_orphans();
  [[nodiscard]] std::vector<pid_t> orphans() const;
  void move_to(State state);

  Waker& changed_;
  JobControl job_;
  int signals_ = -1;           // the pipe that the signal handler writes to
  pid_t command_ = -1;         // until it is reaped
  std::set<pid_t> inherited_;  // children from before exec(), such as a shell's `tee`; they may wait for this process
  bool stopping_ = false;      // a signal has asked the application to stop
  bool only_quit_ = true;      // no signal but SIGQUIT has, which a JVM takes for a request to dump its threads
  std::set<pid_t> stopped_;    // the orphans that have been told since
  std::optional<BootTime> kill_at_;  // after a failure: when the remaining orphans are killed
  StopSource ended_;
  std::atomic<int> code_{0};
  std::atomic<const char*> reload_{nullptr};
  std::atomic<State> state_{State::kRunning};
  std::jthread thread_;  // must be last: it uses the members above
};

}  // namespace syzygy::cli
