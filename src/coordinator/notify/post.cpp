#include "notify/post.h"

#include <fmt/format.h>
#include <netdb.h>
#include <sys/eventfd.h>
#include <unistd.h>

#include <boost/asio.hpp>
#include <boost/asio/ssl.hpp>
#include <boost/beast/core/flat_buffer.hpp>
#include <boost/beast/http.hpp>
#include <cstring>
#include <exception>
#include <limits>
#include <memory>
#include <optional>
#include <thread>
#include <utility>
#include <vector>

namespace syzygy::notify {
namespace {

namespace asio = boost::asio;
namespace http = boost::beast::http;
using asio::ip::tcp;
using Trouble = boost::system::error_code;

constexpr std::uint32_t kHeadBytesMax = 64 << 10;
constexpr std::size_t kBodyBytesRead = 4 << 10;
constexpr auto kAwaitTuple = asio::as_tuple(asio::use_awaitable);

std::unexpected<Error> not_sent(std::string why) {
  return failure(ErrorCode::kUnavailable, "POST_FAILED", std::move(why));
}

// getaddrinfo() cannot be interrupted and takes half a minute if no name server responds, so it runs in a detached
// thread. Asio's resolver would block until it returns.
struct Lookup {
  Lookup() = default;
  ~Lookup() {
    if (found != nullptr) ::freeaddrinfo(found);
    if (done >= 0) ::close(done);
  }
  Lookup(const Lookup&) = delete;
  Lookup& operator=(const Lookup&) = delete;

  const int done = ::eventfd(0, EFD_CLOEXEC);
  int error = 0;
  addrinfo* found = nullptr;
};

std::shared_ptr<Lookup> look_up(const Url& url) {
  auto lookup = std::make_shared<Lookup>();
  std::thread([lookup, host = url.host, port = url.port] {
    addrinfo hints{};
    hints.ai_socktype = SOCK_STREAM;
    lookup->error = ::getaddrinfo(host.c_str(), port.c_str(), &hints, &lookup->found);
    constexpr std::uint64_t kOne = 1;
    (void)!::write(lookup->done, &kOne, sizeof kOne);
  }).detach();
  return lookup;
}

// Waits on a descriptor without owning it.
class Watched {
 public:
  Watched(asio::io_context& io, int descriptor) : descriptor_(io, descriptor) {}
  ~Watched() { descriptor_.release(); }
  Watched(const Watched&) = delete;
  Watched& operator=(const Watched&) = delete;

  template <class Token>
  auto readable(Token&& token) {
    return descriptor_.async_wait(asio::posix::stream_descriptor::wait_read, std::forward<Token>(token));
  }

