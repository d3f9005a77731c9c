#include "workflow/edit/split_guards.h"

#include <fmt/format.h>

#include <algorithm>
#include <string>
#include <vector>

#include "base/escaping.h"
#include "db/driver.h"
#include "migration/rules/common/messages.h"
#include "migration/sql/generated/guard_text.h"
#include "migration/sql/generated/split_output.h"
#include "migration/sql/text/statements.h"
#include "workflow/edit/obstacles.h"
#include "workflow/pending/migrations.h"

namespace syzygy::workflow {
namespace {

// A block that checks its preconditions, and then adds a column.
struct GuardedBlock {
  std::string text;
  bool is_settled = false;
};

// A rename compares the types of its two columns only after it has added the copy, which a read-only transaction cannot
// do. This compares the type that `copy` would get, up to its first modifier.
std::string type_guard(const migration::Action& copy, const std::string& original) {
  return fmt::format(R"sql(DO $syzygy$ BEGIN
  IF EXISTS (SELECT FROM pg_attribute WHERE attrelid = to_regclass({0}) AND attname = {1} AND (atttypid <> to_regtype({2})
      OR substring(format_type(atttypid, atttypmod) FROM '[(]([0-9]+)') IS DISTINCT FROM substring({2} FROM '[(]([0-9]+)'))) THEN
    RAISE EXCEPTION 'column % of % does not have the type that split expected', {1}, {0};
  END IF;
END $syzygy$)sql",
                     migration::as_sql_text(sql_name(copy.object)), migration::as_sql_text(original),
                     migration::as_sql_text(migration::type_sql(copy.get<migration::op::AddColumn>().type)));
}

std::vector<GuardedBlock> guarded_blocks(const std::vector<std::string>& steps, bool is_settled) {
  constexpr auto kDialect = migration::Dialect::kPostgres;
  std::vector<GuardedBlock> blocks;
  bool may_compare_types = true;
  for (const std::string& step : steps) {
    const auto statements = migration::split_statements(kDialect, step, "");
    if (!statements) continue;
    for (const migration::Statement& statement : *statements) {
      const migration::Analysis analysis = migration::analyze_statement(kDialect, statement.text);
      if (!migration::is_split_block(statement.text)) {
        is_settled = is_settled && leaves_obstacles({&analysis, 1});
        continue;
      }
      const auto added = std::ranges::find_if(analysis.actions, &migration::Action::is<migration::op::AddColumn>);
      if (added == analysis.actions.end()) continue;
      blocks.push_back({statement.text, is_settled});
      const std::vector<std::string> columns = migration::lookups_of(statement.text).columns;
      // The steps may change that type before a later rename begins, as at the end of a conversion.
      if (may_compare_types && !columns.empty() &&
          step.contains(std::string(migration::kHasOtherType) + migration::as_sql_text(columns.front())))
        blocks.push_back({type_guard(*added, columns.front()), is_settled});
      may_compare_types = may_compare_types && step.contains(migration::kHasOtherType);
    }
  }
  return blocks;
}

// The message of the block's guard; empty if that passes, or if the table does not exist yet. The transaction is
// read-only, so the server refuses the first statement after the guard without taking its lock.
db::Sql<std::string> obstacle_of(db::Driver& database, const GuardedBlock& block) {
  SYZYGY_TRY(database.begin_read());
  auto done = database.query(block.text);
  database.rollback();
  if (done) return "";
  db::SqlError& error = done.error();
  if (error.kind == db::SqlError::Kind::kLost) return std::unexpected(std::move(error));
  constexpr std::string_view kRaised = "P0001";
  if (error.state != kRaised) return "";
  // "ERROR: cause. HINT: advice". That advice is for a run of `migrate`.
  const std::string line = error.message.substr(0, error.message.rfind(". HINT: "));
  const std::size_t severity = line.find(": ");
  return severity == std::string::npos ? line : line.substr(severity + 2);
}

}  // namespace

Result<void> run_split_guards(const Context& context, const migration::Migration& original,
                              const std::vector<std::string>& steps, bool is_settled) {
  const std::vector<GuardedBlock> blocks = guarded_blocks(steps, is_settled);
  if (blocks.empty()) return {};
  db::TargetOptions options = target_options(context);
  options.schemas.first = original.schema;
  const auto database = SYZYGY_TRY(db::postgres_driver(context.config.database, options));
  SYZYGY_TRY(database->connect());
  for (const GuardedBlock& block : blocks) {
    const auto obstacle = obstacle_of(*database, block);
    if (!obstacle) return std::unexpected(db::to_error(obstacle.error(), *database, "check the preconditions"));
    if (obstacle->empty()) continue;
    const std::string found =
        sanitize_line(original.up.path + ": the split would stop in " + database->describe() + ": " + *obstacle);
    if (block.is_settled) {
      return failure(
          ErrorCode::kFailedPrecondition, "SPLIT_REFUSED",
          found + ". Remove the cause, or apply the statement unsplit during a maintenance window",
          {{"file", original.up.path}, {"obstacle", sanitize_line(*obstacle)}, {"database", database->describe()}});
    }
    context.reporter.warn(found + ". Make sure that a statement which runs earlier removes the cause");
  }
  return {};
}

}  // namespace syzygy::workflow
