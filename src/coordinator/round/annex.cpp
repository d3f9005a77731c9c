#include "round/annex.h"

#include <utility>

#include "round/fields.h"

namespace syzygy::round {
namespace {

constexpr Instant kAnnexKeptUntil{100'000'000'000'000'000};

// A name cannot contain a line break. State that is added later needs an entry of its own.
IncarnationId annex_key() { return IncarnationId{"\nannex 1"}; }

Answered annex_entry(const Annex& annex, const std::optional<Override>& opened) {
  Writer out;
  write_fields(out, annex);
  write_fields(out, opened);
  Answered entry;
  entry.notice = std::move(out).bytes();
  entry.keep_until = kAnnexKeptUntil;
  return entry;
}

}  // namespace

Record pack_annex(Record record) {
  std::optional<Override> opened;
  if (record.gate.opened && record.gate.opened->annexed) opened = std::exchange(record.gate.opened, std::nullopt);
  const Annex annex = std::exchange(record.annex, {});
  if (opened || annex != Annex{}) record.answered[annex_key()] = annex_entry(annex, opened);
  return record;
}

bool unpack_annex(Record& record) {
  const auto entry = record.answered.extract(annex_key());
  if (entry.empty()) return true;
  std::optional<Override> opened;
  Decoder decoder{.in = Reader(entry.mapped().notice)};
  decoder(record.annex, opened);
  if (!decoder.in.ok() || entry.mapped() != annex_entry(record.annex, opened)) return false;
  if (!opened) return record.annex != Annex{};
  opened->annexed = true;
  if (!record.gate.opened) record.gate.opened = std::move(opened);
  return true;
}

}  // namespace syzygy::round
