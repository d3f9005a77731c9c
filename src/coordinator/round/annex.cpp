#include "round/annex.h"

#include <tuple>
#include <utility>

#include "round/fields.h"

namespace syzygy::round {
namespace {

constexpr Instant kAnnexKeptUntil{100'000'000'000'000'000};

// A name cannot contain a line break. State that is added later needs an entry of its own.
IncarnationId annex_key() { return IncarnationId{"\nannex 1"}; }
IncarnationId deployments_key() { return IncarnationId{"\nannex 2"}; }
IncarnationId terms_key() { return IncarnationId{"\nannex 3"}; }
IncarnationId deployers_key() { return IncarnationId{"\nannex 4"}; }
IncarnationId expiry_key() { return IncarnationId{"\nannex 5"}; }
IncarnationId index_steps_key() { return IncarnationId{"\nannex 6"}; }

template <class... Values>
Answered annex_entry(const Values&... values) {
  Writer out;
  (write_fields(out, values), ...);
  Answered entry;
  entry.notice = std::move(out).bytes();
  entry.keep_until = kAnnexKeptUntil;
  return entry;
}

// False unless annex_entry() would write the same entry again.
template <class... Values>
bool read_annex_entry(const Answered& entry, Values&... values) {
  Decoder decoder{.in = Reader(entry.notice)};
  decoder(values...);
  return decoder.in.ok() && entry == annex_entry(values...);
}

bool unpack_first_entry(Record& record) {
  const auto entry = record.answered.extract(annex_key());
  if (entry.empty()) return true;
  std::optional<Override> opened;  // stored here in records below format 6, which have no field for it
  if (!read_annex_entry(entry.mapped(), record.annex, opened)) return false;
  if (!opened) return record.annex != Annex{};
  if (!record.gate.opened) record.gate.opened = std::move(opened);
  return true;
}

bool unpack_deployments(Record& record) {
  const auto entry = record.answered.extract(deployments_key());
  auto& deployments = record.annex.deployments;
  return entry.empty() || (read_annex_entry(entry.mapped(), deployments) && !deployments.empty());
}

auto third_entry(Annex& annex) {
  return std::tie(annex.terms, annex.past_runs, annex.decided, annex.reused_names, annex.failures);
}

auto fourth_entry(Annex& annex) { return std::tie(annex.deployers, annex.deferrals); }

auto fifth_entry(Annex& annex) {
  return std::tie(annex.default_expiry.after, annex.default_expiry.declined, annex.store_lost_at);
}

bool is_empty(const auto& fields) {
  return std::apply([]<class... Field>(const Field&... field) { return ((field == Field{}) && ...); }, fields);
}

void pack_entry(Record& record, const IncarnationId& key, const auto& fields) {
  if (is_empty(fields)) return;
  record.answered[key] = std::apply([](auto&... field) { return annex_entry(std::exchange(field, {})...); }, fields);
}

bool unpack_entry(Record& record, const IncarnationId& key, const auto& fields) {
  const auto entry = record.answered.extract(key);
  const auto read = [&](auto&... field) { return read_annex_entry(entry.mapped(), field...); };
  return entry.empty() || (std::apply(read, fields) && !is_empty(fields));
}

}  // namespace

Record pack_annex(Record record) {
  pack_entry(record, terms_key(), third_entry(record.annex));
  pack_entry(record, deployers_key(), fourth_entry(record.annex));
  pack_entry(record, expiry_key(), fifth_entry(record.annex));
  pack_entry(record, index_steps_key(), std::tie(record.annex.index_steps));
  const auto deployments = std::exchange(record.annex.deployments, {});
  const Annex annex = std::exchange(record.annex, {});
  if (annex != Annex{}) record.answered[annex_key()] = annex_entry(annex, std::optional<Override>{});
  if (!deployments.empty()) record.answered[deployments_key()] = annex_entry(deployments);
  return record;
}

bool unpack_annex(Record& record) {
  return unpack_first_entry(record) && unpack_deployments(record) &&
         unpack_entry(record, terms_key(), third_entry(record.annex)) &&
         unpack_entry(record, deployers_key(), fourth_entry(record.annex)) &&
         unpack_entry(record, expiry_key(), fifth_entry(record.annex)) &&
         unpack_entry(record, index_steps_key(), std::tie(record.annex.index_steps));
}

}  // namespace syzygy::round
