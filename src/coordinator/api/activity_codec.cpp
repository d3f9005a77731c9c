// The stored form of an ActivityRecord. One list of fields serves both directions.
#include <bit>
#include <cmath>
#include <utility>

#include "api/activity.h"
#include "base/encoding.h"

namespace syzygy::api {
namespace {

constexpr std::uint64_t kActivityFormat = 1;

class ActivityWriter {
 public:
  void operator()(const std::string& value) { out.string(value); }
  void operator()(bool value) { out.boolean(value); }
  void operator()(std::uint32_t value) { out.number(value); }
  void operator()(std::uint64_t value) { out.number(value); }
  void operator()(double value) { out.number(std::bit_cast<std::uint64_t>(value)); }
  void operator()(Instant value) { out.signed_number(value.ms); }
  void operator()(Duration value) { out.signed_number(value.count()); }
  void operator()(const std::optional<Duration>& value) {
    out.boolean(value.has_value());
    if (value) (*this)(*value);
  }
  template <class Enum>
  void enumeration(Enum value, Enum /*first*/, Enum /*last*/) {
    out.number(static_cast<std::uint64_t>(value));
  }
  template <class List>
  void size(const List& list, std::size_t /*most*/) {
    out.number(list.size());
  }
  template <class Value>
  void presence(const std::optional<Value>& value) {
    out.boolean(value.has_value());
  }

  Writer out;
};

class ActivityReader {
 public:
  explicit ActivityReader(std::string_view bytes) : in(bytes) {}

  void operator()(std::string& value) { value = in.string(); }
  void operator()(bool& value) { value = in.boolean(); }
  void operator()(std::uint32_t& value) {
    const std::uint64_t number = in.number();
    value = static_cast<std::uint32_t>(number);
    if (value != number) in.fail();
  }
  void operator()(std::uint64_t& value) { value = in.number(); }
  void operator()(double& value) {
    value = std::bit_cast<double>(in.number());
    if (std::isnan(value) || value < 0 || value > kMagnitudeMax) in.fail();
  }
  void operator()(Instant& value) { value.ms = milliseconds(); }
  void operator()(Duration& value) { value = Duration{milliseconds()}; }
  void operator()(std::optional<Duration>& value) {
    if (in.boolean()) value = Duration{milliseconds()};
  }
  template <class Enum>
  void enumeration(Enum& value, Enum first, Enum last) {
    const std::uint64_t number = in.number();
    if (number < static_cast<std::uint64_t>(first) || number > static_cast<std::uint64_t>(last)) return in.fail();
    value = static_cast<Enum>(number);
  }
  template <class List>
  void size(List& list, std::size_t most) {
    list.resize(in.count(most));
  }
  template <class Value>
  void presence(std::optional<Value>& value) {
    if (in.boolean()) value.emplace();
  }

  Reader in;

 private:
  static constexpr double kMagnitudeMax = 1e15;  // so that no arithmetic on a damaged record overflows

  std::int64_t milliseconds() {
    const std::int64_t value = in.signed_number();
    if (value < 0 || static_cast<double>(value) > kMagnitudeMax) in.fail();
    return value;
  }
};

template <class Io, class... Values>
void each_field(Io& io, Values&... values) {
  (io(values), ...);
}

template <class Io, class Entries>
void backfill_fields(Io& io, Entries& entries) {
  using activity::Throttle;
  io.size(entries, activity::kBackfillsMax);
  for (auto& entry : entries) {
    auto& backfill = entry.value;
    each_field(io, entry.party, entry.host, entry.at, entry.since, backfill.id, backfill.name, backfill.table,
               backfill.background, backfill.percent, backfill.rows, backfill.rows_per_second, backfill.remaining,
               backfill.throttle_value, backfill.throttle_limit, backfill.actor, backfill.reason);
    io.enumeration(backfill.state, activity::State::kQueued, activity::State::kCancelled);
    io.enumeration(backfill.throttle, Throttle::kNone, Throttle::kOther);
    io.size(backfill.unreadable, static_cast<std::size_t>(Throttle::kOther));
    for (auto& signal : backfill.unreadable) io.enumeration(signal, Throttle::kReplicaLag, Throttle::kOther);
  }
}

template <class Io, class Record>
void tenant_fields(Io& io, Record& record) {
  using Work = activity::Tenants::Work;
  backfill_fields(io, record.tenant_backfills);
  for (auto& entry : record.tenant_backfills) io(entry.value.tenant);
  io.presence(record.tenants);
  if (!record.tenants) return;
  auto& entry = *record.tenants;
  auto& tenants = entry.value;
  each_field(io, entry.party, entry.host, entry.at, entry.since, tenants.total, tenants.behind, tenants.failed,
             tenants.step, tenants.django, tenants.ended);
  io.enumeration(tenants.work, Work::kOther, Work::kRevert);
  io.size(tenants.failed_names, activity::kFailedNamesMax);
  for (auto& name : tenants.failed_names) io(name);
}

void wait_fields(ActivityWriter& io, const ActivityRecord& record) {
  const auto wait = record.tenants ? record.tenants->value.wait : std::nullopt;
  io.presence(wait);
  if (wait) each_field(io, wait->tenant, wait->holder, wait->pid);
}

void wait_fields(ActivityReader& io, ActivityRecord& record) {
  io.presence(record.tenants);
  if (!record.tenants) return;
  activity::TenantWait& wait = record.tenants->value.wait.emplace();
  each_field(io, wait.tenant, wait.holder, wait.pid);
}

template <class Io, class Record>
void activity_fields(Io& io, Record& record, ActivityPart part) {
  using Kind = activity::Evidence::Kind;
  if (part == ActivityPart::kTenants) return tenant_fields(io, record);
  if (part == ActivityPart::kTenantWait) return wait_fields(io, record);
  backfill_fields(io, record.backfills);
  io.size(record.holds, kHoldsMax);
  for (auto& entry : record.holds) {
    auto& one = entry.value;
    each_field(io, entry.party, entry.host, entry.at, entry.since, one.id, one.name, one.window, one.remaining,
               one.evidence_omitted, one.ended);
    io.size(one.evidence, activity::kEvidenceMax);
    for (auto& evidence : one.evidence) {
      io.enumeration(evidence.kind, Kind::kOther, Kind::kUnchecked);
      each_field(io, evidence.object, evidence.statement, evidence.role, evidence.calls, evidence.server);
    }
  }
}

}  // namespace

std::string encode_activity(const ActivityRecord& record, ActivityPart part) {
  ActivityWriter writer;
  writer.out.number(kActivityFormat);
  activity_fields(writer, record, part);
  return std::move(writer.out).bytes();
}

std::optional<ActivityRecord> decode_activity(std::string_view bytes, ActivityPart part) {
  ActivityReader reader(bytes);
  if (reader.in.number() != kActivityFormat) return std::nullopt;
  ActivityRecord record;
  activity_fields(reader, record, part);
  if (!reader.in.ok() || !reader.in.at_end()) return std::nullopt;
  return record;
}

}  // namespace syzygy::api
