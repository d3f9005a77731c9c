// An index that a migration drops and creates again. The table must not lack it in between.
#include <fmt/format.h>

#include <algorithm>
#include <optional>
#include <span>

#include "migration/effects/operation_traits.h"
#include "migration/rewrite/patterns/patterns.h"
#include "migration/rewrite/questions/replaced_keys.h"
#include "migration/rewrite/schedule/removals.h"
#include "migration/rewrite/sql/deparse.h"
#include "migration/rules/common/messages.h"
#include "migration/schema/types.h"
#include "migration/schema/unique_keys.h"
#include "migration/sql/generated/pattern.h"
#include "migration/sql/text/keywords.h"
#include "migration/sql/text/white_space.h"

namespace syzygy::migration {
namespace {

const Action* sole_action(const Restated& one) {
  const bool is_plain = !one.piece && !one.analysis.is_block && one.analysis.actions.size() == 1;
  return is_plain ? &one.analysis.actions.front() : nullptr;
}

std::optional<Dependent> dropped_index(const Schema& schema, const Restated& one) {
  const Action* drop = sole_action(one);
  const KnownIndex* known =
      drop != nullptr && drops(*drop, ObjectKind::kIndex) && !drop->cascade ? schema.index(drop->object) : nullptr;
  const KnownTable* table = known != nullptr ? schema.find_table(known->table) : nullptr;
  auto index =
      table != nullptr && !table->partitioned ? schema.dependent(known->table, known->name.name) : std::nullopt;
  return index && !index->is_constraint ? index : std::nullopt;
}

const Action* index_built_on(const ObjectName& table, const Restated& one) {
  const Action* create = sole_action(one);
  return create != nullptr && create->is<op::CreateIndex>() && same_object(create->on, table) ? create : nullptr;
}

// Whether the statement drops a function or type that the index names, or an extension, which it need not name.
bool drops_what_it_uses(const Dependent& index, const Restated& one) {
  return std::ranges::any_of(one.analysis.actions, [&](const Action& action) {
    if (!action.is<op::Drop>() || is_relation(action.object.kind)) return false;
    const auto is_dropped = [&](const ObjectName& used) { return same_object(used, action.object); };
    return drops(action, ObjectKind::kExtension) || std::ranges::any_of(objects_named_by(index), is_dropped);
  });
}

// Whether the statement may work only without the old index, or takes that away with a column.
bool needs_absence(const Dependent& old, const Restated& one) {
  return std::ranges::any_of(one.analysis.actions, [&](const Action& action) {
    return has_unknown_effects(action) || (action.is<op::Write>() && old.is_unique()) ||
           (action.is<op::DropColumn, op::AlterColumnType>() && old.uses(action.object, action.part)) ||
           (action.is<op::Drop, op::RenameObject>() && same_object(action.object, old.table));
  });
}

// A foreign key that one of the `earlier` statements drops does not count.
bool may_serve_foreign_key(const Schema& schema, const Dependent& index, std::span<const Restated> earlier) {
  if (!index.is_unique() || index.columns.empty()) return false;
  return std::ranges::any_of(schema.dependents_of(index.table, index.columns.front()), [&](const Dependent& one) {
    const auto drops_it = [&](const Action& action) {
      return action.is<op::DropConstraint>() && one.is_called(action.object, action.part);
    };
    return same_object(one.other, index.table) && std::ranges::is_permutation(one.referenced, index.key) &&
           !any_action(earlier, drops_it);
  });
}

Restated after_everything(const SplitDraft& draft, const Restated& original, const std::string& text, Purpose purpose) {
  Restated made = restated_as(draft, original, text);
  made.piece.emplace().stage = Stage::kPostDeploy;
  made.piece->timing = Piece::Timing::kAfterAll;
  made.piece->purpose = std::move(purpose);
  return made;
}

// The index that `create` builds, with these columns quoted as Dependent::body_with() does.
std::optional<Dependent> index_after(Schema schema, std::span<const Restated> statements, const Action& create,
                                     const std::vector<std::string>& columns) {
  for (const Restated& one : statements) schema.apply(one.analysis);
  auto made = schema.dependent(create.on, create.object.name);
  for (const std::string& name : columns) {
    if (made) made->body = made->body_with(name, name);
  }
  return made;
}

// Around a column's rename, with the same definition: the index stays, and only gets its new name.
Result<bool> keep_renamed_indexes(const SplitDraft& draft, std::vector<Restated>& statements, PatternReport& report) {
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
      const auto made = index_after(draft.schema, std::span(statements).first(i + 1), *create, new_names);
      if (!made || !made->body || made->body != old->body || made->kind != old->kind) {
        report.decline(statements[drop], "the new index has another definition");
        continue;
      }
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

// ---- Under the same name: the new index is built under a temporary one, and is swapped in after the deployment.

std::optional<Dependent> dropped_index_or_key(const Schema& schema, const Restated& one) {
  const Action* drop = sole_action(one);
  if (drop == nullptr || !drop->is<op::DropConstraint>()) return dropped_index(schema, one);
  const KnownTable* table = schema.table(drop->object);
  auto key = table != nullptr && !table->partitioned && !drop->cascade ? schema.dependent(drop->object, drop->part)
                                                                       : std::nullopt;
  return key && key->kind == ConstraintKind::kUnique ? key : std::nullopt;
}

// The recipe for ADD UNIQUE covers a constraint that replaces a constraint.
bool takes_name_of(const Dependent& old, const Restated& one) {
  if (const Action* create = index_built_on(old.table, one)) return create->object.name == old.name;
  const Action* add = sole_action(one);
  return add != nullptr && !old.is_constraint && add->is<op::AddConstraint>() &&
         constraint_kind(*add) == ConstraintKind::kUnique && old.is_called(add->object, add->part);
}

// The statements that build the new index as `temporary`, and then give it the old name.
std::optional<UniqueApart> built_aside(const SplitDraft& draft, const Dependent& old, const Restated& create,
                                       const std::string& temporary) {
  const std::string& text = create.statement.text;
  const auto aside =
      create.analysis.alters_table
          ? unique_apart(text, 0, name_beside(draft, old.table, old.table.name), old.name, temporary)
          : UniqueApart{text,
                        "ALTER INDEX " + name_beside(draft, old.table, temporary) + " RENAME TO " + sql_name(old.name),
                        temporary};
  if (!aside) return std::nullopt;
  for (const std::string head : {"CREATE INDEX ", "CREATE UNIQUE INDEX "}) {
    if (const auto parts = match_sql(aside->index, head + "{name} ON {rest}"))
      return UniqueApart{head + sql_name(temporary) + " ON " + parts->at("rest"), aside->constraint, temporary};
  }
  return std::nullopt;
}

std::string swap_sql(const SplitDraft& draft, const Dependent& old, const UniqueApart& aside) {
  const std::string index = name_beside(draft, old.table, old.name);
  const std::string alter = "ALTER TABLE " + name_beside(draft, old.table, old.table.name);
  const std::string identity = fmt::format(
      "  IF (SELECT indisreplident FROM pg_index WHERE indexrelid = {}::regclass) THEN\n"
      "    {} REPLICA IDENTITY USING INDEX {};\n  END IF;\n",
      as_sql_text(index), alter, sql_name(aside.name));
  return fmt::format("DO $syzygy$\nBEGIN\n{}  {};\n  {};\nEND\n$syzygy$", old.is_unique() ? identity : "",
                     old.is_constraint ? alter + " DROP CONSTRAINT " + sql_name(old.name) : "DROP INDEX " + index,
                     aside.constraint);
}

bool has_answer(const SplitDraft& draft, const Restated& one, Stage stage) {
  const auto answer = draft.options.answers.find(one.statement.place.line);
  return answer != draft.options.answers.end() && answer->second.stage == stage;
}

// Whether the author wants both keys between the stages. As written, the new one would wait for the old one's name.
bool keeps_both_keys(const SplitDraft& draft, const Restated& drop, const Restated& create) {
  return key_added_by(create.analysis.actions.front()) && has_answer(draft, drop, Stage::kPostDeploy) &&
         has_answer(draft, create, Stage::kPreDeploy);
}

Result<void> ask_about_uniqueness(const SplitDraft& draft, const Dependent& old, const Restated& drop,
                                  const Restated& create) {
  const auto was = key_dropped_by(drop.analysis.actions.front(), draft.schema);
  const auto is = key_added_by(create.analysis.actions.front());
  const std::size_t line = drop.statement.place.line;
  // The author may have given the answer to late-unique-drop, which asks the same.
  const bool keeps_old_key =
      draft.options.stage_for(line) == Stage::kPostDeploy || has_answer(draft, drop, Stage::kPostDeploy);
  if (!was || (is && reject_same_rows(*was, *is)) || keeps_old_key) return {};
  const std::size_t new_line = create.statement.place.line;
  Fix late = stage_fix("if new code works with the old key alone, replace the key once old code has stopped",
                       Stage::kPostDeploy);
  if (is && new_line != line) late.code = fmt::format("--stage {}=post_deploy --stage {}=post_deploy", line, new_line);
  std::vector<Fix> fixes{std::move(late)};
  if (is) {
    fixes.insert(fixes.begin(), keep_both_keys_fix(line, new_line));
    fixes.push_back(postpone_duplicates_fix());
  } else {
    fixes.push_back(edit_fix("if new code writes duplicates, replace the index in an earlier release than that code"));
  }
  return refusal_at(
      Dialect::kPostgres, draft.migration.up.path, drop.statement,
      {"SPLIT_STAGE_NEEDED", "replaces unique index " + old.name + ", which stays until after the deployment",
       "Which key of " + describe(old.table) +
           " does new code need for ON CONFLICT, and do its rows satisfy the old one?",
       std::move(fixes)});
}

// Whether a statement below the new index may work only after the swap. A foreign key would bind to the old index.
bool needs_swap(const Dependent& old, const Restated& create, const Restated& one) {
  const auto refers_to_it = [&](const Action& action) {
    return same_object(action.other, old.table) && has_any_name(one.statement.text, old.key);
  };
  return has_any_name(one.statement.text, {&old.name, 1}, 1) ||
         std::ranges::any_of(one.analysis.actions, [&](const Action& action) {
           if (has_unknown_effects(action) || action.is<op::Set>() || refers_to_it(action) ||
               std::ranges::any_of(parts_of(action), refers_to_it))
             return true;
           if (action.is<op::DropColumn, op::AlterColumnType>())
             return same_object(action.object, old.table) &&
                    (old.uses(action.object, action.part) || has_any_name(create.statement.text, {&action.part, 1}));
           return same_object(action.object, old.table) && action.is<op::Write, op::Drop, op::Rename, op::SetSchema>();
         });
}

// The same for a dump's USING btree (name) as for a generator's ("name").
std::optional<std::string> plain_definition(Dependent index) {
  for (const std::string& column : index.columns) index.body = index.body_with(column, column);
  if (!index.body) return std::nullopt;
  const auto parts = match_sql(*index.body, "USING btree {rest}");
  return token_text(Dialect::kPostgres, parts ? parts->at("rest") : *index.body);
}

// Whether the statements, from the DROP to the CREATE, only make way for a type change that rewrites no rows.
// TypeORM writes that for a longer varchar.
bool is_recreated_needlessly(const Schema& schema, const Dependent& old, std::span<const Restated> statements) {
  const auto retypes_in_place = [&](const Restated& statement) {
    const Action* change = sole_action(statement);
    return change != nullptr && change->is<op::AlterColumnType>() &&
           type_work(schema, *change, false) != TypeWork::kRewrite;
  };
  const auto can_keep_index = [&](const Restated& statement) {
    return !needs_absence(old, statement) || retypes_in_place(statement);
  };
  const Action* create = index_built_on(old.table, statements.back());
  const bool may_be_absent = statements.front().analysis.actions.front().if_exists;
  if (create == nullptr || old.is_constraint || may_be_absent || !std::ranges::all_of(statements, can_keep_index))
    return false;
  const auto made = index_after(schema, statements, *create, {});
  return made && made->kind == old.kind && plain_definition(old) && plain_definition(*made) == plain_definition(old);
}

Result<bool> swap_index(const SplitDraft& draft, std::vector<Restated>& statements, std::size_t position,
                        PatternReport& report) {
  const auto drop = statements.begin() + static_cast<std::ptrdiff_t>(position);
  const auto found = dropped_index_or_key(draft.schema, *drop);
  if (!found) return false;
  const Dependent& old = *found;
  const auto create =
      std::find_if(drop, statements.end(), [&](const Restated& one) { return takes_name_of(old, one); });
  if (create == statements.end()) return false;
  if (!draft.was_refused && !keeps_both_keys(draft, *drop, *create)) return false;  // it is a last resort
  const auto decline = [&](std::string why) {
    report.decline(*drop, std::move(why));
    return false;
  };
  const auto user = std::find_if(
      drop + 1, create, [&](const Restated& one) { return needs_absence(old, one) || drops_what_it_uses(old, one); });
  const bool has_rename = any_action(statements, [](const Action& action) { return action.is<op::RenameColumn>(); });
  const bool loses_input = std::any_of(drop, create, [&](const Restated& one) { return drops_what_it_uses(old, one); });
  if (user != create && !has_rename && !loses_input && is_recreated_needlessly(draft.schema, old, {drop, create + 1})) {
    report.decisions.push_back("index " + old.name + " is kept, because its definition does not change");
    statements.erase(create);
    statements.erase(drop);
    return true;
  }
  if (user != create) return decline(line_of(*user) + " may need the old one to be gone");
  const auto earlier = std::span(statements).first(position);
  if (may_serve_foreign_key(draft.schema, old, earlier)) return decline("a foreign key uses the old one");
  const auto aside = built_aside(draft, old, *create, made_name({"syzygy_new", old.name}));
  if (!aside) return decline("it cannot be built under another name");
  // Both new versions would be built before the deployment, under one temporary name.
  const auto builds_aside = [&](const Action& action) {
    return action.is<op::CreateIndex>() && action.object.name == aside->name;
  };
  if (any_action(statements, builds_aside)) return decline("the file replaces it twice");
  SYZYGY_TRY(ask_about_uniqueness(draft, old, *drop, *create));
  Restated swap =
      after_everything(draft, *drop, swap_sql(draft, old, *aside),
                       {"replace_" + old.name, "replace index " + old.name + " with its new version", true});
  swap.chunk.before =
      drop->chunk.before + "-- syzygy:ignore drop-index because the swap must be atomic, and its lock is brief\n";
  change_text(draft, *create, aside->index);
  *drop = std::move(swap);
  std::rotate(drop, drop + 1, std::find_if(create + 1, statements.end(), [&](const Restated& one) {
                return needs_swap(old, *create, one) || drops_what_it_uses(old, one);
              }));
  report.decisions.push_back("index " + old.name + " stays until its new version is swapped in, after the deployment");
  return true;
}

Result<bool> swap_recreated_indexes(const SplitDraft& draft, std::vector<Restated>& statements, PatternReport& report) {
  std::vector<Restated> result;
  for (const Restated& one : statements) {
    const std::vector<Restated> parts =
        drops(one.analysis.actions.front(), ObjectKind::kIndex) ? divided(draft, one) : std::vector{one};
    result.insert(result.end(), parts.begin(), parts.end());
  }
  bool changed = false;
  for (std::size_t i = result.size(); i-- > 0;) {
    const bool swapped = SYZYGY_TRY(swap_index(draft, result, i, report));
    changed = changed || swapped;
  }
  if (changed) statements = std::move(result);
  return changed;
}

}  // namespace

const Pattern kRenamedIndexes{
    .purpose = "keep the index of the renamed column", .apply = keep_renamed_indexes, .removes = true};
const Pattern kRecreatedIndexes{.purpose = "swap the new index in", .apply = swap_recreated_indexes, .removes = true};

}  // namespace syzygy::migration
