// syzygy sidecar: runs beside an application instance, and reports its release and its exit. An exit that it cannot
// report is left to the next sidecar with the same instance file. A daemon outage never prevents the application from
// starting or running.
#include "client/cli/commands/sidecar.h"

#include <fcntl.h>
#include <signal.h>
#include <unistd.h>

#include <cerrno>
#include <cstring>
#include <filesystem>
#include <random>

#include "base/name.h"
#include "base/shell.h"
#include "client/cli/commands/commands.h"
#include "client/cli/output/exit_codes.h"
#include "client/cli/output/messages.h"
#include "client/cli/output/suggested_command.h"
#include "client/cpp/backoff.h"

namespace syzygy::cli {
namespace {

constexpr Duration kAttendDefault{20'000};  // report interval until the daemon sets one
constexpr Duration kAskedAgain{2'000};      // while the application is held back
constexpr Duration kAttempt{5'000};         // one report, over all endpoints
constexpr Duration kAttemptMin{200};        // minimum time for a report, even past --start-within
constexpr Duration kLastWord{10'000};       // for the report that the application has ended
constexpr Duration kRefusedAgain{60'000};   // retry interval while the connection settings are unusable
constexpr Duration kLook{500};              // polling interval for the application's process

class Sidecar {
 public:
  Sidecar(const Context& context, const SidecarArgs& args) : context_(context), s_(context.settings), args_(args) {
    char host[256] = "";
    if (::gethostname(host, sizeof(host) - 1) == 0) host_ = host;
  }

  int run() {
    if (const int code = prepare()) return code;
    heard_at_ = BootClock::now();
    begin();
    while (!over()) {
      const BootTime now = BootClock::now();
      if (watches() && now >= look_at_) look(now);
      if (!instance_.empty() && now >= attend_at_) attend();
      if (!ready_ && BootClock::now() - heard_at_ >= args_.start_within) {
        let_start("the daemon has been unreachable for " + duration_text(args_.start_within) +
                  ": the application may start anyway, and will be reported when the daemon is reachable");
      }
      rest();
    }
    if (!instance_.empty()) tell_end(kLastWord);
    return kExitOk;
  }

 private:
  [[nodiscard]] bool watches() const { return !args_.process.empty() || !args_.pid_file.empty(); }

  int prepare() {
    if (!args_.instance_file.empty()) {
      earlier_ = read_instances(args_.instance_file);
      if (const auto kept = write_instances(args_.instance_file, earlier_); !kept)
        return fail_locally(context_, kept.error());
    }
    if (!args_.probe_file.empty()) {
      // Remove a stale file from an earlier start.
      const auto folder = std::filesystem::path(args_.probe_file).parent_path();
      if (::access(folder.empty() ? "." : folder.c_str(), W_OK) != 0 ||
          (::unlink(args_.probe_file.c_str()) != 0 && errno != ENOENT)) {
        return fail(context_, kExitUsage,
                    "--probe-file " + legible(args_.probe_file) +
                        " cannot be written; check that its directory exists and is writable");
      }
    }
    if (args_.probe_port != 0) {
      if (const auto taken = port_.take(args_.probe_port); !taken) return fail_locally(context_, taken.error());
    }
    return kExitOk;
  }

  // After a stop signal, keeps running until the application exits, so that the exit can be reported.
  bool over() {
    if (context_.stop.signal() == 0) return false;
    if (!watches() || !look_now()) return true;
    seen_ = true;
    if (!std::exchange(stays_, true)) {
      context_.reporter.say("waiting for the application to exit (send a second signal to stop immediately)");
      for (const int signal : {SIGINT, SIGTERM, SIGHUP}) ::signal(signal, SIG_DFL);
    }
    return false;
  }

  void rest() {
    BootTime until = plus(BootClock::now(), kAttendDefault);
    if (!instance_.empty()) until = std::min(until, attend_at_);
    if (watches()) until = std::min(until, look_at_);
    if (!ready_) until = std::min(until, plus(heard_at_, args_.start_within));
    waker_.wait(until, context_.stop.signal() == 0 ? context_.stop.fd() : -1);
  }

  [[nodiscard]] bool look_now() const {
    return args_.pid_file.empty() ? runs_by_name(args_.process) : runs_by_pid_file(args_.pid_file);
  }

  void look(BootTime now) {
    look_at_ = plus(now, kLook);
    const bool runs = look_now();
    if (runs && !std::exchange(seen_, true) && instance_.empty()) begin();
    if (runs || !seen_) return;
    seen_ = false;
    context_.reporter.say("the application has exited");
    tell_end(kAttempt);
  }

  // Creates an instance id for a new start of the application.
  void begin() {
    instance_ = random_incarnation().value;
    keep();
    attend_at_ = BootClock::now();
  }

  void keep() {
    if (args_.instance_file.empty()) return;
    std::vector<std::string> all = earlier_;
    if (!instance_.empty()) all.insert(all.begin(), instance_);
    if (const auto kept = write_instances(args_.instance_file, all); !kept) warn(kept.error().message);
  }

  // Returns nullptr if the settings are unusable, for example if a secret is not mounted yet. Each call retries.
  Client* client() {
    int code = 0;
    if (client_ == nullptr) client_ = open_client(context_, code);
    return client_.get();
  }

  v1::AttendRequest request() const {
    v1::AttendRequest request;
    request.set_target(s_.target);
    request.set_party(s_.party);
    request.set_release(s_.release);
    request.set_instance(instance_);
    request.set_host(host_);
    if (!earlier_.empty()) request.set_replaces(earlier_.back());
    return request;
  }

  void attend() {
    Client* const daemon = client();
    if (daemon == nullptr) {
      attend_at_ = plus(BootClock::now(), kRefusedAgain);
      return let_start("the application may start anyway");
    }
    const bool stopping = context_.stop.signal() != 0;
    BootTime until = plus(BootClock::now(), kAttempt);
    if (!ready_)
      until = std::min(until, std::max(plus(heard_at_, args_.start_within), plus(BootClock::now(), kAttemptMin)));
    const auto answer = daemon->attend(request(), Bound{until, stopping ? nullptr : &context_.stop});
    const BootTime now = BootClock::now();
    if (!answer) {
      if (answer.error().reason == "STOPPED") return;
      const bool passes = may_heal(answer.error());
      warn((passes ? "could not report this instance to the daemon; retrying: "
                   : "the daemon rejected this instance's report: ") +
           answer.error().message);
      // A rejected report is repeated just as often, because it closes the release gate for only one presence lease.
      attend_at_ = plus(now, backoff_.pause(chance(), answer.error().retry_after));
      if (!passes) let_start("the application may start anyway");
      return;
    }
    heard_at_ = now;
    reported_ = true;
    backoff_ = Backoff{Duration{500}, kAttendDefault};
    warned_.clear();
    if (!earlier_.empty()) {
      earlier_.pop_back();
      keep();
    }
    const Duration apart{answer->renew_after().seconds() * 1'000 + answer->renew_after().nanos() / 1'000'000};
    // No jitter: the daemon chooses each interval so that reports arrive in batches, which is cheapest for it.
    attend_at_ = plus(now, apart.count() > 0 ? apart : kAttendDefault);
    if (!earlier_.empty()) attend_at_ = now;
    if (answer->notice() != notice_) {
      notice_ = answer->notice();
      if (!notice_.empty()) context_.reporter.say(legible(notice_));
    }
    if (answer->hold_back() && !ready_) {
      attend_at_ = std::min(attend_at_, plus(now, kAskedAgain));
      return;
    }
    let_start("release " + legible(s_.release) + " of " + legible(s_.target) + " in " + legible(s_.party) +
              ": reported, and the application may start");
  }

  void let_start(const std::string& why) {
    if (std::exchange(ready_, true)) return;
    context_.reporter.say(why);
    if (args_.probe_port != 0) port_.open();
    if (args_.probe_file.empty()) return;
    const int file = ::open(args_.probe_file.c_str(), O_WRONLY | O_CREAT | O_CLOEXEC, 0644);
    if (file < 0) {
      context_.reporter.warn("--probe-file " + legible(args_.probe_file) +
                             " cannot be created: " + std::strerror(errno) +
                             "; the probe fails until you make its directory writable and restart the sidecar");
    } else {
      ::close(file);
    }
  }

  void tell_end(Duration within) {
    v1::AttendRequest last = request();
    last.set_ended(true);
    Client* const daemon = client();
    const bool delivered = daemon != nullptr && daemon->attend(last, Bound{plus(BootClock::now(), within), nullptr});
    if (delivered) {
      if (!earlier_.empty()) earlier_.pop_back();
    } else {
      if (reported_) {
        const Settings& settings = context_.settings;
        context_.reporter.warn(
            "could not report that this instance has stopped, so the release gate counts it as running. " +
            std::string(args_.instance_file.empty()
                            ? "Run"
                            : "Unless another sidecar starts with the same --instance-file, run") +
            ": syzygy presence confirm-gone " + instance_ + " --target " + for_shell(settings.target) +
            " --reason stopped" + daemon_flags(settings));
      }
      earlier_.insert(earlier_.begin(), instance_);
    }
    instance_.clear();
    keep();
  }

  void warn(const std::string& text) {
    if (text != warned_) context_.reporter.warn(text);
    warned_ = text;
  }
  double chance() { return std::uniform_real_distribution<double>(0, 1)(random_); }

  const Context& context_;
  const Settings& s_;
  const SidecarArgs& args_;
  std::string host_;
  std::shared_ptr<Client> client_;
  std::string instance_;              // the current instance; empty after the application exits
  std::vector<std::string> earlier_;  // earlier instances whose exit is unreported, newest first
  bool seen_ = false;                 // the application's process is running
  bool ready_ = false;                // the application may start
  bool reported_ = false;             // a daemon has accepted a report from this sidecar
  bool stays_ = false;
  BootTime heard_at_{};  // the last response from a daemon
  BootTime attend_at_{};
  BootTime look_at_{};
  Backoff backoff_{Duration{500}, kAttendDefault};
  std::string notice_;
  std::string warned_;
  std::mt19937_64 random_{std::random_device{}()};
  Waker waker_;
  ProbePort port_;
};

}  // namespace

int run_command(const Context& context, const SidecarArgs& args) {
  const Settings& s = context.settings;
  for (const auto& [value, flag, example] :
       {std::tuple(s.target, "--target", "orders-prod"), std::tuple(s.party, "--party", "eu-west"),
        std::tuple(s.release, "--release", "v42")}) {
    if (const int code = require(context, value, flag, example)) return code;
  }
  if (!args.process.empty() && !args.pid_file.empty())
    return fail(context, kExitUsage, "--process and --pid-file are mutually exclusive; pass only one");
  for (const auto& [what, name] : {std::pair("target", s.target), {"party", s.party}, {"release", s.release}}) {
    if (const auto good = check_name(what, name); !good) return fail_locally(context, good.error());
  }
  if (const auto endpoints = parse_endpoints(s.daemon); !endpoints) return fail_locally(context, endpoints.error());
  return Sidecar(context, args).run();
}

}  // namespace syzygy::cli
