#include "migration/plan/planned_steps.h"

#include <algorithm>
#include <tuple>
#include <utility>

#include "base/name.h"
#include "migration/source/recorded_reads.h"
#include "migration/sql/parser_version.h"
#include "migration/sql/postgres/newer_syntax.h"
#include "migration/sql/text/hidden_characters.h"

namespace syzygy::migration::planning {
namespace {

constexpr std::size_t kShownBytesMax = 160;  // of a statement, in messages

bool vouches(const Statement& statement, std::string_view rule) {
  return std::ranges::any_of(statement.comments, [&](const Comment& comment) {
    return comment.text.contains("syzygy:ignore") && comment.text.contains(rule);
  });
}

Result<void> check_characters(const PlanRequest& request, const Script& script, const Read& read) {
  for (const Statement& statement : read.statements) {
    const auto hidden = hidden_character(request.dialect, statement.text);
    if (!hidden || vouches(statement, "hidden-character")) continue;
    const Place place = place_in(statement, hidden->offset);
    return refuse(
        "SQL_HIDDEN_CHARACTER",
        at(script.path, place) + ": " + hidden->name +
            " appears outside a string or comment, where the server would treat it as a letter; replace it with " +
            hidden->instead +
            ". If it is intentional, add above the statement: -- syzygy:ignore hidden-character because ...\nThe "
            "statement: " +
            escape_controls(statement.text.substr(0, kShownBytesMax)),
        {{"file", script.path}, {"line", std::to_string(place.line)}});
  }
  return {};
}

// Newer syntax is accepted, as is a statement with a `syzygy:ignore` comment.
Result<void> check_syntax(const PlanRequest& request, const Script& script, const Read& read) {
  if (script.stage) return {};
  // A server with a newer grammar than ours may accept the statement. If it does not, it rolls the migration back.
  const bool server_decides = request.server_version > grammar_version() && read.mode.atomic;
  for (std::size_t i = 0; i < read.analyses.size(); ++i) {
    const Action& action = read.analyses[i].actions.front();
    const auto* const unknown = action.as<op::Unknown>();
    if (unknown == nullptr) continue;
    const bool for_mysql = unknown->reason == op::Unknown::Reason::kMysqlSyntax;
    const bool broken = for_mysql || (unknown->reason == op::Unknown::Reason::kSyntaxError && !server_decides);
    if (!broken || vouches(read.statements[i], "not-understood") || vouches(read.statements[i], "syntax-error"))
      continue;
    const Place place = place_in(read.statements[i], read.analyses[i].stopped_at);
    if (for_mysql) {
      return refuse("SQL_OF_MYSQL", at(script.path, place) + ": this statement " + describe_detail(action),
                    {{"file", script.path}, {"line", std::to_string(place.line)}});
    }
    return refuse("SQL_BROKEN",
                  at(script.path, place) + ": invalid SQL: this statement " + describe_detail(action) +
                      ". If the server does accept it, add above the statement: -- syzygy:ignore not-understood "
                      "because ...\nThe statement: " +
                      escape_controls(read.statements[i].text.substr(0, kShownBytesMax)),
                  {{"file", script.path}, {"line", std::to_string(place.line)}});
  }
  return {};
}

}  // namespace

Result<Read> read_script(const PlanRequest& request, const Script& script) {
  const Dialect dialect = request.dialect;
  auto statements = SYZYGY_TRY(statements_to_run(dialect, script));
  // They are no dependencies, and a replay may lack the session in which they worked.
  if (script.captured.tool_reason) std::erase_if(statements, is_recorded_read);
  Read read{read_statements(dialect, std::move(statements), [&] { return request.quit.stop_requested(); }), {}, {}, {}};
  if (request.quit.stop_requested()) return stopped();
  read.mode =
      SYZYGY_TRY(script.captured.tool_reason ? TransactionMode{.atomic = false}
                                             : transaction_mode(dialect, script, read.statements, read.analyses));
  return read;
}

Result<void> check_script(const PlanRequest& request, const Script& script, const Read& read) {
  SYZYGY_TRY(check_characters(request, script, read));
  return check_syntax(request, script, read);
}

PlannedStep planned(const Migration& migration, StepId id, Direction direction, const Script& script, Read read,
                    StageDecision decision, PlanStage asked) {
  PlannedStep planned;
  // Without a stage of its own it takes the plan's, so that it can be recorded as applied.
  if (takes_any(decision)) {
    decision.stage = asked == PlanStage::kPostDeploy ? Stage::kPostDeploy : Stage::kPreDeploy;
  }
  // In the plan hash of 0.8.0, such a migration has an unknown stage if the plan is for both stages.
  const bool unstaged = asked == PlanStage::kAll && decision.source == StageSource::kContext;
  planned.step = {std::move(id), direction, unstaged ? Stage::kUnknown : decision.stage, script.content,
                  read.mode.atomic};
  planned.name = migration.name;
  planned.file = script.path;
  const TransactionMode mode = read.mode;
  std::vector<std::size_t> wrapper;
  if (mode.unwrap) wrapper = {mode.begin, read.statements.size() - 1};
  std::tie(planned.statements, planned.analyses) = std::move(read).whole(wrapper);
  planned.no_transaction = !mode.atomic;
  planned.decision = std::move(decision);
  planned.backfill = script.backfill;
  planned.recorded_work = script.work;
  planned.recorded_reverses = script.reverses;
  if (script.captured.tool_reason) planned.tool_id = script.captured.records.front().id;
  return planned;
}

std::unexpected<Error> refuse(std::string reason, std::string message, std::map<std::string, std::string> metadata) {
  return failure(ErrorCode::kFailedPrecondition, std::move(reason), std::move(message), std::move(metadata));
}

std::unexpected<Error> stopped() {
  return failure(ErrorCode::kCancelled, "STOPPED",
                 "interrupted while planning; nothing was applied. Rerun this command to continue");
}

bool takes_any(const StageDecision& decision) {
  return decision.source == StageSource::kNoStatements || decision.source == StageSource::kBeforeStages;
}

bool wanted(PlanStage asked, const StageDecision& decision) {
  return asked == PlanStage::kAll || takes_any(decision) ||
         (asked == PlanStage::kPreDeploy) == (decision.stage == Stage::kPreDeploy);
}

std::string named(const StepId& id, const StageDecision& decision) {
  return id.value + " (" + std::string(to_string(decision.stage)) + ", " + decision.why + ")";
}

bool is_background(const Migration& migration) { return migration.up.backfill && migration.up.backfill->background; }

bool is_tool_step(const Migration& migration) { return migration.up.captured.tool_reason.has_value(); }

bool is_repeatable(const StepId& id) { return id.value.starts_with("R__") && id.value.contains('@'); }

std::unexpected<Error> unknown_step(const std::vector<Migration>& migrations, std::string_view flag, const StepId& id) {
  std::string known = migrations.empty() ? "contains no migrations"
                      : migrations.size() == 1
                          ? "contains only " + migrations.front().id.value
                          : "contains " + migrations.front().id.value + " to " + migrations.back().id.value;
  return failure(
      ErrorCode::kInvalidArgument, "STEP_UNKNOWN",
      std::string(flag) + " " + ascii_excerpt(id.value) + " is not a migration in the directory, which " + known +
          (flag == "--revert-to" ? "; use one of these, or zero to revert everything" : "; use one of these"),
      {{"id", id.value}});
}

}  // namespace syzygy::migration::planning
