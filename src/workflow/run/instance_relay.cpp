#include "workflow/run/instance_relay.h"

#include <algorithm>
#include <utility>

#include "base/name.h"
#include "db/pacing.h"
#include "round/relayed.h"

namespace syzygy::workflow {
namespace {

constexpr Duration kRelayCallMax{2'000};  // for the calls that no step depends on
constexpr Duration kRelayEvery{2'000};
constexpr std::uint32_t kRelayedListedMax = 1'000;  // the rest is listed once these have ended

std::string relayed_id(const applier::ShownRelease& shown) { return std::string(round::kRelayedPrefix) + shown.id; }

v1::AttendRequest relayed_report(const std::string& target, const std::string& instance, const std::string& region,
                                 const std::string& release) {
  v1::AttendRequest request;
  request.set_target(target);
  request.set_instance(instance);
  request.set_party(region);
  request.set_release(release);
  return request;
}

}  // namespace

void InstanceRelay::begin() {
  if (context_.config.pre_deploy) return static_cast<void>(report(brief_bound()));
  for (bool is_first = true; reconcile().value_or(false); is_first = false) {
    if (is_first) context_.reporter.info("checking whether an instance that could not report has stopped");
    if (!db::pause(kRelayEvery, context_.quit)) return;
  }
}

void InstanceRelay::follow() {
  if (BootClock::now() < follow_at_) return;
  static_cast<void>(reconcile());
  follow_at_ = plus(BootClock::now(), kRelayEvery);
}

Result<void> InstanceRelay::report(const Bound& bound) {
  SYZYGY_TRY(report_shown(bound));
  return {};
}

Result<InstanceRelay::Shown> InstanceRelay::report_shown(const Bound& bound) {
  if (target_ == nullptr) return Shown{};
  auto shown = target_->shown_releases();
  if (!shown && shown.error().code == ErrorCode::kPermissionDenied) {
    warn_once("the release gate does not see instances that cannot reach the daemon: " + shown.error().message);
    return Shown{};
  }
  if (!shown || !shown->has_value()) return shown;
  for (const applier::ShownRelease& instance : **shown) {
    warn_once("release " + escape_controls(instance.release) + " is running in " + escape_controls(instance.region) +
              " without reporting to the daemon: " + escape_controls(instance.connection) +
              ". It holds the post-deploy migrations that it lacks; its log says why it cannot report");
    missing_since_.erase(relayed_id(instance));
    auto request = relayed_report(context_.config.target, relayed_id(instance), instance.region, instance.release);
    request.set_host(instance.connection);
    (void)SYZYGY_TRY(client_.attend(request, bound));
  }
  return shown;
}

Result<bool> InstanceRelay::reconcile() {
  // A release counts as missing only while every look has succeeded.
  const auto missing_before = std::exchange(missing_since_, {});
  const Shown shown = SYZYGY_TRY(report_shown(brief_bound()));
  if (!shown) return false;
  v1::ListPresencesRequest request;
  request.set_target(context_.config.target);
  request.set_after(std::string(round::kRelayedPrefix));
  request.set_page_size(kRelayedListedMax);
  const auto listed = SYZYGY_TRY(client_.list_presences(request, brief_bound()));
  const BootTime now = BootClock::now();
  for (const v1::Instance& known : listed.instances()) {
    const std::string& id = known.instance();
    if (!round::is_relayed(id) || std::ranges::count(*shown, id, relayed_id) > 0) continue;
    const auto earlier = missing_before.find(id);
    const BootTime since = earlier == missing_before.end() ? now : earlier->second;
    if (now < plus(since, round::kLockTakeoverMax)) {
      missing_since_[id] = since;
      continue;
    }
    auto end = relayed_report(context_.config.target, id, known.party(), known.release());
    end.set_ended(true);
    (void)SYZYGY_TRY(client_.attend(end, brief_bound()));
  }
  return !missing_since_.empty();
}

Bound InstanceRelay::brief_bound() const {
  return context_.within(std::min(kRelayCallMax, context_.config.connect_timeout));
}

void InstanceRelay::warn_once(const std::string& text) {
  if (warned_.insert(text).second) context_.reporter.warn(text);
}

}  // namespace syzygy::workflow
