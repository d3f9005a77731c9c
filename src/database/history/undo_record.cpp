#include "history/undo_record.h"

#include <algorithm>
#include <boost/json.hpp>
#include <string_view>
#include <tuple>
#include <vector>

#include "migration/source/released_steps.h"
#include "migration/source/step_identity.h"

namespace syzygy::history {
namespace {

constexpr std::string_view kUndoEntry = "undo";
constexpr std::string_view kUndoInUseEntry = "undo in use";
constexpr std::string_view kNoUndoEntry = "no undo";

// Those of the step and of the earlier ones; none unless it applies a step that run.directory knows.
std::span<const migration::Undo> undos_up_to(const RunInfo& run, const Step& step) {
  const auto checksum = migration::read_step_checksum(step.content);
  if (!checksum || step.direction != Direction::kUp) return {};
  const StepId id = migration::migration_id(step.id);
  const auto known = std::ranges::find_if(run.directory, [&](const KnownStep& one) { return same_id(one.id, id); });
  if (known == run.directory.end() || known->undos.size() != checksum->count) return {};
  return std::span(known->undos).first(std::min(checksum->number, checksum->count));
}

// What the statements are, for AuditEntry::reason. That is empty in the stored format before 0.3.0.
std::string kinds_of(const migration::Undo& undo) {
  boost::json::array validations;
  for (const auto& [offset, one] : undo.validations)
    validations.push_back(boost::json::array{offset, one.table, one.name, one.check, one.hint});
  return boost::json::serialize(boost::json::object{{"index", undo.index}, {"validations", validations}});
}

// Nullopt unless `kinds` is what kinds_of() writes.
std::optional<migration::Undo> with_kinds(migration::Undo undo, const std::string& kinds) {
  using Row = std::tuple<std::size_t, std::string, std::string, std::string, std::string>;
  boost::system::error_code error;
  const boost::json::value record = boost::json::parse(kinds, error);
  const boost::json::value* const index = record.find_pointer("/index", error);
  const boost::json::value* const validations = record.find_pointer("/validations", error);
  if (index == nullptr || !index->is_string() || validations == nullptr) return std::nullopt;
  const auto rows = boost::json::try_value_to<std::vector<Row>>(*validations);
  if (!rows) return std::nullopt;
  undo.index = index->get_string();
  for (const auto& [offset, table, name, check, hint] : *rows) undo.validations[offset] = {table, name, check, hint};
  return undo;
}

}  // namespace

bool can_undo_up_to(const RunInfo& run, const Step& step) {
  return std::ranges::all_of(undos_up_to(run, step), [](const migration::Undo& undo) { return undo.obstacle.empty(); });
}

std::optional<AuditEntry> undo_entry(const RunInfo& run, const Step& step) {
  const auto undos = undos_up_to(run, step);
  if (undos.empty()) return std::nullopt;
  const migration::Undo& undo = undos.back();
  const bool possible = undo.obstacle.empty();
  const std::string_view kind = undo.in_use ? kUndoInUseEntry : kUndoEntry;
  return AuditEntry{std::string(possible ? kind : kNoUndoEntry),
                    step.id,
                    possible ? undo.sql : undo.obstacle,
                    run.who,
                    possible ? kinds_of(undo) : "",
                    Instant{},
                    run.token};
}

bool is_undo_entry(const AuditEntry& entry) {
  return entry.what == kUndoEntry || entry.what == kUndoInUseEntry || entry.what == kNoUndoEntry;
}

std::map<StepId, migration::Undo, migration::IdOrder> undos_in(std::span<const AuditEntry> audit) {
  std::map<StepId, migration::Undo, migration::IdOrder> undos;
  for (const AuditEntry& entry : audit) {
    if (entry.what == kNoUndoEntry) {
      undos[entry.step] = {.obstacle = entry.detail};
    } else if (is_undo_entry(entry)) {
      const migration::Undo undo{.sql = entry.detail, .in_use = entry.what == kUndoInUseEntry};
      const auto recorded = with_kinds(undo, entry.reason);
      undos[entry.step] = recorded ? *recorded : migration::recognized_undo(undo);
    }
  }
  return undos;
}

}  // namespace syzygy::history
