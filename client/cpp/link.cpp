#include "client/cpp/link.h"

#include <absl/synchronization/mutex.h>
#include <arpa/inet.h>
#include <grpc/support/log.h>

#include <algorithm>
#include <cstdio>
#include <cstdlib>
#include <random>
#include <string_view>

#include "base/join.h"
#include "base/name.h"
#include "base/reasons.h"
#include "client/cpp/credentials.h"
#include "client/cpp/probe.h"
#include "client/cpp/probe_until.h"

namespace syzygy {

namespace {

constexpr int kLookaheadBytes = 1 << 20;  // many times the size of a watch message

int ms_of(Duration d) { return static_cast<int>(std::clamp<Duration::rep>(d.count(), 1, 3'600'000)); }

std::shared_ptr<grpc::Channel> open_channel(const ClientOptions& options, const Endpoint& endpoint,
                                            const grpc::SslCredentialsOptions& tls) {
  grpc::ChannelArguments args;
  args.SetUserAgentPrefix(options.user_agent);
  // Discarding a channel closes its connection, so a new channel really reconnects.
  args.SetInt(GRPC_ARG_USE_LOCAL_SUBCHANNEL_POOL, 1);
  args.SetInt(GRPC_ARG_MIN_RECONNECT_BACKOFF_MS, ms_of(options.attempt_timeout));
  args.SetInt(GRPC_ARG_ENABLE_RETRIES, 0);  // retries happen here, where the deadlines are known
  args.SetInt(GRPC_ARG_SERVICE_CONFIG_DISABLE_RESOLUTION, 1);
  args.SetInt(GRPC_ARG_ENABLE_HTTP_PROXY, 0);  // a CI machine's web proxy cannot reach the daemon
  // Detects a silently dropped connection (a pulled cable, an expired NAT entry) within 15 s.
  args.SetInt(GRPC_ARG_KEEPALIVE_TIME_MS, 10'000);
  args.SetInt(GRPC_ARG_KEEPALIVE_TIMEOUT_MS, 5'000);
  args.SetInt(GRPC_ARG_HTTP2_MAX_PINGS_WITHOUT_DATA, 0);
  // Bandwidth probing would answer every message with a ping, which costs the daemon another wake-up and reply per
  // heartbeat. Without it, a stream needs a large window from the start.
  args.SetInt(GRPC_ARG_HTTP2_BDP_PROBE, 0);
  args.SetInt(GRPC_ARG_HTTP2_STREAM_LOOKAHEAD_BYTES, kLookaheadBytes);
  args.SetMaxReceiveMessageSize(64 << 20);
  std::shared_ptr<grpc::ChannelCredentials> credentials;
  if (options.tls) {
    credentials = grpc::SslCredentials(tls);
    if (!options.server_name.empty()) args.SetSslTargetNameOverride(options.server_name);
  } else {
    credentials = grpc::InsecureChannelCredentials();
  }
  // An address needs no resolver, which would read its own configuration first.
  in_addr address{};
  const bool literal = ::inet_pton(AF_INET, endpoint.host.c_str(), &address) == 1;
  return grpc::CreateCustomChannel((literal ? "ipv4:" : "dns:///") + endpoint.text(), credentials, args);
}

// gRPC logs every failed handshake to stderr, in the middle of the CLI's output. The client's errors carry the same
// information, so only assertion failures are printed. GRPC_VERBOSITY restores the full log.
void quiet_grpc() {
  static const bool once = [] {
    // Debian's Abseil checks every lock for deadlocks and aborts on a suspected one, including those inside gRPC.
    absl::SetMutexDeadlockDetectionMode(absl::OnDeadlockCycle::kIgnore);
#ifndef SYZYGY_GRPC_LOGS_THROUGH_ABSEIL  // that log is the program's, so a library leaves it alone
    if (std::getenv("GRPC_VERBOSITY") != nullptr) return true;
    gpr_set_log_function([](gpr_log_func_args* said) {
      if (!std::string_view(said->message).starts_with("assertion failed")) return;
      std::fprintf(stderr, "%s:%d: %s\n", said->file, said->line, said->message);
    });
#endif
    return true;
  }();
  static_cast<void>(once);
}

}  // namespace

double chance() {
  thread_local std::mt19937_64 generator{std::random_device{}()};
  return std::uniform_real_distribution<double>(0.0, 1.0)(generator);
}

Result<grpc::SslCredentialsOptions> read_tls(const ClientOptions& options) {
  grpc::SslCredentialsOptions tls;
  if (!options.tls) return tls;
  tls.pem_root_certs = SYZYGY_TRY(read_ca(options.ca_file));
  for (const auto& [file, into] :
       {std::pair{&options.cert_file, &tls.pem_cert_chain}, std::pair{&options.key_file, &tls.pem_private_key}}) {
    if (file->empty()) continue;
    *into = SYZYGY_TRY(read_pem(*file));
  }
  return tls;
}

Link::Link(ClientOptions options, grpc::SslCredentialsOptions tls, std::string token)
    : options_(std::move(options)),
      tls_(std::move(tls)),
      token_(std::move(token)),
      lines_(options_.endpoints.size()),
      troubles_(options_.endpoints.size()) {
  quiet_grpc();
  thread_ = std::thread([this] {
    if (options_.connect_at_once) line()->channel->GetState(true);
    void* tag = nullptr;
    bool ok = false;
    while (queue_.Next(&tag, &ok)) {
      handed_over_.load(std::memory_order_acquire);
      static_cast<Completion*>(tag)->complete(ok);
    }
  });
}

Link::~Link() {
  queue_.Shutdown();
  thread_.join();
}

std::shared_ptr<const DaemonLine> Link::line() {
  const std::lock_guard lock(mutex_);
  auto& line = lines_[active_];
  if (!line) line = open(active_);
  return line;
}

std::shared_ptr<const DaemonLine> Link::open(std::size_t endpoint) {
  auto line = std::make_shared<DaemonLine>();
  line->endpoint = endpoint;
  line->serial = ++serials_;
  // Certificates are renewed during the life of a process. If the files are being replaced, the old ones stay in use.
  if (line->serial > 1) {
    if (auto read = read_tls(options_)) tls_ = *std::move(read);
  }
  line->channel = open_channel(options_, options_.endpoints[endpoint], tls_);
  line->coordinator = v1::Coordinator::NewStub(line->channel);
  line->barrier = v1::Barrier::NewStub(line->channel);
  line->presence = v1::Presence::NewStub(line->channel);
  line->audit = v1::Audit::NewStub(line->channel);
  line->activity = v1::Activity::NewStub(line->channel);
  return line;
}

void Link::prepare(grpc::ClientContext& context, BootTime deadline) {
  if (deadline != BootTime::max()) {
    context.set_deadline(std::chrono::system_clock::now() + (deadline - BootClock::now()));
  }
  const std::lock_guard lock(mutex_);
  if (!token_.empty()) context.AddMetadata("authorization", "Bearer " + token_);
}

void Link::answered(const DaemonLine& line) {
  ever_answered_.store(true, std::memory_order_release);
  const std::lock_guard lock(mutex_);
  troubles_[line.endpoint] = {};
  answered_by_ = options_.endpoints[line.endpoint].text();
}

void Link::lost(const DaemonLine& line, const Failed& why, Duration waited) {
  const std::lock_guard lock(mutex_);
  Trouble& trouble = troubles_[line.endpoint];
  // An attempt that the caller's deadline cut short is less informative than the previous error.
  const bool cut_short = why.error.reason == reasons::kNoAnswer && waited < options_.attempt_timeout;
  if (!cut_short || trouble.said.empty()) {
    trouble = {};
    trouble.said = why.error.message;
    if (why.from_daemon) trouble.daemon = why.error;
  }
  auto& open_line = lines_[line.endpoint];
  const bool is_current = open_line && open_line->serial == line.serial;
  if (!is_current) return;  // another thread has already handled this failure
  if (!why.from_daemon) open_line.reset();
  if (active_ == line.endpoint) active_ = (active_ + 1) % lines_.size();
}

bool Link::refresh_token() {
  if (options_.token_file.empty()) return false;
  auto token = read_token(options_.token_file);
  if (!token) return false;
  const std::lock_guard lock(mutex_);
  if (*token == token_) return false;
  token_ = std::move(*token);
  return true;
}

std::optional<Error> Link::hopeless(const DaemonLine& line, const Failed& why, BootTime until, const StopSource* stop) {
  constexpr Duration kLook{1'500};
  constexpr Duration kWorthIt{100};
  if (ever_answered() || why.from_daemon) return std::nullopt;
  const BootTime now = BootClock::now();
  if (until - now < kWorthIt || why.error.message.find("DNS resolution") != std::string::npos) return std::nullopt;
  const Probe seen = probe_until(options_.endpoints[line.endpoint], options_, std::min(until, now + kLook), stop);
  if (seen.answer == Answer::kHttp2) return std::nullopt;  // the probe adds nothing to gRPC's error

  const std::lock_guard lock(mutex_);
  Trouble& trouble = troubles_[line.endpoint];
  trouble.said = seen.said;
  trouble.mismatch = is_mismatch(seen.answer);
  trouble.reason = seen.answer == Answer::kWantsTls || seen.answer == Answer::kNoTls ? "TLS_MISMATCH" : "TLS_REFUSED";
  if (!std::ranges::all_of(troubles_, &Trouble::mismatch)) return std::nullopt;
  Error error{ErrorCode::kUnavailable, trouble.reason, {}, {}, std::nullopt};
  for (const auto& t : troubles_) append_item(error.message, " ", t.said);
  return error;
}

std::optional<Error> Link::store_trouble() const {
  const std::lock_guard lock(mutex_);
  for (const Trouble& trouble : troubles_) {
    if (trouble.daemon && is_store_trouble(*trouble.daemon)) return trouble.daemon;
  }
  return std::nullopt;
}

Error Link::unreachable(Duration tried) const {
  if (auto trouble = store_trouble()) return *std::move(trouble);
  const std::lock_guard lock(mutex_);
  if (troubles_.size() == 1 && troubles_[0].daemon) return *troubles_[0].daemon;
  Error error{ErrorCode::kUnavailable, "DAEMON_UNREACHABLE", {}, {}, std::nullopt};
  const auto seconds = (tried.count() + 500) / 1'000;
  error.message = "No daemon answered within " +
                  (seconds > 0 ? std::to_string(seconds) + " s" : std::to_string(tried.count()) + " ms") + ". Tried ";
  std::string names;
  for (std::size_t i = 0; i < troubles_.size(); ++i) {
    const std::string name = options_.endpoints[i].text();
    std::string_view said = troubles_[i].said;
    if (said.starts_with(name + ": ")) said.remove_prefix(name.size() + 2);
    while (said.ends_with('.')) said.remove_suffix(1);
    error.message += (i > 0 ? "; " : "") + name + ": " + (said.empty() ? "not tried in time" : std::string(said));
    names += (i > 0 ? "," : "") + name;
  }
  error.message +=
      ". Check that syzygyd is running and that --daemon is its gRPC address. For details, run `syzygy doctor`.";
  error.metadata.emplace("endpoints", std::move(names));
  return error;
}

std::string Link::answered_by() const {
  const std::lock_guard lock(mutex_);
  return answered_by_;
}

}  // namespace syzygy
