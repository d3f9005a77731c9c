#include "db/postgres/password_command.h"

#include <fcntl.h>
#include <fmt/format.h>
#include <poll.h>
#include <spawn.h>
#include <sys/wait.h>
#include <unistd.h>

#include <algorithm>
#include <array>
#include <cerrno>
#include <csignal>
#include <string_view>
#include <system_error>
#include <vector>

#include "db/pacing.h"

namespace syzygy::db {
namespace {

constexpr Duration kExitCheckEvery{5};

std::string error_text(int code) { return std::generic_category().message(code); }

std::vector<std::string> environment_with(const address::Pairs& variables) {
  std::vector<std::string> entries;
  for (const auto& [name, value] : variables) entries.push_back(fmt::format("{}={}", name, value));
  for (char** entry = environ; *entry != nullptr; ++entry) {
    const std::string_view text(*entry);
    const auto replaced =
        std::ranges::find(variables, text.substr(0, text.find('=')), &address::Pairs::value_type::first);
    if (replaced == variables.end()) entries.emplace_back(text);
  }
  return entries;
}

// Returns the ID of the process and of its new group.
std::expected<pid_t, std::string> start_shell(std::string command, const address::Pairs& variables, int output) {
  std::vector<std::string> entries = environment_with(variables);
  std::vector<char*> environment;
  environment.reserve(entries.size() + 1);
  for (std::string& entry : entries) environment.push_back(entry.data());
  environment.push_back(nullptr);
  std::string shell = "/bin/sh";
  std::string option = "-c";
  const std::array<char*, 4> arguments{shell.data(), option.data(), command.data(), nullptr};

  posix_spawn_file_actions_t files;
  ::posix_spawn_file_actions_init(&files);
  ::posix_spawn_file_actions_addopen(&files, STDIN_FILENO, "/dev/null", O_RDONLY, 0);
  ::posix_spawn_file_actions_adddup2(&files, output, STDOUT_FILENO);
  // The signals that this process blocks or ignores must work in the command.
  posix_spawnattr_t attributes;
  ::posix_spawnattr_init(&attributes);
  sigset_t signals;
  ::sigemptyset(&signals);
  ::posix_spawnattr_setsigmask(&attributes, &signals);
  ::sigfillset(&signals);
  ::posix_spawnattr_setsigdefault(&attributes, &signals);
  // In a session of its own it has no terminal, so a prompt fails at once. It could appear while locks are held.
  ::posix_spawnattr_setflags(&attributes, POSIX_SPAWN_SETSIGMASK | POSIX_SPAWN_SETSIGDEF | POSIX_SPAWN_SETSID);
  pid_t pid = 0;
  const int error = ::posix_spawn(&pid, shell.c_str(), &files, &attributes, arguments.data(), environment.data());
  ::posix_spawnattr_destroy(&attributes);
  ::posix_spawn_file_actions_destroy(&files);
  if (error != 0) return std::unexpected("could not be run with /bin/sh: " + error_text(error));
  return pid;
}

// Appends what can be read without waiting. False at the end of the input.
bool read_available(int input, std::string& output) {
  std::array<char, 4096> buffer{};
  while (output.size() <= kPasswordBytesMax) {
    const ssize_t count = ::read(input, buffer.data(), buffer.size());
    if (count <= 0) return count < 0;
    output.append(buffer.data(), static_cast<std::size_t>(count));
  }
  return true;
}

// Waits for the exit rather than for the end of the output, which a background process of the command may keep open.
std::expected<std::string, std::string> collect_output(pid_t pid, int input, const std::stop_token& quit,
                                                       Duration limit) {
  const Deadline deadline(limit);
  std::string output;
  for (pollfd readable{input, POLLIN, 0};; ::poll(&readable, 1, static_cast<int>(kExitCheckEvery.count()))) {
    int status = 0;
    const pid_t ended = ::waitpid(pid, &status, WNOHANG);
    if (ended < 0) return std::unexpected("could not be awaited: " + error_text(errno));
    if (!read_available(input, output)) readable.fd = -1;
    const bool too_long = output.size() > kPasswordBytesMax;
    if (ended == 0 && !too_long && !quit.stop_requested() && !deadline.over()) continue;
    if (ended == 0) {
      ::kill(-pid, SIGKILL);
      ::waitpid(pid, nullptr, 0);
    }
    if (too_long) return std::unexpected(fmt::format("printed more than {} bytes", kPasswordBytesMax));
    if (ended == 0 && quit.stop_requested()) return std::unexpected("was interrupted");
    if (ended == 0) return std::unexpected(fmt::format("did not finish within {} s", (limit.count() + 999) / 1'000));
    if (WIFSIGNALED(status)) return std::unexpected(fmt::format("was killed by signal {}", WTERMSIG(status)));
    if (WEXITSTATUS(status) != 0) return std::unexpected(fmt::format("exited with status {}", WEXITSTATUS(status)));
    return output;
  }
}

}  // namespace

std::expected<std::string, std::string> run_password_command(const std::string& command,
                                                             const address::Pairs& variables,
                                                             const std::stop_token& quit, Duration limit) {
  std::array<int, 2> ends{};
  if (::pipe2(ends.data(), O_CLOEXEC) != 0) return std::unexpected("could not be run: " + error_text(errno));
  ::fcntl(ends[0], F_SETFL, O_NONBLOCK);
  const auto pid = start_shell(command, variables, ends[1]);
  ::close(ends[1]);
  auto output = pid ? collect_output(*pid, ends[0], quit, limit) : std::unexpected(pid.error());
  ::close(ends[0]);
  if (!output) return output;
  output->erase(output->find_last_not_of("\r\n") + 1);
  if (output->empty()) return std::unexpected("printed nothing");
  if (output->contains('\n') || output->contains('\0')) return std::unexpected("printed more than one line of text");
  return output;
}

}  // namespace syzygy::db
