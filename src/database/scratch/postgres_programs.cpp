#include "scratch/postgres_programs.h"

#include <glob.h>
#include <sys/wait.h>

#include <algorithm>
#include <array>
#include <cerrno>
#include <csignal>
#include <cstdlib>
#include <functional>
#include <set>
#include <span>
#include <sstream>
#include <string_view>

namespace syzygy::scratch {
namespace {

// Debian, the PostgreSQL project's RPMs, Alpine, SUSE, and a build from source.
constexpr std::array kInstallationPatterns{"/usr/lib/postgresql/*/bin", "/usr/pgsql-*/bin", "/usr/libexec/postgresql*",
                                           "/usr/lib/postgresql*/bin", "/usr/local/pgsql/bin"};

std::vector<std::filesystem::path> directories_on_path() {
  std::vector<std::filesystem::path> directories;
  const char* path = std::getenv("PATH");
  std::istringstream entries(path != nullptr ? path : "");
  for (std::string entry; std::getline(entries, entry, ':');) {
    if (entry.starts_with('/')) directories.emplace_back(entry);  // a relative one could be in a pull request
  }
  return directories;
}

std::vector<std::filesystem::path> directories_of_distributions() {
  std::vector<std::filesystem::path> directories;
  for (const char* pattern : kInstallationPatterns) {
    glob_t found{};
    if (::glob(pattern, 0, nullptr, &found) == 0) {
      for (const char* path : std::span(found.gl_pathv, found.gl_pathc)) directories.emplace_back(path);
    }
    ::globfree(&found);
  }
  return directories;
}

// From "postgres (PostgreSQL) 15.8 (Debian 15.8-1)"; 0 if the program does not run.
int major_version_of(const std::filesystem::path& postgres) {
  constexpr std::string_view kPrefix = "postgres (PostgreSQL) ";
  const auto output = capture_output({postgres.string(), "--version"}, {.null_input = true, .null_errors = true},
                                     {.bytes = 1'000, .time = std::chrono::seconds{10}});
  return output && output->text.starts_with(kPrefix) ? std::atoi(&output->text[kPrefix.size()]) : 0;
}

std::vector<Installation> installations_in(const std::vector<std::filesystem::path>& directories,
                                           std::set<std::filesystem::path>& seen) {
  std::vector<Installation> found;
  for (const std::filesystem::path& directory : directories) {
    std::error_code error;
    const std::filesystem::path bin = std::filesystem::canonical(directory / "initdb", error).parent_path();
    if (error || !seen.insert(bin).second) continue;
    if (const int major = major_version_of(bin / "postgres"); major > 0) found.push_back({bin, major});
  }
  return found;
}

}  // namespace

std::vector<Installation> find_installations() {
  std::set<std::filesystem::path> seen;
  std::vector<Installation> found = installations_in(directories_on_path(), seen);
  std::vector<Installation> others = installations_in(directories_of_distributions(), seen);
  std::ranges::sort(others, std::greater{}, &Installation::major);
  found.insert(found.end(), others.begin(), others.end());
  return found;
}

std::expected<int, std::error_code> ServerProcess::start(const std::vector<std::string>& command, int output,
                                                         const std::optional<Account>& account) {
  ProcessOptions options{.environment = {{"LC_ALL", "C"}, {"TZ", "UTC"}},
                         .isolation = ProcessIsolation::kSession,
                         .null_input = true,
                         .errors_to_output = true,
                         .inherits_environment = false,
                         .directory = "/",
                         .account = account,
                         .death_signal = SIGQUIT};
  for (const char* name : {"PATH", "LD_LIBRARY_PATH"}) {
    if (const char* value = std::getenv(name)) options.environment.emplace_back(name, value);
  }
  return start_process(command, options, output);
}

ServerProcess::~ServerProcess() {
  if (outcome()) return;
  ::kill(pid_, SIGQUIT);
  while (::waitpid(pid_, nullptr, 0) < 0 && errno == EINTR) {
  }
}

std::optional<bool> ServerProcess::outcome() {
  if (outcome_) return outcome_;
  int status = 0;
  const pid_t ended = ::waitpid(pid_, &status, WNOHANG);
  if (ended != 0) outcome_ = ended == pid_ && WIFEXITED(status) && WEXITSTATUS(status) == 0;
  return outcome_;
}

}  // namespace syzygy::scratch
