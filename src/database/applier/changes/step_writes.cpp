#include "applier/changes/step_writes.h"

#include <algorithm>
#include <utility>

#include "applier/statements.h"
#include "base/text.h"
#include "db/quote.h"
#include "migration/effects/operation_traits.h"
#include "migration/sql/generated/child_fill.h"
#include "migration/sql/generated/split_output.h"

namespace syzygy::applier {
namespace {

namespace op = migration::op;

constexpr std::size_t kSearchedBytesMax = 256 << 10;  // what the rest changes is found by the step's first attempt

// The statement that the batches of a backfill of `split` add up to.
std::string whole_update(const migration::Backfill& backfill) {
  return "UPDATE " + backfill.table + " SET " + backfill.set + " WHERE " + backfill.where;
}

// Any query can call a function that writes. The rows of a materialized view are derived, so REFRESH has none to keep.
bool may_change_kept_rows(const migration::Action& action) {
  return may_read_rows(action) && !action.is<op::Refresh>();
}

class WriteReader {
 public:
  WriteReader(const migration::PlannedStep& step, const std::vector<db::FreshColumn>& fresh)
      : step_(step), fresh_(fresh) {}

  void read(const migration::Statement& statement, const migration::Analysis& analysis, bool is_generated) {
    bool is_searched = false;
    for (const migration::Action& action : analysis.actions) {
      if (is_generated && (!action.is<op::ChangeRows>() || is_generated_fill(action))) continue;
      read(action);
      is_searched = is_searched || may_name_more(action, statement.text);
    }
    if (is_searched) search(statement.text);
    // As in ADD COLUMN number int DEFAULT next_number(). The server's forecast cannot know that function yet.
    if (is_searched && !writes_.runs_queries) writes_.runs_queries = names_own_routine(statement.text);
    if (!is_generated && std::ranges::any_of(analysis.actions, &migration::Action::is<op::CreateRoutine>))
      routines_.push_back(statement.text);
    added_.read(statement, analysis);
  }

  StepWrites finish() && {
    if (writes_.runs_queries) {
      for (const std::string& routine : routines_) search(routine);
    }
    writes_.fills = writes_.runs_queries && !does_more_ && routines_.empty();
    if (!writes_.code.empty() || writes_.runs_queries)
      writes_.settings = lock_request(step_, 0, step_.statements.size()).settings;
    return std::move(writes_);
  }

 private:
  void read(const migration::Action& action) {
    const bool is_code = runs_unknown_code(action);
    const bool is_query = may_change_kept_rows(action);
    writes_.runs_code = writes_.runs_code || is_code;
    writes_.runs_queries = writes_.runs_queries || is_query;
    does_more_ = does_more_ || (is_query && !fills_added_columns(action)) ||
                 action.is<op::CreateTrigger, op::CreateRule, op::ToggleTriggers, op::Attach>();
    if (action.is<op::CreateRoutine>()) routine_names_.insert(to_lower(action.object.name));
    if (!action.is<op::Write>() || action.object.name.empty()) return;
    const std::string table = db::quoted_name(action.object);
    if (const auto* const update = action.as<op::Update>()) {
      writes_.listed.insert(db::TableWrite{table, "update", update->assigned});
    } else {
      writes_.listed.insert(db::TableWrite{table, action.is<op::Delete>() ? "delete" : "insert"});
    }
  }

  // A default or a conversion can call a function that writes, such as one that draws numbers from a table.
  static bool may_name_more(const migration::Action& action, const std::string& text) {
    if (const auto* const insert = action.as<op::Insert>()) return !insert->only_values;
    if (action.is<op::AddColumn, op::AlterColumnType>()) return text.contains('(');
    return may_change_kept_rows(action);
  }

  [[nodiscard]] bool names_own_routine(const std::string& text) const {
    const std::string lowered = to_lower(text);
    return std::ranges::any_of(routine_names_, [&](const std::string& name) { return lowered.contains(name); });
  }

