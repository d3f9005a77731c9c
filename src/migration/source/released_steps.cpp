#include "migration/source/released_steps.h"

#include <algorithm>
#include <utility>
#include <vector>

#include "migration/sql/generated/pattern.h"

namespace syzygy::migration {
namespace {

bool is_maintenance(const Analysis& analysis) {
  return std::ranges::all_of(analysis.actions, &Action::is<op::OtherMaintenance, op::ValidateConstraint>);
}

StepKind kind_by_analysis(const Analysis& analysis) {
  if (is_maintenance(analysis)) return StepKind::kMaintenance;
  const Action& action = analysis.actions.front();
  if (analysis.actions.size() != 1 || analysis.is_block) return StepKind::kNoTransaction;
  if (action.is<op::CreateIndex>()) return StepKind::kCreateIndex;
  return action.is<op::Drop>() && action.concurrently ? StepKind::kDropIndex : StepKind::kNoTransaction;
}

}  // namespace

StepWork recognized_work(std::span<const Statement> statements, const SharedAnalyses& analyses) {
  std::vector<std::size_t> work;  // the statements that are not settings
  for (std::size_t i = 0; i < statements.size(); ++i) {
    if (is_setting(Dialect::kPostgres, statements[i].text, analyses[i])) continue;
    if (!work.empty() && !is_maintenance(analyses[i])) return {StepKind::kNoTransaction};
    work.push_back(i);
  }
  if (work.empty()) return {StepKind::kNoTransaction};
  if (work.size() == 1) {
    const std::string& text = statements[work.front()].text;
    if (auto backfill = read_backfill(text)) return {StepKind::kBackfill, std::move(*backfill)};
    if (auto validation = read_validation(text)) return {kind_of(*validation), std::move(*validation)};
  }
  return {kind_by_analysis(analyses[work.front()])};
}

Undo recognized_undo(Undo undo) {
  const auto statements = split_statements(Dialect::kPostgres, undo.sql, "").value_or(std::vector<Statement>{});
  const auto drop =
      statements.size() == 1 ? match_sql(statements[0].text, "DROP INDEX IF EXISTS {index}") : std::nullopt;
  undo.index = drop ? drop->at("index") : "";
  undo.validations.clear();
  for (const Statement& statement : statements) {
    if (auto validation = read_validation(statement.text))
      undo.validations.emplace(statement.offset, std::move(*validation));
  }
  return undo;
}

}  // namespace syzygy::migration
