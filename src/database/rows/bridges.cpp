#include "rows/bridges.h"

#include <algorithm>
#include <utility>

#include "migration/schema/names.h"
#include "migration/sql/analysis/clauses.h"
#include "migration/sql/editing/clause_text.h"
#include "migration/sql/generated/split_output.h"

namespace syzygy::rows {
namespace {

bool is_about_triggers(const migration::Action& action) {
  return action.object.kind == migration::ObjectKind::kTrigger ||
         action.object.kind == migration::ObjectKind::kFunction || action.is<migration::op::ToggleTriggers>();
}

PendingBridge::Kind bridge_kind(const std::string& helper) {
  if (helper.ends_with("_syzygy_new")) return PendingBridge::Kind::kConversion;
  return helper.ends_with("_syzygy_state") ? PendingBridge::Kind::kFill : PendingBridge::Kind::kRename;
}

}  // namespace

std::vector<std::string> PendingBridges::open_block(std::string_view block, const migration::Analysis& analysis) {
  const std::vector<std::string> guarded = migration::lookups_of(block).columns;
  const bool installs =
      !guarded.empty() && std::ranges::any_of(analysis.actions, &migration::Action::is<migration::op::CreateTrigger>);
  std::vector<std::string> statements;
  for (std::string& text : migration::definitions_in_block(block)) {
    const migration::Action action = migration::analyze_statement(migration::Dialect::kPostgres, text).actions.front();
    if (is_about_triggers(action)) continue;
    if (installs && action.is<migration::op::AddColumn>()) {
      const std::size_t clause = migration::Clauses(migration::Dialect::kPostgres, text).begin_of(action);
      const migration::NewColumn added = migration::read_new_column(std::string_view(text).substr(clause));
      all_.push_back({bridge_kind(action.part), action.object, action.part, guarded.front(),
                      added.type + (added.collation.empty() ? "" : " COLLATE " + added.collation)});
    }
    statements.push_back(std::move(text));
  }
  return statements;
}

const PendingBridge* PendingBridges::named_in(const migration::ObjectName& table, std::string_view sql) const {
  const std::set<std::string> names = migration::references_in(sql).names;
  const auto found = std::ranges::find_if(all_, [&](const PendingBridge& bridge) {
    return names.contains(bridge.helper) && migration::same_object(bridge.table, table);
  });
  return found == all_.end() ? nullptr : &*found;
}

void PendingBridges::follow(const migration::Action& action) {
  std::erase_if(all_, [&](const PendingBridge& bridge) {
    return action.is<migration::op::DropColumn, migration::op::RenameColumn>() && action.part == bridge.helper &&
           migration::same_object(bridge.table, action.object);
  });
  if (!action.is<migration::op::Write>()) return;
  for (const PendingBridge& bridge : all_) {
    Table* table = tables_.find(bridge.table);
    if (table == nullptr || bridge.kind == PendingBridge::Kind::kFill) continue;
    std::string& original = table->columns[bridge.column].changed_by;
    std::string& copy = table->columns[bridge.helper].changed_by;
    if (copy.empty()) copy = original;
    if (bridge.kind == PendingBridge::Kind::kRename) original = copy;
  }
}

}  // namespace syzygy::rows
