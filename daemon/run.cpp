#include "daemon/run.h"

#include <fcntl.h>
#include <fmt/chrono.h>
#include <fmt/format.h>
#include <sys/resource.h>
#include <sys/stat.h>
#include <unistd.h>

#include <atomic>
#include <cerrno>
#include <csignal>
#include <cstdio>
#include <ctime>
#include <memory>
#include <random>
#include <string_view>
#include <system_error>
#include <thread>
#include <utility>

#include "address/address.h"
#include "api/alerts.h"
#include "api/service.h"
#include "base/name.h"
#include "daemon/activity_log.h"
#include "daemon/audit_log.h"
#include "daemon/build.h"
#include "daemon/grpc_log.h"
#include "daemon/log.h"
#include "daemon/metrics.h"
#include "daemon/notify.h"
#include "daemon/round_log.h"
#include "daemon/store_command.h"
#include "daemon/target_gauges.h"
#include "engine/engine.h"
#include "engine/replay.h"
#include "engine/store_format.h"
#include "notify/notifier.h"
#include "store/open.h"
#include "transport/grpc/server.h"
#include "transport/http/server.h"

namespace syzygy::daemon {
namespace {

constexpr std::size_t kLanesOfSharedStore = 5;  // of which one only polls

sigset_t stop_signals() {
  sigset_t set;
  sigemptyset(&set);
  for (const int signal : {SIGTERM, SIGINT}) sigaddset(&set, signal);
  return set;
}

// The stop signals and SIGHUP, which reloads the certificate and tokens.
sigset_t all_signals() {
  sigset_t set = stop_signals();
  sigaddset(&set, SIGHUP);
  return set;
}

constexpr std::int64_t kDay = 86'400;
constexpr std::int64_t kWarnsBefore = 14 * kDay;  // the certificate's expiry

std::optional<http::Tls> for_http(const std::optional<transport::Tls>& tls) {
  return tls ? std::optional(http::Tls{tls->certificate_chain, tls->private_key, tls->client_ca}) : std::nullopt;
}

std::string date_of(std::int64_t seconds) {
  return fmt::format("{:%Y-%m-%d %H:%M} UTC", fmt::gmtime(static_cast<std::time_t>(seconds)));
}

// Raises the descriptor limit to its maximum, because every waiting client holds a connection.
rlim_t raise_descriptors() {
  rlimit limit{};
  if (getrlimit(RLIMIT_NOFILE, &limit) != 0) return 0;
  if (limit.rlim_cur < limit.rlim_max) {
    const rlim_t before = limit.rlim_cur;
    limit.rlim_cur = limit.rlim_max;
    if (setrlimit(RLIMIT_NOFILE, &limit) != 0) return before;
  }
  return limit.rlim_cur;
}

std::string random_id() {
  std::random_device device;
  return fmt::format("{:08x}{:08x}{:08x}{:08x}", device(), device(), device(), device());
}

// Writes atomically, so that a process waiting for the file always reads both lines.
Result<void> write_port_file(const std::string& path, const std::string& content) {
  const std::string temporary = path + ".new";
  const auto failed = [&] {
    return failure(ErrorCode::kUnavailable, "PORT_FILE",
                   fmt::format("Cannot write --port-file {}: {}. Check that its directory exists and is writable.",
                               ascii_excerpt(path, 200), std::system_category().message(errno)));
  };
  const std::unique_ptr<std::FILE, decltype(&std::fclose)> file(std::fopen(temporary.c_str(), "we"), &std::fclose);
  if (!file) return failed();
  if (std::fwrite(content.data(), 1, content.size(), file.get()) != content.size() || std::fflush(file.get()) != 0) {
    return failed();
  }
  if (std::rename(temporary.c_str(), path.c_str()) != 0) return failed();
  return {};
}

std::string with_port(const std::string& address, std::uint16_t port) {
  return fmt::format("{}:{}", address.substr(0, address.rfind(':')), port);
}

// start() builds the components bottom-up; stop() shuts them down top-down.
class Daemon {
 public:
  explicit Daemon(const Config& config) : config_(config) {}

