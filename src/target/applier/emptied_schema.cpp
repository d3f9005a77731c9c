#include "applier/emptied_schema.h"

#include <cstddef>
#include <set>
#include <string_view>
#include <utility>

#include "migration/schema/replay.h"
#include "migration/source/formats.h"
#include "migration/source/order.h"

namespace syzygy::migration {
namespace {

// Whether it may drop or move tables that it does not name.
bool may_remove_any_table(const Action& action, std::string_view statement) {
  if (action.kind == ActionKind::kOpaque || action.kind == ActionKind::kUnknown) {
    const std::string text = lower_case(statement);
    return action.detail == ActionDetail::kCallsProcedure || text.contains("drop") || text.contains("schema");
  }
  if (action.kind == ActionKind::kRollback || action.kind == ActionKind::kSavepoint) return true;
  const bool removes = action.kind == ActionKind::kDrop || action.kind == ActionKind::kRename;
  return removes && (action.object.kind == ObjectKind::kSchema || action.detail == ActionDetail::kOwnedBy);
}

// Updates the names of the tables that must be in `schema`. A child is left out, because it goes with its parent.
void track_standing_tables(std::set<std::string>& tables, const Action& action, const std::string& schema) {
  const ObjectName& object = action.object;
  if (object.kind != ObjectKind::kTable) return;
  if (action.kind == ActionKind::kCreate) {
    const bool child = action.detail == ActionDetail::kPartitionOf || action.detail == ActionDetail::kInherits;
    if (!child && !action.temporary && (object.schema.empty() || object.schema == schema)) tables.insert(object.name);
  } else if (action.kind == ActionKind::kDrop || action.kind == ActionKind::kSetSchema) {
    tables.erase(object.name);
  } else if (action.kind == ActionKind::kRename && action.part.empty()) {
    if (tables.erase(object.name) != 0) tables.insert(action.new_name);
  } else if (action.kind == ActionKind::kAttachPartition) {
    tables.erase(action.other.name);
    if (action.detail == ActionDetail::kInherit) tables.erase(object.name);
  }
}

// False when in doubt.
bool leaves_a_table(const std::vector<AppliedRow>& applied, const std::vector<Migration>& directory,
                    const std::string& schema) {
  const DirectoryOrder order(directory);
  Schema model;
  std::set<std::string> tables;
  for (const AppliedRow& row : applied) {
    const Migration* one = order.find(row.step.id);
    // Earlier releases ignored the schema in Flyway's settings.
    if (one == nullptr || !one->schema.empty()) {
      tables.clear();
      continue;
    }
    const auto statements = statements_of(Dialect::kPostgres, one->up);
    if (!statements) tables.clear();
    const std::vector<Analysis> analyses = replay(Dialect::kPostgres, statements, model);
    for (std::size_t i = 0; i < analyses.size(); ++i) {
      for (const Action& action : analyses[i].actions) {
        if (may_remove_any_table(action, (*statements)[i].text)) tables.clear();
        track_standing_tables(tables, action, schema);
      }
    }
  }
  return !tables.empty();
}

}  // namespace

std::optional<Error> refuses_emptied_schema(const std::string& place, const TargetOptions& options,
                                            const Snapshot& snapshot, const std::vector<Migration>& directory) {
  if (!snapshot.other_schema || !snapshot.other_schema->recorded.empty()) return std::nullopt;
  OtherSchema other = *snapshot.other_schema;
  if (!leaves_a_table(snapshot.applied, directory, other.current)) return std::nullopt;
  other.recorded = other.current;
  Snapshot inferred = snapshot;
  inferred.other_schema = std::move(other);
  return refuses_other_schema(place, options, inferred);
}

}  // namespace syzygy::migration
