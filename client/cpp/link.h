// link.h - the connection under Client: the active endpoint, single attempts of a call, and each endpoint's last error.
// Internal: exposes gRPC's types. Thread-safe.
//
// An attempt (Flight) runs on gRPC's threads and wakes its Waker when it ends, which it always does by its deadline or
// by cancel(). It keeps itself and its channel alive until then.
#pragma once

#include <grpcpp/grpcpp.h>

#include <atomic>
#include <memory>
#include <mutex>
#include <string>
#include <string_view>
#include <thread>
#include <utility>
#include <vector>

#include "base/reasons.h"
#include "base/result.h"
#include "client/cpp/boot_clock.h"
#include "client/cpp/client.h"
#include "client/cpp/rpc_error.h"
#include "client/cpp/waker.h"
#include "syzygy/v1/activity.grpc.pb.h"
#include "syzygy/v1/audit.grpc.pb.h"
#include "syzygy/v1/syzygy.grpc.pb.h"

namespace syzygy {

// A channel to one endpoint.
struct DaemonLine {
  std::size_t endpoint = 0;
  std::uint64_t serial = 0;
  std::shared_ptr<grpc::Channel> channel;
  std::unique_ptr<v1::Coordinator::Stub> coordinator;
  std::unique_ptr<v1::Barrier::Stub> barrier;
  std::unique_ptr<v1::Presence::Stub> presence;
  std::unique_ptr<v1::Audit::Stub> audit;
  std::unique_ptr<v1::Activity::Stub> activity;
};

double chance();  // uniform in [0, 1)

// The files of `options` that a TLS connection needs. Errors: credentials.h.
Result<grpc::SslCredentialsOptions> read_tls(const ClientOptions& options);

class Link {
 public:
  Link(ClientOptions options, grpc::SslCredentialsOptions tls, std::string token);
  ~Link();
  Link(const Link&) = delete;
  Link& operator=(const Link&) = delete;

  std::shared_ptr<const DaemonLine> line();
  // Call immediately before handing an operation to the queue. gRPC already orders the two; this makes the order
  // visible to ThreadSanitizer, because Debian's gRPC is not instrumented.
  grpc::CompletionQueue* queue() {
    handed_over_.fetch_add(1, std::memory_order_release);
    return &queue_;
  }
  // Sets the deadline (on gRPC's own clock) and the bearer token.
  void prepare(grpc::ClientContext& context, BootTime deadline);

  // Call one of these when an attempt ends. After lost(), line() returns another endpoint or a new connection.
  void answered(const DaemonLine& line);
  void lost(const DaemonLine& line, const Failed& why, Duration waited);
  // Call after UNAUTHENTICATED. True if the token file has changed.
  bool refresh_token();

  // Returns an error if every endpoint has one that waiting cannot fix. Where gRPC's error is vague, it probes the
  // endpoint (probe.h) for at most 1.5 s, and only before the first answer.
  std::optional<Error> hopeless(const DaemonLine& line, const Failed& why, BootTime until, const StopSource* stop);
  // The last error of an endpoint whose daemon has answered that its store is in trouble.
  [[nodiscard]] std::optional<Error> store_trouble() const;
  // That error, or else one that names every endpoint and its last error.
  Error unreachable(Duration tried) const;

  [[nodiscard]] bool ever_answered() const { return ever_answered_.load(std::memory_order_acquire); }
  [[nodiscard]] std::string answered_by() const;
  [[nodiscard]] const ClientOptions& options() const { return options_; }
  [[nodiscard]] std::string endpoint_text(const DaemonLine& line) const {
    return options_.endpoints[line.endpoint].text();
  }

 private:
  struct Trouble {
    std::string said;
    bool mismatch = false;
    std::string reason;
    std::optional<Error> daemon;  // an error from the daemon, passed on unchanged
  };
  std::shared_ptr<const DaemonLine> open(std::size_t endpoint);

