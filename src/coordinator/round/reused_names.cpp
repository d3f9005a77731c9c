#include "round/reused_names.h"

#include <algorithm>
#include <utility>

#include "round/gate.h"

namespace syzygy::round {
namespace {

bool covers(const ReusedName::Former& former, Instant since) { return former.from <= since && since < former.until; }

// Whether an instance of the name that is running, or was the last to stop in its party, started under that set.
bool is_in_use(const Record& record, const ReleaseName& name, const ReusedName::Former& former) {
  const auto started_then = [&](const auto& one) { return one.release == name && covers(former, one.since); };
  return std::ranges::any_of(record.gate.presences.all(),
                             [&](const auto& entry) { return started_then(entry.second); }) ||
         std::ranges::any_of(record.annex.past_runs,
                             [&](const auto& entry) { return std::ranges::any_of(entry.second, started_then); });
}

// Whether an instance has run under the name's present set, and none is left.
bool has_come_and_gone(const Record& record, const ReleaseName& name, const Release& release) {
  return record.gate.gone.contains(name) && std::ranges::none_of(record.gate.presences.all(), [&](const auto& entry) {
           return entry.second.release == name && entry.second.since >= release.redefined_at;
         });
}

}  // namespace

ReleaseName release_at(const Record& record, const ReleaseName& name, Instant since) {
  const Release* known = record.catalog->find(name);
  if (known == nullptr || since >= known->redefined_at) return name;
  const auto reused = record.annex.reused_names.find(name);
  const auto is_same = [&](const ReusedName::Former& former) {
    return covers(former, since) && known->exact && former.steps == known->steps;
  };
  const bool has_returned =
      reused != record.annex.reused_names.end() && std::ranges::any_of(reused->second.former, is_same);
  return has_returned ? name : ReleaseName{};
}

const StepSet* steps_at(const Record& record, const ReleaseName& name, Instant since) {
  if (const Release* known = record.catalog->find(release_at(record, name, since))) return &known->steps;
  const auto reused = record.annex.reused_names.find(name);
  if (reused == record.annex.reused_names.end()) return nullptr;
  for (const ReusedName::Former& former : reused->second.former) {
    if (covers(former, since)) return &former.steps;
  }
  return nullptr;
}

void note_redefinition(Draft& draft, const ReleaseName& name, const Release& before) {
  Record& record = draft.record;
  retire_release_name(record.gate, name);
  auto& former = record.annex.reused_names[name].former;
  if (before.exact) former.push_back({before.steps, before.redefined_at, draft.now});
  std::erase_if(former, [&](const ReusedName::Former& one) { return !is_in_use(record, name, one); });
  if (former.size() > kFormerSetsMax) former.erase(former.begin());
}

void confirm_release_set(Record& record, const ReleaseName& name) {
  const auto reused = record.annex.reused_names.find(name);
  if (reused != record.annex.reused_names.end()) reused->second.original.reset();
}

void restore_release_names(Draft& draft) {
  Record& record = draft.record;
  for (auto& [name, reused] : record.annex.reused_names) {
    const Release* known = record.catalog->find(name);
    if (known == nullptr || !reused.original || !has_come_and_gone(record, name, *known)) continue;
    note_redefinition(draft, name, *known);
    ReleaseCatalog catalog = *record.catalog;
    catalog.define(name, *std::exchange(reused.original, std::nullopt), true, draft.now);
    record.catalog.assign(std::move(catalog));
    draft.note(EventKind::kGateSet).text =
        "release " + name.value + " has its original migrations again; the instances with others have stopped";
  }
  std::erase_if(record.annex.reused_names, [&](const auto& entry) {
    return entry.second == ReusedName{} || record.catalog->find(entry.first) == nullptr;
  });
}

}  // namespace syzygy::round
