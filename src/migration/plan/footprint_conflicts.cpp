// footprint_conflicts.cpp - finds the conflicts between footprints; see Footprints in footprint.h.
#include <algorithm>
#include <utility>

#include "migration/plan/footprint.h"
#include "migration/plan/footprint_aspects.h"

namespace syzygy::migration {
namespace {

bool commutes(const Footprint::Mark& change) {
  const char aspect = change.what.front();
  return aspect == marking::kShape || aspect == marking::kSomeKey || aspect == marking::kSomeValues ||
         aspect == marking::kSomeNullable || change.what == marking::kFreeNames;
}

std::string why(const std::string& what, const ObjectName& shown) {
  if (what == marking::kFirstRights) return "one sets the default privileges for objects that the other creates";
  if (what == marking::kFreeNames)
    return "the extension may install a routine or type under a name that the other one frees";
  if (what == marking::kAnyIndex) return "the later one also drops the indexes of what it drops";
  if (what == marking::kAnyView || what.front() == marking::kReaders)
    return "the later one may require the view to be dropped first";
  return "both use " + describe(shown);
}

}  // namespace

void Footprints::add(Marked& to, const Footprint::Mark& mark, std::size_t number) const {
  auto& schemas = to[mark.what];
  for (std::vector<Entry>* entries : {&schemas[mark.schema], &schemas["*"]}) {
    if (entries->empty() || entries->back().rows) entries->push_back({count_, number, mark.shown, mark.rows});
  }
}

void Footprints::add(std::size_t number, const Footprint& footprint) {
  const Entry entry{count_, number, {}};
  if (!first_) first_ = entry;
  if (!footprint.opaque.empty() && !opaque_) opaque_.emplace(entry, footprint.opaque);
  for (const auto& mark : footprint.needs) add(needs_, mark, number);
  for (const auto& mark : footprint.changes) add(changes_, mark, number);
  ++count_;
}

void Footprints::look(const Marked& among, const Footprint::Mark& mark, std::optional<Entry>& best) {
  const auto found = among.find(mark.what);
  if (found == among.end()) return;
  const auto take = [&](const std::string& schema) {
    const auto entries = found->second.find(schema);
    if (entries == found->second.end()) return;
    const auto entry = std::ranges::find_if(entries->second, [&](const Entry& earlier) {
      return !earlier.rows || !mark.rows || !are_disjoint(*earlier.rows, *mark.rows);
    });
    if (entry != entries->second.end() && (!best || entry->order < best->order)) best = *entry;
  };
  if (mark.schema.empty()) return take("*");
  take(mark.schema);
  take("");
}

std::optional<Footprints::Tie> Footprints::find(const Footprint& footprint) const {
  std::optional<Entry> best;
  std::string reason;
  const auto consider = [&](const Marked& among, const Footprint::Mark& mark) {
    const std::size_t before = best ? best->order : count_;
    look(among, mark, best);
    if (best && best->order < before) {
      reason = why(mark.what, best->shown.name.empty() ? mark.shown : best->shown);
    }
  };
  for (const auto& mark : footprint.needs) consider(changes_, mark);
  for (const auto& mark : footprint.changes) {
    consider(needs_, mark);
    if (!commutes(mark)) consider(changes_, mark);
  }
  if (opaque_ && (!best || opaque_->first.order < best->order)) {
    best = opaque_->first;
    reason = "the earlier one " + opaque_->second;
  }
  if (!footprint.only_provides && first_ && (!best || first_->order < best->order)) {
    best = first_;
    reason = "the later one " + footprint.opaque;
  }
  return best ? std::optional(Tie{best->number, std::move(reason)}) : std::nullopt;
}

std::string why_in_order(const Footprint& earlier, const Footprint& later) {
  Footprints one;
  one.add(0, earlier);
  const auto tie = one.find(later);
  return tie ? tie->why : std::string();
}

}  // namespace syzygy::migration
