#include "applier/emptied_schema.h"

#include <cstddef>
#include <set>
#include <string_view>
#include <utility>

#include "base/text.h"
#include "migration/effects/operation_traits.h"
#include "migration/schema/replay.h"
#include "migration/source/formats.h"
#include "migration/source/order.h"

namespace syzygy::applier {
namespace {

// Whether it may drop or move tables that it does not name.
bool may_remove_any_table(const migration::Action& action, std::string_view statement) {
  if (has_unknown_effects(action)) {
    const std::string text = to_lower(statement);
    const auto* const call = action.as<migration::op::Call>();
    return (call != nullptr && call->is_procedure) || text.contains("drop") || text.contains("schema");
  }
  if (action.is<migration::op::Rollback, migration::op::Savepoint>()) return true;
  const bool removes = action.is<migration::op::Drop, migration::op::Rename>();
  return removes && (action.object.kind == migration::ObjectKind::kSchema || action.is<migration::op::DropOwned>());
}

// Updates the names of the tables that must be in `schema`. A child is left out, because it goes with its parent.
void track_standing_tables(std::set<std::string>& tables, const migration::Action& action, const std::string& schema) {
  const migration::ObjectName& object = action.object;
  if (object.kind != migration::ObjectKind::kTable) return;
  if (migration::creates_new(action)) {
    const bool child = action.is<migration::op::CreatePartition, migration::op::CreateChildTable>();
    if (!child && !action.temporary && (object.schema.empty() || object.schema == schema)) tables.insert(object.name);
  } else if (action.is<migration::op::Drop, migration::op::SetSchema>()) {
    tables.erase(object.name);
  } else if (action.is<migration::op::RenameObject>()) {
    if (tables.erase(object.name) != 0) tables.insert(new_name_of(action));
  } else if (action.is<migration::op::Attach>()) {
    tables.erase(action.other.name);
    if (action.is<migration::op::Inherit>()) tables.erase(object.name);
  }
}

// False when in doubt.
bool leaves_a_table(const std::vector<history::AppliedRow>& applied, const std::vector<migration::Migration>& directory,
                    const std::string& schema) {
  const migration::DirectoryOrder order(directory);
  migration::Schema model;
  std::set<std::string> tables;
  for (const history::AppliedRow& row : applied) {
    const migration::Migration* one = order.find(row.step.id);
    // 0.1.0, which wrote this history, may have ignored the schema in Flyway's settings.
    if (one == nullptr || !one->schema.empty()) {
      tables.clear();
      continue;
    }
    const auto statements = migration::statements_of(migration::Dialect::kPostgres, one->up);
    if (!statements) tables.clear();
    const std::vector<migration::Analysis> analyses =
        migration::replay(migration::Dialect::kPostgres, statements, model);
    for (std::size_t i = 0; i < analyses.size(); ++i) {
      for (const migration::Action& action : analyses[i].actions) {
        if (may_remove_any_table(action, (*statements)[i].text)) tables.clear();
        track_standing_tables(tables, action, schema);
      }
    }
  }
  return !tables.empty();
}

}  // namespace

std::optional<Error> refuses_emptied_schema(const std::string& place, const db::TargetOptions& options,
                                            const history::Snapshot& snapshot,
                                            const std::vector<migration::Migration>& directory) {
  if (!snapshot.other_schema || !snapshot.other_schema->recorded.empty()) return std::nullopt;
  history::OtherSchema other = *snapshot.other_schema;
  if (!leaves_a_table(snapshot.applied, directory, other.current)) return std::nullopt;
  other.recorded = other.current;
  history::Snapshot inferred = snapshot;
  inferred.other_schema = std::move(other);
  return refuses_other_schema(place, options, inferred);
}

}  // namespace syzygy::applier
