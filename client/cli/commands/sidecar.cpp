// syzygy sidecar: runs beside an instance of the application, and says which release it is, and that it has ended. What
// it cannot tell it leaves to the next one in its place. Nothing that happens to a daemon keeps the application from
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
#include "client/cli/commands/commands.h"
#include "client/cli/output/exit_codes.h"
#include "client/cli/output/words.h"
#include "client/cpp/backoff.h"

namespace syzygy::cli {
namespace {

constexpr Duration kAttendDefault{20'000};  // until the daemon has said how often
constexpr Duration kAskedAgain{2'000};      // while the application is held back
constexpr Duration kAttempt{5'000};         // one report, over all endpoints
constexpr Duration kAttemptMin{200};        // though the application may start then without it
constexpr Duration kLastWord{10'000};       // for the report that the application has ended
constexpr Duration kRefusedAgain{60'000};   // after what no waiting heals
constexpr Duration kLook{500};              // between looks at the application's process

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
        let_start("no daemon answered for " + duration_text(args_.start_within) +
                  ": the application may start all the same, and is reported as soon as one answers");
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
      if (const auto kept = write_instances(args_.instance_file, earlier_); !kept) return fail(context_, kept.error());
    }
    if (!args_.probe_file.empty()) {
      // One of an earlier start says nothing.
      const auto folder = std::filesystem::path(args_.probe_file).parent_path();
      if (::access(folder.empty() ? "." : folder.c_str(), W_OK) != 0 ||
          (::unlink(args_.probe_file.c_str()) != 0 && errno != ENOENT)) {
        return fail(context_, kExitUsage, "--probe-file " + legible(args_.probe_file) + " cannot be written");
      }
    }
    if (args_.probe_port != 0) {
      if (const auto taken = port_.take(args_.probe_port); !taken) return fail(context_, taken.error());
    }
    return kExitOk;
  }

  // Told to stop, it stays as long as the application is seen to run: its end is what it is here for.
  bool over() {
    if (context_.stop.signal() == 0) return false;
    if (!watches() || !look_now()) return true;
    seen_ = true;
    if (!std::exchange(stays_, true)) {
      context_.narrator.say("the application still runs: waiting for its end (a second signal ends this at once)");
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
    context_.narrator.say("the application has ended");
    tell_end(kAttempt);
  }

  // Of a start of the application.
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

  // Nullptr: what this process was given does not do (a secret that is not there yet). It is read again.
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
      return let_start("the application may start all the same");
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
      warn((passes ? "the daemon cannot be told that this instance runs; trying again: "
                   : "the daemon does not take the report that this instance runs: ") +
           answer.error().message);
      attend_at_ = plus(now, passes ? backoff_.pause(chance(), answer.error().retry_after) : kRefusedAgain);
      if (!passes) let_start("the application may start all the same");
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
    // To the moment: the daemon has some instances come together, which costs it the least, and others at other times.
    attend_at_ = plus(now, apart.count() > 0 ? apart : kAttendDefault);
    if (!earlier_.empty()) attend_at_ = now;
    if (answer->notice() != notice_) {
      notice_ = answer->notice();
      if (!notice_.empty()) context_.narrator.say(legible(notice_));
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
    context_.narrator.say(why);
    if (args_.probe_port != 0) port_.open();
    if (args_.probe_file.empty()) return;
    const int file = ::open(args_.probe_file.c_str(), O_WRONLY | O_CREAT | O_CLOEXEC, 0644);
    if (file < 0) {
      context_.narrator.warn("--probe-file " + legible(args_.probe_file) + " cannot be made: " + std::strerror(errno));
    } else {
      ::close(file);
    }
  }

  void tell_end(Duration within) {
    v1::AttendRequest last = request();
    last.set_ended(true);
    Client* const daemon = client();
    const bool told = daemon != nullptr && daemon->attend(last, Bound{plus(BootClock::now(), within), nullptr});
    if (told) {
      if (!earlier_.empty()) earlier_.pop_back();
    } else {
      if (reported_) {
        const Settings& settings = context_.settings;
        context_.narrator.warn(
            "could not report that this instance has stopped, so the release gate counts it as running. " +
            std::string(args_.instance_file.empty()
                            ? "Run"
                            : "Unless another sidecar starts with the same --instance-file, run") +
            ": syzygy presence confirm-gone " + instance_ + " --target " + settings.target + " --reason stopped");
      }
      earlier_.insert(earlier_.begin(), instance_);
    }
    instance_.clear();
    keep();
  }

  void warn(const std::string& text) {
    if (text != warned_) context_.narrator.warn(text);
    warned_ = text;
  }
  double chance() { return std::uniform_real_distribution<double>(0, 1)(random_); }

  const Context& context_;
  const Settings& s_;
  const SidecarArgs& args_;
  std::string host_;
  std::shared_ptr<Client> client_;
  std::string instance_;              // that is reported now; empty: the application has ended
  std::vector<std::string> earlier_;  // that ran here, and whose end nobody was told; the newest first
  bool seen_ = false;                 // the application's process runs
  bool ready_ = false;                // the application may start
  bool reported_ = false;             // a daemon has heard of this instance, or of one before it
  bool stays_ = false;
  BootTime heard_at_{};  // a daemon, last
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
    return fail(context, kExitUsage, "--process and --pid-file exclude each other: both say which process it is");
  for (const auto& [what, name] : {std::pair("target", s.target), {"party", s.party}, {"release", s.release}}) {
    if (const auto good = check_name(what, name); !good) return fail(context, good.error());
  }
  if (const auto endpoints = parse_endpoints(s.daemon); !endpoints) return fail(context, endpoints.error());
  return Sidecar(context, args).run();
}

}  // namespace syzygy::cli
