#include "dropped/lookup.h"

#include <algorithm>
#include <optional>

#include "base/join.h"
#include "base/name.h"
#include "db/keeping.h"
#include "dropped/session.h"

namespace syzygy::dropped {
namespace {

// The better match comes first.
enum class Match : std::uint8_t { kExact, kWithoutSchema, kInWholeRows, kUnused };

struct Candidate {
  Match match = Match::kExact;
  Chosen chosen;
};

// Whether `name` is `table`, or one of its columns.
std::optional<Chosen> below(const Copy& copy, const std::string& table, const std::string& name) {
  if (name == table) return Chosen{&copy, nullptr};
  const KeptColumn* column = name.starts_with(table + ".") ? copy.column(name.substr(table.size() + 1)) : nullptr;
  return column == nullptr ? std::nullopt : std::optional(Chosen{&copy, column});
}

std::optional<Candidate> candidate_of(const Copy& copy, const std::string& name, Purpose purpose) {
  if (name == copy.name || name == std::string(db::kDroppedSchema) + "." + copy.name)
    return Candidate{Match::kExact, {&copy, copy.only_column()}};
  Candidate found;
  std::optional<Chosen> chosen = below(copy, copy.name, name);
  if (!chosen) chosen = below(copy, copy.schema + "." + copy.table, name);
  if (!chosen) {
    chosen = below(copy, copy.table, name);
    if (copy.schema != "public") found.match = Match::kWithoutSchema;
  }
  if (!chosen) return std::nullopt;
  found.chosen = *chosen;
  if (chosen->column == nullptr || !chosen->column->is_lost) {
    if (copy.only_column() != nullptr || (chosen->column != nullptr && purpose == Purpose::kPurge)) return std::nullopt;
    if (std::ranges::count(copy.objects(), copy.name_of("")) == 0 || chosen->column != nullptr)
      found.match = Match::kInWholeRows;
  }
  if (copy.state == Copy::State::kUnused && purpose == Purpose::kRestore) found.match = Match::kUnused;
  return found;
}

}  // namespace

Result<Chosen> choose_copy(const std::vector<Copy>& copies, const std::string& name, Purpose purpose) {
  std::vector<Candidate> best;
  for (const Copy& copy : copies) {
    const auto candidate = candidate_of(copy, name, purpose);
    if (!candidate || (!best.empty() && candidate->match > best.front().match)) continue;
    if (!best.empty() && candidate->match < best.front().match) best.clear();
    best.push_back(*candidate);
  }
  // The object was restored, and then dropped again.
  const auto is_restored = [](const Candidate& one) { return one.chosen.copy->state == Copy::State::kRestored; };
  if (purpose == Purpose::kRestore && best.size() > 1 && std::all_of(best.begin(), best.end() - 1, is_restored) &&
      best.front().chosen.copy->original_sql() == best.back().chosen.copy->original_sql())
    return best.back().chosen;
  if (best.size() == 1) return best.front().chosen;
  if (best.empty())
    return refusal("COPY_UNKNOWN",
                   "there is no copy of " + escape_controls(name) + "; syzygy dropped lists the copies");
  const auto line = [](const Candidate& one) {
    const auto [copy, column] = one.chosen;
    const std::string part = column == nullptr || column == copy->only_column() ? "" : "." + column->name;
    return "\n  " + escape_controls(copy->name + part + "  (" + join_text(copy->objects(), ", ") + ", migration " +
                                    copy->migration + ", " + quantity(copy->rows, "row") + ")");
  };
  return refusal("COPY_AMBIGUOUS", "there are several copies of " + escape_controls(name) +
                                       ". Name one of these instead, which are listed from the oldest to the newest:" +
                                       join_text(best, "", line));
}

std::string shortest_name(const std::vector<Copy>& copies, const Copy& copy) {
  const std::string object = copy.objects().front();
  const auto chosen = choose_copy(copies, object, Purpose::kRestore);
  return chosen && chosen->copy == &copy && chosen->column == copy.only_column() ? object : copy.name;
}

}  // namespace syzygy::dropped
