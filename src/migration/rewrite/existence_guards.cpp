#include "migration/rewrite/existence_guards.h"

#include <fmt/format.h>

#include <algorithm>
#include <span>

#include "migration/sql/generated/pattern.h"

namespace syzygy::migration {
namespace {

template <class Matches>
bool any_action(std::span<const Restated> statements, const Matches& matches) {
  return std::ranges::any_of(statements,
                             [&](const Restated& one) { return std::ranges::any_of(one.analysis.actions, matches); });
}

// Whether the query finds nothing but the constraint that `add` adds.
bool looks_for(const std::string& query, const Action& add) {
  for (const char* source : {"FROM pg_constraint WHERE conname = {name}",
                             "FROM information_schema.table_constraints WHERE constraint_name = {name}"}) {
    for (const char* list : {"SELECT ", "SELECT {list} "}) {
      for (const char* table : {"", " AND conrelid = {table}", " AND table_name = {table}"}) {
        const auto parts = match_sql(query, std::string(list) + source + table);
        if (parts && literal_value(parts->at("name")) == add.part) return true;
      }
    }
  }
  return false;
}

}  // namespace

Result<bool> unwrap_constraints(const SplitDraft& draft, std::vector<Restated>& statements) {
  bool changed = false;
  for (Restated& one : statements) {
    if (!one.analysis.is_block) continue;
    auto block = match_do_block(one.statement.text, "BEGIN {add}; EXCEPTION WHEN duplicate_object THEN NULL; END");
    if (!block) block = match_do_block(one.statement.text, "BEGIN IF NOT EXISTS ({query}) THEN {add}; END IF; END");
    if (!block) continue;
    const Analysis inner = restated_as(draft, one, block->at("add")).analysis;
    const Action& add = inner.actions.front();
    if (!add.is<op::AddConstraint>() || add.part.empty() || draft.schema.table(add.object) == nullptr ||
        draft.schema.constraint(add.object, add.part) != nullptr ||
        (block->contains("query") && !looks_for(block->at("query"), add))) {
      continue;
    }
    change_text(draft, one, block->at("add"));
    changed = true;
  }
  return changed;
}

Result<bool> require_new_columns(const SplitDraft& draft, std::vector<Restated>& statements) {
  const auto is_conditional = [](const Action& action) { return action.is<op::AddColumn>() && action.if_exists; };
  if (!any_action(statements, is_conditional)) return false;
  Schema schema = draft.schema;
  schema.begin_migration();
  bool changed = false;
  for (auto one = statements.begin(); one != statements.end(); ++one) {
    schema.apply(one->analysis);
    const auto is_filled = [&](const Action& added) {
      return std::any_of(one + 1, statements.end(), [&](const Restated& later) {
        const Action& update = later.analysis.actions.front();
        return update.is<op::Update>() && same_object(update.object, added.object) &&
               names_any(update, {&added.part, 1});
      });
    };
    std::string text = one->statement.text;
    for (std::size_t i = one->analysis.actions.size(); i-- > 0 && !one->analysis.is_block;) {
      const Action& added = one->analysis.actions[i];
      if (!added.is<op::AddColumn>() || schema.use_of(added.object) != Use::kInUse) continue;
      if (schema.use_of_column(added.object, added.part) != Use::kPerhapsNew || !is_filled(added)) continue;
      const auto [begin, size] = extent_of(*one, added);
      auto parts = match_sql(text.substr(begin, size), "ADD COLUMN IF NOT EXISTS {column}");
      if (!parts) parts = match_sql(text.substr(begin, size), "ADD IF NOT EXISTS {column}");
      if (parts) text.replace(begin, size, "ADD COLUMN " + parts->at("column"));
    }
    if (text == one->statement.text) continue;
    change_text(draft, *one, text);
    changed = true;
  }
  return changed;
}

Result<bool> require_new_tables(const SplitDraft& draft, std::vector<Restated>& statements) {
  bool changed = false;
  for (auto one = statements.begin(); one != statements.end(); ++one) {
    const Action& create = one->analysis.actions.front();
    if (!create.is<op::CreateTable>() || !create.if_exists || draft.schema.may_exist(create.object)) continue;
    const auto constrains_it = [&](const Restated& later) {
      return !later.analysis.is_block && any_action({&later, 1}, [&](const Action& action) {
        return action.is<op::AddConstraint>() && same_object(action.object, create.object);
      });
    };
    const auto parts = match_sql(one->statement.text, "CREATE TABLE IF NOT EXISTS {rest}");
    if (!parts || std::none_of(one + 1, statements.end(), constrains_it)) continue;
    change_text(draft, *one, "CREATE TABLE " + parts->at("rest"));
    changed = true;
  }
  return changed;
}

Result<bool> require_absent_functions(const SplitDraft& draft, std::vector<Restated>& statements) {
  bool changed = false;
  for (auto one = statements.begin(); one != statements.end(); ++one) {
    const ObjectName function = one->analysis.actions.front().object;
    const auto parts = match_sql(one->statement.text, "DROP FUNCTION IF EXISTS {signature}");
    const auto names_it = [&](const Action& action) { return related(action.object, function); };
    if (!parts || one->analysis.actions.size() > 1 || one->analysis.actions.front().cascade ||
        draft.schema.may_exist(function) || draft.directory.may_exist(function) ||
        any_action({statements.begin(), one}, names_it)) {
      continue;
    }
    change_text(draft, *one,
                fmt::format(R"(DO $syzygy$
BEGIN
  COMMENT ON FUNCTION {} IS NULL;
  RAISE EXCEPTION 'function % exists, although no migration has created it', {}
    USING HINT = 'If no code calls it, drop it. Then rerun the migration.';
EXCEPTION WHEN undefined_function OR undefined_object THEN
  NULL;
END
$syzygy$)",
                            parts->at("signature"), as_sql_text(function.name)));
    one->piece.emplace().purpose =
        Purpose{"check_" + function.name, "check that function " + function.name + " does not exist"};
    one->piece->undo = Undo{};
    changed = true;
  }
  return changed;
}

}  // namespace syzygy::migration
