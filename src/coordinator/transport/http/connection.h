// connection.h - one HTTP connection: parses requests and writes responses, one request at a time.
//
//   IDLE ─▶ HEAD ─▶ BODY ─▶ ANSWERING ─▶ WRITING ─▶ IDLE, or ─▶ LINGERING (discards input until the peer closes)
//                               └─▶ STREAMING (until either side closes)
//
// Owned by its Loop's thread. While it waits it holds no buffer, parser or coroutine, so a parked request costs only
// this object and the engine's wait. A parked or streaming request is freed as soon as the peer disconnects. Every
// phase but ANSWERING has a deadline.
#pragma once

#include <boost/asio/ip/tcp.hpp>
#include <functional>
#include <memory>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "engine/engine.h"
#include "transport/http/exchange.h"
#include "transport/http/loop.h"
#include "transport/http/parser.h"
#include "transport/http/tls.h"

namespace syzygy::http {

inline constexpr std::size_t kPipelineBytesMax = 65'536;         // of further requests, while one is being answered
inline constexpr std::size_t kBodyBytesInFlightMax = 256 << 20;  // of all bodies that are being received

class Connection : public std::enable_shared_from_this<Connection> {
 public:
  Connection(Loop& loop, std::uint64_t id, int descriptor, transport::Connections::Slot slot);
  ~Connection();
  Connection(const Connection&) = delete;
  Connection& operator=(const Connection&) = delete;

  // ---- for the loop ----
  void start();
  void drain();
  // Ends a parked or streaming request whose credential was revoked or changed.
  void recheck_access();
  void close();
  void on_deadline(TimePoint now);
  [[nodiscard]] std::uint64_t id() const { return id_; }
  [[nodiscard]] TimePoint deadline() const { return deadline_; }
  void note_deadline(TimePoint at) { deadline_ = at; }

  // ---- for handlers: REQUIRES answering(request) ----
  [[nodiscard]] bool answering(std::uint32_t request) const { return !closed_ && active_ && request_ == request; }
  void respond(Response response);
  // Marks the request as waiting. `give_up` is called if the response is no longer wanted. If `wait` exceeds
  // Options::silence_max, status 200 and periodic white space are sent so that proxies keep the connection open; a
  // later error then truncates the response.
  void park(std::function<void()> give_up, Duration wait = Duration{0});
  // Responds with 200 text/event-stream and the output of `stream`. `source` feeds the stream and ends with it.
  void stream(std::unique_ptr<Stream> stream, engine::SubscriptionPtr source);
  [[nodiscard]] Stream* stream();
  void pump();  // call when the stream has new output

 private:
  enum class Phase : std::uint8_t { kIdle, kHead, kBody, kAnswering, kWriting, kStreaming, kLingering };

  // The request being answered.
  struct Active {
    const Route* route = nullptr;
    bool head = false;
    bool parked = false;
    bool begun = false;     // the header and white space have been sent
    std::string_view role;  // the caller's role; empty: unrestricted
    wire::Credential credential;
    TimePoint started;
    std::function<void()> give_up;
    std::unique_ptr<Stream> stream;
    engine::SubscriptionPtr source;
  };

  void arm_read();
  void on_readable();
  void hang_up();
  void on_bytes(std::string_view bytes);
  std::string_view read_requests(std::string_view bytes);  // returns what is left
  bool on_head();
  void dispatch();
  void refuse(const Problem& problem, bool close);
  void speak();
  void end_wait(const Problem& problem);
  void write_rest(const Response& response, Operation operation);
  void write_response(const Response& response, std::optional<Operation> operation, bool head);
  void flush();
  bool send_some(std::string_view bytes, std::size_t& sent);
  void on_sent();
  void finish();  // shuts down after the last response
  void release(bool answered);
  void deadline_in(Duration d);
  [[nodiscard]] bool reads_requests() const { return phase_ <= Phase::kBody; }

  Loop& loop_;
  const std::uint64_t id_;
  boost::asio::ip::tcp::socket socket_;
  transport::Connections::Slot slot_;
  std::uint32_t request_ = 0;
  Phase phase_ = Phase::kIdle;
  bool http_1_0_ = false;
  bool keep_alive_ = true;
  bool closed_ = false;
  bool reading_ = false;
  bool writing_ = false;
  bool in_requests_ = false;
  bool pumping_ = false;
  bool peer_done_ = false;
  TimePoint deadline_ = TimePoint::max();
  TimePoint progress_;
  std::size_t front_sent_ = 0;  // of out_.front()
  std::size_t lingered_ = 0;
  std::size_t body_counted_ = 0;
  std::vector<Bytes> out_;
  std::string input_;  // received, not read yet
  std::unique_ptr<TlsSession> tls_;
  std::unique_ptr<Parser> parser_;
  std::unique_ptr<Match> match_;              // of the request whose body is being received
  std::unique_ptr<wire::Credential> sender_;  // its caller
  std::unique_ptr<Active> active_;
};

}  // namespace syzygy::http
