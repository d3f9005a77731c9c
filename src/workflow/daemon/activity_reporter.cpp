#include "workflow/daemon/activity_reporter.h"

#include <google/protobuf/util/time_util.h>
#include <algorithm>
#include <condition_variable>
#include <csignal>
#include <mutex>
#include <thread>
#include <utility>

#include "base/name.h"
#include "base/process.h"
#include "syzygy/v1/activity.pb.h"
#include "workflow/daemon/activity_outbox.h"
#include "workflow/daemon/convert.h"

namespace syzygy::workflow {
namespace {

constexpr Duration kActivityIntervalMin{2'000};  // each report is a write to the daemon's store
constexpr Duration kActivityRepeat{20'000};      // also the pause after a failure
constexpr Duration kActivityCallMax{10'000};
constexpr Duration kActivityFlushMax{2'000};

// Protobuf rejects a message with invalid UTF-8. The daemon shortens the text further.
std::string activity_text(const std::string& text) {
  constexpr std::size_t kBytesMax = 4 * activity::kStatementBytesMax;
  const std::string head = text.substr(0, kBytesMax);
  return is_utf8(head) ? head : escape_controls(head);
}

google::protobuf::Duration activity_duration(Duration duration) {
  constexpr Duration kMax = std::chrono::days{3'650};
  return google::protobuf::util::TimeUtil::MillisecondsToDuration(std::clamp(duration, Duration{0}, kMax).count());
}

void write_activity(const activity::Backfill& backfill, v1::Backfill& out) {
  out.set_id(activity_text(backfill.id));
  out.set_name(activity_text(backfill.name));
  out.set_table(activity_text(backfill.table));
  out.set_state(static_cast<v1::Backfill::State>(backfill.state));
  out.set_background(backfill.background);
  out.set_percent(backfill.percent);
  out.set_rows(backfill.rows);
  out.set_rows_per_second(backfill.rows_per_second);
  if (backfill.remaining) *out.mutable_remaining() = activity_duration(*backfill.remaining);
  out.set_throttle(static_cast<v1::Backfill::Throttle>(backfill.throttle));
  out.set_throttle_value(backfill.throttle_value);
  out.set_throttle_limit(backfill.throttle_limit);
  for (const auto signal : backfill.unreadable) out.add_unreadable(static_cast<v1::Backfill::Throttle>(signal));
  out.set_actor(activity_text(backfill.actor));
  out.set_reason(activity_text(backfill.reason));
}

void write_activity(const activity::Hold& hold, v1::UsageHold& out) {
  out.set_id(activity_text(hold.id));
  out.set_name(activity_text(hold.name));
  *out.mutable_window() = activity_duration(hold.window);
  *out.mutable_remaining() = activity_duration(hold.remaining);
  for (const activity::Evidence& evidence : hold.evidence) {
    v1::UsageHold::Evidence& one = *out.add_evidence();
    one.set_kind(static_cast<v1::UsageHold::Evidence::Kind>(evidence.kind));
    one.set_object(activity_text(evidence.object));
    one.set_statement(activity_text(evidence.statement));
    one.set_role(activity_text(evidence.role));
    one.set_calls(evidence.calls);
    one.set_server(activity_text(evidence.server));
  }
  out.set_evidence_omitted(hold.evidence_omitted);
  out.set_ended(hold.ended);
}

void write_activity(const activity::TenantBackfills& list, v1::TenantBackfills& out) {
  out.set_tenant(activity_text(list.tenant));
  for (const activity::Backfill& backfill : list.backfills) write_activity(backfill, *out.add_backfills());
  out.set_all_backfills(list.all_backfills);
}

void write_activity(const activity::Tenants& tenants, v1::Tenants& out) {
  out.set_total(tenants.total);
  out.set_behind(tenants.behind);
  out.set_failed(tenants.failed);
  for (const std::string& name : tenants.failed_names) out.add_failed_names(activity_text(name));
  out.set_step(activity_text(tenants.step));
  out.set_work(static_cast<v1::Tenants::Work>(tenants.work));
  out.set_ended(tenants.ended);
  if (!tenants.wait) return;
  out.set_waiting_tenant(activity_text(tenants.wait->tenant));
  if (tenants.wait->holder.empty()) return;
  out.mutable_blocker()->set_pid(static_cast<std::int32_t>(tenants.wait->pid));
  out.mutable_blocker()->set_holder(activity_text(tenants.wait->holder));
}

}  // namespace

class ActivityReporter::Sender {
 public:
  Sender(const Config& config, ClientOptions options) : options_(std::move(options)) {
    options_.retries = false;
    common_.set_target(activity_text(config.target));
    common_.set_party(activity_text(config.party));
    common_.set_host(activity_text(host_name()));
  }
  Sender(const Sender&) = delete;
  Sender& operator=(const Sender&) = delete;

  ~Sender() {
    if (!thread_.joinable()) return;
    std::unique_lock lock(mutex_);
    outbox_.close();
    closing_ = true;
    changed_.notify_all();
    changed_.wait_for(lock, kActivityFlushMax, [&] { return finished_; });
    lock.unlock();
    stop_.request(SIGTERM);
    thread_.join();
  }

  template <class Change>
  void change(Change apply) {
    const std::lock_guard lock(mutex_);
    apply(outbox_);
    if (!thread_.joinable()) thread_ = std::thread([this] { run(); });
    changed_.notify_all();
  }

 private:
  void run() {
    const auto client = Client::open(options_);
    std::unique_lock lock(mutex_);
    while (client) {
      const bool last = closing_;
      const std::uint64_t revision = outbox_.revision();
      const std::vector<activity::Report> reports = outbox_.reports();
      const bool were_behind = outbox_.has_tenants_behind();
      lock.unlock();
      const bool sent = std::ranges::all_of(reports, [&](const auto& report) { return send(**client, report); });
      lock.lock();
      if (sent) outbox_.delivered(revision);
      if (last) break;
      // Otherwise a process that is killed during the interval would leave "none is behind".
      const auto is_urgent = [&] { return sent && !were_behind && outbox_.has_tenants_behind(); };
      changed_.wait_for(lock, kActivityIntervalMin, [&] { return closing_ || is_urgent(); });
      changed_.wait_for(lock, kActivityRepeat - kActivityIntervalMin,
                        [&] { return closing_ || (sent && outbox_.revision() != revision); });
    }
    finished_ = true;
    changed_.notify_all();
  }

  bool send(Client& client, const activity::Report& report) const {
    v1::ReportActivityRequest request = common_;
    for (const activity::Backfill& backfill : report.backfills) write_activity(backfill, *request.add_backfills());
    request.set_all_backfills(report.all_backfills);
    if (report.hold) write_activity(*report.hold, *request.mutable_hold());
    request.set_hold_released(report.hold_released);
    if (report.tenants) write_activity(*report.tenants, *request.mutable_tenants());
    for (const auto& list : report.tenant_backfills) write_activity(list, *request.add_tenant_backfills());
    for (const std::string& name : report.listed_tenants) request.add_listed_tenants(activity_text(name));
    return client.report_activity(request, Bound{BootClock::now() + kActivityCallMax, &stop_}).has_value();
  }

  ClientOptions options_;
  v1::ReportActivityRequest common_;
  StopSource stop_;
  std::mutex mutex_;
  std::condition_variable changed_;
  ActivityOutbox outbox_;
  bool closing_ = false;
  bool finished_ = false;
  std::thread thread_;  // started by the first change
};

ActivityReporter::ActivityReporter(const Config& config) {
  if (config.target.empty()) return;
  if (auto options = client_options(config)) sender_ = std::make_unique<Sender>(config, *std::move(options));
}

ActivityReporter::~ActivityReporter() = default;

void ActivityReporter::backfill(activity::Backfill backfill, const std::string& tenant) {
  if (sender_) sender_->change([&](ActivityOutbox& outbox) { outbox.put(std::move(backfill), tenant); });
}

void ActivityReporter::all_backfills(std::vector<activity::Backfill> backfills, const std::string& tenant) {
  if (sender_) sender_->change([&](ActivityOutbox& outbox) { outbox.put_all(std::move(backfills), tenant); });
}

void ActivityReporter::listed_tenants(std::vector<std::string> names) {
  if (sender_) sender_->change([&](ActivityOutbox& outbox) { outbox.put_listed(std::move(names)); });
}

void ActivityReporter::tenants(activity::Tenants tenants) {
  if (sender_) sender_->change([&](ActivityOutbox& outbox) { outbox.put(std::move(tenants)); });
}

void ActivityReporter::hold(activity::Hold hold) {
  if (sender_) sender_->change([&](ActivityOutbox& outbox) { outbox.put(std::move(hold)); });
}

void ActivityReporter::release_hold() {
  if (sender_) sender_->change([](ActivityOutbox& outbox) { outbox.release_hold(); });
}

}  // namespace syzygy::workflow
