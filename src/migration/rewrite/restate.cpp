#include "migration/rewrite/restate.h"

#include <algorithm>
#include <array>
#include <iterator>
#include <set>
#include <utility>

#include "migration/rewrite/deparse.h"
#include "migration/rewrite/disabled_triggers.h"
#include "migration/rewrite/enum_replacement.h"
#include "migration/rewrite/existence_guards.h"
#include "migration/rewrite/no_ops.h"
#include "migration/rewrite/postponed_renames.h"
#include "migration/rewrite/recreated_indexes.h"
#include "migration/rewrite/replaced_indexes.h"
#include "migration/schema/search_path.h"
#include "migration/schema/types.h"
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

Result<bool> keep_keys(const SplitDraft& draft, Restatement& statements) {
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

// A recipe for several statements. It returns whether it has changed any.
struct Pattern {
  Result<bool> (*apply)(const SplitDraft&, Restatement&);
  bool removes = false;         // the statements of a down migration could not be matched with what is left
  bool is_last_resort = false;  // only for a migration that is refused as it is written
};

Result<bool> postpone_bridged_renames(const SplitDraft& draft, Restatement& statements) {
  return draft.options.bridge_renames && postpone_renames(draft, statements);
}

// In the order in which they apply.
constexpr std::array kPatterns{
    Pattern{.apply = unwrap_constraints},
    Pattern{.apply = require_new_columns},
    Pattern{.apply = require_new_tables},
    Pattern{.apply = require_absent_functions, .removes = true, .is_last_resort = true},
    Pattern{.apply = keep_renamed_indexes, .removes = true},
    Pattern{.apply = postpone_bridged_renames},
    Pattern{.apply = keep_keys, .removes = true},
    Pattern{.apply = restate_enum_replacements, .removes = true},
    Pattern{.apply = swap_recreated_indexes, .removes = true, .is_last_resort = true},
};

// A new statement is read by itself, in the migration's own schema.
bool changes_names(const SplitDraft& draft, const Action& action) {
  if (!sets(action, "search_path")) return is_temporary(action);
  return action.get<op::Set>().search_path !=
         std::vector{draft.migration.schema.empty() ? "public" : draft.migration.schema};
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
  if (!actions_where(statements, [&](const Action& action) { return changes_names(draft, action); }).empty()) return {};

  const bool may_remove = !has_down_statements(draft.migration);
  draft.omits_no_ops = draft.was_refused && may_remove && remove_no_ops(draft, statements);
  bool changed = draft.omits_no_ops;
  for (const Pattern& pattern : kPatterns) {
    if ((pattern.removes && !may_remove) || (pattern.is_last_resort && !draft.was_refused)) continue;
    const bool applied = SYZYGY_TRY(pattern.apply(draft, statements));
    changed = changed || applied;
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
