#include "history/undo_record.h"

#include <algorithm>
#include <string_view>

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
                    "",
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
      undos[entry.step] = {.sql = entry.detail, .in_use = entry.what == kUndoInUseEntry};
    }
  }
  return undos;
}

}  // namespace syzygy::history
