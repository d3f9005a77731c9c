// child.h - runs a wrapped command in its own process group, and ensures that it does not outlive this process.
//
// The child inherits standard input, unless that is a terminal: then it gets /dev/null, because it starts unattended
// whenever the quorum is reached. If this process is killed, the kernel kills the child (PR_SET_PDEATHSIG). That signal
// is tied to the forking thread, so start() must be called from the main thread.
#pragma once

#include <cstdint>
#include <string>
#include <utility>
#include <vector>

#include "base/result.h"
#include "base/time.h"

namespace syzygy::workflow {

struct Spawned {
  int pid = -1;
  int code = 0;  // if it did not start, a shell's exit code: 127 if it was not found, 126 if it cannot be executed
};

enum class Terminal : std::uint8_t {
  kDetached,  // no input from a terminal
  kShared,    // this process's standard input, whatever it is
};

// Starts a command in its own process group. The kernel kills it when the calling thread ends. The caller must reap it.
Spawned spawn(const std::vector<std::string>& command,
              const std::vector<std::pair<std::string, std::string>>& environment, Terminal terminal);

// The exit code for a status from waitpid(), or 128 + the signal, as in a shell.
int shell_code(int status);

class Child {
 public:
  Child() = default;
  ~Child();  // kills and reaps a running child
  Child(const Child&) = delete;
  Child& operator=(const Child&) = delete;

  // Returns 0, or a shell's exit code: 127 if the command is not found, 126 if it cannot be executed.
  int start(const std::vector<std::string>& command,
            const std::vector<std::pair<std::string, std::string>>& environment);

  // Waits at most `wait`. Returns whether the child has exited.
  bool ended_within(Duration wait);

  // Sends SIGTERM to the process group, and SIGKILL after `grace`. Returns when the child has been reaped.
  void stop(Duration grace);

  // The exit code, or 128 + the signal, as in a shell. REQUIRES: the child has exited.
  [[nodiscard]] int code() const;
  [[nodiscard]] int pid() const { return pid_; }

 private:
  void reap(bool block);

  int pid_ = -1;
  int pid_fd_ = -1;
  bool ended_ = false;
  int status_ = 0;
};

}  // namespace syzygy::workflow
