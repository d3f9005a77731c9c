#include "dropped/lookup.h"

#include <algorithm>
#include <iterator>
#include <optional>

#include "base/join.h"
#include "base/name.h"
#include "base/step_order.h"
#include "db/keeping.h"
#include "dropped/session.h"
#include "migration/source/step_identity.h"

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

bool is_own_name(const Copy& copy, const std::string& name) {
  return name == copy.name || name == std::string(db::kDroppedSchema) + "." + copy.name;
}

std::optional<Candidate> candidate_of(const Copy& copy, const std::string& name, Purpose purpose) {
  if (copy.is_change_log()) return std::nullopt;
  if (is_own_name(copy, name)) return Candidate{Match::kExact, {&copy, copy.only_column()}};
  if (copy.is_of_overwrite()) return std::nullopt;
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

// "0002" of "0002_tidy". A digit after the underscore may belong to the ID, as in Flyway's 1_1.
std::string id_in_name(const std::string& name) {
  const std::size_t end = name.find_first_not_of("0123456789._");
  if (end == std::string::npos || end == 0 || name[end - 1] != '_') return name;
  return name.substr(0, name.find_last_not_of('_', end - 1) + 1);
}

std::vector<Copy> logs_named(const std::vector<Copy>& copies, const std::string& name) {
  std::vector<Copy> logs;
  std::ranges::copy_if(copies, std::back_inserter(logs), [&](const Copy& copy) {
    return copy.is_change_log() && (is_own_name(copy, name) || same_id(StepId{copy.migration}, StepId{name}) ||
                                    same_id(StepId{migration_of(copy)}, StepId{name}));
  });
  return logs;
}

std::unexpected<Error> refuse_unknown(const std::vector<Copy>& copies, const std::string& name) {
  std::vector<std::string> migrations;
  for (const Copy& copy : copies) {
    const auto is_meant = [&](const std::string& table) { return name == table || name.starts_with(table + "."); };
    if (std::ranges::any_of(copy.changed_tables, is_meant) && std::ranges::count(migrations, migration_of(copy)) == 0)
      migrations.push_back(migration_of(copy));
  }
  const std::string hint = migrations.empty()
                               ? "; syzygy dropped lists the copies"
                               : ". For its changed rows, name the migration instead: " + join_text(migrations, ", ");
  return refusal("COPY_UNKNOWN", escape_controls("there is no copy of " + name + hint));
}

}  // namespace

std::string migration_of(const Copy& copy) { return migration::migration_id(StepId{copy.migration}).value; }

bool is_of_same_migration(const Copy& copy, const Copy& other) {
  return copy.application == other.application && copy.by_revert == other.by_revert &&
         migration_of(copy) == migration_of(other);
}

Result<std::vector<Copy>> choose_logs(const std::vector<Copy>& copies, const std::string& name, Purpose purpose) {
  if (std::ranges::any_of(copies, [&](const Copy& copy) { return candidate_of(copy, name, purpose).has_value(); }))
    return std::vector<Copy>{};
  std::vector<Copy> logs = logs_named(copies, name);
  if (logs.empty()) logs = logs_named(copies, id_in_name(name));
  for (const Copy& log : logs) {
    if (log.application == logs.front().application) continue;
    return refusal("COPY_AMBIGUOUS",
                   escape_controls("several applications have a migration " + name + ", such as " +
                                   logs.front().application + " and " + log.application + "; choose one with --app"));
  }
  if (!std::ranges::all_of(logs, &Copy::by_revert)) std::erase_if(logs, [](const Copy& log) { return log.by_revert; });
  return logs;
}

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
  if (best.empty()) return refuse_unknown(copies, name);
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
  if (copy.is_change_log()) return copy.by_revert ? copy.name : migration_of(copy);
  const std::string object = copy.objects().front();
  const auto chosen = choose_copy(copies, object, Purpose::kRestore);
  return chosen && chosen->copy == &copy && chosen->column == copy.only_column() ? object : copy.name;
}

}  // namespace syzygy::dropped
