#include "scratch/temporary_server.h"

#include <fcntl.h>
#include <fmt/format.h>
#include <pwd.h>
#include <sys/stat.h>
#include <unistd.h>

#include <algorithm>
#include <cerrno>
#include <cstring>
#include <fstream>
#include <iterator>

#include "base/escaping.h"
#include "db/pacing.h"

namespace syzygy::scratch {
namespace {

constexpr Duration kStartMax{std::chrono::minutes{2}};  // for initdb, and again for the server
constexpr Duration kStartPoll{5};
constexpr std::size_t kParentBytesMax = 60;  // the socket's whole path is limited to 107
constexpr std::size_t kLogBytesMax = 1'000;  // in an error
constexpr const char* kSuperuser = "postgres";
constexpr const char* kPort = "5432";  // only names the socket

constexpr const char* kOrUseScratch = "pass --scratch with the URL of a superuser on a disposable server";

std::unexpected<Error> cannot_start(const std::string& cause) {
  return failure(
      ErrorCode::kUnavailable, "SCRATCH_FAILED",
      fmt::format("could not start a temporary PostgreSQL server: {}. Fix that, or {}", cause, kOrUseScratch));
}

Result<Installation> choose_installation(const WantedVersion& version) {
  std::vector<Installation> found = find_installations();
  std::erase_if(found, [](const Installation& one) { return one.major < kMajorVersionMin; });
  if (const auto wanted = std::ranges::find(found, version.major, &Installation::major); wanted != found.end()) {
    return *wanted;
  }
  const bool required = !version.required_by.empty();
  if (!found.empty() && !required) return found.front();
  const std::string needed = required ? fmt::format("{}, the version of {},", version.major, version.required_by)
                                      : fmt::format("{} or later", kMajorVersionMin);
  return failure(ErrorCode::kFailedPrecondition, "SCRATCH_MISSING",
                 fmt::format("a temporary server is needed, and PostgreSQL {} is not installed. Install the server (on "
                             "Debian and Ubuntu: apt install postgresql{}), add the directory with its initdb to PATH, "
                             "or {}",
                             needed, required ? fmt::format("-{}", version.major) : "", kOrUseScratch));
}

bool is_open_to_others(std::filesystem::path directory) {
  for (struct stat status{};; directory = directory.parent_path()) {
    if (::stat(directory.c_str(), &status) != 0 || (status.st_mode & S_IXOTH) == 0) return false;
    if (directory == directory.root_path()) return true;
  }
}

// libpq and the server both read a socket directory as a list.
bool can_hold_socket(const std::string& parent) {
  return parent.size() <= kParentBytesMax && parent.find_first_of(",\"") == std::string::npos;
}

std::string end_of_log(const std::filesystem::path& log) {
  std::ifstream file(log);
  const std::string text(std::istreambuf_iterator<char>(file), {});
  std::string line = sanitize_line(db::one_line(text.substr(text.size() - std::min(text.size(), kLogBytesMax))));
  if (line.ends_with('.')) line.pop_back();
  return line;
}

}  // namespace

std::unexpected<Error> stopped() { return failure(ErrorCode::kCancelled, "STOPPED", "interrupted by a signal"); }

Result<std::unique_ptr<TemporaryServer>> TemporaryServer::start(const WantedVersion& version,
                                                                const std::stop_token& quit) {
  const auto installation = SYZYGY_TRY(choose_installation(version));
  std::unique_ptr<TemporaryServer> server(new TemporaryServer);
  SYZYGY_TRY(server->create_directory());
  const std::string data = server->data().string();
  auto done = server->run({(installation.bin / "initdb").string(), "--pgdata", data, "--username", kSuperuser,
                           "--auth=trust", "--encoding=UTF8", "--locale=C", "--no-sync"},
                          false, quit);
  // One migration may create thousands of tables, and holds a lock on each.
  if (done) {
    done = server->run({(installation.bin / "postgres").string(), "-D", data, "-k", data, "-p", kPort,
                        "--listen_addresses=", "--fsync=off", "--full_page_writes=off", "--shared_buffers=32MB",
                        "--dynamic_shared_memory_type=mmap", "--max_locks_per_transaction=1024", "--jit=off"},
                       true, quit);
  }
  if (!done) return std::unexpected(done.error());
  return server;
}

Result<void> TemporaryServer::create_directory() {
  // PostgreSQL refuses to run as root. The user `postgres` would give the migrations access to this machine's clusters.
  if (::geteuid() == 0) {
    const passwd* nobody = ::getpwnam("nobody");
    if (nobody == nullptr) return cannot_start("it cannot run as root, and the user nobody does not exist");
    account_ = Account{nobody->pw_uid, nobody->pw_gid};
  }
  const std::filesystem::path parent = TemporaryDirectory::default_parent();
  const bool usable = can_hold_socket(parent.string()) && (!account_ || is_open_to_others(parent));
  directory_ = SYZYGY_TRY(TemporaryDirectory::create(usable ? parent : "/tmp"));
  if (::mkdir(data().c_str(), 0700) != 0 ||
      (account_ && (::chown(data().c_str(), account_->user, account_->group) != 0 ||
                    ::chmod(directory_->path().c_str(), 0711) != 0))) {
    return cannot_start(std::strerror(errno));
  }
  return {};
}

// Waits until the command has succeeded, or with `until_ready` until it accepts connections.
Result<void> TemporaryServer::run(const std::vector<std::string>& command, bool until_ready,
                                  const std::stop_token& quit) {
  const std::filesystem::path log = directory_->path() / "log";
  const int output = ::open(log.c_str(), O_WRONLY | O_CREAT | O_TRUNC | O_APPEND | O_CLOEXEC, 0600);
  if (output < 0) return cannot_start(std::strerror(errno));
  const auto pid = ServerProcess::start(command, output, account_);
  ::close(output);
  const std::string program = sanitize_line(command.front()) + (account_ ? ", run as the user nobody," : "");
  if (!pid) return cannot_start(program + " failed: " + pid.error().message());
  process_.emplace(*pid);
  for (const db::Deadline deadline(kStartMax); !deadline.over();) {
    const std::optional<bool> succeeded = process_->outcome();
    if (until_ready ? !succeeded && is_ready() : succeeded.value_or(false)) return {};
    if (succeeded) return cannot_start(program + " failed: " + end_of_log(log));
    if (!db::pause(kStartPoll, quit)) return stopped();
  }
  return cannot_start(program + " took more than 2m");
}

// As pg_ctl does, by the status line of this file.
bool TemporaryServer::is_ready() const {
  std::ifstream file(data() / "postmaster.pid");
  for (std::string line; std::getline(file, line);) {
    if (line.starts_with("ready")) return true;
  }
  return false;
}

db::PostgresAddress TemporaryServer::address() const {
  db::PostgresAddress address;
  address.keywords = {{"host", data().string()},
                      {"hostaddr", ""},
                      {"port", kPort},
                      {"user", kSuperuser},
                      {"dbname", "postgres"},
                      {"options", ""},
                      {"client_encoding", "UTF8"},
                      {"application_name", "syzygy"},
                      {"requirepeer", ""},
                      {"gssencmode", "disable"},
                      {"channel_binding", "disable"},
                      {"target_session_attrs", "any"}};
  address.place = "the temporary PostgreSQL server";
  address.flag = "--scratch";
  return address;
}

}  // namespace syzygy::scratch
