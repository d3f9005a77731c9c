#include "applier/new_relations.h"

#include "migration/schema/names.h"

namespace syzygy::applier {

std::set<std::string> new_relations(const history::Snapshot& claimed, std::span<const migration::PlannedStep> steps) {
  namespace op = migration::op;
  if (!claimed.first_deployment || claimed.first_deployment->in_progress) return {};
  std::set<std::string> created;
  std::set<std::string> shared;  // they exist already, or may get a child table that does
  for (const migration::ExistingObject& object : claimed.first_deployment->existing_objects) {
    shared.insert(key_of(migration::ObjectName{migration::ObjectKind::kTable, object.schema, object.name}));
    if (object.seen) shared.insert(key_of(migration::ObjectName{migration::ObjectKind::kTable, "", object.name}));
  }
  for (const migration::PlannedStep& step : steps) {
    for (const migration::Analysis& analysis : step.analyses.distinct()) {
      for (const migration::Action& action : analysis.actions) {
        if (action.is<op::Attach>()) shared.insert({key_of(action.object), key_of(action.other)});
        if (action.is<op::CreateTable>()) created.insert(key_of(action.object));
      }
    }
  }
  std::erase_if(created, [&](const std::string& key) { return shared.contains(key); });
  return created;
}

bool is_uncontended(const migration::TableLock& lock, const history::RunInfo& run) {
  if (run.empty_database) return true;
  return !lock.on_dependents && lock.partners == migration::TableLock::Partners::kNone &&
         run.new_relations.contains(key_of(lock.table));
}

}  // namespace syzygy::applier
