#include "workflow/text/reconnect_text.h"

#include <algorithm>
#include <map>
#include <set>

#include "base/escaping.h"
#include "base/join.h"
#include "base/step_order.h"
#include "migration/schema/replay.h"
#include "migration/sql/generated/split_output.h"

namespace syzygy::workflow {
namespace {

// The columns and functions to which the actions of one step give another declared type. Where the schema does not know
// the earlier type, it assumes a change.
class RetypedObjects {
 public:
  explicit RetypedObjects(const migration::Schema& before) : before_(before) {}

  void follow(const migration::Action& action) {
    namespace op = migration::op;
    const std::string& name = action.object.name;
    if (action.is<op::CreateTable>() && !action.if_exists) added_.insert(name);
    if (action.is<op::AddColumn>() && !action.if_exists) added_.insert(name + "." + action.part);
    if (action.is<op::AlterColumnType>() && !keeps_type(action)) add_column(name, action.part);
    // A swap gives the converted copy the column's name.
    if (action.is<op::RenameColumn>() && migration::is_split_helper(action.part))
      add_column(name, migration::new_name_of(action));
    if (action.object.kind != migration::ObjectKind::kFunction) return;
    if (action.is<op::Drop>()) drop_function(action);
    if (action.is<op::CreateRoutine>() && !is_trigger_function(action)) create_function(action);
  }

  [[nodiscard]] bool empty() const { return columns.empty() && functions.empty(); }

  std::set<std::string> columns;
  std::set<std::string> functions;

 private:
  [[nodiscard]] bool keeps_type(const migration::Action& action) const {
    const auto& changed = action.get<migration::op::AlterColumnType>();
    const migration::KnownColumn* const known = before_.column(action.object, action.part);
    return known != nullptr && known->type == changed.type && known->collation.value_or("") == changed.collation;
  }

  void add_column(const std::string& table, const std::string& column) {
    const std::string name = table + "." + column;
    if (!added_.contains(table) && !added_.contains(name)) columns.insert(name);
  }

  void drop_function(const migration::Action& action) {
    if (const migration::Routine* const old = before_.routine(action)) {
      dropped_results_[action.object.name].insert(old->returns);
    } else if (!action.if_exists || before_.may_exist(action)) {
      dropped_results_[action.object.name].insert("");
    }
  }

  void create_function(const migration::Action& action) {
    const auto dropped = dropped_results_.find(action.object.name);
    if (dropped != dropped_results_.end() &&
        !dropped->second.contains(action.get<migration::op::CreateRoutine>().returns))
      functions.insert(action.object.name);
  }

  const migration::Schema& before_;
  std::set<std::string> added_;
  std::map<std::string, std::set<std::string>> dropped_results_;  // by function; "" is a type that is not known
};

RetypedObjects retyped_by(const migration::PlannedStep& step, const migration::Schema& before) {
  RetypedObjects retyped(before);
  for (const migration::Analysis& analysis : step.analyses.distinct()) {
    for (const migration::Action& action : analysis.actions) retyped.follow(action);
  }
  return retyped;
}

}  // namespace

void ReconnectText::replay_until(const Step& step) {
  auto end = std::ranges::find_if(directory_, [&](const auto& migration) { return same_id(migration.id, step.id); });
  if (end != directory_.end() && step.direction == Direction::kDown) ++end;
  const auto count = static_cast<std::size_t>(end - directory_.begin());
  if (count < replayed_) *this = ReconnectText(directory_);
  for (; replayed_ < count; ++replayed_) {
    const migration::Migration& migration = directory_[replayed_];
    migration::replay(migration::Dialect::kPostgres,
                      migration::statements_of(migration::Dialect::kPostgres, migration.up), schema_, migration.schema);
  }
}

std::string ReconnectText::after(const migration::PlannedStep& step) {
  migration::Schema unknown;
  unknown.assume_anything();
  if (retyped_by(step, unknown).empty()) return "";  // most steps need no replay
  replay_until(step.step);
  const RetypedObjects retyped = retyped_by(step, schema_);
  if (retyped.empty()) return "";
  const std::string change = retyped.columns.empty()
                                 ? " changed the result type of " + join_text(retyped.functions, ", ")
                                 : " changed the type of " + join_text(retyped.columns, ", ");
  return sanitize_line(step.step.id.value + change) +
         ". Statements that were prepared with the old type fail until their connections are replaced: run RECONNECT "
         "on "
         "PgBouncer, and then reconnect the application's pools, because a driver may keep the old type too";
}

}  // namespace syzygy::workflow
