#include "base/process.h"

#include <fcntl.h>
#include <grp.h>
#include <poll.h>
#include <signal.h>
#include <sys/prctl.h>
#include <sys/wait.h>
#include <unistd.h>

#include <array>
#include <cerrno>
#include <chrono>
#include <map>
#include <mutex>
#include <string_view>

#include "base/owned_fd.h"
#include "base/pid_fd.h"
#include "base/result.h"

namespace syzygy {
namespace {

constexpr int kLimitCheckEveryMs = 5;

std::unexpected<std::error_code> system_failure(int number) {
  return std::unexpected(std::error_code(number, std::generic_category()));
}

std::vector<char*> pointers_to(std::vector<std::string>& strings) {
  std::vector<char*> pointers;
  for (std::string& text : strings) pointers.push_back(text.data());
  pointers.push_back(nullptr);
  return pointers;
}

std::vector<std::string> environment_of(const ProcessOptions& options) {
  std::map<std::string_view, std::string_view> all;
  for (char** entry = environ; options.inherits_environment && *entry != nullptr; ++entry) {
    const std::string_view text(*entry);
    if (const std::size_t equals = text.find('='); equals != std::string_view::npos)
      all[text.substr(0, equals)] = text.substr(equals + 1);
  }
  for (const auto& [name, value] : options.environment) all[name] = value;
  std::vector<std::string> entries;
  for (const auto& [name, value] : all) entries.push_back(std::string(name).append("=").append(value));
  return entries;
}

void reap(pid_t pid) {
  while (::waitpid(pid, nullptr, 0) < 0 && errno == EINTR) {
  }
}

// ---- in the child, between fork() and exec(): all signals are blocked, and nothing may allocate

// With `keep_ignored`, a signal that was ignored when this program started stays ignored, as under nohup.
void restore_signals(bool keep_ignored) {
  for (int signal = 1; signal < NSIG; ++signal) {
    struct sigaction before{};
    if (::sigaction(signal, nullptr, &before) != 0) continue;
    if (!keep_ignored || before.sa_handler != SIG_IGN || signal == SIGPIPE) ::signal(signal, SIG_DFL);
  }
  sigset_t none;
  sigemptyset(&none);
  ::sigprocmask(SIG_SETMASK, &none, nullptr);
}

bool redirect_to_null(int fd) {
  const int null = ::open("/dev/null", O_RDWR);
  if (null < 0 || ::dup2(null, fd) < 0) return false;
  if (null != fd) ::close(null);
  return true;
}

bool switch_to(const Account& account) {
  return ::setgroups(0, nullptr) == 0 && ::setgid(account.group) == 0 && ::setuid(account.user) == 0;
}

// False: errno says why.
bool prepare_child(const ProcessOptions& options, std::optional<int> output, pid_t parent) {
  if (options.isolation == ProcessIsolation::kGroup) ::setpgid(0, 0);
  if (options.isolation == ProcessIsolation::kSession) ::setsid();
  if (!options.directory.empty() && ::chdir(options.directory.c_str()) != 0) return false;
  if (options.account && !switch_to(*options.account)) return false;
  ::prctl(PR_SET_PDEATHSIG, options.death_signal);  // only now, because a change of user clears it
  if (::getppid() != parent) ::_exit(126);          // the parent died before prctl()
  restore_signals(options.isolation != ProcessIsolation::kSession);
  if (output && ::dup2(*output, STDOUT_FILENO) < 0) return false;
  if (options.errors_to_output && ::dup2(STDOUT_FILENO, STDERR_FILENO) < 0) return false;
  if (options.null_input && !redirect_to_null(STDIN_FILENO)) return false;
  return !options.null_errors || redirect_to_null(STDERR_FILENO);
}

// ---- in the parent

// The errno that the child has sent, or 0 if a successful exec() has closed the pipe.
int start_error(int pipe) {
  int number = 0;
  while (::read(pipe, &number, sizeof number) < 0 && errno == EINTR) {
  }
  return number;
}

// Appends what can be read without waiting, until `text` exceeds `bytes_max`. False at the end of the input.
bool read_available(int input, std::size_t bytes_max, std::string& text) {
  std::array<char, 16 << 10> buffer{};
  while (text.size() <= bytes_max) {
    const ssize_t count = ::read(input, buffer.data(), buffer.size());
    if (count <= 0) return count < 0;
    text.append(buffer.data(), static_cast<std::size_t>(count));
  }
  return true;
}

// The children of capture_output(), each with its status if reap_any_child() has collected that.
struct CapturedChildren {
  std::mutex mutex;
  std::map<pid_t, std::optional<int>> statuses;
};

CapturedChildren& captured_children() {
  static CapturedChildren children;
  return children;
}

std::expected<int, std::error_code> start_captured(const std::vector<std::string>& command,
                                                   const ProcessOptions& options, int output) {
  auto& [mutex, statuses] = captured_children();
  const std::lock_guard lock(mutex);  // the child may end before it is listed
  const auto pid = start_process(command, options, output);
  if (pid) statuses[*pid] = std::nullopt;
  return pid;
}

// As waitpid() with WNOHANG. The child is forgotten once it has ended.
pid_t poll_captured(pid_t pid, int& status) {
  auto& [mutex, statuses] = captured_children();
  const std::lock_guard lock(mutex);
  const std::optional<int> collected = statuses.at(pid);
  if (collected) status = *collected;
  const pid_t ended = collected ? pid : ::waitpid(pid, &status, WNOHANG);
  if (ended != 0) statuses.erase(pid);
  return ended;
}

void kill_captured(pid_t pid, ProcessIsolation isolation) {
  auto& [mutex, statuses] = captured_children();
  const std::lock_guard lock(mutex);
  if (statuses.extract(pid).mapped()) return;  // it has ended meanwhile, and its ID may be in use again
  ::kill(isolation == ProcessIsolation::kNone ? pid : -pid, SIGKILL);
  reap(pid);
}

// The child is still running if the result is kTimedOut or kStopped, and may be if it is kTooLong: see `reaped`.
struct Collected {
  CapturedOutput output;
  bool reaped = false;
};

std::expected<Collected, std::error_code> collect(pid_t pid, int input, const CaptureLimits& limits) {
  using End = CapturedOutput::End;
  const auto began = std::chrono::steady_clock::now();
  // Only saves the rest of a polling interval, so a kernel without it will do.
  const OwnedFd exited(open_pid_fd(pid));
  std::array<pollfd, 2> watched{{{input, POLLIN, 0}, {exited.get(), POLLIN, 0}}};
  for (std::string text;; ::poll(watched.data(), watched.size(), kLimitCheckEveryMs)) {
    int status = 0;
    const pid_t ended = poll_captured(pid, status);
    if (ended < 0) return system_failure(errno);
    if (!read_available(input, limits.bytes, text)) watched[0].fd = -1;
    const auto result = [&](End end, int code = 0) { return Collected{{end, code, std::move(text)}, ended != 0}; };
    if (text.size() > limits.bytes) return result(End::kTooLong);
    if (ended != 0 && WIFSIGNALED(status)) return result(End::kSignalled, WTERMSIG(status));
    if (ended != 0) return result(End::kExited, WEXITSTATUS(status));
    if (limits.stop.stop_requested()) return result(End::kStopped);
    if (limits.time && std::chrono::steady_clock::now() - began >= *limits.time) return result(End::kTimedOut);
  }
}

}  // namespace

std::expected<int, std::error_code> start_process(const std::vector<std::string>& command,
                                                  const ProcessOptions& options, std::optional<int> output) {
  // Everything that allocates happens before the fork: other threads may hold the allocator's lock at that moment.
  std::vector<std::string> arguments = command;
  std::vector<std::string> variables = environment_of(options);
  const std::vector<char*> argv = pointers_to(arguments);
  const std::vector<char*> envp = pointers_to(variables);
  std::array<int, 2> ends{};
  if (::pipe2(ends.data(), O_CLOEXEC) != 0) return system_failure(errno);
  const OwnedFd error_reader(ends[0]);
  OwnedFd error_writer(ends[1]);

  const pid_t parent = ::getpid();
  sigset_t all;
  sigset_t before;
  sigfillset(&all);
  ::pthread_sigmask(SIG_SETMASK, &all, &before);  // this process's handlers must not run in the child
  const pid_t pid = ::fork();
  if (pid == 0) {
    if (prepare_child(options, output, parent)) ::execvpe(argv[0], argv.data(), envp.data());
    const int number = errno;
    static_cast<void>(!::write(error_writer.get(), &number, sizeof number));
    ::_exit(126);
  }
  const int fork_error = errno;
  ::pthread_sigmask(SIG_SETMASK, &before, nullptr);
  if (pid < 0) return system_failure(fork_error);
  error_writer.close();
  const int number = start_error(error_reader.get());
  if (number == 0) return pid;
  reap(pid);
  return system_failure(number);
}

std::expected<CapturedOutput, std::error_code> capture_output(const std::vector<std::string>& command,
                                                              const ProcessOptions& options,
                                                              const CaptureLimits& limits) {
  std::array<int, 2> ends{};
  if (::pipe2(ends.data(), O_CLOEXEC) != 0) return system_failure(errno);
  const OwnedFd reader(ends[0]);
  OwnedFd writer(ends[1]);
  ::fcntl(reader.get(), F_SETFL, O_NONBLOCK);
  const auto pid = SYZYGY_TRY(start_captured(command, options, writer.get()));
  writer.close();

  auto collected = SYZYGY_TRY(collect(pid, reader.get(), limits));
  if (!collected.reaped) kill_captured(pid, options.isolation);
  return std::move(collected.output);
}

int reap_any_child(int& status) {
  auto& [mutex, statuses] = captured_children();
  const std::lock_guard lock(mutex);
  for (;;) {
    const pid_t pid = ::waitpid(-1, &status, WNOHANG | WUNTRACED);
    const auto captured = statuses.find(pid);
    if (captured == statuses.end()) return pid;
    if (!WIFSTOPPED(status)) captured->second = status;
  }
}

std::string host_name() {
  std::array<char, 256> name{};
  return ::gethostname(name.data(), name.size() - 1) == 0 ? name.data() : "";
}

}  // namespace syzygy
