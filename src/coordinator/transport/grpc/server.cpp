#include "transport/grpc/server.h"

#include <absl/synchronization/mutex.h>
#include <grpcpp/ext/health_check_service_server_builder_option.h>
#include <grpcpp/ext/proto_server_reflection_plugin.h>
#include <grpcpp/generic/async_generic_service.h>
#include <grpcpp/health_check_service_interface.h>
#include <grpcpp/security/server_credentials.h>
#include <grpcpp/server.h>
#include <grpcpp/server_builder.h>
#include <sys/mman.h>
#include <unistd.h>

#include <chrono>
#include <filesystem>
#include <limits>
#include <mutex>
#include <utility>

#include "base/name.h"
#include "base/version.h"
#include "grpc/health/v1/health.pb.h"
#include "transport/grpc/activity.h"
#include "transport/grpc/audit.h"
#include "transport/grpc/barrier.h"
#include "transport/grpc/context.h"
#include "transport/grpc/coordinator.h"
#include "transport/grpc/listener.h"
#include "transport/grpc/presence.h"
#include "transport/grpc/status.h"

namespace syzygy::transport {
namespace {

constexpr int kMetadataBytesMax = 16 * 1024;
constexpr int kLookaheadBytes = 1 << 20;
constexpr int kStreamsPerConnectionMax = 20'000;
constexpr int kClientPingEveryMin = 5'000;  // ms; a client that pings more often gets GOAWAY

int milliseconds(Duration duration) {
  return static_cast<int>(std::min<std::int64_t>(duration.count(), std::numeric_limits<int>::max()));
}

// A template, so that only the calls that this version of gRPC offers are compiled.
template <typename Options = grpc::experimental::TlsServerCredentialsOptions>
Options watching(const std::shared_ptr<grpc::experimental::CertificateProviderInterface>& files, bool with_roots) {
  if constexpr (requires { Options::Create(files); }) {
    Options options = Options::Create(files).value();
    if (with_roots) options.set_root_certificate_provider(files);
    return options;
  } else {
    Options options(files);
    options.watch_identity_key_cert_pairs();
    if (with_roots) options.watch_root_certs();
    return options;
  }
}

// gRPC reloads certificates only from files that it watches, and would load a mismatched pair while the operator
// replaces them. It therefore watches our in-memory files, which hold only validated content.
class WatchedCertificate {
 public:
  static std::unique_ptr<WatchedCertificate> make(const Tls& tls) {
    auto made = std::make_unique<WatchedCertificate>();
    if (!made->put(tls)) return nullptr;
    std::error_code ignored;
    if (!std::filesystem::exists(made->certificate_.path(), ignored)) return nullptr;  // no /proc here
    return made;
  }

  bool put(const Tls& tls) {
    return ca_.put(tls.client_ca) && key_.put(tls.private_key) && certificate_.put(tls.certificate_chain);
  }

  [[nodiscard]] std::shared_ptr<grpc::ServerCredentials> credentials(bool asks_clients) const {
    constexpr unsigned kLooksEvery = 1;  // second
    const auto files = std::make_shared<grpc::experimental::FileWatcherCertificateProvider>(
        key_.path(), certificate_.path(), asks_clients ? ca_.path() : "", kLooksEvery);
    auto options = watching(files, asks_clients);
    options.set_cert_request_type(asks_clients ? GRPC_SSL_REQUEST_CLIENT_CERTIFICATE_AND_VERIFY
                                               : GRPC_SSL_DONT_REQUEST_CLIENT_CERTIFICATE);
    return grpc::experimental::TlsServerCredentials(options);
  }

 private:
  class File {
   public:
    File() : descriptor_(::memfd_create("syzygy-tls", MFD_CLOEXEC)) {}
    File(const File&) = delete;
    File& operator=(const File&) = delete;
    ~File() {
      if (descriptor_ >= 0) ::close(descriptor_);
    }
    bool put(const std::string& text) const {
      return descriptor_ >= 0 && ::pwrite(descriptor_, text.data(), text.size(), 0) == std::ssize(text) &&
             ::ftruncate(descriptor_, std::ssize(text)) == 0;
    }
    [[nodiscard]] std::string path() const { return "/proc/self/fd/" + std::to_string(descriptor_); }

