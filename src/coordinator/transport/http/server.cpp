#include "transport/http/server.h"

#include <fmt/format.h>
#include <netdb.h>
#include <netinet/in.h>
#include <sys/socket.h>

#include <algorithm>
#include <boost/asio/ip/tcp.hpp>
#include <boost/asio/steady_timer.hpp>
#include <cstring>
#include <future>
#include <vector>

#include "base/name.h"
#include "base/owned_fd.h"
#include "transport/http/handlers.h"
#include "transport/http/loop.h"
#include "transport/listen/address.h"

namespace syzygy::http {

namespace asio = boost::asio;

namespace {

constexpr int kBacklog = 4'096;
constexpr Duration kAcceptPause{100};  // after the kernel had no descriptor or memory for another connection

Result<OwnedFd> listen_on(const transport::Address& address, const std::string& text) {
  addrinfo hints{};
  hints.ai_flags = AI_PASSIVE | AI_NUMERICSERV;
  hints.ai_socktype = SOCK_STREAM;
  addrinfo* found = nullptr;
  const std::string port = std::to_string(address.port);
  const int failed = getaddrinfo(address.host.empty() ? nullptr : address.host.c_str(), port.c_str(), &hints, &found);
  if (failed != 0) {
    return failure(
        ErrorCode::kInvalidArgument, "ADDRESS_INVALID",
        fmt::format("Cannot listen on {}: the host name cannot be resolved ({}). Check the name, or use an IP address.",
                    ascii_excerpt(text, 200), gai_strerror(failed)),
        {{"address", ascii_excerpt(text, 200)}});
  }
  const std::unique_ptr<addrinfo, decltype(&freeaddrinfo)> addresses(found, freeaddrinfo);
  // Without a host, one IPv6 socket serves both families. IPv4 is the fallback for a kernel without IPv6.
  const auto is_dual_stack = [&](const addrinfo* a) { return address.host.empty() && a->ai_family == AF_INET6; };
  std::vector<const addrinfo*> candidates;
  for (const addrinfo* a = addresses.get(); a != nullptr; a = a->ai_next) {
    candidates.insert(is_dual_stack(a) ? candidates.begin() : candidates.end(), a);
  }
  int error = 0;
  for (const addrinfo* a : candidates) {
    OwnedFd socket(::socket(a->ai_family, SOCK_STREAM | SOCK_NONBLOCK | SOCK_CLOEXEC, 0));
    if (socket.get() < 0) {
      error = errno;
      continue;
    }
    const int on = 1;
    setsockopt(socket.get(), SOL_SOCKET, SO_REUSEADDR, &on, sizeof on);
    const int off = 0;
    if (is_dual_stack(a)) setsockopt(socket.get(), IPPROTO_IPV6, IPV6_V6ONLY, &off, sizeof off);
    if (::bind(socket.get(), a->ai_addr, a->ai_addrlen) == 0 && ::listen(socket.get(), kBacklog) == 0) return socket;
    error = errno;
    if (is_dual_stack(a) && error == EADDRINUSE) break;
  }
  const bool in_use = error == EADDRINUSE;
  return failure(ErrorCode::kUnavailable, in_use ? "ADDRESS_IN_USE" : "LISTEN_FAILED",
                 fmt::format("Cannot listen on {}: {}. {}", ascii_excerpt(text, 200), std::strerror(error),
                             in_use ? "Is another syzygyd running? Choose another address with --http."
                                    : "Choose another address with --http."),
                 {{"address", ascii_excerpt(text, 200)}});
}

class ServerImpl final : public Server {
 public:
  ServerImpl(api::Service& service, Options options) : handlers_(service, common_) {
    common_.options = std::move(options);
    common_.bearer = wire::Bearer(common_.options.token);
    common_.handler = &handlers_;
    if (!common_.options.connections) common_.options.connections = std::make_shared<transport::Connections>();
    for (std::size_t i = 0; i < std::max<std::size_t>(1, common_.options.threads); ++i) {
      loops_.push_back(std::make_unique<Loop>(common_));
    }
  }

  ~ServerImpl() override { stop(Duration{0}); }

  Result<void> open() {
    const Options& options = common_.options;
    const auto address = SYZYGY_TRY(transport::parse_address(options.address));
    if (options.tls) common_.tls = SYZYGY_TRY(TlsContext::make(*options.tls));
    auto socket = listen_on(address, options.address);
    if (!socket) return std::unexpected(std::move(socket).error());
    sockaddr_storage bound{};
    socklen_t size = sizeof bound;
    getsockname(socket->get(), reinterpret_cast<sockaddr*>(&bound), &size);
    const bool v6 = bound.ss_family == AF_INET6;
    port_ = ntohs(v6 ? reinterpret_cast<sockaddr_in6*>(&bound)->sin6_port
                     : reinterpret_cast<sockaddr_in*>(&bound)->sin_port);
    common_.guarded = transport::is_loopback(address.host) && options.token.empty();

    asio::io_context& io = loops_.front()->context();
    acceptor_.emplace(io, v6 ? asio::ip::tcp::v6() : asio::ip::tcp::v4(), socket->release());
    pause_.emplace(io);
    arm_accept();
    for (auto& loop : loops_) loop->start();
    return {};
  }

