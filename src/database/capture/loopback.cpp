#include "capture/loopback.h"

#include <fmt/format.h>
#include <netinet/in.h>
#include <netinet/tcp.h>
#include <sys/socket.h>
#include <unistd.h>

#include <cerrno>
#include <cstdlib>
#include <cstring>

#include "base/owned_fd.h"
#include "base/percent.h"

namespace syzygy::capture {
namespace {

bool would_block() { return errno == EAGAIN || errno == EINTR; }

}  // namespace

Result<LoopbackPort> LoopbackPort::open() {
  sockaddr_in loopback{};
  loopback.sin_family = AF_INET;
  loopback.sin_addr.s_addr = htonl(INADDR_LOOPBACK);
  socklen_t size = sizeof loopback;
  auto* address = reinterpret_cast<sockaddr*>(&loopback);
  LoopbackPort port{std::make_unique<OwnedFd>(::socket(AF_INET, SOCK_STREAM | SOCK_NONBLOCK | SOCK_CLOEXEC, 0))};
  const int listener = port.listener->get();
  if (listener < 0 || ::bind(listener, address, size) != 0 || ::listen(listener, SOMAXCONN) != 0 ||
      ::getsockname(listener, address, &size) != 0) {
    return failure(ErrorCode::kUnavailable, "TOOL_NOT_STARTED",
                   std::string("could not listen on 127.0.0.1: ") + std::strerror(errno));
  }
  port.number = ntohs(loopback.sin_port);
  return port;
}

std::unique_ptr<OwnedFd> LoopbackPort::accept() const {
  const int accepted = ::accept4(listener->get(), nullptr, nullptr, SOCK_CLOEXEC);
  if (accepted < 0) return nullptr;
  const int on = 1;
  ::setsockopt(accepted, IPPROTO_TCP, TCP_NODELAY, &on, sizeof on);
  return std::make_unique<OwnedFd>(accepted);
}

NamedValues LoopbackPort::environment(const std::string& scheme, const std::string& user, const Login& login) const {
  const std::string url =
      fmt::format("{}://{}:{}@127.0.0.1:{}/{}", scheme, percent_encode(user), login.password, number, login.database);
  return {{"DATABASE_URL", url},          {"PGHOST", "127.0.0.1"}, {"PGPORT", std::to_string(number)},
          {"PGDATABASE", login.database}, {"PGUSER", user},        {"PGPASSWORD", login.password},
          {"PGSSLMODE", "disable"}};
}

std::string scheme_for_tool(std::string_view url) {
  constexpr std::string_view kWithDriver = "postgresql+";
  const char* inherited = std::getenv("DATABASE_URL");
  for (const std::string_view one : {url, std::string_view(inherited == nullptr ? "" : inherited)}) {
    if (!one.starts_with(kWithDriver)) continue;
    const std::size_t end = one.find_first_not_of("abcdefghijklmnopqrstuvwxyz0123456789_", kWithDriver.size());
    return std::string(one.substr(0, end));
  }
  return "postgresql";
}

std::optional<std::string> receive_available(int socket) {
  std::string bytes(std::size_t{1} << 16, '\0');
  const ssize_t got = ::recv(socket, bytes.data(), bytes.size(), MSG_DONTWAIT);
  if (got == 0 || (got < 0 && !would_block())) return std::nullopt;
  bytes.resize(got < 0 ? 0 : static_cast<std::size_t>(got));
  return bytes;
}

void send_available(int socket, std::string& bytes) {
  if (bytes.empty()) return;
  const ssize_t sent = ::send(socket, bytes.data(), bytes.size(), MSG_DONTWAIT | MSG_NOSIGNAL);
  if (sent >= 0 || !would_block()) bytes.erase(0, sent < 0 ? bytes.size() : static_cast<std::size_t>(sent));
}

}  // namespace syzygy::capture
