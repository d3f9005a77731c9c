#include "workflow/run/child.h"

#include <poll.h>
#include <signal.h>
#include <sys/wait.h>
#include <unistd.h>

#include <cerrno>

#include "base/pid_fd.h"
#include "base/process.h"

namespace syzygy::workflow {

Spawned spawn(const std::vector<std::string>& command,
              const std::vector<std::pair<std::string, std::string>>& environment, Terminal terminal) {
  const bool detached = terminal == Terminal::kDetached;
  const auto pid = start_process(command, {.environment = environment,
                                           .isolation = ProcessIsolation::kGroup,
                                           .null_input = detached && ::isatty(STDIN_FILENO) == 1});
  if (pid) return {.pid = *pid};
  return {.code = pid.error() == std::errc::no_such_file_or_directory ? 127 : 126};
}

int shell_code(int status) { return WIFSIGNALED(status) ? 128 + WTERMSIG(status) : WEXITSTATUS(status); }

Child::~Child() {
  if (pid_ > 0 && !ended_) {
    ::kill(-pid_, SIGKILL);
    reap(true);
  }
  if (pid_fd_ >= 0) ::close(pid_fd_);
}

int Child::start(const std::vector<std::string>& command,
                 const std::vector<std::pair<std::string, std::string>>& environment) {
  const Spawned child = spawn(command, environment, Terminal::kDetached);
  if (child.code != 0) {
    ended_ = true;
    status_ = W_EXITCODE(child.code, 0);
    return child.code;
  }
  pid_ = child.pid;
  pid_fd_ = open_pid_fd(pid_);
  return 0;
}

bool Child::ended_within(Duration wait) {
  if (ended_) return true;
  if (pid_fd_ >= 0) {
    pollfd ready{pid_fd_, POLLIN, 0};
    ::poll(&ready, 1, static_cast<int>(wait.count()));
  }
  reap(false);
  return ended_;
}

void Child::stop(Duration grace) {
  if (ended_) return;
  ::kill(-pid_, SIGTERM);
  const bool gone = ended_within(grace);
  ::kill(-pid_, SIGKILL);  // also kills any descendants that remain
  if (!gone) reap(true);
}

void Child::reap(bool block) {
  if (ended_) return;
  pid_t got = 0;
  do {
    got = ::waitpid(pid_, &status_, block ? 0 : WNOHANG);
  } while (got < 0 && errno == EINTR);
  ended_ = got == pid_ || got < 0;
}

int Child::code() const { return shell_code(status_); }

}  // namespace syzygy::workflow
