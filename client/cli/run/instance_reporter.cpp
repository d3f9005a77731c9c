#include "client/cli/run/instance_reporter.h"

#include <unistd.h>

#include <algorithm>
#include <utility>

#include "base/name.h"
#include "base/reasons.h"
#include "base/shell.h"
#include "client/cli/daemon.h"
#include "client/cli/run/sidecar_machine.h"
#include "workflow/pending/migrations.h"
#include "workflow/text/messages.h"
#include "workflow/text/region_terms.h"
#include "workflow/text/suggested_command.h"

namespace syzygy::cli {
namespace {

constexpr Duration kAskedAgain{2'000};    // while the application is held back
constexpr Duration kAttemptMin{200};      // minimum time for a report, even past --start-within
constexpr Duration kLastAttempts{1'000};  // the final part of the time for reporting an end

}  // namespace

Attempt<void> require_instance(const Context& context) {
  const Settings& s = context.settings;
  SYZYGY_TRY(require(s.target, "--target", "orders-prod"));
  if (s.party.empty()) return exit_with(kExitUsage, missing_party_text(s));
  SYZYGY_TRY(require(s.release, "--release", "v42"));
  for (const auto& [what, name] :
       {std::pair(std::string("target"), s.target), {"region", s.party}, {"release", s.release}}) {
    if (const auto good = check_name(what, name); !good) return exit_with(good.error());
  }
  if (const auto endpoints = parse_endpoints(s.daemon); !endpoints) return exit_with(endpoints.error());
  // The release gate must see the instance whatever its region is called, and an old release may have an old list.
  if (!is_listed(s)) context.reporter.warn(unlisted_text(s) + ". The instance is reported anyway");
  return {};
}

InstanceReporter::InstanceReporter(const Context& context, std::string instance_file, Duration start_within)
    : context_(context), s_(context.settings), instance_file_(std::move(instance_file)), start_within_(start_within) {}

Attempt<void> InstanceReporter::prepare() {
  const auto opened = open_client(context_);
  if (!opened) {
    return exit_with(kExitUsage, "not starting, because this instance could never report its release: " +
                                     opened.error().error.message);
  }
  client_ = *opened;
  if (instance_file_.empty()) return {};
  earlier_ = read_instances(instance_file_);
  if (const auto kept = write_instances(instance_file_, earlier_); !kept) return exit_with(kept.error());
  return {};
}

void InstanceReporter::begin(BootTime unanswered_since) {
  instance_ = random_incarnation().value;
  instance_accepted_ = false;
  keep();
  last_response_at_ = unanswered_since;
  attend_at_ = BootClock::now();
}

bool InstanceReporter::report_end(Duration within) {
  v1::AttendRequest last = request();
  last.set_ended(true);
  end_may_heal_ = false;
  // The client's pauses grow to seconds, so one call would miss a daemon that returns shortly before the limit.
  const BootTime now = BootClock::now();
  if (within >= kAttempt) {
    const auto answer = client_->attend(last, Bound{plus(now, within - kLastAttempts), nullptr});
    if (answer || !may_heal(answer.error())) return answer.has_value();
  }
  const auto answer = client_->attend(last, Bound{plus(now, within), nullptr});
  end_may_heal_ = !answer && may_heal(answer.error());
  return answer.has_value();
}

void InstanceReporter::end(Duration within) {
  release_lock_.reset();
  const bool is_retry = owes_end_ && instance_.empty();
  if (is_retry) {
    instance_ = earlier_.front();
    earlier_.erase(earlier_.begin());
  }
  if (instance_.empty()) return;
  owes_end_ = !report_end(within);
  if (!owes_end_) {
    if (is_retry) context_.reporter.info("reported that this instance has stopped; no confirmation is needed");
    if (!earlier_.empty()) earlier_.pop_back();
  } else {
    if (reported_ && !is_retry) {
      context_.reporter.warn(
          "could not report that this instance has stopped, so the release gate counts it as running. " +
          std::string(instance_file_.empty() ? "Run"
                                             : "Unless another process starts with the same --instance-file, run") +
          ": syzygy presence confirm-gone " + instance_ + " --target " + for_shell(s_.target) + " --reason stopped" +
          daemon_flags(s_));
    }
    earlier_.insert(earlier_.begin(), instance_);
  }
  instance_.clear();
  keep();
}

void InstanceReporter::step(const StopSource* stop) {
  if (!instance_.empty() && BootClock::now() >= attend_at_) attend(stop != nullptr ? *stop : context_.stop);
  if (!is_admitted() && BootClock::now() - last_response_at_ >= patience_) {
    waited_ = patience_;
    admit(Admission::kUnreachable);
  }
  if (has_instance() && !instance_accepted_ && is_admitted()) show_in_database();
}

void InstanceReporter::show_in_database() {
  if (s_.database.empty() || workflow::dialect_of(s_.database) != migration::Dialect::kPostgres) return;
  if (!release_lock_) {
    release_lock_.emplace(s_.database, workflow::target_options(context_, workflow::Reach::kToRead),
                          applier::ReleaseLock::Instance{s_.party, s_.release, host_});
  }
  if (const std::string obstacle = release_lock_->take_obstacle(); !obstacle.empty()) {
    context_.reporter.warn(
        "a post-deploy migration can run under this instance until it is reported, because it "
        "cannot show its release in the database either: " +
        obstacle);
  }
}

std::string InstanceReporter::admission_text(bool is_incompatible) const {
  const bool approves = !is_incompatible && notice_.empty();
  const std::string despite = "the application is not held back, despite the warning above";
  std::string unreported = approves ? "the application may start anyway" : despite;
  switch (admission_) {
    case Admission::kReported:
      return "release " + escape_controls(s_.release) + " of " + escape_controls(s_.target) + " in " +
             escape_controls(s_.party) + ": reported, and " + (approves ? "the application may start" : despite);
    case Admission::kUnreachable:
      return "the daemon has been unreachable for " + workflow::duration_text(waited_) + ": " + unreported +
             ", and will be reported when the daemon is reachable";
    case Admission::kRejected:
    case Admission::kWaiting:
      break;
  }
  return unreported;
}

BootTime InstanceReporter::due() const {
  BootTime until = plus(BootClock::now(), kAttendDefault);
  if (!instance_.empty()) until = std::min(until, attend_at_);
  return is_admitted() ? until : std::min(until, plus(last_response_at_, patience_));
}

v1::AttendRequest InstanceReporter::request() const {
  v1::AttendRequest request;
  request.set_target(s_.target);
  request.set_party(s_.party);
  request.set_release(s_.release);
  request.set_instance(instance_);
  request.set_host(host_);
  if (!earlier_.empty()) request.set_replaces(earlier_.back());
  return request;
}

void InstanceReporter::attend(const StopSource& stop) {
  const BootTime now = BootClock::now();
  BootTime until = plus(now, kAttempt);
  if (!is_admitted()) until = std::min(until, std::max(plus(last_response_at_, patience_), plus(now, kAttemptMin)));
  const bool stopping = context_.stop.signal() != 0 && &stop == &context_.stop;
  const auto answer = client_->attend(request(), Bound{until, stopping ? nullptr : &stop});
  if (answer) {
    accepted(*answer);
  } else if (answer.error().reason != reasons::kStopped) {
    refused(answer.error());
  }
}

void InstanceReporter::refused(const Error& error) {
  const bool passes = may_heal(error);
  warn((passes ? "could not report this instance to the daemon; retrying: "
               : "the daemon rejected this instance's report: ") +
       error.message);
  // A rejected report is repeated just as often, because it closes the release gate for only one presence lease.
  const double chance = std::uniform_real_distribution<double>(0, 1)(random_);
  attend_at_ = plus(BootClock::now(), backoff_.pause(chance, error.retry_after));
  if (!passes) admit(Admission::kRejected);
}

void InstanceReporter::accepted(const v1::AttendResponse& answer) {
  const BootTime now = BootClock::now();
  last_response_at_ = now;
  reported_ = instance_accepted_ = true;
  release_lock_.reset();
  patience_ = start_within_;
  backoff_.reset();
  warned_.clear();
  if (!earlier_.empty()) {
    earlier_.pop_back();
    keep();
  }
  const Duration apart{answer.renew_after().seconds() * 1'000 + answer.renew_after().nanos() / 1'000'000};
  // No jitter: the daemon chooses each interval so that reports arrive in batches, which is cheapest for it.
  attend_at_ = earlier_.empty() ? plus(now, apart.count() > 0 ? apart : kAttendDefault) : now;
  if (answer.notice() != notice_) {
    notice_ = answer.notice();
    if (!notice_.empty()) context_.reporter.info(escape_controls(notice_));
  }
  if (answer.hold_back() && !is_admitted()) {
    attend_at_ = std::min(attend_at_, plus(now, kAskedAgain));
    return;
  }
  admit(Admission::kReported);
}

void InstanceReporter::admit(Admission why) {
  if (!is_admitted()) admission_ = why;
}

void InstanceReporter::keep() {
  if (instance_file_.empty()) return;
  std::vector<std::string> all = earlier_;
  if (!instance_.empty()) all.insert(all.begin(), instance_);
  if (const auto kept = write_instances(instance_file_, all); !kept) warn(kept.error().message);
}

void InstanceReporter::warn(const std::string& text) {
  if (text != warned_) context_.reporter.warn(text);
  warned_ = text;
}

}  // namespace syzygy::cli
