#include "migration/rewrite/restate.h"

#include <algorithm>
#include <iterator>
#include <set>
#include <utility>

#include "migration/rewrite/column_substitution.h"
#include "migration/rewrite/enum_replacement.h"
#include "migration/rules/messages.h"
#include "migration/schema/search_path.h"
#include "migration/sql/generated/pattern.h"
#include "migration/sql/lexer.h"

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

void change_text(const SplitDraft& draft, Restated& statement, const std::string& text) {
  Restated changed = restated_as(draft, statement, text);
  changed.chunk.before = std::move(statement.chunk.before);
  changed.chunk.after = std::move(statement.chunk.after);
  statement = std::move(changed);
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

// --- Prisma drops the keys of a column whose type it changes, and adds them again. They can follow the column instead.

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
  const Dependents before = Dependents::before(draft.options, draft.directory);
  Dependents after = before;
  for (const Restated& one : statements) after.apply({&one.statement, 1}, draft.directory, draft.migration.schema);
  std::set<const Action*> needless;
  for (const Action* drop : drops) {
    const Dependent* was = before.find(drop->object, drop->part);
    const Dependent* is = after.find(drop->object, drop->part);
    const KnownConstraint* known = draft.schema.constraint(drop->object, drop->part);
    if (was == nullptr || is == nullptr || known == nullptr || !known->valid || !is_same_key(*was, *is)) continue;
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
      if (needless.contains(action)) continue;
      // The deparser can lose the parentheses of a USING.
      const std::size_t head = offset_of(Dialect::kPostgres, one.statement.text, one.analysis.actions.front());
      const std::size_t begin = offset_of(Dialect::kPostgres, one.statement.text, *action);
      const std::size_t end = clause_end(Dialect::kPostgres, one.statement.text, begin);
      kept.push_back(
          restated_as(draft, one, one.statement.text.substr(0, head) + one.statement.text.substr(begin, end - begin)));
    }
    if (first < kept.size()) kept[first].chunk.before = one.chunk.before;
  }
  statements = std::move(kept);
  return true;
}

// --- A renamed column keeps its old name until after the deployment, so what follows the rename must use that name

bool mentions(std::string_view statement, const std::string& name) {
  Lexer lexer(Dialect::kPostgres, statement);
  while (const auto token = lexer.next_visible()) {
    const bool word = token->kind == LexemeKind::kWord || token->kind == LexemeKind::kQuotedName;
    if (word && name_of(Dialect::kPostgres, *token) == name) return true;
  }
  return false;
}

// Whether it can run before the rename as it is.
bool commutes_with(const SplitDraft& draft, const Restated& later, const Restated& rename) {
  const Action& renamed = rename.analysis.actions.front();
  const auto names_no_column = [](const Action& action) {
    return action.is<op::DropConstraint, op::RenameConstraint>() ||
           (action.is<op::Drop, op::RenameObject>() && action.object.kind == ObjectKind::kIndex);
  };
  if (std::ranges::all_of(later.analysis.actions, names_no_column)) return true;
  if (later.analysis.actions.front().is<op::RenameColumn>())
    return !mentions(later.statement.text, renamed.part) && !mentions(later.statement.text, new_name_of(renamed));
  const auto footprint = [&](const Restated& one) {
    return footprint_of(Dialect::kPostgres, {one.statement}, {one.analysis}, draft.directory);
  };
  return why_in_order(footprint(rename), footprint(later)).empty();
}

