#include "migration/rules/cannot_run/backfill_obstacle.h"

#include <algorithm>
#include <ranges>

#include "base/join.h"
#include "migration/rules/common/messages.h"
#include "migration/rules/rules.h"
#include "migration/schema/indirect_writes.h"
#include "migration/schema/key_actions.h"
#include "migration/schema/table_indexes.h"
#include "migration/sql/editing/batch_key.h"
#include "migration/sql/uses/trigger_text.h"

namespace syzygy::migration {
namespace {

// It takes every unique key for usable, because the migrations do not show all that the applier requires of one.
void add_keys(const Schema& schema, const KnownTable& table, BatchedTable& facts) {
  for (const KnownConstraint& one : table.constraints | std::views::values) {
    const bool is_key = one.kind == ConstraintKind::kPrimaryKey || one.kind == ConstraintKind::kUnique;
    if (is_key) facts.keys.push_back(one.columns);
    if (is_key && one.deferrable) facts.checked_late.insert(one.columns.begin(), one.columns.end());
    if (one.kind == ConstraintKind::kForeignKey && same_object(one.other, table.name)) facts.refers_to_itself = true;
  }
  for (const KnownIndex* index : indexes_of(schema, table)) {
    if (index->unique) facts.keys.push_back(index->columns);
  }
}

std::vector<KeyAction> key_actions_of(const BatchCandidate& candidate) {
  return candidate.statement.deletes
             ? actions_of_delete(candidate.schema, candidate.table)
             : actions_of_update(candidate.schema, candidate.table, candidate.statement.assigned);
}

BatchedTable batched_table(const BatchCandidate& candidate) {
  const ObjectName& name = candidate.table;
  BatchedTable facts;
  if (candidate.schema.kind_of(name) == ObjectKind::kView) facts.obstacle = BatchedTable::Obstacle::kNotATable;
  if (const KnownTable* table = candidate.schema.find_table(name)) add_keys(candidate.schema, *table, facts);
  for (const KeyAction& action : key_actions_of(candidate)) facts.cascades_to.insert(action.child->name.name);
  for (const KnownTrigger* trigger : triggers_in_effect(candidate.schema, candidate.triggers, name)) {
    const op::CreateTrigger& events = trigger->definition;
    const bool fires = candidate.statement.deletes ? events.fires_on_delete : events.fires_on_update.has_value();
    if (fires) facts.triggers.push_back({trigger->name, trigger->code});
  }
  return facts;
}

// The schema keeps only the relations that a view reads, and not its text. Empty for a table or a materialized view.
std::string outline_of_view(const Schema& schema, const ObjectName& relation) {
  const ObjectName view{ObjectKind::kView, relation.schema, relation.name};
  const auto* const read = schema.read_by(view);
  if (read == nullptr || schema.kind_of(view) != ObjectKind::kView) return {};
  return "SELECT 1 FROM " + join_text(*read, ", ", [](const ObjectName& one) { return sql_name(one); });
}

std::string obstacle_in_definitions(const BatchCandidate& candidate, const BatchedTable& facts) {
  DefinitionCheck check(Dialect::kPostgres, candidate.statement, facts);
  const std::vector<ObjectName> targets = tables_with_rows_of(candidate.schema, candidate.statement.table);
  for (bool indirect = false; !check.is_done(); indirect = true) {
    const DefinitionCheck::Names names = check.take_names();
    std::vector<UsedDefinition> used;
    for (const ObjectName& relation : names.relations) {
      const bool is_target = std::ranges::any_of(targets, [&](const ObjectName& target) {
        return same_object({ObjectKind::kTable, relation.schema, relation.name}, target);
      });
      used.push_back({relation.name, is_target ? UsedDefinition::Kind::kTarget : UsedDefinition::Kind::kRelation,
                      outline_of_view(candidate.schema, relation)});
    }
    // The applier reads a body as it is, because it must still run the backfills that earlier releases accepted.
    for (const std::string& function : names.functions) {
      used.push_back(
          {function, UsedDefinition::Kind::kFunction, with_implied_selects(candidate.triggers.body_of(function))});
    }
    for (const UsedDefinition& definition : used) {
      if (std::string why = check.why_not(definition, indirect); !why.empty()) return why;
    }
  }
  return {};
}

// What `judge` says about the subject's statement; empty unless it is a PostgreSQL statement that can have batches.
template <class Judgement>
Judgement judge_batches(const Subject& subject, Judgement (*judge)(const BatchCandidate&)) {
  const auto statement = read_batched(subject.dialect, subject.statement().text);
  if (!statement || subject.dialect != Dialect::kPostgres) return {};
  return judge(BatchCandidate{subject.schema, subject.triggers, subject.analyses[subject.index].actions.front().object,
                              *statement, subject.script.backfill.value_or(BackfillMarker{}).by});
}

// At most one of each cause. A missing key must not hide a dependency, which also concerns batches that need no key.
std::vector<BatchObstacle> obstacles_of(const BatchCandidate& candidate) {
  using Cause = BatchObstacle::Cause;
  const BatchedTable facts = batched_table(candidate);
  if (std::string why = why_not_with_any_key(Dialect::kPostgres, candidate.statement, facts); !why.empty())
    return {{facts.obstacle == BatchedTable::Obstacle::kNone ? Cause::kDependency : Cause::kTable, std::move(why)}};
  const Schema& schema = candidate.schema;
  const KnownTable* table = schema.table(candidate.table);
  const bool knows_keys =
      table != nullptr && table->parent.name.empty() && schema.is_own(candidate.table) && !schema.assumes_anything();
  std::vector<BatchObstacle> obstacles;
  const auto key = choose_key(Dialect::kPostgres, candidate.statement, facts, candidate.by);
  if (knows_keys && !key) obstacles.push_back({Cause::kKey, key.error()});
  if (std::string why = obstacle_in_definitions(candidate, facts); !why.empty())
    obstacles.push_back({Cause::kDependency, std::move(why)});
  return obstacles;
}

void check_backfill_obstacle(const Action& action, const Subject& subject, Report& report) {
  using Cause = BatchObstacle::Cause;
  if (!is_backfill(subject) || &action != &subject.analyses[subject.index].actions.front()) return;
  const std::vector<BatchObstacle> obstacles = judge_batches(subject, obstacles_of);
  for (const BatchObstacle& obstacle : obstacles)
    report.add({.message = "cannot run in batches: " + obstacle.reason, .obstacle = obstacle});
  if (!obstacles.empty() && obstacles.back().cause != Cause::kKey) return;
  if (const std::string doubt = backfill_doubt(subject); !doubt.empty()) {
    report.add({.message = "may give another result in batches: " + doubt,
                .obstacle = BatchObstacle{Cause::kDependency, doubt}});
  }
}

}  // namespace

std::string backfill_obstacle(const BatchCandidate& candidate) {
  const std::vector<BatchObstacle> obstacles = obstacles_of(candidate);
  return obstacles.empty() ? "" : obstacles.front().reason;
}

std::string backfill_obstacle(const Subject& subject) { return judge_batches<std::string>(subject, backfill_obstacle); }

std::string backfill_doubt(const BatchCandidate& candidate) {
  const BatchedStatement& statement = candidate.statement;
  const std::vector<KeyAction> actions = key_actions_of(candidate);
  BatchedTable facts;
  const RowChangeFacts change{candidate.table, statement.deletes, statement.assigned, statement.references, actions};
  const std::set<std::string> own_partitions = tables_sharing_rows(candidate.schema, candidate.table);
  std::set<std::string> written;
  for (const IndirectWrite& write : indirect_writes(change, candidate.schema, candidate.triggers)) {
    const ObjectName& table = write.target.table;
    const bool is_own_table = table.name.empty() || table.name == candidate.table.name;
    if (is_own_table && write.is_direct) continue;  // backfill_obstacle() judges it
    if (is_own_table || own_partitions.contains(table.name)) {
      return "the trigger " + write.trigger + " may change other rows of " + statement.table_sql +
             ", so each batch would see the changes of the earlier ones. Remove the marker";
    }
    if (written.insert(table.name).second) facts.cascades_to.merge(tables_sharing_rows(candidate.schema, table));
  }
  facts.cascades_to.merge(written);
  for (const KeyAction& action : actions)
    facts.cascades_to.merge(tables_sharing_rows(candidate.schema, action.child->name));
  return facts.cascades_to.empty() ? "" : obstacle_in_definitions(candidate, facts);
}

std::string backfill_doubt(const Subject& subject) { return judge_batches<std::string>(subject, backfill_doubt); }

const Rule kBackfillObstacle{
    .id = "backfill-obstacle",
    .title = "A backfill cannot run in batches",
    .group = HazardGroup::kCannotWork,
    .severity = Severity::kError,
    .consequence = Consequence::kCannotRun,
    .ruling = {.if_yes = "if you have seen your database accept this backfill, and no batch changes what a later one "
                         "selects, run it as written"},
    .tables = Tables::kAny,
    .triggers =
        "A statement with -- syzygy:backfill on a table that has no key which stays unchanged, or whose triggers, "
        "foreign keys or functions make one batch depend on another. This includes the routines that a trigger calls, "
        "and the triggers that a foreign key action or another trigger fires.",
    .why =
        "`syzygy migrate` refuses the backfill only after the earlier migrations of the release have run. It does not "
        "look at those further routines and triggers, through which a batch can change the rows of a later one. Even "
        "an accepted backfill differs from one statement: each batch sees other tables as they are at that moment, "
        "and statement triggers fire once per batch. Dynamic SQL in a trigger or function is not inspected.",
    .safe =
        "Do what the message says. If that leaves a plain statement that is too slow, run it from a script, for one "
        "range of rows at a time.",
    .fires =
        {{.sql = "-- syzygy:backfill\nUPDATE customers SET id = id + 1000000"},
         {.sql = "-- syzygy:backfill\nUPDATE customers SET name = upper(n.name) FROM names n WHERE n.id = customers.id",
          .before = "CREATE VIEW names AS SELECT id, name FROM customers"}},
    .silent =
        {{.sql = "-- syzygy:backfill\nUPDATE customers SET name = upper(name)"},
         {.sql = "-- syzygy:backfill\nUPDATE customers SET name = upper(n.name) FROM names n WHERE n.id = customers.id",
          .before = "CREATE MATERIALIZED VIEW names AS SELECT id, name FROM customers"}},
    .check = check_backfill_obstacle,
};

}  // namespace syzygy::migration
