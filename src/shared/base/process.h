// process.h - starts other programs, and names the machine that they run on.
//
// Any thread may call these functions. The kernel kills a child when the thread that started it ends
// (PR_SET_PDEATHSIG), so a child that outlives the call must be started from the main thread. A child begins with no
// signal blocked.
#pragma once

#include <csignal>
#include <cstddef>
#include <cstdint>
#include <expected>
#include <limits>
#include <optional>
#include <stop_token>
#include <string>
#include <system_error>
#include <utility>
#include <vector>

#include "base/time.h"

namespace syzygy {

enum class ProcessIsolation : std::uint8_t {
  kNone,
  kGroup,    // a process group of its own
  kSession,  // also no controlling terminal, so a prompt fails at once; signals that are ignored here are not there
};

struct Account {
  std::uint32_t user = 0;
  std::uint32_t group = 0;
};

struct ProcessOptions {
  std::vector<std::pair<std::string, std::string>> environment = {};  // added to this process's, replacing by name
  ProcessIsolation isolation = ProcessIsolation::kNone;
  bool null_input = false;                        // standard input is /dev/null
  bool null_errors = false;                       // so is standard error
  bool errors_to_output = false;                  // standard error goes where standard output does
  bool inherits_environment = true;               // otherwise it has only `environment`
  std::string directory = {};                     // the working directory; empty: this process's
  std::optional<Account> account = std::nullopt;  // without supplementary groups. REQUIRES: this process is root
  int death_signal = SIGKILL;                     // sent when the starting thread ends
};

// Runs `command`, whose first word is looked up in PATH. Returns the process ID, which the caller must reap. If
// `output` is given, that descriptor becomes the standard output. REQUIRES: `command` is not empty.
std::expected<int, std::error_code> start_process(const std::vector<std::string>& command,
                                                  const ProcessOptions& options,
                                                  std::optional<int> output = std::nullopt);

// At each of these the child is killed, with its process group if it has one.
struct CaptureLimits {
  std::size_t bytes = std::numeric_limits<std::size_t>::max();
  std::optional<Duration> time = std::nullopt;
  std::stop_token stop = {};
};

struct CapturedOutput {
  enum class End : std::uint8_t { kExited, kSignalled, kTooLong, kTimedOut, kStopped };
  End end = End::kExited;
  int code = 0;  // the exit status of kExited, or the signal of kSignalled
  std::string text;
};

// Runs `command` to its end, and returns its standard output. It waits for the exit rather than for the end of the
// output, which a background process of the command may keep open.
std::expected<CapturedOutput, std::error_code> capture_output(const std::vector<std::string>& command,
                                                              const ProcessOptions& options,
                                                              const CaptureLimits& limits = {});

// As waitpid(-1, &status, WNOHANG | WUNTRACED), but leaves to capture_output() the status of each of its children.
int reap_any_child(int& status);

std::string host_name();  // empty if it cannot be read

}  // namespace syzygy
