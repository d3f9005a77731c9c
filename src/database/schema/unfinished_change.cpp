#include "schema/unfinished_change.h"

#include <algorithm>
#include <utility>

#include "base/text.h"
#include "db/quote.h"
#include "migration/effects/operation_traits.h"
#include "migration/schema/replay.h"
#include "migration/source/steps.h"
#include "migration/sql/generated/split_output.h"

namespace syzygy::schema {
namespace {

constexpr const char* kHelperCandidates = R"(
select h.kind, h.name, n.nspname, c.relname, pg_catalog.pg_table_is_visible(c.oid)
from (select 'trigger', tgname, tgrelid from pg_catalog.pg_trigger where tgname !~ '^~syzygy_keep_'
      union all select 'column', attname, attrelid from pg_catalog.pg_attribute where not attisdropped
      union all select 'constraint', conname, conrelid from pg_catalog.pg_constraint) h (kind, name, relation)
join pg_catalog.pg_class c on c.oid = h.relation join pg_catalog.pg_namespace n on n.oid = c.relnamespace
where h.name like '%syzygy%' and c.relkind in ('r', 'p') order by 1, 2)";

// A query that returns a row if the database lacks the effect of one action.
struct MissingEffect {
  db::Query query;
  UnfinishedChange change;
  std::string table;
  std::string name;  // a later statement that has this name may have reversed the effect
};

std::optional<MissingEffect> missing_effect(const migration::Action& action, bool is_alone) {
  namespace op = migration::op;
  const migration::ObjectName& table = action.table();
  const auto effect = [&](const std::string& from, const std::string& part, std::string sign, const std::string& name) {
    return MissingEffect{{"select 1 from (select pg_catalog.to_regclass($1) as oid, $2::text as name) o where " + from,
                          {db::quoted_name(table), part}},
                         {std::move(sign)},
                         table.name,
                         name};
  };
  const std::string of_table = action.part + " of " + describe(table);
  const std::string column =
      "exists (select from pg_catalog.pg_attribute where attrelid = o.oid and attname = o.name and not attisdropped";
  const std::string constraint =
      "exists (select from pg_catalog.pg_constraint where conrelid = o.oid and conname = o.name)";
  if (table.kind != migration::ObjectKind::kTable) return std::nullopt;
  if (action.is<op::DropColumn, op::RenameColumn>())
    return effect(column + ")", action.part, "column " + of_table + " still exists", action.part);
  if (action.is<op::Drop, op::RenameObject>() && action.object.kind == migration::ObjectKind::kTable)
    return effect("o.oid is not null", "", describe(table) + " still exists", table.name);
  if (!is_alone) return std::nullopt;
  if (action.is<op::SetNotNull>())
    return effect(column + " and not attnotnull)", action.part, "column " + of_table + " allows NULL", table.name);
  if (action.is<op::DropConstraint>())
    return effect(constraint, action.part, "constraint " + of_table + " still exists", table.name);
  if (action.is<op::AddConstraint>() && !action.part.empty()) {
    return effect("o.oid is not null and not " + constraint, action.part, "constraint " + of_table + " is missing",
                  table.name);
  }
  if (!action.is<op::CreateIndex>() || action.object.name.empty() || action.if_exists) return std::nullopt;
  return effect(
      "o.oid is not null and not exists (select from pg_catalog.pg_index i join pg_catalog.pg_class c on c.oid = "
      "i.indexrelid where i.indrelid = o.oid and c.relname = o.name and i.indisvalid)",
      action.object.name, describe(action.object) + " is missing", table.name);
}

// REQUIRES: `text` is in lower case.
bool has_name(std::string_view text, std::string_view name) {
  const auto is_letter = [&](std::size_t i) {
    return i < text.size() &&
           (text[i] == '_' || (text[i] >= 'a' && text[i] <= 'z') || (text[i] >= '0' && text[i] <= '9'));
  };
  if (name.empty()) return false;
  const std::string word = to_lower(name);
  for (std::size_t at = text.find(word); at != std::string_view::npos; at = text.find(word, at + 1)) {
    if ((at == 0 || !is_letter(at - 1)) && !is_letter(at + word.size())) return true;
  }
  return false;
}

bool may_reverse(const std::string& statement, const migration::Analysis& analysis, const MissingEffect& effect) {
  const auto replaces = [&](const migration::Action& action) {
    return action.cascade || has_unknown_effects(action) ||
           (action.is<migration::op::Create, migration::op::RenameObject, migration::op::SetSchema>() &&
            name_after(action).name == effect.table);
  };
  return has_name(statement, effect.name) || has_name(statement, effect.query.params.back()) ||
         std::ranges::any_of(analysis.actions, replaces);
}

void add_effects(const migration::Migration& migration, const migration::Analysis& analysis,
                 std::vector<MissingEffect>& effects) {
  for (const migration::Action& action : analysis.actions) {
    const bool is_repeated = std::ranges::count(analysis.actions, action.part, &migration::Action::part) > 1;
    if (analysis.is_block || (is_repeated && !action.part.empty())) continue;
    auto effect = missing_effect(action, analysis.actions.size() == 1);
    if (!effect) continue;
    effect->change.migration = &migration;
    effects.push_back(std::move(*effect));
  }
}

db::Sql<std::vector<db::Rows>> read_catalog_rows(db::Driver& db, const std::vector<db::Query>& queries) {
  SYZYGY_TRY(db.begin_read());  // behind a pooler, the search path applies only in a transaction
  auto rows = db.query_all(queries);
  db.rollback();
  return rows;
}

}  // namespace

