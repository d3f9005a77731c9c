#include "transport/wire/activity.h"

#include <algorithm>
#include <utility>
#include <vector>

#include "api/activity_cause.h"
#include "transport/wire/request.h"
#include "transport/wire/response.h"

namespace syzygy::wire {
namespace {

activity::Throttle throttle_from(int value) {
  return v1::Backfill::Throttle_IsValid(value) ? static_cast<activity::Throttle>(value) : activity::Throttle::kOther;
}

Result<activity::Backfill> backfill_from(const v1::Backfill& message) {
  if (message.state() == v1::Backfill::STATE_UNSPECIFIED || !v1::Backfill::State_IsValid(message.state())) {
    return failure(ErrorCode::kInvalidArgument, "ENUM_UNKNOWN",
                   "backfills.state is missing or unknown. Valid values: STATE_QUEUED, STATE_RUNNING, STATE_PAUSED, "
                   "STATE_FAILED, STATE_DONE, STATE_CANCELLED.",
                   {{"field", "backfills.state"}, {"value", std::to_string(message.state())}});
  }
  activity::Backfill backfill{.id = message.id(),
                              .name = message.name(),
                              .table = message.table(),
                              .state = static_cast<activity::State>(message.state()),
                              .background = message.background(),
                              .percent = message.percent(),
                              .rows = message.rows(),
                              .rows_per_second = message.rows_per_second(),
                              .throttle = throttle_from(message.throttle()),
                              .throttle_value = message.throttle_value(),
                              .throttle_limit = message.throttle_limit(),
                              .actor = message.actor(),
                              .reason = message.reason()};
  for (const int signal : message.unreadable()) backfill.unreadable.push_back(throttle_from(signal));
  if (message.has_remaining()) backfill.remaining = SYZYGY_TRY(to_duration(message.remaining(), "backfills.remaining"));
  return backfill;
}

Result<std::vector<activity::Backfill>> backfills_from(
    const google::protobuf::RepeatedPtrField<v1::Backfill>& messages) {
  std::vector<activity::Backfill> backfills;
  for (const v1::Backfill& message : messages) {
    if (backfills.size() > activity::kBackfillsMax) break;  // enough for the service to refuse it
    auto backfill = SYZYGY_TRY(backfill_from(message));
    backfills.push_back(std::move(backfill));
  }
  return backfills;
}

std::vector<std::string> first_names(const google::protobuf::RepeatedPtrField<std::string>& names, std::size_t most) {
  return {names.begin(), names.begin() + std::min(names.size(), static_cast<int>(most))};
}

activity::Tenants tenants_from(const v1::Tenants& message) {
  using Work = activity::Tenants::Work;
  const activity::TenantWait wait{message.waiting_tenant(), message.blocker().holder(),
                                  static_cast<std::uint32_t>(std::max(message.blocker().pid(), 0))};
  return {.total = message.total(),
          .behind = message.behind(),
          .failed = message.failed(),
          .failed_names = first_names(message.failed_names(), activity::kFailedNamesMax),
          .step = message.step(),
          .work = v1::Tenants::Work_IsValid(message.work()) ? static_cast<Work>(message.work()) : Work::kOther,
          .django = message.django(),
          .ended = message.ended(),
          .wait = message.waiting_tenant().empty() ? std::nullopt : std::optional(wait)};
}

Result<activity::Hold> hold_from(const v1::UsageHold& message) {
  using Kind = activity::Evidence::Kind;
  const auto window = to_duration(message.window(), "hold.window");
  const auto remaining = to_duration(message.remaining(), "hold.remaining");
  if (!window || !remaining) return std::unexpected(!window ? window.error() : remaining.error());
  activity::Hold hold{.id = message.id(),
                      .name = message.name(),
                      .window = *window,
                      .remaining = *remaining,
                      .evidence_omitted = message.evidence_omitted(),
                      .ended = message.ended()};
  for (const v1::UsageHold::Evidence& one : message.evidence()) {
    const bool known = v1::UsageHold::Evidence::Kind_IsValid(one.kind());
    hold.evidence.push_back({known ? static_cast<Kind>(one.kind()) : Kind::kOther, one.object(), one.statement(),
                             one.role(), one.calls(), one.server()});
    activity::limit_evidence(hold);  // at once: a request of 8 MiB can hold millions of empty messages
  }
  return hold;
}

template <class Value>
void write_activity_status(const api::Reported<Value>& entry, const api::Cause& cause, v1::ActivityStatus* out) {
  out->set_party(entry.party);
  out->set_host(entry.host);
  *out->mutable_reported_at() = to_proto(entry.at);
  *out->mutable_cause() = to_proto(cause);
}

void write_backfill(const activity::Backfill& backfill, v1::Backfill* out) {
  out->set_id(backfill.id);
  out->set_name(backfill.name);
  out->set_table(backfill.table);
  out->set_state(static_cast<v1::Backfill::State>(backfill.state));
  out->set_background(backfill.background);
  out->set_percent(backfill.percent);
  out->set_rows(backfill.rows);
  out->set_rows_per_second(backfill.rows_per_second);
  if (backfill.remaining) *out->mutable_remaining() = to_proto(*backfill.remaining);
  out->set_throttle(static_cast<v1::Backfill::Throttle>(backfill.throttle));
  out->set_throttle_value(backfill.throttle_value);
  out->set_throttle_limit(backfill.throttle_limit);
  for (const auto signal : backfill.unreadable) out->add_unreadable(static_cast<v1::Backfill::Throttle>(signal));
  out->set_actor(backfill.actor);
  out->set_reason(backfill.reason);
  out->set_tenant(backfill.tenant);
}

void write_tenants(const activity::Tenants& tenants, v1::Tenants* out) {
  out->set_total(tenants.total);
  out->set_behind(tenants.behind);
  out->set_failed(tenants.failed);
  for (const std::string& name : tenants.failed_names) out->add_failed_names(name);
  out->set_step(tenants.step);
  out->set_work(static_cast<v1::Tenants::Work>(tenants.work));
  out->set_django(tenants.django);
  out->set_ended(tenants.ended);
  if (!tenants.wait) return;
  out->set_waiting_tenant(tenants.wait->tenant);
  if (tenants.wait->holder.empty()) return;
  out->mutable_blocker()->set_pid(static_cast<std::int32_t>(tenants.wait->pid));
  out->mutable_blocker()->set_holder(tenants.wait->holder);
}

void write_hold(const activity::Hold& hold, v1::UsageHold* out) {
  out->set_id(hold.id);
  out->set_name(hold.name);
  *out->mutable_window() = to_proto(hold.window);
  *out->mutable_remaining() = to_proto(hold.remaining);
  for (const activity::Evidence& evidence : hold.evidence) {
    v1::UsageHold::Evidence* one = out->add_evidence();
    one->set_kind(static_cast<v1::UsageHold::Evidence::Kind>(evidence.kind));
    one->set_object(evidence.object);
    one->set_statement(evidence.statement);
    one->set_role(evidence.role);
    one->set_calls(evidence.calls);
    one->set_server(evidence.server);
    one->set_text(api::evidence_text(evidence));
  }
  out->set_evidence_omitted(hold.evidence_omitted);
  out->set_ended(hold.ended);
}

}  // namespace

Result<activity::Report> to_report(const v1::ReportActivityRequest& request) {
  activity::Report report{.party = request.party(),
                          .host = request.host(),
                          .all_backfills = request.all_backfills(),
                          .hold_released = request.hold_released()};
  report.backfills = SYZYGY_TRY(backfills_from(request.backfills()));
  for (const v1::TenantBackfills& list : request.tenant_backfills()) {
    if (report.tenant_backfills.size() > activity::kTenantBackfillsMax) break;  // enough for the service to refuse it
    auto backfills = SYZYGY_TRY(backfills_from(list.backfills()));
    report.tenant_backfills.push_back({list.tenant(), std::move(backfills), list.all_backfills()});
  }
  report.listed_tenants = first_names(request.listed_tenants(), activity::kListedTenantsMax + 1);
  if (request.has_tenants()) report.tenants = tenants_from(request.tenants());
  if (request.has_hold()) report.hold = SYZYGY_TRY(hold_from(request.hold()));
  return report;
}

v1::ListActivityResponse to_activity_response(const api::ActivityPage& page) {
  v1::ListActivityResponse response;
  for (const auto& [name, record] : page.targets) {
    v1::TargetActivity* target = response.add_targets();
    target->set_target(name);
    for (const auto& entry : api::listed_backfills(record)) {
      v1::Backfill* out = target->add_backfills();
      write_backfill(entry.value, out);
      api::Cause cause = api::backfill_cause(name, entry, page.now);
      cause.text += api::other_tenants_text(record, entry.value);
      write_activity_status(entry, cause, out->mutable_status());
    }
    if (const auto& entry = record.tenants) {
      v1::Tenants* out = target->mutable_tenants();
      write_tenants(entry->value, out);
      write_activity_status(*entry, api::tenants_cause(name, *entry), out->mutable_status());
    }
    for (const auto& entry : record.holds) {
      v1::UsageHold* out = target->add_holds();
      write_hold(entry.value, out);
      write_activity_status(entry, api::hold_cause(entry), out->mutable_status());
    }
  }
  if (page.more) response.set_next_page_token(page.targets.back().name);
  *response.mutable_now() = to_proto(page.now);
  return response;
}

}  // namespace syzygy::wire
