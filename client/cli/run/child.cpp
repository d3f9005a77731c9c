#include "client/cli/run/child.h"

#include <fcntl.h>
#include <poll.h>
#include <signal.h>
#include <sys/prctl.h>
#include <sys/syscall.h>
#include <sys/wait.h>
#include <unistd.h>

#include <cerrno>
#include <map>

namespace syzygy::cli {
namespace {

std::vector<char*> pointers(std::vector<std::string>& strings) {
  std::vector<char*> out;
  for (auto& text : strings) out.push_back(text.data());
  out.push_back(nullptr);
  return out;
}

std::vector<std::string> merged_environment(const std::vector<std::pair<std::string, std::string>>& added) {
  std::map<std::string, std::string> all;
  for (char** entry = environ; *entry != nullptr; ++entry) {
    const std::string text = *entry;
    const std::size_t equals = text.find('=');
    if (equals != std::string::npos) all[text.substr(0, equals)] = text.substr(equals + 1);
  }
  for (const auto& [name, value] : added) all[name] = value;
  std::vector<std::string> out;
  for (const auto& [name, value] : all) out.push_back(name + "=" + value);
  return out;
}

// In the child, between fork() and exec(), while all signals are blocked. A signal that was ignored when this program
// started stays ignored, as under nohup.
void restore_signals() {
  for (int signal = 1; signal < NSIG; ++signal) {
    struct sigaction before{};
    if (::sigaction(signal, nullptr, &before) != 0) continue;
    if (before.sa_handler != SIG_IGN || signal == SIGPIPE) ::signal(signal, SIG_DFL);
  }
  sigset_t none;
  sigemptyset(&none);
  ::sigprocmask(SIG_SETMASK, &none, nullptr);
}

// The errno of a failed exec(), or 0 if the pipe was closed by a successful one.
int exec_error(int pipe) {
  int why = 0;
  while (::read(pipe, &why, sizeof why) < 0 && errno == EINTR) {
  }
  ::close(pipe);
  return why;
}

}  // namespace

Spawned spawn(const std::vector<std::string>& command,
              const std::vector<std::pair<std::string, std::string>>& environment, Terminal terminal) {
  // Everything that allocates happens before the fork: other threads may hold the allocator's lock at that moment.
  std::vector<std::string> arguments = command;
  std::vector<std::string> variables = merged_environment(environment);
  const std::vector<char*> argv = pointers(arguments);
  const std::vector<char*> envp = pointers(variables);
  int error_pipe[2];
  if (::pipe2(error_pipe, O_CLOEXEC) != 0) return {.code = 126};
  const bool detached = terminal == Terminal::kDetached;
  const pid_t parent = ::getpid();
  sigset_t all;
  sigset_t before;
  sigfillset(&all);
  ::pthread_sigmask(SIG_SETMASK, &all, &before);  // this process's handlers must not run in the child
  const pid_t pid = ::fork();
  if (pid == 0) {
    if (detached) ::setpgid(0, 0);
    ::prctl(PR_SET_PDEATHSIG, SIGKILL);
    if (::getppid() != parent) ::_exit(126);  // the parent died before prctl()
    restore_signals();
    if (detached && ::isatty(STDIN_FILENO) == 1) {
      const int null = ::open("/dev/null", O_RDONLY);
      if (null >= 0) ::dup2(null, STDIN_FILENO);
    }
    ::execvpe(argv[0], argv.data(), envp.data());
    const int why = errno;
    static_cast<void>(!::write(error_pipe[1], &why, sizeof why));
    ::_exit(126);
  }
  ::pthread_sigmask(SIG_SETMASK, &before, nullptr);
  ::close(error_pipe[1]);
  const int why = exec_error(error_pipe[0]);
  if (pid < 0) return {.code = 126};
  if (why == 0) return {.pid = pid};
  while (::waitpid(pid, nullptr, 0) < 0 && errno == EINTR) {
  }
  return {.code = why == ENOENT ? 127 : 126};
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
  pid_fd_ = static_cast<int>(::syscall(SYS_pidfd_open, pid_, 0));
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

}  // namespace syzygy::cli