// The statement as it would be written before the rename. The server derives the name of an unnamed index or
// constraint from its columns, and since version 18 that of a NOT NULL.
std::optional<std::string> with_old_name(const SplitDraft& draft, const Restated& later, const Action& rename) {
  const Action& action = later.analysis.actions.front();
  if (later.analysis.actions.size() != 1 || later.analysis.is_block || !same_object(action.table(), rename.object) ||
      same_object(action.other, rename.object)) {
    return std::nullopt;
  }
  const bool is_named_key = action.is<op::AddConstraint>() && !action.part.empty() &&
                            constraint_kind(action) != ConstraintKind::kPrimaryKey &&
                            constraint_kind(action) != ConstraintKind::kExclude;
  if (!is_named_key && !action.is<op::CreateIndex, op::SetDefault, op::DropDefault, op::DropNotNull>())
    return std::nullopt;
  if (action.is<op::AddIdentity, op::SetExpression>()) return std::nullopt;
  std::string text = later.statement.text;
  if (action.is<op::CreateIndex>() && action.object.name.empty()) {
    const std::string name = index_name_of(text, [&](const std::string& taken) {
      return draft.schema.exists({ObjectKind::kIndex, action.on.schema, taken});
    });
    Lexer lexer(Dialect::kPostgres, later.statement.text);
    auto token = lexer.next_visible();
    while (token && !token->is("ON")) token = lexer.next_visible();
    if (!token || name.empty()) return std::nullopt;
    text.insert(token->offset, sql_name(name) + " ");
  }
  return substitute_column(text, new_name_of(rename), rename.part);
}

// Each down statement goes with the up statement that it reverts, which would then meet the old name.
bool down_uses_new_name(const SplitDraft& draft, const Action& rename) {
  if (!draft.migration.down) return false;
  const auto down = read_half(Dialect::kPostgres, *draft.migration.down);
  if (!down) return true;
  for (std::size_t i = 0; i < down->statements.size(); ++i) {
    if (!down->analyses[i].actions.front().is<op::Rename>() && mentions(down->statements[i].text, new_name_of(rename)))
      return true;
  }
  return false;
}

// Moves statements[index] behind the last statement that it can pass and that needs it to.
bool postpone_rename(const SplitDraft& draft, Restatement& statements, std::size_t index) {
  const Restated rename = statements[index];
  const Action& action = rename.analysis.actions.front();
  if (!action.is<op::RenameColumn>() || rename.analysis.is_block) return false;
  if (draft.schema.column(action.object, action.part) == nullptr || down_uses_new_name(draft, action)) return false;
  if (draft.schema.find_table(action.object)->partitioned) return false;  // its partitions name their own indexes
  std::size_t last = index;
  for (std::size_t i = index + 1; i < statements.size(); ++i) {
    if (commutes_with(draft, statements[i], rename)) continue;
    const auto text = with_old_name(draft, statements[i], action);
    if (!text) break;
    change_text(draft, statements[i], *text);
    last = i;
  }
  const auto first = statements.begin() + static_cast<std::ptrdiff_t>(index);
  std::rotate(first, first + 1, statements.begin() + static_cast<std::ptrdiff_t>(last) + 1);
  return last != index;
}

bool postpone_renames(const SplitDraft& draft, Restatement& statements) {
  bool changed = false;
  for (std::size_t i = statements.size(); i-- > 0;) changed = postpone_rename(draft, statements, i) || changed;
  return changed;
}

void replace_statements(Half& half, Restatement statements) {
  half.statements.clear();
  half.analyses.clear();
  half.chunks.statements.clear();
  half.first = 0;
  half.last = statements.size();
  for (Restated& one : statements) {
    if (one.piece) half.prepared.emplace(half.statements.size(), std::move(*one.piece));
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

bool has_down_statements(const Migration& migration) {
  return migration.down && Lexer(Dialect::kPostgres, migration.down->text).next_visible();
}

Result<void> restate(SplitDraft& draft) {
  Restatement statements;
  for (std::size_t i = draft.up.first; i < draft.up.last; ++i)
    statements.push_back({draft.up.statements[i], draft.up.analyses[i], draft.up.chunks.statements[i], std::nullopt});
  // A new statement is read by itself, with the default search_path.
  const auto changes_names = [](const Action& action) { return sets(action, "search_path") || is_temporary(action); };
  if (!actions_where(statements, changes_names).empty()) return {};

  bool changed = unwrap_constraints(draft, statements);
  if (draft.options.bridge_renames) changed = postpone_renames(draft, statements) || changed;
  // The statements of a down migration could not be matched with what is left.
  if (!has_down_statements(draft.migration)) {
    changed = keep_keys(draft, statements) || changed;
    const auto replaced = restate_enum_replacements(draft, statements);
    if (!replaced) return std::unexpected(replaced.error());
    changed = changed || *replaced;
  }
  if (!changed) return {};
  replace_statements(draft.up, std::move(statements));
  draft.rewritten = true;
  return {};
}

}  // namespace syzygy::migration