  [[nodiscard]] std::uint16_t port() const override { return port_; }

  Result<void> renew(const std::optional<Tls>& tls, const std::string& token) override {
    if (tls && common_.tls) {
      auto made = SYZYGY_TRY(TlsContext::make(*tls));
      common_.tls->renew(*made);
    }
    if (common_.bearer.configured() && !token.empty()) common_.bearer.replace(token);
    for (const auto& loop : loops_) loop->recheck_access();
    return {};
  }

  void stop(Duration drain) override {
    if (stopped_) return;
    stopped_ = true;
    if (acceptor_) {
      std::promise<void> closed;
      asio::post(loops_.front()->context(), [&] {
        boost::system::error_code ignored;
        acceptor_->close(ignored);
        pause_->cancel();
        closed.set_value();
      });
      closed.get_future().wait();
    }
    for (auto& loop : loops_) loop->drain();
    {
      std::unique_lock lock(common_.drained_mutex);
      common_.drained.wait_for(lock, drain, [this] {
        return std::ranges::none_of(loops_, [](const auto& loop) { return loop->connections() > 0; });
      });
    }
    // Stop the workers first, so that their last responses can still be sent.
    handlers_.stop();
    for (auto& loop : loops_) loop->end();
  }

 private:
  // All of this on the first loop's thread.
  void arm_accept() {
    acceptor_->async_wait(asio::ip::tcp::acceptor::wait_read, [this](const boost::system::error_code& error) {
      if (error || !acceptor_->is_open()) return;
      if (accept_all()) {
        arm_accept();
        return;
      }
      pause_->expires_after(kAcceptPause);
      pause_->async_wait([this](const boost::system::error_code& cancelled) {
        if (!cancelled && acceptor_->is_open()) arm_accept();
      });
    });
  }

  // False: the kernel cannot give another connection now.
  bool accept_all() {
    constexpr int kBatch = 256;  // then the others have their turn
    for (int i = 0; i < kBatch; ++i) {
      OwnedFd socket(::accept4(acceptor_->native_handle(), nullptr, nullptr, SOCK_NONBLOCK | SOCK_CLOEXEC));
      if (socket.get() < 0) {
        if (errno == ECONNABORTED || errno == EINTR) continue;
        return errno == EAGAIN || errno == EWOULDBLOCK;
      }
      auto slot = common_.options.connections->take();
      if (!slot) {
        common_.counters.refused.fetch_add(1, std::memory_order_relaxed);
        refuse(socket.get());
        continue;
      }
      common_.counters.accepted.fetch_add(1, std::memory_order_relaxed);
      loops_[next_++ % loops_.size()]->adopt(socket.release(), *std::move(slot));
    }
    return true;
  }

  // Sends a best-effort refusal, without blocking and without a TLS handshake.
  void refuse(int descriptor) {
    if (common_.tls) return;
    const std::string body =
        to_json({503,
                 "CONNECTIONS_LIMIT",
                 fmt::format("This daemon has reached its limit of {} open connections. Try again later.",
                             common_.options.connections->max()),
                 {},
                 {},
                 {}});
    const std::string text = fmt::format(
        "HTTP/1.1 503 Service Unavailable\r\nContent-Type: application/problem+json\r\nContent-Length: {}\r\n"
        "Retry-After: 1\r\nConnection: close\r\n\r\n{}",
        body.size(), body);
    (void)::send(descriptor, text.data(), text.size(), MSG_DONTWAIT | MSG_NOSIGNAL);
    ::shutdown(descriptor, SHUT_WR);
  }

  Common common_;
  Handlers handlers_;
  std::vector<std::unique_ptr<Loop>> loops_;
  std::optional<asio::ip::tcp::acceptor> acceptor_;
  std::optional<asio::steady_timer> pause_;
  std::size_t next_ = 0;
  std::uint16_t port_ = 0;
  bool stopped_ = false;
};

}  // namespace

Result<std::unique_ptr<Server>> Server::start(api::Service& service, Options options) {
  auto server = std::make_unique<ServerImpl>(service, std::move(options));
  SYZYGY_TRY(server->open());
  return server;
}

}  // namespace syzygy::http
