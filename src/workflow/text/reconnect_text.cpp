#include "workflow/text/reconnect_text.h"

#include <set>

#include "base/escaping.h"
#include "base/join.h"
#include "migration/sql/generated/split_output.h"

namespace syzygy::workflow {
namespace {

// The columns, functions and views whose types the actions may change.
class RetypedObjects {
 public:
  void follow(const migration::Action& action) {
    namespace op = migration::op;
    const std::string& name = action.object.name;
    if (action.is<op::CreateTable>() && !action.if_exists) added_.insert(name);
    if (action.is<op::AddColumn>() && !action.if_exists) added_.insert(name + "." + action.part);
    if (action.is<op::Drop>()) dropped_.insert(name);
    if (action.is<op::AlterColumnType>()) add_column(name, action.part);
    // A swap gives the converted copy the column's name.
    if (action.is<op::RenameColumn>() && migration::is_split_helper(action.part))
      add_column(name, migration::new_name_of(action));
    const bool has_result = action.is<op::View>() || (action.is<op::CreateRoutine>() && !is_trigger_function(action));
    if (has_result && dropped_.contains(name)) recreated.insert(name);
  }

  std::set<std::string> columns;
  std::set<std::string> recreated;

 private:
  void add_column(const std::string& table, const std::string& column) {
    const std::string name = table + "." + column;
    if (!added_.contains(table) && !added_.contains(name)) columns.insert(name);
  }

  std::set<std::string> added_;
  std::set<std::string> dropped_;
};

}  // namespace

std::string reconnect_text(const migration::PlannedStep& step) {
  RetypedObjects retyped;
  for (const migration::Analysis& analysis : step.analyses.distinct()) {
    for (const migration::Action& action : analysis.actions) retyped.follow(action);
  }
  if (retyped.columns.empty() && retyped.recreated.empty()) return "";
  const std::string change =
      retyped.columns.empty()
          ? " recreated " + join_text(retyped.recreated, ", ") + ". If a result type has changed, statements"
          : " changed the type of " + join_text(retyped.columns, ", ") + ". Statements";
  return sanitize_line(step.step.id.value + change) +
         " that were prepared with the old type fail until their connections are replaced: run RECONNECT on "
         "PgBouncer, and then reconnect the application's pools, because a driver may keep the old type too";
}

}  // namespace syzygy::workflow