  void search(const std::string& text) {
    if (searched_bytes_ + text.size() > kSearchedBytesMax) return;
    searched_bytes_ += text.size();
    writes_.code.push_back(text);
  }

  [[nodiscard]] bool fills_added_columns(const migration::Action& action) const {
    const auto* const update = action.as<op::Update>();
    const auto is_added = [&](const std::string& column) { return added_.has(action.object, column); };
    return update != nullptr && !update->assigned.empty() && std::ranges::all_of(update->assigned, is_added);
  }

  // After the deployment, a new column has the application's values.
  [[nodiscard]] bool is_generated_fill(const migration::Action& action) const {
    const auto* const update = action.as<op::Update>();
    if (update == nullptr || update->assigned.empty()) return false;
    return std::ranges::all_of(update->assigned, [&](const std::string& column) {
      const bool is_unused = step_.step.stage == Stage::kPreDeploy || update->fills_nulls == column;
      const bool is_fresh = std::ranges::count(fresh_, db::FreshColumn{db::quoted_name(action.object), column}) > 0;
      return migration::is_split_helper(column) || added_.has(action.object, column) || (is_fresh && is_unused);
    });
  }

  const migration::PlannedStep& step_;
  const std::vector<db::FreshColumn>& fresh_;
  StepWrites writes_;
  AddedColumns added_;
  std::vector<std::string> routines_;    // that the step defines, and may call
  std::set<std::string> routine_names_;  // theirs, in lower case
  std::size_t searched_bytes_ = 0;
  bool does_more_ = false;  // than fill the columns that it adds
};

}  // namespace

// Once a table has lost or renamed a column, a new one may hold the only copy of older values.
void AddedColumns::read(const migration::Statement& statement, const migration::Analysis& analysis) {
  for (const migration::Action& action : analysis.actions) {
    if (migration::sets(action, "search_path")) columns_.clear();
    if (action.is<op::DropColumn, op::RenameColumn, op::RenameObject, op::SetSchema, op::Drop>())
      columns_.erase(action.object.name);
    if (!action.is<op::AddColumn>() || action.if_exists) continue;
    if (!analysis.is_block || migration::is_split_block(statement.text))
      columns_[action.object.name][action.object.schema].insert(action.part);
  }
}

bool AddedColumns::has(const migration::ObjectName& table, const std::string& column) const {
  const auto schemas = columns_.find(table.name);
  if (schemas == columns_.end()) return false;
  const auto added = schemas->second.find(table.schema);
  return added != schemas->second.end() && added->second.contains(column);
}

std::vector<db::FreshColumn> AddedColumns::updated_by(const migration::PlannedStep& step) const {
  std::set<std::pair<std::string, std::string>> updated;
  for (const migration::Analysis& analysis : step.analyses.distinct()) {
    for (const migration::Action& action : analysis.actions) {
      const auto* const update = action.as<op::Update>();
      if (update == nullptr) continue;
      for (const std::string& column : update->assigned) {
        if (has(action.object, column)) updated.emplace(db::quoted_name(action.object), column);
      }
    }
  }
  std::vector<db::FreshColumn> fresh;
  fresh.reserve(updated.size());
  for (const auto& [table, column] : updated) fresh.push_back({table, column});
  return fresh;
}

StepWrites writes_of(const migration::PlannedStep& step, const std::vector<db::FreshColumn>& fresh) {
  WriteReader reader(step, fresh);
  const migration::StepWork work = step.step.atomic ? migration::StepWork{} : migration::work_of(step);
  if (const auto* const backfill = std::get_if<migration::Backfill>(&work.statement)) {
    if (migration::only_touches(*backfill)) return {};  // a trigger of `split` does the filling
    migration::Statement update;
    update.text = whole_update(*backfill);
    reader.read(update, migration::analyze_statement(migration::Dialect::kPostgres, update.text), true);
  } else {
    for (std::size_t i = 0; i < step.analyses.size(); ++i)
      reader.read(step.statements[i], step.analyses[i], migration::is_split_block(step.statements[i].text));
  }
  return std::move(reader).finish();
}

}  // namespace syzygy::applier