   private:
    int descriptor_;
  };
  File key_;
  File certificate_;
  File ca_;  // of the clients
};

std::shared_ptr<grpc::ServerCredentials> fixed_credentials(const std::optional<Tls>& tls) {
  if (!tls) return grpc::InsecureServerCredentials();
  grpc::SslServerCredentialsOptions options(tls->client_ca.empty() ? GRPC_SSL_DONT_REQUEST_CLIENT_CERTIFICATE
                                                                   : GRPC_SSL_REQUEST_CLIENT_CERTIFICATE_AND_VERIFY);
  options.pem_root_certs = tls->client_ca;
  options.pem_key_cert_pairs.push_back({tls->private_key, tls->certificate_chain});
  return grpc::SslServerCredentials(options);
}

// Plugins and the health switch are process-wide and must be set before the first builder.
void prepare_library() {
  static std::once_flag once;
  std::call_once(once, [] {
    // Debian's Abseil runs deadlock detection on every lock, and we cannot fix gRPC's locks.
    absl::SetMutexDeadlockDetectionMode(absl::OnDeadlockCycle::kIgnore);
    grpc::EnableDefaultHealthCheckService(true);
    grpc::reflection::InitProtoReflectionServerBuilderPlugin();
    // gRPC's health service has no descriptors; reflection lists its methods only if they are linked in.
    (void)grpc::health::v1::HealthCheckRequest::descriptor();
  });
}

// Answers unknown methods with a useful error instead of gRPC's bare UNIMPLEMENTED.
class UnknownCalls final : public grpc::CallbackGenericService {
  class Refusal final : public grpc::ServerGenericBidiReactor {
    void OnDone() override { delete this; }
  };

  grpc::ServerGenericBidiReactor* CreateReactor(grpc::GenericCallbackServerContext* call) override {
    const std::string version(kVersion);
    auto* refusal = new Refusal;
    refusal->Finish(
        to_status({ErrorCode::kUnimplemented,
                   "CALL_UNKNOWN",
                   "This is syzygyd " + version + ", which does not support the call " +
                       ascii_excerpt(call->method(), 200) + ": it is older than the client. Upgrade syzygyd.",
                   {{"version", version}},
                   std::nullopt}));
    return refusal;
  }
};

class Server final : public GrpcServer {
 public:
  Server(api::Service& service, GrpcOptions options)
      : options_(std::move(options)),
        context_(service, options_.token, options_.fanout_threads),
        coordinator_(make_coordinator(context_)),
        barrier_(make_barrier(context_)),
        presence_(make_presence(context_)),
        audit_(make_audit(context_)),
        activity_(make_activity(context_)) {}
  ~Server() override { stop(Duration{0}); }

  Result<void> open() {
    const auto address = SYZYGY_TRY(parse_address(options_.address));
    if (options_.tls) SYZYGY_TRY(check(*options_.tls));
    auto connections = options_.connections ? options_.connections : std::make_shared<Connections>();
    listener_ = SYZYGY_TRY(Listener::open(address, std::move(connections)));

    prepare_library();
    grpc::ServerBuilder builder;
    builder.RegisterService(coordinator_.get()).RegisterService(barrier_.get()).RegisterService(presence_.get());
    builder.RegisterService(audit_.get()).RegisterService(activity_.get()).RegisterCallbackGenericService(&unknown_);
    builder.SetMaxReceiveMessageSize(static_cast<int>(api::kRequestBytesMax));
    builder.AddChannelArgument(GRPC_ARG_MAX_METADATA_SIZE, kMetadataBytesMax);
    builder.AddChannelArgument(GRPC_ARG_MAX_CONCURRENT_STREAMS, kStreamsPerConnectionMax);
    builder.AddChannelArgument(GRPC_ARG_SERVER_HANDSHAKE_TIMEOUT_MS, milliseconds(options_.handshake_timeout));
    builder.AddChannelArgument(GRPC_ARG_KEEPALIVE_TIME_MS, milliseconds(options_.keepalive));
    builder.AddChannelArgument(GRPC_ARG_KEEPALIVE_TIMEOUT_MS, milliseconds(options_.keepalive_timeout));
    builder.AddChannelArgument(GRPC_ARG_KEEPALIVE_PERMIT_WITHOUT_CALLS, 1);
    builder.AddChannelArgument(GRPC_ARG_HTTP2_MIN_RECV_PING_INTERVAL_WITHOUT_DATA_MS, kClientPingEveryMin);
    builder.AddChannelArgument(GRPC_ARG_MAX_CONNECTION_IDLE_MS, milliseconds(options_.idle_max));
    // BDP probing sends a ping for every incoming message: two extra wake-ups per renewal. Use a fixed window instead.
    builder.AddChannelArgument(GRPC_ARG_HTTP2_BDP_PROBE, 0);
    builder.AddChannelArgument(GRPC_ARG_HTTP2_STREAM_LOOKAHEAD_BYTES, kLookaheadBytes);
    // Saves memory per connection: channelz is unused, and responses are not worth compressing.
    builder.AddChannelArgument(GRPC_ARG_ENABLE_CHANNELZ, 0);
    builder.AddChannelArgument(GRPC_ARG_ENABLE_PER_MESSAGE_COMPRESSION, 0);
    if (options_.tls) certificate_ = WatchedCertificate::make(*options_.tls);
    acceptor_ = builder.experimental().AddExternalConnectionAcceptor(
        grpc::ServerBuilder::experimental_type::ExternalConnectionType::FROM_FD,
        certificate_ ? certificate_->credentials(!options_.tls->client_ca.empty()) : fixed_credentials(options_.tls));
    server_ = builder.BuildAndStart();
    if (!server_) {
      return failure(ErrorCode::kUnavailable, "LISTEN_FAILED",
                     "gRPC could not start its server. Check the daemon's log for the cause; if it shows none, report "
                     "this as a bug.",
                     {{"address", options_.address}});
    }
    follow_health();
    listener_->run(
        [this](int descriptor) {
          grpc::experimental::ExternalConnectionAcceptor::NewConnectionParameters connection;
          connection.listener_fd = listener_->descriptor();  // without it, gRPC 1.83 never reads the connection
          connection.fd = descriptor;
          acceptor_->HandleNewConnection(&connection);
        },
        [this] { follow_health(); });
    return {};
  }

