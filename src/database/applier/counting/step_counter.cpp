#include "applier/counting/step_counter.h"

#include <algorithm>
#include <utility>

#include "migration/sql/text/keywords.h"

namespace syzygy::applier {
namespace {

template <class... Operations>
bool step_has_action(const migration::PlannedStep& step) {
  return std::ranges::any_of(step.analyses.distinct(), [](const migration::Analysis& analysis) {
    return std::ranges::any_of(analysis.actions,
                               [](const migration::Action& action) { return action.is<Operations...>(); });
  });
}

// A function in a default or in USING may write rows of any table.
bool computes_values(const migration::Action& action) {
  namespace op = migration::op;
  if (action.is<op::AlterColumnType>()) return action.get<op::AlterColumnType>().converts;
  if (!action.is<op::AddColumn>()) return false;
  const op::AddColumn& column = action.get<op::AddColumn>();
  return column.fills_itself && !column.constant_default;
}

bool only_defines_tables(const migration::PlannedStep& step) {
  namespace op = migration::op;
  const auto is_definition = [](const migration::Action& action) {
    return action.is<op::CreateTable, op::CreateIndex, op::CreateEnum, op::AddEnumValue, op::AddColumn, op::DropColumn,
                     op::RenameColumn, op::AlterColumnType, op::SetNotNull, op::DropNotNull, op::SetDefault,
                     op::DropDefault, op::AddConstraint, op::DropConstraint, op::RenameObject, op::Drop>() &&
           !action.is<op::CreateTableAs, op::SelectInto>() && !computes_values(action);
  };
  return std::ranges::all_of(step.analyses.distinct(), [&](const migration::Analysis& analysis) {
    return std::ranges::all_of(analysis.actions, is_definition);
  });
}

// Whether a DO block has one of the words, also in its dynamic SQL.
bool block_mentions(const migration::PlannedStep& step, const std::vector<std::string>& words) {
  return std::ranges::any_of(step.statements, [&](const migration::Statement& statement) {
    return migration::begins_with(migration::Dialect::kPostgres, statement.text, {"DO"}) &&
           migration::has_any_name(statement.text, words, 2);
  });
}

}  // namespace

void StepCounter::rehearse(std::unique_ptr<StepProbe> probe) {
  probe_ = std::move(probe);
  counting_.begin_rehearsal();
}

void StepCounter::begin(const migration::PlannedStep& step, bool builds_database) {
  if (current_ && current_->step == step.step && !is_one_transaction_) return;
  current_.emplace();
  current_->step = step.step;
  current_->name = step.name;
  const bool is_tool_step = !step.tool_id.empty();
  is_one_transaction_ = step.step.atomic && !step.backfill && !is_tool_step;
  can_roll_back_ = is_tool_step || step_has_action<migration::op::Savepoint, migration::op::Rollback>(step) ||
                   block_mentions(step, {"exception", "rollback"});
  if (step_has_action<migration::op::Truncate>(step)) note(Caveat::kTruncated);
  // A reading costs more than such a step, and test suites run hundreds of them.
  const bool has_nothing_to_count = builds_database && is_one_transaction_ && !probe_ && only_defines_tables(step);
  if (has_nothing_to_count) {
    counting_.skip();
  } else {
    counting_.start();
  }
  if (is_tool_step) counting_.note_uncounted();  // the tool has its own sessions
  if (probe_) probe_->begin(step);
  began_ = db::Steady::now();
}

void StepCounter::note(Caveat caveat) {
  if (current_) current_->caveats.insert(caveat);
}

void StepCounter::leave_out(const std::string& table) {
  left_out_ = migration::names_in(migration::Dialect::kPostgres, table);
}

bool StepCounter::is_left_out(const std::string& table) const {
  if (left_out_.empty()) return false;
  const std::vector<std::string> parts = migration::names_in(migration::Dialect::kPostgres, table);
  return parts.size() >= left_out_.size() && std::equal(left_out_.rbegin(), left_out_.rend(), parts.rbegin());
}

const StepReport* StepCounter::finish(bool applied) {
  if (!current_) return nullptr;
  StepReport& finished = reports_.emplace_back(*std::exchange(current_, std::nullopt));
  finished.applied = applied;
  finished.took = db::since(began_);
  if (!applied && is_one_transaction_) finished.caveats.erase(Caveat::kTruncated);
  db::Counted counted = counting_.stop();
  if (probe_) probe_->finish(counted, finished);
  for (const auto& [name, rows] : counted.tables) finished.tables[name].rows = rows;
  std::erase_if(finished.tables, [&](const auto& table) { return is_left_out(table.first); });
  if (counted.incomplete) finished.caveats.insert(Caveat::kIncomplete);
  const bool has_rows = std::ranges::any_of(finished.tables, [](const auto& table) { return table.second.rows.any(); });
  // A savepoint that writes has a transaction ID of its own. The step's own ID can precede the range, so a step that
  // names a savepoint always asks.
  const bool has_only_own_id =
      applied && is_one_transaction_ && !can_roll_back_ && counted.transactions.end == counted.transactions.first + 1;
  if (has_rows && !has_only_own_id && counting_.may_have_rolled_back(counted.transactions, can_roll_back_))
    finished.caveats.insert(Caveat::kRolledBack);
  return &finished;
}

}  // namespace syzygy::applier
