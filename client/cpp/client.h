// client.h - a process's connection to any of the daemons, with the API's calls as blocking functions.
//
// A call blocks until it is answered, its bound has passed, or a stop is requested. It is retried across reconnects and
// endpoints with jittered exponential backoff, always with the same bytes: every call is idempotent, by its request id
// or by nature. The daemon's errors are returned unchanged (reason and metadata from ErrorInfo, retry_after from
// RetryInfo), and only UNAVAILABLE is retried. Thread-safe. Use one per process: streams are cheaper than connections.
//
// The client's own errors: kUnavailable DAEMON_UNREACHABLE (names each endpoint and why it failed), kCancelled STOPPED,
// and TLS_MISMATCH, TLS_REFUSED, NOT_SYZYGY and DAEMON_TOO_OLD, which are returned at once: waiting cannot fix them.
#pragma once

#include <functional>
#include <memory>
#include <string>
#include <vector>

#include "base/ids.h"
#include "base/result.h"
#include "client/cpp/boot_clock.h"
#include "client/cpp/bound.h"
#include "client/cpp/endpoints.h"
#include "client/cpp/stop.h"
#include "syzygy/v1/syzygy.pb.h"

namespace syzygy::v1 {
class ListDeedsRequest;  // syzygy/v1/audit.pb.h
class ListDeedsResponse;
class ReportActivityRequest;  // syzygy/v1/activity.pb.h
class ReportActivityResponse;
class ListActivityRequest;
class ListActivityResponse;
}  // namespace syzygy::v1

namespace syzygy {

struct ClientOptions {
  std::vector<Endpoint> endpoints;
  bool tls = false;
  std::string ca_file;               // PEM; empty: the system's certificates
  std::string cert_file;             // PEM: the client certificate; needs key_file
  std::string key_file;              // PEM, not encrypted
  std::string server_name;           // that the certificate must carry; empty: the endpoint's host
  std::string token_file;            // empty: no bearer token. Reread after UNAUTHENTICATED
  bool insecure_token = false;       // sends the token without TLS to other machines, too
  Duration connect_timeout{30'000};  // until the first answer of any daemon; afterwards only a call's own bound counts
  Duration attempt_timeout{5'000};   // one attempt at one endpoint
  Duration backoff_first{50};        // between rounds over all endpoints: doubles, jittered by half
  Duration backoff_max{3'000};
  std::string user_agent = "syzygy";
  bool connect_at_once = false;  // open() begins to connect to the first endpoint, on a thread of its own
  bool retries = true;           // false: a call fails once it has tried every endpoint. Streams always retry
};

// 128 random bits as 32 hexadecimal digits.
IncarnationId random_incarnation();
// The first request id of a new incarnation, for a call outside a session.
v1::RequestId fresh_request();

class Client {
 public:
  // Reads the token and the CA file; waits for no connection. Errors: kInvalidArgument: TOKEN_FILE, CA_FILE, CERT_FILE
  // (unreadable, empty, or not what it should be), TOKEN_OVER_PLAINTEXT, ENDPOINT_INVALID (none given).
  static Result<std::shared_ptr<Client>> open(ClientOptions options);
  ~Client();
  Client(const Client&) = delete;
  Client& operator=(const Client&) = delete;

  Result<v1::JoinResponse> join(const v1::JoinRequest& request, const Bound& bound);
  Result<v1::RenewResponse> renew(const v1::RenewRequest& request, const Bound& bound);
  Result<v1::ConfirmResponse> confirm(const v1::ConfirmRequest& request, const Bound& bound);
  Result<v1::BeginStepResponse> begin_step(const v1::BeginStepRequest& request, const Bound& bound);
  Result<v1::ProgressResponse> progress(const v1::ProgressRequest& request, const Bound& bound);
  Result<v1::ReportResponse> report(const v1::ReportRequest& request, const Bound& bound);
  Result<v1::LeaveResponse> leave(const v1::LeaveRequest& request, const Bound& bound);
  Result<v1::SeverResponse> sever(const v1::SeverRequest& request, const Bound& bound);
  Result<v1::ResolveResponse> resolve(const v1::ResolveRequest& request, const Bound& bound);
  Result<v1::SetTargetResponse> set_target(const v1::SetTargetRequest& request, const Bound& bound);
  // With `wait`, the daemon holds the call for that long, in addition to the attempt's timeout.
  Result<v1::GetTargetResponse> get_target(const v1::GetTargetRequest& request, const Bound& bound);
  Result<v1::ListTargetsResponse> list_targets(const v1::ListTargetsRequest& request, const Bound& bound);
  Result<v1::ListEventsResponse> list_events(const v1::ListEventsRequest& request, const Bound& bound);
  Result<v1::VoteResponse> vote(const v1::VoteRequest& request, const Bound& bound);

  Result<v1::AttendResponse> attend(const v1::AttendRequest& request, const Bound& bound);
  Result<v1::ListPresencesResponse> list_presences(const v1::ListPresencesRequest& request, const Bound& bound);
  Result<v1::SetGateResponse> set_gate(const v1::SetGateRequest& request, const Bound& bound);
  Result<v1::CheckReleaseResponse> check_release(const v1::CheckReleaseRequest& request, const Bound& bound);

  Result<v1::ListDeedsResponse> list_deeds(const v1::ListDeedsRequest& request, const Bound& bound);

  Result<v1::BarrierResponse> enter(const v1::EnterRequest& request, const Bound& bound);
  Result<v1::BarrierResponse> await(const v1::AwaitRequest& request, const Bound& bound);
  Result<v1::BarrierResponse> sever_barrier(const v1::SeverBarrierRequest& request, const Bound& bound);
  Result<v1::ListBarriersResponse> list_barriers(const v1::ListBarriersRequest& request, const Bound& bound);

  // Backfills, holds and tenants, which the daemon only displays.
  Result<v1::ReportActivityResponse> report_activity(const v1::ReportActivityRequest& request, const Bound& bound);
  Result<v1::ListActivityResponse> list_activity(const v1::ListActivityRequest& request, const Bound& bound);

  // Streams. The callbacks run on the calling thread, one at a time. After a lost connection the watch resumes from the
  // last delivered (epoch, revision) and drops duplicates. `on_change` returns false to end the watch successfully.
  // `on_contact`, if set, receives nullptr when contact is established or regained, and the error when it is lost.
  // If the request asks for heartbeats, `on_change` also gets those, and 5 s of silence count as a lost connection.
  // Errors: a permanent one from the daemon, kDeadlineExceeded WATCH_OVER, or STOPPED.
  using OnContact = std::function<void(const Error*)>;
  Result<void> watch_target(v1::WatchTargetRequest from,
                            const std::function<bool(const v1::WatchTargetResponse&)>& on_change, const Bound& bound,
                            const OnContact& on_contact = {});
  Result<void> watch_targets(const v1::WatchTargetsRequest& request,
                             const std::function<bool(const v1::WatchTargetsResponse&)>& on_change, const Bound& bound,
                             const OnContact& on_contact = {});

  // The endpoint that answered last; empty before the first answer.
  [[nodiscard]] std::string answered_by() const;
  [[nodiscard]] const ClientOptions& options() const;

 private:
  friend class Session;
  class Impl;
  explicit Client(std::unique_ptr<Impl> impl);
  std::unique_ptr<Impl> impl_;
};

// True if a later retry can succeed: no daemon answered, or one returned UNAVAILABLE.
bool may_heal(const Error& error);
// True if a daemon has answered that its store is unreachable, full or read-only.
bool is_store_trouble(const Error& error);

}  // namespace syzygy
