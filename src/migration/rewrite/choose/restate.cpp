#include "migration/rewrite/choose/restate.h"

#include <algorithm>
#include <iterator>
#include <tuple>
#include <utility>

#include "base/text.h"
#include "migration/rewrite/patterns/patterns.h"
#include "migration/rewrite/sql/deparse.h"
#include "migration/schema/search_path.h"
#include "migration/sql/text/keywords.h"

namespace syzygy::migration {
namespace {

// Whether a name can mean something else after it than at the start of the migration.
bool changes_names(const SplitDraft& draft, const Analysis& analysis) {
  const std::vector own{draft.migration.schema.empty() ? "public" : draft.migration.schema};
  return std::ranges::any_of(analysis.actions, [&](const Action& action) {
    return sets(action, "search_path") ? action.get<op::Set>().search_path != own : is_temporary(action);
  });
}

bool changes_names(const SplitDraft& draft) {
  return std::ranges::any_of(draft.up.analyses, [&](const Analysis& one) { return changes_names(draft, one); });
}

bool changes_names_midway(const SplitDraft& draft, std::span<const Restated> statements) {
  const auto only_sets = [](const Restated& one) {
    return is_setting(Dialect::kPostgres, one.statement.text, one.analysis);
  };
  while (!statements.empty() && only_sets(statements.front())) statements = statements.subspan(1);
  while (!statements.empty() && only_sets(statements.back())) statements = statements.first(statements.size() - 1);
  return changes_names(draft) && any_action(statements, [](const Action& action) {
           return sets(action, "search_path") || action.is<op::ResetAll>() || is_temporary(action);
         });
}

Result<bool> apply_pattern(const Pattern& pattern, const SplitDraft& draft, std::vector<Restated>& statements,
                           PatternReport& report) {
  if (pattern.is_last_resort && !draft.was_refused) return false;
  if (pattern.removes && has_down_statements(draft.migration)) return false;  // split_migration() says so
  if (!pattern.reorders || !changes_names_midway(draft, statements)) return pattern.apply(draft, statements, report);
  std::vector<Restated> trial = statements;
  if (PatternReport unused; !pattern.apply(draft, trial, unused).value_or(true)) return false;
  for (const Restated& one : statements)
    report.decline(one, "the file sets search_path, or creates a temporary object, between its statements");
  return false;
}

std::string drop_sql(const SplitDraft& draft, const Action& drop) {
  return "DROP " + to_upper(to_string(drop.object.kind)) + (drop.if_exists ? " IF EXISTS " : " ") +
         name_beside(draft, drop.object, drop.object.name) + (drop.cascade ? " CASCADE" : "");
}

std::vector<Restated> as_restated(const Half& half) {
  std::vector<Restated> statements;
  for (std::size_t i = half.first; i < half.last; ++i)
    statements.push_back({half.statements[i], half.analyses[i], half.chunks.statements[i], std::nullopt});
  return statements;
}

void replace_statements(Half& half, std::vector<Restated> statements) {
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

Analysis analysis_at(const SplitDraft& draft, const Statement& original, const std::string& text,
                     const Schema& schema) {
  std::vector<Analysis> analyses;
  if (draft.options.dialect == Dialect::kPostgres && changes_names(draft)) {
    for (std::size_t i = 0; i < draft.up.statements.size(); ++i) {
      if (draft.up.statements[i].offset < original.offset) analyses.push_back(draft.up.analyses[i]);
    }
  }
  analyses.push_back(analyze_statement(draft.options.dialect, text));
  qualify(draft.options.dialect, analyses, schema, draft.migration.schema);
  return std::move(analyses.back());
}

std::string name_beside(const SplitDraft& draft, const ObjectName& object, const std::string& name) {
  if (!changes_names(draft))
    return sql_name({object.kind, object.schema == draft.migration.schema ? "" : object.schema, name});
  return sql_name(
      {object.kind, object.schema.empty() && draft.directory.exists(object) ? "public" : object.schema, name});
}

Restated restated_as(const SplitDraft& draft, const Restated& original, const std::string& text) {
  return {{text, original.statement.offset, original.statement.place, {}},
          analysis_at(draft, original.statement, text, draft.directory),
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

std::vector<Restated> divided(const SplitDraft& draft, const Restated& original) {
  const Actions& actions = original.analysis.actions;
  const Action& first = actions.front();
  const bool is_list = first.is<op::Drop>() && is_relation(first.object.kind);
  if (actions.size() == 1 || original.analysis.is_block ||
      (!is_list && command_count(original.statement.text) != actions.size()))
    return {original};
  std::vector<Restated> parts;
  for (const Action* action : in_order(original.analysis))
    parts.push_back(is_list ? restated_as(draft, original, drop_sql(draft, *action))
                            : restated_alone(draft, original, *action));
  parts.front().chunk.before = original.chunk.before;
  return parts;
}

std::vector<const Action*> in_execution_order(const Analysis& analysis) {
  std::vector<const Action*> actions = in_order(analysis);
  if (!analysis.alters_table) return actions;
  const auto is_constraint = [](const Action* action) { return action->is<op::AddConstraint, op::SetNotNull>(); };
  const auto rank = [](const Action* action) {
    const bool sets_default = action->is<op::SetDefault>() && !action->is<op::AddIdentity>();
    const bool key =
        constraint_kind(*action) == ConstraintKind::kUnique || constraint_kind(*action) == ConstraintKind::kPrimaryKey;
    return std::tuple(!sets_default, !key, action->is<op::ValidateConstraint>(), action->position);
  };
  std::ranges::sort(std::ranges::find_if(actions, is_constraint), actions.end(), {}, rank);
  return actions;
}

bool has_down_statements(const Migration& migration) {
  return migration.down && !from_first_token(Dialect::kPostgres, migration.down->text).empty();
}

Respelling try_spellings(const SplitDraft& draft) {
  std::vector<Restated> statements = as_restated(draft.up);
  PatternReport unused;
  Respelling respelling = Respelling::kNone;
  for (const Pattern* pattern : kSpellings) {
    if (!apply_pattern(*pattern, draft, statements, unused).value_or(false)) continue;
    if (pattern != &kSubcommands) return Respelling::kChanges;
    respelling = Respelling::kSeparates;
  }
  return respelling;
}

Result<void> restate(SplitDraft& draft) {
  std::vector<Restated> statements = as_restated(draft.up);
  std::vector<const Pattern*> patterns(kPatterns.begin(), kPatterns.end());
  if (draft.options.is_respelled) patterns.insert(patterns.begin(), kSpellings.begin(), kSpellings.end());
  PatternReport report;
  bool changed = false;
  for (const Pattern* pattern : patterns) {
    const bool applied = SYZYGY_TRY(apply_pattern(*pattern, draft, statements, report));
    changed = changed || applied;
    for (const Declined& one : std::exchange(report.declined, {}))
      draft.declined.push_back({one.line, "Split cannot " + std::string(pattern->purpose) + ": " + one.why + "."});
  }
  if (!changed) return {};
  replace_statements(draft.up, std::move(statements));
  draft.up.removed.indexes = std::move(report.indexes);
  draft.notes = std::move(report.notes);
  draft.decisions = std::move(report.decisions);
  draft.rewritten = true;
  return {};
}

}  // namespace syzygy::migration