  const ClientOptions options_;
  std::atomic<bool> ever_answered_{false};
  mutable std::mutex mutex_;
  grpc::SslCredentialsOptions tls_;
  std::string token_;
  std::size_t active_ = 0;
  std::uint64_t serials_ = 0;
  std::vector<std::shared_ptr<const DaemonLine>> lines_;  // by endpoint; null: none open
  std::vector<Trouble> troubles_;                         // by endpoint
  std::string answered_by_;
  grpc::CompletionQueue queue_;
  std::atomic<std::uint64_t> handed_over_{0};
  std::thread thread_;  // takes from queue_ until it is shut down and empty
};

// How each call is started on a line: the only place that pairs a request with its method.
#define SYZYGY_CALL(service, method)                                                                               \
  inline auto start_call(const DaemonLine& line, grpc::ClientContext* context, const v1::method##Request& request, \
                         grpc::CompletionQueue* queue) {                                                           \
    return line.service->Async##method(context, request, queue);                                                   \
  }
SYZYGY_CALL(coordinator, Join)
SYZYGY_CALL(coordinator, Renew)
SYZYGY_CALL(coordinator, Confirm)
SYZYGY_CALL(coordinator, BeginStep)
SYZYGY_CALL(coordinator, Progress)
SYZYGY_CALL(coordinator, Report)
SYZYGY_CALL(coordinator, Leave)
SYZYGY_CALL(coordinator, Sever)
SYZYGY_CALL(coordinator, Resolve)
SYZYGY_CALL(coordinator, SetTarget)
SYZYGY_CALL(coordinator, GetTarget)
SYZYGY_CALL(coordinator, ListTargets)
SYZYGY_CALL(coordinator, ListEvents)
SYZYGY_CALL(coordinator, Vote)
SYZYGY_CALL(presence, Attend)
SYZYGY_CALL(presence, ListPresences)
SYZYGY_CALL(presence, SetGate)
SYZYGY_CALL(presence, CheckRelease)
SYZYGY_CALL(barrier, Enter)
SYZYGY_CALL(barrier, Await)
SYZYGY_CALL(barrier, SeverBarrier)
SYZYGY_CALL(barrier, ListBarriers)
SYZYGY_CALL(audit, ListDeeds)
SYZYGY_CALL(activity, ReportActivity)
SYZYGY_CALL(activity, ListActivity)
#undef SYZYGY_CALL

// What a completion of the queue points to.
class Completion {
 public:
  virtual void complete(bool ok) = 0;

 protected:
  ~Completion() = default;
};

template <class Response>
class Flight final : public Completion, public std::enable_shared_from_this<Flight<Response>> {
 public:
  Flight(std::shared_ptr<const DaemonLine> line, std::shared_ptr<Waker> waker)
      : sent_at(BootClock::now()), line_(std::move(line)), waker_(std::move(waker)) {}

  template <class Request>
  void launch(Link& link, const Request& request, BootTime deadline) {
    link.prepare(context_, deadline);
    self_ = this->shared_from_this();
    reader_ = start_call(*line_, &context_, request, link.queue());
    reader_->Finish(&response, &status_, static_cast<Completion*>(this));
  }
  void complete(bool) override {
    // The owner may release this as soon as it sees done_.
    const auto self = std::move(self_);
    done_.store(true, std::memory_order_release);
    waker_->wake();
  }
  [[nodiscard]] bool done() const { return done_.load(std::memory_order_acquire); }
  void cancel() { context_.TryCancel(); }
  // REQUIRES: done(), for all below.
  [[nodiscard]] const grpc::Status& status() const { return status_; }
  [[nodiscard]] const DaemonLine& line() const { return *line_; }
  // The version that the daemon reported, or "".
  [[nodiscard]] std::string_view version() const {
    const auto& told = context_.GetServerInitialMetadata();
    const auto found = told.find("syzygy-version");
    return found == told.end() ? std::string_view() : std::string_view(found->second.data(), found->second.size());
  }

  Response response;
  const BootTime sent_at;  // taken before sending; a lease in the reply counts from here

 private:
  std::shared_ptr<const DaemonLine> line_;
  std::shared_ptr<Waker> waker_;
  grpc::ClientContext context_;
  std::unique_ptr<grpc::ClientAsyncResponseReader<Response>> reader_;
  grpc::Status status_;
  std::atomic<bool> done_{false};
  std::shared_ptr<Flight> self_;  // while the queue knows of it
};

// Starts one attempt. `request` is serialised here and need not outlive the call.
template <class Response, class Request>
std::shared_ptr<Flight<Response>> start_flight(Link& link, const Request& request, BootTime deadline,
                                               std::shared_ptr<Waker> waker) {
  auto flight = std::make_shared<Flight<Response>>(link.line(), std::move(waker));
  flight->launch(link, request, deadline);
  return flight;
}

// Returns the result of a finished attempt, and reports it to the link.
template <class Response>
std::expected<Response, Failed> land(Link& link, Flight<Response>& flight) {
  if (flight.status().ok()) {
    link.answered(flight.line());
    if (is_unsupported(flight.version()))
      return std::unexpected(unsupported_daemon(flight.version(), link.endpoint_text(flight.line())));
    return std::move(flight.response);
  }
  Failed why = failed(flight.status(), link.endpoint_text(flight.line()));
  if (why.passing) {
    link.lost(flight.line(), why, BootClock::now() - flight.sent_at);
  } else {
    link.answered(flight.line());
  }
  return std::unexpected(std::move(why));
}

inline std::unexpected<Error> stopped_by_request() {
  return failure(ErrorCode::kCancelled, reasons::kStopped, "Stopped on request before the daemon answered.");
}

}  // namespace syzygy
