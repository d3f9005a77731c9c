#include "notify/notifier.h"

#include <fmt/format.h>
#include <sys/eventfd.h>
#include <unistd.h>

#include <algorithm>
#include <chrono>
#include <condition_variable>
#include <cstdlib>
#include <deque>
#include <map>
#include <mutex>
#include <optional>
#include <set>
#include <thread>
#include <utility>

#include "api/alerts.h"
#include "base/name.h"
#include "base/sha256.h"
#include "notify/claims.h"
#include "notify/notification.h"
#include "notify/post.h"

namespace syzygy::notify {
namespace {

using Steady = std::chrono::steady_clock;

constexpr Duration kFirstPause{1'000};
constexpr Duration kPauseMax{300'000};
constexpr int kAttempts = 12;
// How often the store's time is read while an alert is not due yet.
constexpr Duration kAlertCheckMin{1'000};
constexpr Duration kAlertCheckMax{60'000};

struct Sent {
  bool taken = false;
  bool retryable = false;
  std::string why;
  Duration retry_after{0};
};

Sent send(const Receiver& to, const Notification& notification, int stop) {
  const auto proxy = proxy_for(to.url, [](const char* name) { return std::getenv(name); });
  if (!proxy) return {false, false, proxy.error().message};
  const std::string via = *proxy ? " (through the proxy " + escape_controls((*proxy)->url.place()) + ")" : "";
  Request request{to.url, *proxy,      {"Content-Type: application/json"}, body_of(notification, to.format),
                  to.ca,  kPostTimeout};
  if (!to.secret.empty()) request.headers.push_back("Syzygy-Signature: " + signature_of(request.body, to.secret));
  const auto reply = post(request, stop);
  if (!reply) return {false, true, reply.error().message + via};
  const int status = reply->status;
  if (status < 300) return {true, false, ""};
  const bool transient = status >= 500 || status == 408 || status == 425 || status == 429;
  const std::string text = status < 400 ? "redirects are not followed; update the URL" : error_text(*reply, to.url);
  return {false, transient, fmt::format("HTTP {}{}{}{}", status, text.empty() ? "" : ": ", text, via),
          transient ? reply->retry_after : Duration{0}};
}

}  // namespace

class Notifier::Line {
 public:
  Line(Notifier& of, store::Store& store, const Receiver& to, Log log)
      : of_(of), store_(store), to_(to), log_(std::move(log)), stop_(::eventfd(0, EFD_CLOEXEC)), thread_([this] {
          run();
        }) {}

  ~Line() {
    {
      const std::lock_guard lock(mutex_);
      stopping_ = true;
    }
    wake_.notify_all();
    (void)::eventfd_write(stop_, 1);
    thread_.join();
    ::close(stop_);
  }

  void see(const engine::TargetStatePtr& state) {
    const std::string& target = state->record.target.value;
    if (std::ranges::none_of(to_.kinds, [&](Kind kind) { return to_.wants(kind, target); })) return;
    {
      const std::lock_guard lock(mutex_);
      auto& [epoch, revision] = seen_[target];
      if (epoch == state->epoch && state->record.revision <= revision) return;
      epoch = state->epoch;
      revision = state->record.revision;
      newest_[target] = state;
    }
    wake_.notify_all();
  }

  void see(const std::string& target, const api::ActivityRecord& record) {
    if (!to_.wants(Kind::kBackfill, target)) return;
    {
      const std::lock_guard lock(mutex_);
      newest_activity_[target] = record;
    }
    wake_.notify_all();
  }

 private:
  // A target has two records, which change independently. The flag is true for its activity record.
  using Source = std::pair<std::string, bool>;
  static Source source_of(const Notification& notification) {
    return {notification.target, notification.kind == Kind::kBackfill};
  }

  struct Job {
    Notification notification;
    int attempts = 0;
    Steady::time_point next;
  };

  void run() {
    began_ = store_.now().value_or(store::system_now());
    for (;;) {
      std::map<std::string, engine::TargetStatePtr> newest;
      std::map<std::string, api::ActivityRecord> newest_activity;
      {
        std::unique_lock lock(mutex_);
        wake_.wait_until(lock, next_look(),
                         [this] { return stopping_ || !newest_.empty() || !newest_activity_.empty(); });
        if (stopping_) return;
        newest = std::exchange(newest_, {});
        newest_activity = std::exchange(newest_activity_, {});
      }
      for (const auto& [target, state] : newest) take(*state);
      for (const auto& [target, record] : newest_activity) take(target, record);
      ripen();
      if (Steady::now() < resume_at_) continue;
      if (const auto due = std::ranges::find_if(jobs_, [](const Job& job) { return job.next <= Steady::now(); });
          due != jobs_.end()) {
        work(due);
      }
    }
  }

  [[nodiscard]] Steady::time_point next_look() const {
    auto at = Steady::now() + (scheduled_.empty() ? kPauseMax : check_after_);
    for (const Job& job : jobs_) at = std::min(at, std::max(job.next, resume_at_));
    return at;
  }

  void take(const engine::TargetState& state) {
    const std::string& target = state.record.target.value;
    std::vector<api::Alert>& alerts = alerts_[target];
    alerts = api::alerts_of(state.record, to_.waits_longer_than, alerts);
    replace({target, false}, notifications_of(state.record, alerts));
    if (alerts.empty()) alerts_.erase(target);
  }

  void take(const std::string& target, const api::ActivityRecord& record) {
    std::vector<Notification> notifications;
    for (const api::BackfillAlert& alert : api::backfill_alerts(target, record, to_.waits_longer_than, began_)) {
      notifications.push_back(notification_of(target, alert));
    }
    replace({target, true}, std::move(notifications));
  }

  // `notifications` are all the current ones of the source.
  void replace(const Source& source, std::vector<Notification> notifications) {
    std::set<std::string>& known = handled_[source];
    std::set<std::string> present;
    std::erase_if(scheduled_, [&](const Notification& notification) { return source_of(notification) == source; });
    for (Notification& notification : notifications) {
      if (!to_.wants(notification.kind, notification.target)) continue;
      present.insert(notification.id);
      if (known.contains(notification.id)) continue;
      if (notification.is_alert) {
        present.erase(notification.id);  // added when it is queued
        scheduled_.push_back(std::move(notification));
      } else if (notification.at >= began_ - kStartupLookback) {
        put(std::move(notification));
      }
    }
    known = std::move(present);
    if (known.empty()) handled_.erase(source);
  }

  // Queues the alerts that are due.
  void ripen() {
    if (scheduled_.empty()) return;
    const auto now = store_.now();
    check_after_ = now ? kAlertCheckMax : kAlertCheckMin;
    if (!now) return;
    for (auto at = scheduled_.begin(); at != scheduled_.end();) {
      if (at->at > *now) {
        check_after_ = std::clamp(at->at - *now, kAlertCheckMin, check_after_);
        ++at;
        continue;
      }
      handled_[source_of(*at)].insert(at->id);
      put(std::move(*at));
      at = scheduled_.erase(at);
    }
  }

  void put(Notification notification) {
    if (jobs_.size() >= kQueuedNotificationsMax) {
      give_up(jobs_.front(), "the queue is full, because the receiver is slow or unreachable");
      jobs_.pop_front();
    }
    jobs_.push_back({std::move(notification), 0, Steady::now()});
  }

  void work(const std::deque<Job>::iterator& due) {
    Job& job = *due;
    const Duration pause = std::min(kFirstPause * (1 << job.attempts), kPauseMax);
    read_files_again();
    Claims claims(store_, "notify/" + sha256_hex(destination_.address).substr(0, 32), claimant_);
    const auto claim = claims.claim(job.notification.id, pause + 3 * kPostTimeout);
    if (!claim) {
      job.next = Steady::now() + kFirstPause;  // the store is unavailable
      return;
    }
    if (*claim == Claims::Claim::kSent) {
      jobs_.erase(due);
      return;
    }
    if (*claim == Claims::Claim::kTheirs) {  // check again later: that daemon may have died
      job.next = Steady::now() + kPostTimeout;
      return;
    }
    const Sent sent = send(destination_, job.notification, stop_);
    resume_at_ = Steady::now() + sent.retry_after;
    if (!sent.taken && sent.retryable && ++job.attempts < kAttempts) {
      // Otherwise another daemon would take the message over, and send it too early.
      if (sent.retry_after > pause) (void)claims.claim(job.notification.id, sent.retry_after + 3 * kPostTimeout);
      job.next = Steady::now() + pause;
      return;
    }
    if (sent.taken) {
      ++of_.sent_;
    } else {
      give_up(job, sent.why);
    }
    (void)claims.settle(job.notification.id);  // if this fails, it may be sent again
    jobs_.erase(due);
  }

  void read_files_again() {
    if (auto fresh = with_files_read(to_)) {
      destination_ = *std::move(fresh);
    } else if (log_) {
      log_("reload failed, keeping the previous values: " + fresh.error().message +
               "; the file is read again before each delivery",
           destination_.shown_as(), "");
    }
  }

  void give_up(const Job& job, const std::string& why) {
    ++of_.failed_;
    if (log_)
      log_("a notification was not delivered: " + why +
               ". It will not be retried; test the receiver with syzygyd notify --test",
           destination_.shown_as(), job.notification.id);
  }

  Notifier& of_;
  store::Store& store_;
  const Receiver to_;
  const Log log_;
  const std::string claimant_ = store::mint_commit();
  const int stop_;
  Instant began_;

  // Used only by this receiver's thread.
  std::map<Source, std::set<std::string>> handled_;        // IDs of current notifications already handled
  std::map<std::string, std::vector<api::Alert>> alerts_;  // per target
  std::vector<Notification> scheduled_;                    // alerts that are not due yet
  Duration check_after_ = kAlertCheckMin;
  std::deque<Job> jobs_;
  Receiver destination_ = to_;    // with the latest contents of its files
  Steady::time_point resume_at_;  // Retry-After applies to all messages for this receiver

  std::mutex mutex_;
  std::condition_variable wake_;
  std::map<std::string, std::pair<std::string, Revision>> seen_;  // epoch and revision, to ignore stale updates
  std::map<std::string, engine::TargetStatePtr> newest_;
  std::map<std::string, api::ActivityRecord> newest_activity_;
  bool stopping_ = false;
  std::thread thread_;  // last: it uses the others
};

Notifier::Notifier(store::Store& store, const std::vector<Receiver>& receivers, const Log& log) {
  for (const Receiver& receiver : receivers) lines_.push_back(std::make_unique<Line>(*this, store, receiver, log));
}

Notifier::~Notifier() { stop(); }

void Notifier::see(const engine::TargetStatePtr& state) {
  for (const auto& line : lines_) line->see(state);
}

void Notifier::see(const std::string& target, const api::ActivityRecord& record) {
  for (const auto& line : lines_) line->see(target, record);
}

void Notifier::stop() { lines_.clear(); }

int send_tests(const std::vector<Receiver>& receivers) {
  int code = 0;
  for (const Receiver& receiver : receivers) {
    const Sent sent = send(receiver, test_notification(store::system_now()), -1);
    fmt::print("{}: {}\n", receiver.shown_as(), sent.taken ? "delivered" : "failed: " + sent.why);
    if (!sent.taken) code = 1;
  }
  if (code != 0)
    fmt::print(stderr,
               "hint: check that each failed receiver's URL is correct and reachable, and any proxy settings.\n");
  return code;
}

}  // namespace syzygy::notify