 private:
  asio::posix::stream_descriptor descriptor_;
};

// `late` is set to the error to report if the timeout expires in the current phase.
asio::awaitable<Result<void>> connect(asio::io_context& io, tcp::socket& socket, const Url& url, const char*& late) {
  late = "timed out resolving the host name; check DNS on the daemon's host";
  const auto lookup = look_up(url);
  Watched answer(io, lookup->done);
  co_await answer.readable(kAwaitTuple);
  std::uint64_t came = 0;  // reading it makes the thread's results visible
  if (::read(lookup->done, &came, sizeof came) != sizeof came) co_return not_sent(late);
  late = "timed out waiting for a response; check that the receiver is reachable from the daemon's host";
  if (lookup->error != 0) {
    co_return not_sent(std::string("cannot resolve the host name: ") + ::gai_strerror(lookup->error) +
                       "; check the host name and DNS on the daemon's host");
  }
  std::vector<tcp::endpoint> places;
  for (const addrinfo* one = lookup->found; one != nullptr; one = one->ai_next) {
    tcp::endpoint& place = places.emplace_back();
    place.resize(one->ai_addrlen);
    std::memcpy(place.data(), one->ai_addr, one->ai_addrlen);
  }
  const auto [io_error, to] = co_await asio::async_connect(socket, places, kAwaitTuple);
  if (io_error) co_return not_sent(io_error.message());
  co_return Result<void>();
}

asio::awaitable<Result<void>> secure(asio::ssl::stream<tcp::socket&>& stream, const Url& url) {
  // IP addresses and host names are verified differently.
  X509_VERIFY_PARAM* expected = ::SSL_get0_param(stream.native_handle());
  if (::X509_VERIFY_PARAM_set1_ip_asc(expected, url.host.c_str()) != 1) {
    ::X509_VERIFY_PARAM_set1_host(expected, url.host.data(), url.host.size());
    SSL_set_tlsext_host_name(stream.native_handle(), url.host.c_str());
  }
  const auto [io_error] = co_await stream.async_handshake(asio::ssl::stream_base::client, kAwaitTuple);
  if (!io_error) co_return Result<void>();
  const long verdict = ::SSL_get_verify_result(stream.native_handle());
  if (verdict == X509_V_OK)
    co_return not_sent("TLS handshake failed: " + io_error.message() + "; check the URL's scheme and port");
  co_return not_sent(std::string("certificate verification failed: ") + ::X509_verify_cert_error_string(verdict) +
                     "; check the receiver's certificate, or set ca_file for a private CA");
}

std::unexpected<Error> no_reply(const Trouble& io_error) {
  if (io_error == http::error::end_of_stream || io_error == asio::ssl::error::stream_truncated) {
    return not_sent("the connection was closed without a response; check the URL's scheme and port");
  }
  const bool of_http = io_error.category() == http::make_error_code(http::error::bad_version).category();
  return not_sent(of_http ? "the response is not HTTP; check the URL's scheme and port" : io_error.message());
}

// Fills `reply` as it arrives, so that the status is known even if the body never comes.
template <class Stream>
asio::awaitable<Result<void>> ask(Stream& stream, std::string_view request, Reply& reply) {
  if (const auto [io_error, sent] = co_await asio::async_write(stream, asio::buffer(request), kAwaitTuple); io_error) {
    co_return not_sent(io_error.message());
  }
  boost::beast::flat_buffer buffer(kHeadBytesMax);
  std::optional<http::response_parser<http::buffer_body>> answer;
  while (!answer || answer->get().result_int() < 200) {
    answer.emplace();
    answer->header_limit(kHeadBytesMax);
    answer->body_limit(std::numeric_limits<std::uint64_t>::max());
    const auto [io_error, read] = co_await http::async_read_header(stream, buffer, *answer, kAwaitTuple);
    if (io_error) co_return no_reply(io_error);
  }
  reply.status = static_cast<int>(answer->get().result_int());
  reply.retry_after = std::string(answer->get()[http::field::retry_after]);
  if (reply.status < 400) co_return Result<void>();
  std::string body(kBodyBytesRead, '\0');
  answer->get().body().data = body.data();
  answer->get().body().size = body.size();
  co_await http::async_read(stream, buffer, *answer, kAwaitTuple);
  reply.body = body.substr(0, body.size() - answer->get().body().size);
  co_return Result<void>();
}

std::string proxy_headers(const Proxy& proxy) {
  return proxy.authorization.empty() ? "" : "Proxy-Authorization: " + proxy.authorization + "\r\n";
}

// Connects to the proxy and, for HTTPS, has it open a tunnel to the receiver.
asio::awaitable<Result<void>> connect_through(asio::io_context& io, tcp::socket& socket, const Proxy& proxy,
                                              const Url& url, const char*& late) {
  Result<void> ok = co_await connect(io, socket, proxy.url, late);
  if (ok && url.tls) {
    const std::string request =
        fmt::format("CONNECT {0}:{1} HTTP/1.1\r\nHost: {0}:{1}\r\nUser-Agent: syzygyd\r\n{2}\r\n",
                    url.host.contains(':') ? "[" + url.host + "]" : url.host, url.port, proxy_headers(proxy));
    Reply reply;
    ok = co_await ask(socket, request, reply);
    if (ok && reply.status >= 300) ok = not_sent(fmt::format("the proxy returned {} for CONNECT", reply.status));
  }
  co_return ok;
}

asio::awaitable<Result<void>> exchange(asio::io_context& io, const Url& url, const std::optional<Proxy>& proxy,
                                       std::string_view request, const std::string& ca, Reply& reply,
                                       const char*& late) {
  tcp::socket socket(io);
  auto connecting = proxy ? connect_through(io, socket, *proxy, url, late) : connect(io, socket, url, late);
  if (auto ok = co_await std::move(connecting); !ok) co_return ok;
  if (!url.tls) co_return co_await ask(socket, request, reply);
  asio::ssl::context context(asio::ssl::context::tls_client);
  context.set_options(asio::ssl::context::no_tlsv1 | asio::ssl::context::no_tlsv1_1);
  context.set_verify_mode(asio::ssl::verify_peer);
  Trouble unread;  // then no certificate is accepted
  if (ca.empty()) {
    context.set_default_verify_paths(unread);
  } else {
    context.add_certificate_authority(asio::buffer(ca), unread);
  }
  asio::ssl::stream<tcp::socket&> stream(socket, context);
  if (auto ok = co_await secure(stream, url); !ok) co_return std::unexpected(ok.error());
  co_return co_await ask(stream, request, reply);
}

}  // namespace

Result<Reply> post(const Url& url, const std::optional<Proxy>& proxy, std::string_view body,
                   std::string_view more_headers, const std::string& ca, Duration timeout, int stop) {
  const bool forwarded = proxy && !url.tls;  // the proxy reads the request itself
  const std::string request = fmt::format(
      "POST {}{} HTTP/1.1\r\nHost: {}\r\nContent-Type: application/json\r\nContent-Length: {}\r\n"
      "User-Agent: syzygyd\r\nConnection: close\r\n{}{}\r\n{}",
      forwarded ? "http://" + url.place() : "", url.target, url.place(), body.size(),
      forwarded ? proxy_headers(*proxy) : "", more_headers, body);
  Reply reply;
  asio::io_context io(1);
  asio::cancellation_signal cancel;
  std::string cut_short;
  const char* late = "";
  const char* stops = "the daemon is shutting down";
  const auto end = [&](const char*& why) {
    return [&](const Trouble& io_error) {
      if (io_error || !cut_short.empty()) return;
      cut_short = why;
      cancel.emit(asio::cancellation_type::terminal);
    };
  };
  asio::steady_timer timer(io, timeout);
  timer.async_wait(end(late));
  std::optional<Watched> stopped;
  if (stop >= 0) stopped.emplace(io, stop).readable(end(stops));
  Result<void> ended;
  const auto take = [&](const std::exception_ptr& cancelled, Result<void> came) {
    ended = !cut_short.empty() || cancelled ? not_sent(cut_short) : std::move(came);
    io.stop();
  };
  asio::co_spawn(io, exchange(io, url, proxy, request, ca, reply, late),
                 asio::bind_cancellation_slot(cancel.slot(), take));
  io.run();
  if (!ended && reply.status == 0) return std::unexpected(std::move(ended.error()));
  return reply;
}

}  // namespace syzygy::notify
