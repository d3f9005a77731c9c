#include "migration/rewrite/choose/assumed_unused.h"

#include <algorithm>
#include <span>

#include "migration/rewrite/choose/unreleased.h"
#include "migration/rules/common/messages.h"
#include "migration/rules/common/type_family.h"
#include "migration/rules/verdict/verdict.h"
#include "migration/schema/replay.h"
#include "migration/source/checkpoints.h"
#include "migration/source/steps.h"

namespace syzygy::migration {
namespace {

struct Destruction {
  std::string verb;
  std::vector<std::string> columns;  // each as in AssumedUnused; none if it destroys nothing
};

Destruction destruction_by(const Action& action, const Schema& before) {
  if (action.is<op::DropColumn>() || drops(action, ObjectKind::kTable)) return {"drops ", {action.part}};
  if (action.is<op::Delete, op::Truncate>()) return {"deletes rows of ", {""}};
  if (const auto* const update = action.as<op::Update>()) {
    std::vector<std::string> columns = update->assigned;
    std::erase(columns, update->fills_nulls);
    if (update->assigned.empty()) columns.emplace_back();  // MERGE
    return {"overwrites ", columns};
  }
  const auto* const change = action.as<op::AlterColumnType>();
  const KnownColumn* column = change != nullptr ? before.column(action.object, action.part) : nullptr;
  if (column == nullptr ||
      (!change->converts && change->casts.empty() && is_wider_in_family(before, column->type, change->type)))
    return {};
  return {"converts ", {action.part}};
}

// For each of these migrations, whether it is pending without an earlier one that it was to ship with.
std::vector<bool> separated_among(const std::vector<std::size_t>& first_steps, const std::vector<Migration>& directory,
                                  const std::vector<bool>& pending) {
  std::vector<bool> is_separated;
  std::size_t since_applied = 0;
  for (const std::size_t i : first_steps) {
    is_separated.push_back(pending[i] && directory[i].step == 1 &&
                           directory[i].steps_file->released_with > since_applied);
    since_applied = pending[i] ? since_applied + 1 : 0;
  }
  return is_separated;
}

// Split runs a drop as late as it can, and the verdict refuses an early one of an object in use.
bool may_run_late(const Action& action, const StepsFile& file) {
  return (action.is<op::Drop, op::DropColumn>() ? file.steps.back() : file.steps.front()).up.stage ==
         Stage::kPostDeploy;
}

}  // namespace

std::vector<AssumedUnused> outdated_assumptions(const std::vector<Migration>& directory,
                                                const std::vector<bool>& pending, const StageRules& stages) {
  std::vector<std::size_t> first_steps;
  for (std::size_t i = 0; i < directory.size(); ++i) {
    if (directory[i].step <= 1) first_steps.push_back(i);
  }
  const std::vector<bool> is_separated = separated_among(first_steps, directory, pending);
  std::vector<AssumedUnused> found;
  if (std::ranges::count(is_separated, true) == 0) return found;

  const std::vector<Migration> written = as_written(directory);
  Schema schema;
  Checkpoints<Schema> released;
  for (std::size_t i = 0; i < written.size(); ++i) {
    const auto statements = statements_of(Dialect::kPostgres, written[i].up);
    if (!is_separated[i] || !statements) {
      replay(Dialect::kPostgres, statements, schema, written[i].schema);
      continue;
    }
    const StepsFile& file = *directory[first_steps[i]].steps_file;
    const Unreleased unreleased = find_unreleased(std::span(written).first(i), file.released_with, stages, released);
    const auto note = [&](const Statement& statement, const Action& action) {
      const auto [verb, columns] = destruction_by(action, schema);
      for (const std::string& column : columns) {
        const std::size_t distance =
            std::max(unreleased.distance_to(action.object), unreleased.distance_to(action.object, column));
        if (distance == 0 || pending[first_steps[i - distance]]) continue;
        found.push_back({first_steps[i], statement.place,
                         excerpt(Dialect::kPostgres, statement.text, kObjectionStatementBytesMax),
                         verb + (column.empty() ? "" : "column " + column + " of ") + describe(action.object),
                         action.object, column, written[i - distance].up.path, may_run_late(action, file)});
      }
    };
    const std::vector<Analysis> analyses = analyses_of(Dialect::kPostgres, *statements, schema, written[i].schema);
    for (std::size_t k = 0; k < analyses.size(); ++k) {
      schema.for_each_effect(analyses[k], [&](const Action& action, const Action&) { note((*statements)[k], action); });
      schema.apply(analyses[k]);
    }
  }
  return found;
}

}  // namespace syzygy::migration