  Result<void> start() {
    warn_about_tokens();
    const rlim_t descriptors = raise_descriptors();
    connections_ = std::make_shared<transport::Connections>();
    store_ = SYZYGY_TRY(store::open_store(config_.store));
    SYZYGY_TRY(refuse_if_moved(*store_));
    for (const std::string& text : store_->warnings()) log::warning(text, {{"part", "store"}});

    // A daemon must also start on a store that is read-only for now.
    if (const auto raised = engine::raise_format(*store_); !raised && !store::takes_no_writes(raised.error())) {
      return std::unexpected(raised.error());
    }

    engine::Options options;
    options.rounds = config_.rounds;
    options.barriers = config_.barriers;
    options.boot = random_id();
    options.waiters_max = config_.waiters_max;
    options.history_max = config_.history_max;
    options.poll = config_.poll;
    options.replay_directory = config_.replay_directory;
    // The embedded store has a single writer; a server accepts concurrent commits.
    options.lanes = store_->shared() ? kLanesOfSharedStore : 1;
    engine_ = engine::make_engine(*store_, std::move(options));
    audit_ = std::make_unique<AuditLog>(*store_);
    notifier_ = std::make_unique<notify::Notifier>(
        *store_, config_.receivers,
        [](const std::string& text, const std::string& receiver, const std::string& notification) {
          log::warning(text, {{"receiver", receiver}, {"news", notification}});
        });
    activity_ = std::make_unique<ActivityLog>(
        *store_, config_.poll,
        [this](const std::string& target, const api::ActivityRecord& record) { notifier_->see(target, record); });
    service_ = std::make_unique<api::Service>(*engine_, audit_.get(), activity_.get());

    grpc_ = SYZYGY_TRY(transport::GrpcServer::start(
        *service_, {.address = config_.grpc, .tls = config_.tls, .token = config_.token, .connections = connections_}));

    http::Options web;
    web.address = config_.http;
    web.tls = for_http(config_.tls);
    web.token = config_.token;
    web.allowed_hosts = config_.allowed_hosts;
    web.connections = connections_;
    web.collectables = {make_metrics(*grpc_, connections_, gauges_, *activity_, certificate_ends_at_, *notifier_)};
    web.log = [](const std::string& text) { log::info(text, {{"part", "http"}}); };
    http_ = SYZYGY_TRY(http::Server::start(*service_, std::move(web)));
    // Last, so that /livez answers while it reads a large or distant store. Other requests get a retryable error.
    SYZYGY_TRY(engine_->start([this](const engine::Update& update) { observe(update); }));

    const std::string http = with_port(config_.http, http_->port());
    const std::string rpc = with_port(config_.grpc, grpc_->port());
    log::info("serving", {{"http", http},
                          {"grpc", rpc},
                          {"store", store_->describe()},
                          {"epoch", store_->epoch()},
                          {"tls", config_.tls ? "yes" : "no"},
                          {"token", config_.token.empty() ? "no" : "yes"},
                          {"connections_max", std::to_string(connections_->max())},
                          {"descriptors", std::to_string(descriptors)}});
    if (!config_.port_file.empty()) {
      SYZYGY_TRY(write_port_file(config_.port_file, fmt::format("http={}\ngrpc={}\n", http, rpc)));
      wrote_port_file_ = true;
    }
    check_certificate_expiry();
    notify("READY=1\nSTATUS=Serving HTTP on " + http + ", gRPC on " + rpc);
    return {};
  }

  // Called about once a second to tell watchers of the engine's health, and to log its changes.
  void check_health() {
    service_->send_heartbeats();
    const engine::Health health = engine_->health();
    if (health.ready != ready_ || health.frozen_targets != frozen_) {
      if (health.ready) {
        log::info("the engine is ready", {{"store", health.store}});
      } else {
        log::warning(
            "the engine is not ready",
            {{"why", health.why},
             {"store", health.store},
             {"hint", "the daemon keeps retrying; if this persists, run syzygyd store check, and see /readyz"}});
      }
      if (health.frozen_targets > frozen_) {
        log::error("a target is frozen: its record is damaged or from a newer syzygyd, or an invariant failed",
                   {{"targets", std::to_string(health.frozen_targets)},
                    {"look_in", config_.replay_directory},
                    {"hint",
                     "after a downgrade, run the newer syzygyd again; otherwise report this as a bug, with this log "
                     "and any replay file in look_in"}});
      }
    }
    if (std::exchange(store_warning_, health.store_warning) != health.store_warning) {
      if (store_warning_.empty()) {
        log::info("the store's settings are safe again", {{"part", "store"}});
      } else {
        log::warning(store_warning_, {{"part", "store"}});
      }
    }
    ready_ = health.ready;
    frozen_ = health.frozen_targets;
    if (++checks_ % kChecksPerReload == 0) reload_secrets(false);
    if (checks_ % kChecksPerRecount == 0) recount_silent_instances();
    check_certificate_expiry();
  }