  [[nodiscard]] std::uint16_t port() const override { return listener_->port(); }

  [[nodiscard]] GrpcStats stats() const override {
    return {.calls = context_.calls.load(),
            .streams = context_.streams.load(),
            .gaps = context_.gaps.load(),
            .parked = context_.parking.size()};
  }

  Result<void> renew(const std::optional<Tls>& tls, const std::string& token) override {
    if (tls && options_.tls) {
      SYZYGY_TRY(check(*tls));
      if (!certificate_ || !certificate_->put(*tls)) {
        return failure(ErrorCode::kUnavailable, "TLS_FIXED",
                       "The gRPC port cannot reload its certificate without /proc. Restart syzygyd.");
      }
    }
    if (context_.bearer.configured() && !token.empty()) context_.bearer.replace(token);
    context_.parking.recheck_access();
    return {};
  }

  void stop(Duration drain) override {
    if (listener_) listener_->stop();
    if (!server_) return;
    context_.open_calls.close();
    server_->GetHealthCheckService()->Shutdown();
    context_.parking.close(shutting_down());
    // Not Shutdown(drain), which also waits for idle clients to disconnect and for incomplete requests.
    (void)context_.open_calls.wait_empty(drain);
    server_->Shutdown(std::chrono::system_clock::now());
    server_->Wait();
    server_.reset();
  }

 private:
  void follow_health() {
    const bool ready = context_.service.health().ready;
    if (ready == serving_) return;
    serving_ = ready;
    server_->GetHealthCheckService()->SetServingStatus(ready);
    for (const char* name : {"syzygy.v1.Coordinator", "syzygy.v1.Barrier", "syzygy.v1.Presence"}) {
      server_->GetHealthCheckService()->SetServingStatus(name, ready);
    }
  }

  const GrpcOptions options_;
  UnknownCalls unknown_;
  Context context_;
  std::unique_ptr<WatchedCertificate> certificate_;
  std::unique_ptr<grpc::Service> coordinator_;
  std::unique_ptr<grpc::Service> barrier_;
  std::unique_ptr<grpc::Service> presence_;
  std::unique_ptr<grpc::Service> audit_;
  std::unique_ptr<grpc::Service> activity_;
  std::unique_ptr<Listener> listener_;
  std::unique_ptr<grpc::experimental::ExternalConnectionAcceptor> acceptor_;
  std::unique_ptr<grpc::Server> server_;
  std::optional<bool> serving_;
};

}  // namespace

Result<std::unique_ptr<GrpcServer>> GrpcServer::start(api::Service& service, GrpcOptions options) {
  auto server = std::make_unique<Server>(service, std::move(options));
  SYZYGY_TRY(server->open());
  return server;
}

}  // namespace syzygy::transport
