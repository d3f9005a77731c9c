#include "migration/rewrite/choose/unreleased.h"
#include "base/sha256.h"

#include <algorithm>

#include "migration/effects/operation_traits.h"
#include "migration/rewrite/piece.h"
#include "migration/rewrite/schedule/bridged_tables.h"
#include "migration/rules/common/messages.h"
#include "migration/schema/replay.h"
#include "migration/schema/types.h"
#include "migration/source/checkpoints.h"
#include "migration/source/steps_file.h"
#include "migration/sql/text/keywords.h"
#include "migration/sql/uses/write_targets.h"

namespace syzygy::migration {
namespace {

// Old code may know the name.
bool was_known(const Schema& schema, const ObjectName& object) {
  return schema.exists(object) || schema.was_dropped(object);
}

bool creates_unused(const Action& action, const Schema& before, const Unreleased& unreleased) {
  if (!action.is<op::Create>() || action.is<op::AsQuery, op::SelectInto, op::CreatePartition, op::CreateChildTable>())
    return false;
  if (action.object.name.empty() || was_known(before, action.object)) return false;
  if (action.is<op::CreateIndex>()) return unreleased.distance_to(action.on) > 0;
  // With a condition, it may have found an object that no migration describes, and that is in use.
  if (action.if_exists || (replaces(action) && before.may_exist(action.object))) return false;
  return action.is<op::CreateTable, op::View, op::CreateRoutine, op::CreateEnum>();
}

void forget_named_in(const std::string& sql, Unreleased& unreleased, const std::string& except = {}) {
  std::erase_if(unreleased.additions, [&](const auto& entry) {
    return entry.second.name != except && has_any_name(sql, {&entry.second.name, 1}, kRoutineBodyDepth);
  });
}

void follow_values(const Action& action, Unreleased& unreleased) {
  if (!action.is<op::AlterColumnType, op::DropColumn, op::RenameColumn>()) return;
  const auto added = unreleased.additions.find(apart_key(action.object, action.part));
  if (added != unreleased.additions.end()) added->second.is_null = false;
}

// `late` is the late_sql() of the statement's migration.
void note_early_fills(const std::string& statement, const Analysis& analysis, const std::string& late,
                      std::size_t distance, const Schema& before, Unreleased& unreleased) {
  unreleased.fills.follow(analysis);
  const Action& update = analysis.actions.front();
  const ObjectName& table = update.object;
  if (!update.is<op::Update>() || analysis.actions.size() > 1 || analysis.is_block) return;
  for (const std::string& column : columns_of(update)) {
    const std::size_t added = unreleased.distance_to(table, column);
    const bool has_default = added > 0 && !unreleased.is_null(table, column);
    if (has_default || columns_assigned(Dialect::kPostgres, late, table.name).contains(column)) continue;
    // Otherwise a trigger may fill it until after the deployment.
    const bool is_only_source = added > 0 && !late.contains(column);
    unreleased.fills.add({table, column, statement, std::max(distance, added), is_only_source}, update, before);
  }
}

// The SQL of the migration that does not run before the deployment.
std::string late_sql(const Migration& migration, const std::vector<Statement>& statements,
                     const std::vector<Analysis>& analyses, const Schema& before, const StageRules& stages) {
  if (migration.steps_file && !migration.steps_file->refusal) {
    std::string sql;
    for (const GeneratedStep& step : migration.steps_file->steps)
      sql += step.up.stage == Stage::kPreDeploy ? "" : step.up.text;
    return sql;
  }
  Schema schema = before;
  const auto classified = classify(analyses, migration.up.no_transaction, stages.new_constraint, schema);
  const StageDecision decision = decide_stage(migration, migration.up, statements, analyses, classified, stages);
  return !decision.question && decision.stage == Stage::kPreDeploy ? "" : migration.up.text;
}

}  // namespace

std::size_t Unreleased::distance_to(const ObjectName& object, const std::string& column) const {
  const auto found = additions.find(apart_key(object, column));
  return found == additions.end() ? 0 : found->second.distance;
}

bool Unreleased::is_null(const ObjectName& table, const std::string& column) const {
  const auto found = additions.find(apart_key(table, column));
  return found != additions.end() && found->second.is_null;
}

void Unreleased::follow(const std::string& statement, const Analysis& analysis, const Schema& before) {
  for (const Action& action : analysis.actions) {
    const std::size_t distance = distance_to(action.table());
    follow_values(action, *this);
    if (has_unknown_effects(action)) additions.clear();
    if (action.is<op::RenameObject>() && distance > 0 && !was_known(before, name_after(action)))
      additions[apart_key(name_after(action), "")] = {new_name_of(action), distance};
    if (action.is<op::RenameObject>() && distance == 0) additions.erase(apart_key(name_after(action), ""));
    if (action.is<op::CreateRoutine>()) forget_named_in(statement, *this, action.object.name);
    const bool reaches_old_code =
        distance == 0 &&
        action.is<op::Write, op::SetDefault, op::CreateTrigger, op::View, op::CreatePolicy, op::RenameColumn>();
    if (reaches_old_code || action.is<op::Attach>() || (action.is<op::Write>() && reads_rows(action)))
      forget_named_in(statement, *this);
  }
}

Unreleased find_unreleased(std::span<const Migration> earlier, std::size_t count, const StageRules& stages,
                           Checkpoints<Schema>& released) {
  Unreleased found;
  count = std::min(count, earlier.size());
  if (count == 0) return found;
  const std::span<const Migration> base = earlier.first(earlier.size() - count);
  Schema schema = released.after(base, [&](Schema& state, std::size_t from) {
    for (const Migration& one : base.subspan(from))
      replay(Dialect::kPostgres, statements_of(Dialect::kPostgres, one.up), state, one.schema);
  });
  for (std::size_t distance = count; distance > 0; --distance) {
    const Migration& migration = earlier[earlier.size() - distance];
    const auto statements = statements_of(Dialect::kPostgres, migration.up);
    if (!statements || migration.up.captured.tool_reason) {
      replay(Dialect::kPostgres, statements, schema, migration.schema);
      found = {};
      continue;
    }
    const std::vector<Analysis> analyses = analyses_of(Dialect::kPostgres, *statements, schema, migration.schema);
    const std::string late = late_sql(migration, *statements, analyses, schema, stages);
    schema.begin_migration();
    for (std::size_t i = 0; i < analyses.size(); ++i) {
      for (const Action& action : analyses[i].actions) {
        if (creates_unused(action, schema, found))
          found.additions[apart_key(action.object, "")] = {action.object.name, distance};
        if (action.is<op::AddColumn>() && !action.if_exists)
          found.additions[apart_key(action.object, action.part)] = {
              action.part, distance,
              starts_null(action) && default_of_domain(schema, action.get<op::AddColumn>().type) == DefaultKind::kNone};
      }
      note_early_fills((*statements)[i].text, analyses[i], late, distance, schema, found);
      found.follow((*statements)[i].text, analyses[i], schema);
      schema.apply(analyses[i]);
    }
    forget_named_in(late, found);
    found.fills.end_migration();
    if (!found.additions.empty()) found.paths.insert(migration.up.path);
  }
  return found;
}

std::string digest_of_unreleased(std::span<const Migration> earlier, std::size_t count, const StageRules& stages,
                                 Checkpoints<Schema>& released) {
  std::string text;
  for (const Migration& one : earlier.last(std::min(count, earlier.size()))) text += one.up.content + "\n";
  const Unreleased unreleased = find_unreleased(earlier, count, stages, released);
  for (const auto& [key, addition] : unreleased.additions) text += key + (addition.is_null ? " null\n" : "\n");
  return sha256_hex(text).substr(0, StepsBinding::kDigits);
}

}  // namespace syzygy::migration