  // Reloads the certificate, key and tokens if their files have changed. With `asked` (SIGHUP), it also logs if nothing
  // has changed.
  void reload_secrets(bool asked) {
    if (config_.tls_cert_file.empty() && config_.token_file.empty()) {
      if (asked) log::info("SIGHUP: no certificate or token file to reload; other settings need a restart");
      return;
    }
    Config fresh;
    fresh.tls_cert_file = config_.tls_cert_file;
    fresh.tls_key_file = config_.tls_key_file;
    fresh.tls_client_ca_file = config_.tls_client_ca_file;
    fresh.token_file = config_.token_file;
    auto reloaded = read_secrets(fresh);
    if (reloaded) reloaded = use_secrets(std::move(fresh), asked);
    report_reload_error(reloaded ? "" : reloaded.error().message, asked);
  }

  Result<void> use_secrets(Config fresh, bool asked) {
    if (fresh.token_warnings != config_.token_warnings) {
      config_.token_warnings = fresh.token_warnings;
      warn_about_tokens();
    }
    const bool tls_changed = fresh.tls && (fresh.tls->certificate_chain != config_.tls->certificate_chain ||
                                           fresh.tls->private_key != config_.tls->private_key ||
                                           fresh.tls->client_ca != config_.tls->client_ca);
    if (!tls_changed && fresh.token == config_.token) {
      if (asked) log::info("reloaded the certificate and tokens: nothing has changed");
      return {};
    }
    SYZYGY_TRY(http_->renew(for_http(fresh.tls), fresh.token));
    SYZYGY_TRY(grpc_->renew(fresh.tls, fresh.token));
    const char* certificate = tls_changed ? "new" : "as before";
    log::info("reloaded the certificate and tokens",
              {{"certificate", fresh.tls ? certificate : "none"},
               {"certificate_ends", fresh.tls ? date_of(transport::ends_at(*fresh.tls)) : ""},
               {"token", fresh.token == config_.token ? "as before" : "new"}});
    config_.tls = std::move(fresh.tls);
    config_.token = std::move(fresh.token);
    certificate_ends_at_ = 0;
    return {};
  }

  // `reload_error` is empty after a success.
  void report_reload_error(std::string reload_error, bool asked) {
    // The files may mismatch briefly while they are replaced one at a time, so warn only if the error repeats.
    if (!reload_error.empty() && (asked || reload_error == previous_reload_error_) &&
        reload_error != logged_reload_error_) {
      log::warning("reload failed, keeping the previous certificate and tokens: " + reload_error,
                   {{"hint", "the daemon retries every two seconds"}});
      logged_reload_error_ = reload_error;
    }
    if (reload_error.empty()) logged_reload_error_.clear();
    previous_reload_error_ = std::move(reload_error);
  }

  // The order matters. Each step waits for its component to stop.
  void stop() {
    notify("STOPPING=1");
    if (http_) http_->stop(config_.drain);  // stops accepting, sends waiters elsewhere, finishes the rest
    if (grpc_) grpc_->stop(config_.drain);  // the same
    if (engine_) engine_->stop();           // rejects commands, drains the lanes, joins its threads
    if (audit_) audit_->stop();             // writes the queued entries
    if (activity_) activity_->stop();
    http_.reset();  // no callback can reach a transport any more
    grpc_.reset();
    service_.reset();
    engine_.reset();
    activity_.reset();
    notifier_.reset();
    audit_.reset();
    store_.reset();  // releases the directory for the next daemon
    if (wrote_port_file_) (void)std::remove(config_.port_file.c_str());
  }

 private:
  void warn_about_tokens() const {
    for (const std::string& text : config_.token_warnings) {
      log::warning("token file: " + text,
                   {{"file", config_.token_file}, {"hint", "edit the file; it is reloaded automatically"}});
    }
  }

  // Runs on the engine's threads.
  void observe(const engine::Update& update) {
    const round::Record& record = update.state->record;
    service_->see(update);
    round_log_.see(update);
    gauges_.see(*update.state);
    // A slow receiver would keep all the initial states in memory, although few of them have anything to report.
    const bool is_quiet =
        update.is_initial && record.rounds.empty() && api::alerts_of(record, api::kDefaultPatience).empty();
    if (!is_quiet) notifier_->see(update.state);
  }

  void recount_silent_instances() {
    for (const TargetName& target : gauges_.with_silent_instances()) {
      engine_->get(target, [this](const Result<engine::TargetStatePtr>& state) {
        if (state) gauges_.see(**state);
      });
    }
  }

