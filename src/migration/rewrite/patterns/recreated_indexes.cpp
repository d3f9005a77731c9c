// An index that a migration drops and creates again. The table must not lack it in between.
#include <fmt/format.h>

#include <algorithm>
#include <optional>
#include <span>

#include "migration/rewrite/deparse.h"
#include "migration/rewrite/patterns/patterns.h"
#include "migration/rules/messages.h"
#include "migration/sql/generated/pattern.h"

namespace syzygy::migration {
namespace {

const Action* sole_action(const Restated& one) {
  const bool is_plain = !one.piece && !one.analysis.is_block && one.analysis.actions.size() == 1;
  return is_plain && !one.analysis.actions.front().concurrently ? &one.analysis.actions.front() : nullptr;
}

std::optional<Dependent> dropped_index(const Schema& schema, const Restated& one) {
  const Action* drop = sole_action(one);
  const KnownIndex* known =
      drop != nullptr && drops(*drop, ObjectKind::kIndex) && !drop->cascade ? schema.index(drop->object) : nullptr;
  const KnownTable* table = known != nullptr ? schema.table(known->table) : nullptr;
  auto index =
      table != nullptr && !table->partitioned ? schema.dependent(known->table, known->name.name) : std::nullopt;
  return index && !index->is_constraint ? index : std::nullopt;
}

const Action* index_built_on(const ObjectName& table, const Restated& one) {
  const Action* create = sole_action(one);
  return create != nullptr && create->is<op::CreateIndex>() && same_object(create->on, table) ? create : nullptr;
}

// Whether the statement may work only without the old index, or takes that away with a column.
bool needs_absence(const Dependent& old, const Restated& one) {
  return std::ranges::any_of(one.analysis.actions, [&](const Action& action) {
    return action.is<op::Opaque, op::Unknown>() || (action.is<op::Write>() && old.is_unique()) ||
           (action.is<op::DropColumn, op::AlterColumnType>() && old.uses(action.object, action.part)) ||
           (action.is<op::Drop, op::RenameObject>() && same_object(action.object, old.table));
  });
}

bool may_serve_foreign_key(const Schema& schema, const Dependent& index) {
  if (!index.is_unique() || index.columns.empty()) return false;
  return std::ranges::any_of(schema.dependents_of(index.table, index.columns.front()), [&](const Dependent& one) {
    return same_object(one.other, index.table) && std::ranges::is_permutation(one.referenced, index.key);
  });
}

Restated after_everything(const SplitDraft& draft, const Restated& original, const std::string& text, Purpose purpose) {
  Restated made = restated_as(draft, original, text);
  made.piece.emplace().stage = Stage::kPostDeploy;
  made.piece->timing = Piece::Timing::kAfterAll;
  made.piece->purpose = std::move(purpose);
  return made;
}

std::string swap_sql(const SplitDraft& draft, const Dependent& old, const std::string& temporary) {
  const std::string index = name_beside(draft, old.table, old.name);
  const std::string identity = fmt::format(
      "  IF (SELECT indisreplident FROM pg_index WHERE indexrelid = {}::regclass) THEN\n"
      "    ALTER TABLE {} REPLICA IDENTITY USING INDEX {};\n  END IF;\n",
      as_sql_text(index), name_beside(draft, old.table, old.table.name), sql_name(temporary));
  return fmt::format("DO $syzygy$\nBEGIN\n{}  DROP INDEX {};\n  ALTER INDEX {} RENAME TO {};\nEND\n$syzygy$",
                     old.is_unique() ? identity : "", index, name_beside(draft, old.table, temporary),
                     sql_name(old.name));
}

// Empty if the statement has another form.
std::string with_index_name(const std::string& create, const std::string& name) {
  for (const char* head : {"CREATE INDEX ", "CREATE UNIQUE INDEX "}) {
    if (const auto parts = match_sql(create, std::string(head) + "{name} ON {rest}"))
      return head + sql_name(name) + " ON " + parts->at("rest");
  }
  return {};
}

// Around a column's rename, with the same definition: the index stays, and only gets its new name.
Result<bool> keep_renamed_indexes(const SplitDraft& draft, std::vector<Restated>& statements, PatternReport&) {
  bool changed = false;
  for (std::size_t drop = statements.size(); drop-- > 0;) {
    auto old = dropped_index(draft.schema, statements[drop]);
    std::vector<std::string> new_names;
    for (std::size_t i = drop + 1; old && i < statements.size() && !needs_absence(*old, statements[i]); ++i) {
      const Action& action = statements[i].analysis.actions.front();
      if (action.is<op::RenameColumn>() && old->uses(action.object, action.part)) {
        old->body = old->body_with(action.part, new_name_of(action));
        new_names.push_back(new_name_of(action));
      }
      const Action* create = index_built_on(old->table, statements[i]);
      if (new_names.empty() || create == nullptr || create->object.name.empty()) continue;
      Schema after = draft.schema;
      for (const Restated& one : std::span(statements).first(i + 1)) after.apply(one.analysis);
      auto made = after.dependent(old->table, create->object.name);
      for (const std::string& name : new_names) {
        if (made) made->body = made->body_with(name, name);  // so that both quote it alike
      }
      if (!made || !made->body || made->body != old->body || made->kind != old->kind) continue;
      if (made->name == old->name) {
        statements.erase(statements.begin() + static_cast<std::ptrdiff_t>(i));
      } else {
        statements[i] = after_everything(
            draft, statements[i],
            "ALTER INDEX " + name_beside(draft, old->table, old->name) + " RENAME TO " + sql_name(made->name),
            {"rename_" + old->name, "rename index " + old->name + " to " + made->name});
      }
      statements.erase(statements.begin() + static_cast<std::ptrdiff_t>(drop));
      changed = true;
      break;
    }
  }
  return changed;
}

Result<bool> swap_recreated_indexes(const SplitDraft& draft, std::vector<Restated>& statements, PatternReport&) {
  bool changed = false;
  for (std::size_t drop = statements.size(); drop-- > 0;) {
    const auto old = dropped_index(draft.schema, statements[drop]);
    for (std::size_t i = drop + 1; old && i < statements.size() && !needs_absence(*old, statements[i]); ++i) {
      const Action* create = index_built_on(old->table, statements[i]);
      if (create == nullptr || create->object.name != old->name) continue;
      const std::string temporary = made_name({"syzygy_new", old->name});
      const std::string build = with_index_name(statements[i].statement.text, temporary);
      if (build.empty() || may_serve_foreign_key(draft.schema, *old)) break;
      const Statement& dropping = statements[drop].statement;
      if (old->is_unique() && draft.options.stage_for(dropping.place.line) != Stage::kPostDeploy) {
        return refusal_at(Dialect::kPostgres, draft.migration.up.path, dropping,
                          {"SPLIT_STAGE_NEEDED",
                           "replaces unique " + old->description() + ", which stays until after the deployment",
                           "Does new code write only what the old index allows?",
                           {stage_fix("if so", Stage::kPostDeploy),
                            model_fix("if not, release the new index before the code that needs it")}});
      }
      Restated swap =
          after_everything(draft, statements[drop], swap_sql(draft, *old, temporary),
                           {"replace_" + old->name, "replace index " + old->name + " with its new version", true});
      swap.chunk.before = statements[drop].chunk.before +
                          "-- syzygy:ignore drop-index because the swap must be atomic, and its lock is brief\n";
      change_text(draft, statements[i], build);
      statements.insert(statements.begin() + static_cast<std::ptrdiff_t>(i + 1), std::move(swap));
      statements.erase(statements.begin() + static_cast<std::ptrdiff_t>(drop));
      changed = true;
      break;
    }
  }
  return changed;
}

}  // namespace

const Pattern kRenamedIndexes{
    .purpose = "keep the index of the renamed column", .apply = keep_renamed_indexes, .removes = true};
const Pattern kRecreatedIndexes{
    .purpose = "swap the new index in", .apply = swap_recreated_indexes, .removes = true, .is_last_resort = true};

}  // namespace syzygy::migration
