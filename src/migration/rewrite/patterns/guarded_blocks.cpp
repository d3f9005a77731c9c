// A DO block that only tests for existence, to make the file rerunnable. If the history shows that its statements run,
// they take its place and get their recipes. If the live database disagrees, the first of them fails.
#include <algorithm>
#include <expected>

#include "migration/rewrite/patterns/patterns.h"
#include "migration/sql/editing/existence_tests.h"

namespace syzygy::migration {
namespace {

using Tested = ExistenceTest::Kind;

std::optional<Tested> tested_kind(const Action& action) {
  if (action.is<op::AddColumn, op::DropColumn, op::RenameColumn, op::AlterColumnType, op::SetNotNull>())
    return Tested::kColumn;
  if (action.is<op::AddConstraint, op::DropConstraint, op::RenameConstraint>()) return Tested::kConstraint;
  if (!action.is<op::Create, op::Drop, op::RenameObject>()) return std::nullopt;
  if (action.object.kind == ObjectKind::kType) return Tested::kType;
  const bool is_listed = action.object.kind == ObjectKind::kTable || action.object.kind == ObjectKind::kIndex;
  return is_listed ? std::optional(Tested::kRelation) : std::nullopt;
}

const std::string& tested_name(const Action& action) {
  return action.is<op::Create, op::Drop, op::RenameObject>() ? action.object.name : action.part;
}

// Whether the action fails unless the test holds, so that it is its own guard.
bool enforces(const Action& action, const ExistenceTest& test) {
  const ObjectName& table = action.table();
  if (tested_kind(action) != test.kind || test.name.empty() || (!test.table.empty() && test.table != table.name))
    return false;
  if (!test.schema.empty() && !same_object(table, {table.kind, test.schema, table.name})) return false;
  if (action.is<op::Rename>() && !test.wants_it) return test.name == new_name_of(action);
  return test.name == tested_name(action) && test.wants_it != action.is<op::Create, op::AddColumn, op::AddConstraint>();
}

bool holds_in(const Schema& schema, const ExistenceTest& test, const ObjectName& object) {
  if (test.kind == Tested::kRelation || test.kind == Tested::kType)
    return schema.exists({object.kind, object.schema, test.name}) == test.wants_it;
  const bool exists = test.kind == Tested::kColumn ? schema.column(object, test.name) != nullptr
                                                   : schema.constraint(object, test.name) != nullptr;
  return schema.table(object) != nullptr && exists == test.wants_it;
}

// The statements of the block, or why it must stay.
std::expected<std::vector<Restated>, const char*> unwrapped(const SplitDraft& draft, const Restated& block,
                                                            Schema schema) {
  auto groups = read_guarded_block(block.statement.text);
  if (!groups) return std::unexpected("it does more than test whether objects exist");
  std::vector<Restated> inner;
  for (GuardedStatements& group : *groups) {
    const Action first = restated_as(draft, block, group.statements.front()).analysis.actions.front();
    if (group.ignores_duplicate)
      group.tests.push_back({tested_kind(first).value_or(Tested::kRelation), false, tested_name(first)});
    const bool guards_the_rest = group.statements.size() == 1 || (!first.if_exists && !group.ignores_duplicate);
    for (const ExistenceTest& test : group.tests) {
      if (!guards_the_rest || !enforces(first, test))
        return std::unexpected("its condition is not about its first statement alone");
      if (!holds_in(schema, test, first.object))
        return std::unexpected("the earlier migrations do not show that it runs");
    }
    for (const std::string& text : group.statements)
      schema.apply(inner.emplace_back(restated_as(draft, block, text)).analysis);
  }
  inner.front().chunk.before = block.chunk.before;
  inner.back().chunk.after = block.chunk.after;
  return inner;
}

// In a block, a constraint gets no recipe. Most other blocks ship as they are written.
bool is_worth_unwrapping(const SplitDraft& draft, const Restated& block) {
  return block.analysis.is_block && any_action({&block, 1}, [&](const Action& action) {
           if (action.is<op::AddConstraint>()) return draft.schema.table(action.object) != nullptr;
           return draft.was_refused && tested_kind(action) && !action.is<op::CreateEnum>();
         });
}

Result<bool> unwrap_blocks(const SplitDraft& draft, std::vector<Restated>& statements, PatternReport& report) {
  if (std::ranges::none_of(statements, [&](const Restated& one) { return is_worth_unwrapping(draft, one); }))
    return false;
  Schema schema = draft.schema;
  std::vector<Restated> result;
  bool changed = false;
  for (const Restated& one : statements) {
    if (!is_worth_unwrapping(draft, one)) {
      result.push_back(one);
    } else if (const auto inner = unwrapped(draft, one, schema)) {
      result.insert(result.end(), inner->begin(), inner->end());
      changed = true;
    } else {
      report.decline(one, inner.error());
      result.push_back(one);
    }
    schema.apply(one.analysis);
  }
  statements = std::move(result);
  if (changed)
    report.decisions.emplace_back(
        "the history settles the tests for existence, so the steps fail if the database differs");
  return changed;
}

}  // namespace

const Pattern kGuardedBlocks{.purpose = "unwrap the block", .apply = unwrap_blocks};

}  // namespace syzygy::migration