  // Warns once a day, starting two weeks before the certificate expires.
  void check_certificate_expiry() {
    if (!config_.tls) return;
    if (certificate_ends_at_ == 0) {
      certificate_ends_at_ = transport::ends_at(*config_.tls);
      certificate_warned_at_ = 0;
    }
    const std::int64_t now = std::time(nullptr);
    const std::int64_t left = certificate_ends_at_ - now;
    if (left > kWarnsBefore || now - certificate_warned_at_ < kDay) return;
    certificate_warned_at_ = now;
    const std::string ends = date_of(certificate_ends_at_);
    log::warning(left > 0 ? "the TLS certificate expires soon: replace the file; it is reloaded automatically"
                          : "the TLS certificate has expired and clients will reject it: replace the file; it is "
                            "reloaded automatically",
                 {{"ends", ends}, {"days", std::to_string(left / kDay)}, {"file", config_.tls_cert_file}});
  }

  static constexpr int kChecksPerReload = 2;
  static constexpr int kChecksPerRecount = 5;

  Config config_;
  std::shared_ptr<transport::Connections> connections_;
  std::unique_ptr<store::Store> store_;
  std::unique_ptr<engine::Engine> engine_;
  std::unique_ptr<AuditLog> audit_;
  std::unique_ptr<api::Service> service_;
  std::unique_ptr<notify::Notifier> notifier_;
  std::unique_ptr<ActivityLog> activity_;
  RoundLog round_log_;
  TargetGauges gauges_;
  std::unique_ptr<transport::GrpcServer> grpc_;
  std::unique_ptr<http::Server> http_;
  bool wrote_port_file_ = false;
  bool ready_ = true;
  std::string store_warning_;
  int checks_ = 0;
  std::atomic<std::int64_t> certificate_ends_at_ = 0;
  std::int64_t certificate_warned_at_ = 0;
  std::string previous_reload_error_;
  std::string logged_reload_error_;
  std::size_t frozen_ = 0;
};

int exit_code_of(const Error& error) {
  if (error.code == ErrorCode::kDataLoss) return kExitData;
  return error.code == ErrorCode::kInvalidArgument ? kExitUsage : kExitUnavailable;
}

int wait_for_signal(Daemon& daemon) {
  const sigset_t set = all_signals();
  constexpr timespec kBeat{.tv_sec = 1, .tv_nsec = 0};
  for (;;) {
    const int signal = sigtimedwait(&set, nullptr, &kBeat);
    if (signal == SIGHUP) {
      daemon.reload_secrets(true);
      continue;
    }
    if (signal > 0) return signal;
    if (errno == EAGAIN) daemon.check_health();
  }
}

// A second signal exits immediately.
void end_at_second_signal() {
  std::thread([] {
    const sigset_t set = stop_signals();
    int signal = 0;
    sigwait(&set, &signal);
    _exit(128 + signal);
  }).detach();
}

}  // namespace

void hold_signals() {
  const sigset_t set = all_signals();
  pthread_sigmask(SIG_BLOCK, &set, nullptr);
  (void)std::signal(SIGPIPE, SIG_IGN);
  // Treat a file size limit (ulimit -f) like a full disk: the write fails, and the daemon keeps running.
  (void)std::signal(SIGXFSZ, SIG_IGN);
}

int replay(const std::string& path) {
  const auto replayed = engine::replay(path);
  if (!replayed) {
    fmt::print(stderr, "syzygyd: {}\n", replayed.error().message);
    return exit_code_of(replayed.error());
  }
  fmt::print("{}", replayed->text);
  return 0;
}

int run(const Config& config) {
  log::open(config.log_format, config.log_level);
  take_over_grpc_log();
  log::info("starting syzygyd", {{"version", version()},
                                 {"commit", commit()},
                                 {"pid", std::to_string(getpid())},
                                 {"file", config.file.empty() ? "none" : config.file}});
  if (config.store == "memory:") {
    log::warning("the store is in memory: all state is lost on restart; use --store sqlite:DIRECTORY to keep it",
                 {{"store", config.store}});
  } else if (config.store_chosen) {
    log::info("no --store given: using the default", {{"store", address::redacted(config.store)}});
  }
  if (config.insecure_listen) {
    log::warning("--insecure-listen: anyone who can reach an unprotected port can control migrations",
                 {{"http", config.http},
                  {"grpc", config.grpc},
                  {"hint", "set --tls-cert, --tls-key and --token-file, then remove --insecure-listen"}});
  }
  int code = 0;
  {
    Daemon daemon(config);
    if (auto ok = daemon.start(); !ok) {
      log::error(ok.error().message, {{"reason", ok.error().reason}});
      code = exit_code_of(ok.error());
      daemon.stop();
    } else {
      const int signal = wait_for_signal(daemon);
      end_at_second_signal();
      log::info("stopping", {{"signal", strsignal(signal)}});
      daemon.stop();
      log::info("stopped");
    }
  }
  log::close();
  return code;
}

}  // namespace syzygy::daemon
