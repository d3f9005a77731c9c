#include "client/cli/run/sidecar_machine.h"

#include <arpa/inet.h>
#include <netinet/in.h>
#include <poll.h>
#include <sys/socket.h>
#include <sys/stat.h>
#include <sys/un.h>
#include <unistd.h>

#include <algorithm>
#include <array>
#include <cerrno>
#include <cstdlib>
#include <cstring>
#include <ctime>
#include <filesystem>
#include <fstream>
#include <iterator>
#include <sstream>

#include "base/name.h"
#include "base/sha256.h"

namespace syzygy::cli {
namespace {

namespace fs = std::filesystem;

constexpr std::size_t kInstancesMax = 16;  // per instance file
constexpr std::size_t kNameMax = 64;       // the daemon's limit
constexpr std::size_t kCommMax = 15;       // bytes that the kernel keeps of a process's name
constexpr int kProbeMs = 1'000;            // how long to wait for a probe's request

std::string content(const fs::path& path, std::size_t most = 1 << 16) {
  std::ifstream in(path, std::ios::binary);
  std::string text(most, '\0');
  in.read(text.data(), static_cast<std::streamsize>(most));
  text.resize(static_cast<std::size_t>(std::max<std::streamsize>(in.gcount(), 0)));
  return text;
}

struct ProcessStat {
  char state = 'X';
  double began = 0;  // seconds since boot
};

// Parses the fields after the process name, which may contain any character.
std::optional<ProcessStat> stat_of(const std::string& pid) {
  const std::string text = content("/proc/" + pid + "/stat");
  const auto behind = text.rfind(')');
  if (behind == std::string::npos) return std::nullopt;
  std::istringstream in(text.substr(behind + 1));
  std::vector<std::string> fields{std::istream_iterator<std::string>(in), std::istream_iterator<std::string>()};
  constexpr std::size_t kStartTime = 19;  // the 22nd of all
  if (fields.size() <= kStartTime || fields.front().empty()) return std::nullopt;
  return ProcessStat{fields.front().front(), std::strtod(fields[kStartTime].c_str(), nullptr) /
                                                 static_cast<double>(std::max(1L, ::sysconf(_SC_CLK_TCK)))};
}

bool runs(const std::optional<ProcessStat>& stat) { return stat && stat->state != 'Z' && stat->state != 'X'; }

bool began_before_writing(const ProcessStat& stat, const std::string& file) {
  struct ::stat written{};
  const double up = std::strtod(content("/proc/uptime", 64).c_str(), nullptr);
  const double age = up - stat.began;
  if (::stat(file.c_str(), &written) != 0 || age < 0) return true;  // a container may report a different uptime
  return age + 2 >= static_cast<double>(std::time(nullptr) - written.st_mtime);
}

std::string_view base_of(std::string_view path) { return path.substr(path.rfind('/') + 1); }

bool is_called(const std::string& pid, std::string_view name) {
  std::string comm = content("/proc/" + pid + "/comm", 64);
  if (!comm.empty() && comm.back() == '\n') comm.pop_back();
  if (comm == name.substr(0, kCommMax)) return true;
  const std::string line = content("/proc/" + pid + "/cmdline", 4'096);
  std::string_view rest = line;
  for (int word = 0; word < 2 && !rest.empty(); ++word) {  // the program, and what an interpreter runs
    const std::size_t end = rest.find('\0');
    if (base_of(rest.substr(0, end)) == name) return true;
    rest.remove_prefix(end == std::string_view::npos ? rest.size() : end + 1);
  }
  return false;
}

bool is_instance(const std::string& line) {
  return !line.empty() && line.size() <= kNameMax && std::ranges::all_of(line, [](char c) {
    return (c >= '0' && c <= '9') || (c >= 'a' && c <= 'z') || (c >= 'A' && c <= 'Z') || c == '-' || c == '_';
  });
}

std::string errno_text(int error) { return std::strerror(error); }  // NOLINT(concurrency-mt-unsafe): one thread

}  // namespace

bool runs_by_name(std::string_view name) {
  const std::string own = std::to_string(::getpid());
  std::error_code error;
  for (fs::directory_iterator at("/proc", error), end; !error && at != end; at.increment(error)) {
    const std::string pid = at->path().filename().string();
    if (pid == own || !std::ranges::all_of(pid, [](char c) { return c >= '0' && c <= '9'; })) continue;
    if (is_called(pid, name) && runs(stat_of(pid))) return true;
  }
  return false;
}

PidFileWatch::~PidFileWatch() {
  if (claim_ >= 0) ::close(claim_);
}

bool PidFileWatch::is_running() {
  if (!pid_.empty()) {
    const auto stat = stat_of(pid_);
    return runs(stat) && stat->began == began_;
  }
  std::istringstream in(content(file_, 64));
  long number = 0;
  if (!(in >> number) || number <= 0) return false;
  const std::string pid = std::to_string(number);
  const auto stat = stat_of(pid);
  if (!runs(stat) || !began_before_writing(*stat, file_) || !claim(pid + " " + std::to_string(stat->began)))
    return false;
  pid_ = pid;
  began_ = stat->began;
  return true;
}

// Binds an abstract socket, which needs no writable directory and is released when this process ends.
bool PidFileWatch::claim(const std::string& process) {
  if (claim_ < 0) claim_ = ::socket(AF_UNIX, SOCK_STREAM | SOCK_CLOEXEC, 0);
  if (claim_ < 0) return true;  // only another sidecar's claim is a reason not to report
  sockaddr_un address{};
  address.sun_family = AF_UNIX;
  ("syzygy-sidecar-" + sha256_hex(process + " " + target_)).copy(address.sun_path + 1, sizeof address.sun_path - 1);
  return ::bind(claim_, reinterpret_cast<const sockaddr*>(&address), sizeof address) == 0 || errno != EADDRINUSE;
}

std::vector<std::string> read_instances(const std::string& file) {
  std::vector<std::string> instances;
  std::istringstream in(content(file));
  for (std::string line; std::getline(in, line) && instances.size() < kInstancesMax;) {
    if (!line.empty() && line.back() == '\r') line.pop_back();
    if (is_instance(line) && std::ranges::find(instances, line) == instances.end()) instances.push_back(line);
  }
  return instances;
}

Result<void> write_instances(const std::string& file, const std::vector<std::string>& instances) {
  const auto refuse = [&](const std::string& why) {
    return failure(ErrorCode::kInvalidArgument, "INSTANCE_FILE",
                   "--instance-file " + escape_controls(file) + " cannot be written: " + why +
                       "; check that its directory exists and is writable");
  };
  if (instances.empty()) {
    return ::unlink(file.c_str()) == 0 || errno == ENOENT ? Result<void>{} : refuse(errno_text(errno));
  }
  const std::string fresh = file + ".new";
  std::ofstream out(fresh, std::ios::trunc);
  for (std::size_t i = 0; i < std::min(instances.size(), kInstancesMax); ++i) out << instances[i] << "\n";
  out.close();
  if (!out || ::rename(fresh.c_str(), file.c_str()) != 0) return refuse(errno_text(errno));
  return {};
}

ProbePort::~ProbePort() {
  if (server_.joinable()) {
    server_.request_stop();
    waker_.wake();
    server_.join();
  }
  if (socket_ >= 0) ::close(socket_);
}

Result<void> ProbePort::take(std::uint16_t port) {
  const auto refuse = [&] {
    return failure(
        ErrorCode::kInvalidArgument, "PROBE_PORT",
        "--probe-port " + std::to_string(port) + " cannot be used: " + errno_text(errno) + "; pass another port");
  };
  const int yes = 1;
  const int no = 0;
  socket_ = ::socket(AF_INET6, SOCK_STREAM | SOCK_CLOEXEC | SOCK_NONBLOCK, 0);
  if (socket_ >= 0) {
    sockaddr_in6 any{};
    any.sin6_family = AF_INET6;
    any.sin6_port = htons(port);
    ::setsockopt(socket_, IPPROTO_IPV6, IPV6_V6ONLY, &no, sizeof no);
    ::setsockopt(socket_, SOL_SOCKET, SO_REUSEADDR, &yes, sizeof yes);
    if (::bind(socket_, reinterpret_cast<const sockaddr*>(&any), sizeof any) == 0) return {};
    if (errno == EADDRINUSE || errno == EACCES) return refuse();
    ::close(socket_);
  }
  socket_ = ::socket(AF_INET, SOCK_STREAM | SOCK_CLOEXEC | SOCK_NONBLOCK, 0);  // a machine without IPv6
  if (socket_ < 0) return refuse();
  sockaddr_in any{};
  any.sin_family = AF_INET;
  any.sin_port = htons(port);
  ::setsockopt(socket_, SOL_SOCKET, SO_REUSEADDR, &yes, sizeof yes);
  if (::bind(socket_, reinterpret_cast<const sockaddr*>(&any), sizeof any) != 0) return refuse();
  return {};
}

std::uint16_t ProbePort::port() const {
  sockaddr_in6 bound{};  // the port has the same offset in both address families
  socklen_t size = sizeof bound;
  if (::getsockname(socket_, reinterpret_cast<sockaddr*>(&bound), &size) != 0) return 0;
  return ntohs(bound.sin6_port);
}

void ProbePort::open() {
  if (server_.joinable()) return;
  ::listen(socket_, 16);
  server_ = std::jthread([this](const std::stop_token& over) { serve(over); });
}

void ProbePort::serve(const std::stop_token& over) const {
  static constexpr std::string_view kAnswer =
      "HTTP/1.1 200 OK\r\nContent-Type: text/plain\r\nContent-Length: 26\r\nConnection: close\r\n\r\n"
      "the application may start\n";
  while (!over.stop_requested()) {
    std::array<pollfd, 2> wanted{pollfd{socket_, POLLIN, 0}, pollfd{waker_.fd(), POLLIN, 0}};
    ::poll(wanted.data(), wanted.size(), -1);
    if (over.stop_requested()) return;
    const int caller = ::accept4(socket_, nullptr, nullptr, SOCK_CLOEXEC | SOCK_NONBLOCK);
    if (caller < 0) {
      if (errno != EAGAIN && errno != EINTR && errno != ECONNABORTED) ::poll(nullptr, 0, kProbeMs);
      continue;
    }
    // A TCP probe sends nothing. An HTTP request must be read, or close() would reset the connection.
    std::array<char, 4'096> asked{};
    pollfd one{caller, POLLIN, 0};
    if (::poll(&one, 1, kProbeMs) == 1 && ::recv(caller, asked.data(), asked.size(), 0) > 0) {
      static_cast<void>(::send(caller, kAnswer.data(), kAnswer.size(), MSG_NOSIGNAL));
    }
    ::close(caller);
  }
}

}  // namespace syzygy::cli
