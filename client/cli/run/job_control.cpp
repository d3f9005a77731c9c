#include "client/cli/run/job_control.h"

#include <fcntl.h>
#include <signal.h>
#include <unistd.h>

#include <utility>

namespace syzygy::cli {
namespace {

// Returns when this process is continued, or at once if its group has no shell to do that.
void suspend_own_group() {
  struct sigaction before{};
  ::sigaction(SIGTSTP, nullptr, &before);
  // Only raise() is sure to stop this thread before it returns.
  ::signal(SIGTSTP, SIG_IGN);
  ::kill(0, SIGTSTP);
  ::signal(SIGTSTP, SIG_DFL);
  ::raise(SIGTSTP);
  ::sigaction(SIGTSTP, &before, nullptr);
}

}  // namespace

JobControl::JobControl() : terminal_(::open("/dev/tty", O_RDONLY | O_NONBLOCK | O_CLOEXEC)) {}

JobControl::~JobControl() {
  if (has_terminal()) ::close(terminal_);
}

void JobControl::started(pid_t group) {
  group_ = group;
  // A pipeline, or a script that starts several instances, shares this process's group and must keep its Ctrl-C.
  uses_terminal_ = ::isatty(STDIN_FILENO) == 1 && ::isatty(STDOUT_FILENO) == 1;
  if (uses_terminal_ && is_foreground(::getpgrp())) give_to(group_);
}

void JobControl::command_stopped(int signal) {
  const bool needs_terminal = signal == SIGTTIN || signal == SIGTTOU;
  if (!has_terminal() || (!needs_terminal && signal != SIGTSTP)) return;
  uses_terminal_ = uses_terminal_ || needs_terminal;
  reclaim();
  if (std::exchange(suspends_, false) || !needs_terminal) {
    suspend_own_group();
  } else if (!is_foreground(::getpgrp())) {
    ::raise(SIGSTOP);
  }
  if (uses_terminal_ && is_foreground(::getpgrp())) give_to(group_);
  ::kill(-group_, SIGCONT);
}

void JobControl::reclaim() const {
  if (is_foreground(group_)) give_to(::getpgrp());
}

void JobControl::own_group_stopped() const {
  reclaim();
  if (is_foreground(::getpgrp())) {
    ::kill(0, SIGCONT);
  } else {
    ::raise(SIGSTOP);
  }
}

bool JobControl::is_foreground(pid_t group) const { return has_terminal() && ::tcgetpgrp(terminal_) == group; }

// From the background, this works only with SIGTTOU blocked.
void JobControl::give_to(pid_t group) const {
  sigset_t blocked;
  sigset_t before;
  sigemptyset(&blocked);
  sigaddset(&blocked, SIGTTOU);
  ::pthread_sigmask(SIG_BLOCK, &blocked, &before);
  ::tcsetpgrp(terminal_, group);
  ::pthread_sigmask(SIG_SETMASK, &before, nullptr);
}

}  // namespace syzygy::cli
