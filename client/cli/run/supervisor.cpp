#include "client/cli/run/supervisor.h"

#include <fcntl.h>
#include <poll.h>
#include <signal.h>
#include <sys/prctl.h>
#include <sys/wait.h>
#include <unistd.h>

#include <cerrno>
#include <cstdlib>
#include <filesystem>
#include <fstream>
#include <system_error>

#include "base/process.h"
#include "workflow/exit_codes.h"
#include "workflow/run/child.h"

namespace syzygy::cli {
namespace {

// No signal announces an orphan whose parent was not a child of this process.
constexpr int kOrphanPollMs = 200;
// Nothing else kills the descendants of a command that has failed, and its restart waits for them.
constexpr Duration kOrphanGrace{5'000};

struct CaughtSignal {
  int number = 0;
  bool from_terminal = false;
};

std::atomic<int> signal_pipe{-1};

extern "C" void on_supervised_signal(int number, siginfo_t* info, void*) {
  const int saved = errno;
  // A terminal signals its whole foreground group, except that a hang-up may reach only the session's leader.
  const CaughtSignal caught{number, info->si_code == SI_KERNEL && number != SIGHUP};
  static_cast<void>(!::write(signal_pipe, &caught, sizeof caught));
  errno = saved;
}

void catch_signals(bool has_terminal) {
  std::vector<int> signals{SIGHUP,  SIGINT,   SIGQUIT, SIGTERM, SIGUSR1, SIGUSR2,
                           SIGALRM, SIGWINCH, SIGTTIN, SIGTTOU, SIGPWR,  SIGCHLD};
  if (has_terminal) signals.push_back(SIGTSTP);
  for (int signal = SIGRTMIN; signal <= SIGRTMAX; ++signal) signals.push_back(signal);
  struct sigaction action{};
  action.sa_sigaction = on_supervised_signal;
  action.sa_flags = SA_SIGINFO | SA_RESTART;
  for (const int signal : signals) {
    struct sigaction before{};
    ::sigaction(signal, nullptr, &before);
    if (signal != SIGHUP || before.sa_handler != SIG_IGN) ::sigaction(signal, &action, nullptr);  // nohup
  }
}

// Puma reloads on SIGUSR1 and SIGUSR2, Unicorn and gunicorn on SIGHUP and SIGUSR2. Null for other signals.
const char* name_of_reload(int signal) {
  if (signal == SIGHUP) return "SIGHUP";
  if (signal == SIGUSR1) return "SIGUSR1";
  return signal == SIGUSR2 ? "SIGUSR2" : nullptr;
}

bool is_own_child(pid_t pid) {
  siginfo_t info{};
  return pid > 0 && ::waitid(P_PID, static_cast<id_t>(pid), &info, WEXITED | WNOHANG | WNOWAIT) == 0;
}

// Includes zombies. /proc may belong to an outer PID namespace, so a process's innermost ID (NSpid) is used.
std::vector<pid_t> own_children() {
  namespace fs = std::filesystem;
  std::vector<pid_t> children;
  std::error_code error;
  const std::string parent_line = "PPid:\t" + fs::read_symlink("/proc/self", error).string();
  for (fs::directory_iterator at("/proc", error), end; !error && at != end; at.increment(error)) {
    std::string id = at->path().filename().string();
    if (id.find_first_not_of("0123456789") != std::string::npos) continue;
    std::ifstream status(at->path() / "status");
    bool is_child = false;
    for (std::string line; std::getline(status, line);) {
      is_child = is_child || line == parent_line;
      if (line.starts_with("NSpid:")) id = line.substr(line.rfind('\t') + 1);
    }
    const auto pid = static_cast<pid_t>(std::strtol(id.c_str(), nullptr, 10));
    if (is_child && is_own_child(pid)) children.push_back(pid);
  }
  return children;
}

}  // namespace

Supervisor::Supervisor(Waker& changed) : changed_(changed) {
  int ends[2];
  if (::pipe2(ends, O_CLOEXEC | O_NONBLOCK) != 0) throw std::system_error(errno, std::generic_category(), "pipe2");
  signals_ = ends[0];
  signal_pipe = ends[1];
  catch_signals(job_.has_terminal());
}

Supervisor::~Supervisor() {
  if (thread_.joinable()) thread_.join();
  ::close(signal_pipe.exchange(-1));
  ::close(signals_);
}

int Supervisor::start(const std::vector<std::string>& command) {
  if (siginfo_t any{}; ::waitid(P_ALL, 0, &any, WEXITED | WNOHANG | WNOWAIT) == 0) {
    for (const pid_t child : own_children()) inherited_.insert(child);
  }
  ::prctl(PR_SET_CHILD_SUBREAPER, 1);
  // In a group of its own, the command gets a signal to this process's group only once.
  const workflow::Spawned child = workflow::spawn(command, {}, workflow::Terminal::kShared);
  if (child.code != 0) return child.code;
  command_ = child.pid;
  job_.started(command_);
  thread_ = std::jthread([this] { supervise(); });
  return 0;
}

void Supervisor::supervise() {
  while (reap()) {
    const bool stops_orphans = command_ < 0 && (stopping_ || kill_at_);
    if (command_ < 0) move_to(State::kOnlyDescendants);
    if (stops_orphans) stop_orphans();
    pollfd ready{signals_, POLLIN, 0};
    ::poll(&ready, 1, stops_orphans ? kOrphanPollMs : -1);
    for (CaughtSignal caught; ::read(signals_, &caught, sizeof caught) > 0;) {
      if (caught.number != SIGCHLD) forward(caught.number, caught.from_terminal);
    }
  }
  move_to(State::kEnded);
  ended_.request(SIGCHLD);
}

void Supervisor::forward(int signal, bool from_terminal) {
  const bool stops = signal == SIGTERM || signal == SIGINT || signal == SIGQUIT;
  if (stops) {
    stopping_ = true;
    only_quit_ = only_quit_ && signal == SIGQUIT;
    stopped_.clear();
  }
  if (const char* reload = name_of_reload(signal)) {
    reload_ = reload;
    changed_.wake();
  }
  if (from_terminal && (signal == SIGTTIN || signal == SIGTTOU)) {
    job_.own_group_stopped();
  } else if (command_ > 0) {
    if (signal == SIGTSTP) job_.suspension_forwarded();
    ::kill(from_terminal ? -command_ : command_, signal);
  } else if (signal == SIGTSTP) {
    job_.command_stopped(signal);
  } else if (!stops) {
    for (const pid_t orphan : orphans()) ::kill(orphan, signal);
  }
}

// Returns whether any process of the application is left.
bool Supervisor::reap() {
  int status = 0;
  pid_t pid = 0;
  while ((pid = reap_any_child(status)) > 0) {
    if (WIFSTOPPED(status)) {
      if (pid == command_) job_.command_stopped(WSTOPSIG(status));
      continue;
    }
    inherited_.erase(pid);
    stopped_.erase(pid);
    if (pid != command_) continue;
    code_ = workflow::shell_code(status);
    command_ = -1;
    job_.reclaim();
    const bool was_stopped = stopping_ && (!only_quit_ || code_ == workflow::kExitSignalBase + SIGQUIT);
    if (code_ != 0 && !was_stopped) kill_at_ = plus(BootClock::now(), kOrphanGrace);
  }
  if (pid < 0) return false;
  return command_ > 0 || inherited_.empty() || !orphans().empty();
}

// A wrapper script that is stopped does not pass the signal on to the server that it started. Always SIGTERM,
// because a shell starts its background jobs with SIGINT and SIGQUIT ignored.
void Supervisor::stop_orphans() {
  const bool overdue = kill_at_ && BootClock::now() >= *kill_at_;
  for (const pid_t orphan : orphans()) {
    if (stopped_.insert(orphan).second || overdue) ::kill(orphan, overdue ? SIGKILL : SIGTERM);
  }
}

std::vector<pid_t> Supervisor::orphans() const {
  std::vector<pid_t> children = own_children();
  std::erase_if(children, [&](pid_t child) { return inherited_.contains(child); });
  return children;
}

void Supervisor::move_to(State state) {
  if (state_.exchange(state) != state) changed_.wake();
}

}  // namespace syzygy::cli