db::Sql<std::optional<UnfinishedChange>> find_helper(db::Driver& db, const std::vector<migration::Migration>& directory,
                                                     const MigrationIds& settled) {
  const auto candidates = SYZYGY_TRY(read_catalog_rows(db, {{kHelperCandidates}}));
  const auto is_written = [&](const std::string& name) {
    return std::ranges::any_of(directory, [&](const migration::Migration& one) {
      return one.step <= 1 && has_name(to_lower(original_of(one).up.text), name);
    });
  };
  for (const db::Row& row : candidates.front()) {
    const std::string& name = row[1];
    const bool is_ours = is_written(row[3]) && (row[4] == "t" || (row[2] != "public" && is_written(row[2])));
    const auto needs_it = [&](const migration::Migration& one) {
      return one.step > 0 && !settled.contains(migration::migration_id(one.id)) && one.up.text.contains(name);
    };
    if (!migration::is_split_helper(name) || !is_ours || is_written(name) || std::ranges::any_of(directory, needs_it))
      continue;
    return UnfinishedChange{"table " + row[3] + " still has the " + row[0] + " " + name + " that split added"};
  }
  return std::nullopt;
}

db::Sql<std::optional<UnfinishedChange>> find_missing_change(db::Driver& db,
                                                             const std::vector<migration::Migration>& directory,
                                                             const MigrationIds& finished,
                                                             const MigrationIds& applied) {
  constexpr auto kDialect = migration::Dialect::kPostgres;
  std::vector<MissingEffect> effects;
  for (const migration::Migration& entry : directory) {
    const bool is_asked = finished.contains(entry.id);
    if (entry.step > 1 || !(is_asked || (applied.contains(entry.id) && !effects.empty()))) continue;
    const migration::Migration& written = original_of(entry);
    const auto statements = migration::statements_of(kDialect, written.up);
    if (!statements) {
      effects.clear();
      continue;
    }
    const auto analyses = migration::analyses_of(kDialect, *statements, {}, written.schema);
    for (std::size_t i = 0; i < analyses.size(); ++i) {
      const std::string text = to_lower((*statements)[i].text);
      std::erase_if(effects, [&](const MissingEffect& effect) { return may_reverse(text, analyses[i], effect); });
      if (is_asked) add_effects(entry, analyses[i], effects);
    }
  }
  if (effects.empty()) return std::nullopt;
  std::vector<db::Query> queries;
  queries.reserve(effects.size());
  for (const MissingEffect& effect : effects) queries.push_back(effect.query);
  const auto rows = SYZYGY_TRY(read_catalog_rows(db, queries));
  for (std::size_t i = 0; i < effects.size(); ++i) {
    if (!rows[i].empty()) return effects[i].change;
  }
  return std::nullopt;
}

}  // namespace syzygy::schema
