#include "migration/rewrite/restate.h"

#include <algorithm>
#include <iterator>
#include <set>
#include <utility>

#include "migration/rewrite/deparse.h"
#include "migration/rewrite/disabled_triggers.h"
#include "migration/rewrite/enum_replacement.h"
#include "migration/rewrite/no_ops.h"
#include "migration/rewrite/postponed_renames.h"
#include "migration/rewrite/replaced_indexes.h"
#include "migration/schema/search_path.h"
#include "migration/schema/types.h"
#include "migration/sql/generated/pattern.h"
#include "migration/sql/keywords.h"

namespace syzygy::migration {
namespace {

using Restatement = std::vector<Restated>;

template <class Matches>
std::vector<const Action*> actions_where(const Restatement& statements, const Matches& matches) {
  std::vector<const Action*> found;
  for (const Restated& one : statements) {
    for (const Action& action : one.analysis.actions) {
      if (matches(action)) found.push_back(&action);
    }
  }
  return found;
}

// --- Drizzle adds a foreign key in a block that ignores an existing one

bool unwrap_constraints(const SplitDraft& draft, Restatement& statements) {
  bool changed = false;
  for (Restated& one : statements) {
    const Action& action = one.analysis.actions.front();
    if (!one.analysis.is_block || !action.is<op::AddConstraint>() || action.part.empty()) continue;
    if (draft.schema.table(action.object) == nullptr || draft.schema.constraint(action.object, action.part) != nullptr)
      continue;
    const auto block =
        match_do_block(one.statement.text, "BEGIN {add}; EXCEPTION WHEN duplicate_object THEN NULL; END");
    if (!block) continue;
    change_text(draft, one, block->at("add"));
    changed = true;
  }
  return changed;
}

// --- After ADD COLUMN IF NOT EXISTS, the column may be an old one, whose values a fill must not replace

// Without the condition, such a column stops the migration, and the UPDATE is known to fill a new one.
bool require_new_columns(const SplitDraft& draft, Restatement& statements) {
  const auto is_conditional = [](const Action& action) { return action.is<op::AddColumn>() && action.if_exists; };
  if (actions_where(statements, is_conditional).empty()) return false;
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

// --- Prisma drops the keys of a column whose type it changes, and adds them again. They can follow the column
// instead.

bool is_same_key(const Dependent& a, const Dependent& b) {
  return a.kind == b.kind && a.key == b.key && a.body && a.body == b.body && a.referenced == b.referenced &&
         same_object(a.other, b.other);
}

std::set<const Action*> needless_key_changes(const SplitDraft& draft, const Restatement& statements) {
  const auto rewrites = actions_where(statements, [&](const Action& action) {
    return action.is<op::AlterColumnType>() && type_work(draft.schema, action, false) == TypeWork::kRewrite;
  });
  const auto drops = actions_where(statements, [](const Action& action) { return action.is<op::DropConstraint>(); });
  // These may need the key to be absent.
  const auto others = actions_where(statements, [](const Action& action) {
    return action.is<op::Write, op::Truncate, op::Opaque, op::Unknown, op::Rename, op::DropColumn>() || action.cascade;
  });
  if (rewrites.empty() || drops.empty() || !others.empty()) return {};
  Schema after = draft.schema;
  for (const Restated& one : statements) after.apply(one.analysis);
  std::set<const Action*> needless;
  for (const Action* drop : drops) {
    const auto was = draft.schema.dependent(drop->object, drop->part);
    const auto is = after.dependent(drop->object, drop->part);
    const KnownConstraint* known = draft.schema.constraint(drop->object, drop->part);
    if (!was || !is || known == nullptr || !known->valid || !is_same_key(*was, *is)) continue;
    if (std::ranges::none_of(rewrites, [&](const Action* change) { return was->uses(change->object, change->part); }))
      continue;
    const auto adds = actions_where(statements, [&](const Action& action) {
      return action.is<op::AddConstraint>() && was->is_called(action.object, action.part);
    });
    if (adds.size() == 1 && !adds.front()->get<op::AddConstraint>().not_valid) needless.insert({drop, adds.front()});
  }
  return needless;
}

bool keep_keys(const SplitDraft& draft, Restatement& statements) {
  const std::set<const Action*> needless = needless_key_changes(draft, statements);
  if (needless.empty()) return false;
  Restatement kept;
  for (const Restated& one : statements) {
    const std::vector<const Action*> actions = in_order(one.analysis);
    if (std::ranges::none_of(actions, [&](const Action* action) { return needless.contains(action); })) {
      kept.push_back(one);
      continue;
    }
    if (command_count(one.statement.text) != actions.size()) return false;
    const std::size_t first = kept.size();
    for (const Action* action : actions) {
      if (!needless.contains(action)) kept.push_back(restated_alone(draft, one, *action));
    }
    if (first < kept.size()) kept[first].chunk.before = one.chunk.before;
  }
  statements = std::move(kept);
  return true;
}

void replace_statements(Half& half, Restatement statements) {
  half.statements.clear();
  half.analyses.clear();
  half.chunks.statements.clear();
  half.first = 0;
  half.last = statements.size();
  for (Restated& one : statements) {
    if (one.piece) half.prepared.emplace(half.statements.size(), std::move(*one.piece));
    if (one.without_triggers) half.removed.without_triggers.insert(half.statements.size());
    half.statements.push_back(std::move(one.statement));
    half.analyses.push_back(std::move(one.analysis));
    half.chunks.statements.push_back(std::move(one.chunk));
  }
}

}  // namespace

Restated restated_as(const SplitDraft& draft, const Restated& original, const std::string& text) {
  std::vector<Analysis> analyses{analyze_statement(Dialect::kPostgres, text)};
  qualify(Dialect::kPostgres, analyses, draft.directory, draft.migration.schema);
  return {{text, original.statement.offset, original.statement.place, {}},
          std::move(analyses.front()),
          {"", text + ";", "\n"},
          std::nullopt};
}

void change_text(const SplitDraft& draft, Restated& statement, const std::string& text) {
  Restated changed = restated_as(draft, statement, text);
  changed.chunk.before = std::move(statement.chunk.before);
  changed.chunk.after = std::move(statement.chunk.after);
  statement = std::move(changed);
}

std::pair<std::size_t, std::size_t> extent_of(const Restated& statement, const Action& subcommand) {
  const std::size_t begin = offset_of(Dialect::kPostgres, statement.statement.text, subcommand);
  return {begin, clause_end(Dialect::kPostgres, statement.statement.text, begin) - begin};
}

// The deparser could lose the parentheses of a USING.
Restated restated_alone(const SplitDraft& draft, const Restated& original, const Action& subcommand) {
  const std::string& text = original.statement.text;
  const auto [begin, size] = extent_of(original, subcommand);
  const std::size_t head = extent_of(original, original.analysis.actions.front()).first;
  return restated_as(draft, original, text.substr(0, head) + text.substr(begin, size));
}

bool has_down_statements(const Migration& migration) {
  return migration.down && !from_first_token(Dialect::kPostgres, migration.down->text).empty();
}

Result<void> restate(SplitDraft& draft) {
  Restatement statements;
  for (std::size_t i = draft.up.first; i < draft.up.last; ++i)
    statements.push_back({draft.up.statements[i], draft.up.analyses[i], draft.up.chunks.statements[i], std::nullopt});
  // A new statement is read by itself, with the default search_path.
  const auto changes_names = [](const Action& action) { return sets(action, "search_path") || is_temporary(action); };
  if (!actions_where(statements, changes_names).empty()) return {};

  // The statements of a down migration could not be matched with what is left.
  const bool may_remove = !has_down_statements(draft.migration);
  draft.omits_no_ops = draft.was_refused && may_remove && remove_no_ops(draft, statements);
  bool changed = unwrap_constraints(draft, statements) || draft.omits_no_ops;
  changed = require_new_columns(draft, statements) || changed;
  if (draft.options.bridge_renames) changed = postpone_renames(draft, statements) || changed;
  if (may_remove) {
    changed = keep_keys(draft, statements) || changed;
    const auto replaced = SYZYGY_TRY(restate_enum_replacements(draft, statements));
    changed = changed || replaced;
  }
  if (may_remove && draft.was_refused) {
    changed = take_trigger_toggles(draft, statements) || changed;
    draft.up.removed.indexes = take_replaced_indexes(draft, statements);
  }
  if (!changed && draft.up.removed.indexes.empty()) return {};
  replace_statements(draft.up, std::move(statements));
  draft.rewritten = true;
  return {};
}

}  // namespace syzygy::migration
