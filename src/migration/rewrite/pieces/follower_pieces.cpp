#include "migration/rewrite/pieces/follower_pieces.h"

#include <fmt/format.h>

#include <algorithm>
#include <iterator>
#include <utility>

#include "migration/rewrite/patterns/enum_replacement.h"
#include "migration/rules/common/type_family.h"
#include "migration/schema/types.h"
#include "migration/sql/editing/clause_text.h"

namespace syzygy::migration::recipes {
namespace {

// Whether the column is an operand of anything but IS [NOT] NULL.
bool computes_with(const Dependent& one, const std::string& column) {
  return count_operands(one.body.value_or(""), column) > (one.is_index() ? std::ranges::count(one.key, column) : 0);
}

// PostgreSQL stores an expression over a varchar with a cast to text, and the plain ALTER keeps that cast.
bool needs_cast_to_text(const Schema& schema, const Action& change) {
  const KnownColumn* known = schema.column(change.object, change.part);
  const auto base_of = [&](const std::string& type) { return type_named(schema.stored_as(type)).name; };
  const std::string to = base_of(change.get<op::AlterColumnType>().type);
  return known != nullptr && base_of(known->type) == "varchar" && to != "text" && to != "varchar" && to != "bpchar";
}

// A NOT VALID constraint follows as it is.
bool is_validated(const Schema& schema, const Dependent& one) {
  const KnownConstraint* known = schema.constraint(one.table, one.name);
  return known == nullptr || known->valid;
}

// Sessions do not choose the values of such a key, so they do not race to insert the same one.
bool is_numbered(const Schema& schema, const Attachments& attachments, const Dependent& key) {
  return std::ranges::any_of(key.key, [&](const std::string& name) {
    const KnownColumn* column = schema.column(key.table, name);
    return (column != nullptr && column->owns_sequence) || attachments.is_numbered(key.table, name);
  });
}

std::string converted_index_name(const Dependent& index, const Action& change) {
  return made_name({"syzygy", index.name, change.part, "new"});
}

// To the rest of the migration, the swap changes each follower but keeps its name.
Action replacement_of(const Dependent& one) {
  if (one.is_constraint) return action_on(op::RenameConstraint{{one.name}}, one.table, one.name);
  return Action(op::RenameObject{{one.name}}, {ObjectKind::kIndex, one.table.schema, one.name});
}

// Whether the author has written the index for the new type.
bool is_replacement(const Context& context, const Dependent& one) {
  return std::ranges::any_of(context.removed.indexes, [&](const ReplacedIndex& index) {
    return !one.is_constraint && one.is_called(index.replacement.table, index.replacement.name);
  });
}

// Empty if it can.
std::string why_cannot_follow(const Context& context, const Dependent& one, const Action& action,
                              const std::string& copy) {
  if (context.is_partitioned(one.table) || context.is_partitioned(one.other)) return "it involves a partitioned table";
  if (one.is_unique() && one.deferrable) return "a DEFERRABLE key cannot be built in advance";
  if (!one.body_with(action.part, copy)) return "its definition cannot be repeated for a copy";
  if (is_validated(context.initial, one) != is_validated(context.schema, one)) return "this migration validates it";
  const bool joins_enums = one.kind == ConstraintKind::kForeignKey && replaces_enum(action.get<op::AlterColumnType>());
  if (joins_enums) return "both of its columns would have to change at once";
  if (is_lossless(context, action) || is_replacement(context, one)) return {};
  if (one.kind == ConstraintKind::kForeignKey) return "the conversion may change the values that it compares";
  if (needs_cast_to_text(context.schema, action) && computes_with(one, action.part))
    return "it treats the column as text";
  return divides(one.body.value_or("")) ? "its division may mean something else for the new type" : "";
}

// Whether a later part of the migration gives the column a constraint, as if to replace one that it has dropped.
bool is_constrained_later(const Context& context, const Dependent& dropped) {
  const auto replaces_it = [&](const Action& later) {
    return same_object(later.table(), dropped.table) && constraint_kind(later) != ConstraintKind::kNone &&
           std::ranges::find_first_of(columns_of(later), dropped.columns) != columns_of(later).end();
  };
  return std::ranges::any_of(context.migration.subspan(context.index),
                             [&](const Analysis& later) { return std::ranges::any_of(later.actions, replaces_it); });
}

std::unexpected<Error> refuse_follower(const Context& context, const Action& action, const Dependent& one,
                                       const std::string& why) {
  return context.refuse("changes the type of " + described(action) + ", which split cannot do safely because " +
                            one.description() + " depends on the column, and " + why,
                        fixes_for_dependent());
}

// Fills in Followers::all, and the names of those that are dropped before the swap.
Result<Followers> dependents_at_swap(const Context& context, const Action& action, bool late) {
  Followers followers;
  for (const Dependent& one : context.dependents.at(&action)) {
    // The current statement may have dropped it.
    const bool was_known = context.initial.constraint(one.table, one.name) != nullptr;
    if (one.is_constraint && was_known && context.schema.constraint(one.table, one.name) == nullptr) continue;
    if (one.kind != ConstraintKind::kNone && !context.initial.dependent(one.table, one.name))
      return refuse_follower(context, action, one, "this migration adds or renames it");
    followers.all.push_back(one);
  }
  for (Dependent& one : context.initial.dependents_of(action.object, action.part)) {
    const auto is_it = [&](const Dependent& kept) { return kept.is_called(one.table, one.name); };
    if (std::ranges::any_of(followers.all, is_it)) continue;
    // It is dropped after the deployment: before a late swap, but after an early one.
    if (late && (one.kind == ConstraintKind::kNone || !is_constrained_later(context, one))) {
      followers.names.push_back(one.name);
    } else if (!one.is_constraint && context.schema.was_dropped({ObjectKind::kIndex, one.table.schema, one.name}) &&
               !late) {
      followers.all.push_back(std::move(one));
    } else {
      return refuse_follower(context, action, one,
                             "it would not be enforced between the statements that drop and replace it");
    }
  }
  return followers;
}

// The index that the migration creates after the type change takes the place of the one that it drops before.
Result<void> use_replacements(const Context& context, const Action& action, bool late, Followers& followers) {
  for (const ReplacedIndex& index : context.removed.indexes) {
    const auto old = std::ranges::find_if(followers.all, [&](const Dependent& one) {
      return !one.is_constraint && one.is_called(index.replacement.table, index.name);
    });
    if (old == followers.all.end()) continue;
    if (!late && old->is_unique() && old->body != index.replacement.body)
      return refuse_follower(context, action, *old, "its replacement may reject what old code writes");
    *old = index.replacement;
    if (index.name != old->name) followers.names.push_back(index.name);
    followers.replaced.push_back(index.name);
  }
  return {};
}

void note_follower(const Context& context, const Action& action, const Dependent& one) {
  if (one.is_unique()) {
    context.note("until the swap, " + one.description() + " has a second index, and " + kUpsertRace);
  }
  const auto position = std::ranges::find(one.referenced, action.part);
  if (!same_object(one.other, action.object) || position == one.referenced.end()) return;
  const auto index = static_cast<std::size_t>(position - one.referenced.begin());
  const KnownColumn* referring = index < one.key.size() ? context.schema.column(one.table, one.key[index]) : nullptr;
  if (referring == nullptr ||
      !type_change(context.schema, action.get<op::AlterColumnType>().type, referring->type).narrows)
    return;
  const auto retypes = [&](const Action& other) {
    return other.is<op::AlterColumnType>() && other.part == referring->name && same_object(other.object, one.table);
  };
  if (context.any_later(one.table, retypes) || std::ranges::any_of(context.analysis.actions, retypes)) return;
  context.note("column " + referring->name + " of " + describe(one.table) + " refers to " + described(action) +
               " and stays " + referring->type + "; change its type too");
}

}  // namespace

bool is_lossless(const Context& context, const Action& action) {
  const auto& changed = action.get<op::AlterColumnType>();
  const KnownColumn* known = context.schema.column(action.object, action.part);
  if (known == nullptr || changed.converts) return false;
  if (replaces_enum(changed)) return true;
  const auto keeps = [&](const std::string& type) {
    return is_wider_in_family(context.schema, known->type, type) || (is_integer(known->type) && is_integer(type));
  };
  return keeps(changed.type) && std::ranges::all_of(changed.casts, keeps);
}

Result<Followers> followers_of(const Context& context, const Action& action, const std::string& copy, bool late) {
  Followers followers = SYZYGY_TRY(dependents_at_swap(context, action, late));
  SYZYGY_TRY(use_replacements(context, action, late, followers));
  for (const Dependent& one : followers.all) {
    if (const std::string why = why_cannot_follow(context, one, action, copy); !why.empty())
      return refuse_follower(context, action, one, why);
    followers.names.push_back(one.name);
    // Its validation follows the swap, which is too late to find a converted value that violates it.
    if (one.kind == ConstraintKind::kCheck && !is_lossless(context, action) && is_validated(context.schema, one)) {
      const std::string check = one.body_with(action.part, copy).value_or("");
      followers.conditions.push_back(check.substr(0, check.rfind(')') + 1) + " IS NOT FALSE");
    }
  }
  const auto key = std::ranges::find_if(followers.all, [&](const Dependent& one) {
    return one.is_unique() && !is_numbered(context.schema, context.directory.attachments(), one);
  });
  if (key != followers.all.end()) followers.contested_key = key->description();
  // ALTER SEQUENCE ... OWNED BY does not show in the schema, so any key may have a sequence.
  const KnownColumn* known = context.schema.column(action.object, action.part);
  const std::string& type = action.get<op::AlterColumnType>().type;
  followers.has_sequence = known != nullptr && !context.is_partitioned(action.object) && is_lossless(context, action) &&
                           is_integer(type) && is_wider_in_family(context.schema, known->type, type) &&
                           (known->owns_sequence || std::ranges::any_of(followers.all, &Dependent::is_unique));
  return followers;
}

Swap swap_with(const Context& context, const Followers& followers, const Action& action) {
  Swap swap;
  swap.replaced = followers.replaced;
  // A foreign key needs the key that it refers to, so it is dropped first and added last.
  std::vector<Dependent> ordered;
  std::ranges::copy_if(followers.all, std::back_inserter(ordered), &Dependent::is_index);
  std::ranges::remove_copy_if(followers.all, std::back_inserter(ordered), &Dependent::is_index);
  for (const Dependent& one : ordered) {
    if (!same_object(one.table, action.object)) swap.other_tables.insert(context.name_of_table(one.table));
    const std::string alter = "ALTER TABLE " + context.name_of_table(one.table);
    const std::string add = alter + " ADD CONSTRAINT " + sql_name(one.name);
    const std::string index = converted_index_name(one, action);
    if (!one.is_constraint) {
      swap.restores.push_back("ALTER INDEX " + context.name_beside(action, index) + " RENAME TO " + sql_name(one.name));
      continue;
    }
    swap.releases.insert(swap.releases.begin(), alter + " DROP CONSTRAINT " + sql_name(one.name));
    if (one.is_index()) {
      const char* kind = one.kind == ConstraintKind::kUnique ? " UNIQUE" : " PRIMARY KEY";
      swap.restores.push_back(add + kind + " USING INDEX " + sql_name(index));
    } else if (one.kind == ConstraintKind::kCheck) {
      swap.restores.push_back(add + " CHECK " + one.body.value_or("") + " NOT VALID");
    } else {
      const std::string referenced = one.referenced.empty() ? "" : " (" + sql_names(one.referenced) + ")";
      swap.restores.push_back(fmt::format("{} FOREIGN KEY ({}) REFERENCES {}{}{} NOT VALID", add, sql_names(one.key),
                                          context.name_of_table(one.other), referenced, one.body.value_or("")));
    }
  }
  return swap;
}

void add_follower_pieces(const Context& context, Pieces& pieces, const Action& action, const std::string& copy,
                         const Followers& followers) {
  Piece swap = std::move(pieces.back());
  pieces.pop_back();
  const Piece verification = pieces.back();
  Piece validation = scaffolding_piece(StepKind::kMaintenance, swap.stage, swap.step + 1, {}, Undo{});
  validation.role = Piece::Role::kConfirms;
  for (const Dependent& one : followers.all) {
    swap.acts_as.value().actions.push_back(replacement_of(one));
    if (one.is_index()) {
      Dependent index = one;
      index.body = one.body_with(action.part, copy);
      index.name = converted_index_name(one, action);
      pieces.push_back(index_of_copy(context, index, one, verification, one.columns));
      swap.down.sql += ";\n" + create_index_sql(index, context.table_of(action), false);
    } else if (is_validated(context.schema, one)) {
      validation.text += (validation.text.empty() ? "ALTER TABLE " : ";\nALTER TABLE ") +
                         context.name_of_table(one.table) + " VALIDATE CONSTRAINT " + sql_name(one.name);
      Action validates = action_on(op::ValidateConstraint{}, one.table, one.name);
      if (validation.acts_as) {
        validation.acts_as->actions.push_back(std::move(validates));
      } else {
        validation.acts_as = Analysis{{}, Actions(std::move(validates))};
      }
    }
    note_follower(context, action, one);
  }
  const auto is_searched = [](const Dependent& one) { return one.kind != ConstraintKind::kCheck; };
  if (std::ranges::any_of(followers.all, is_searched))
    pieces.push_back(statistics_of_copy(context, action, copy, action.part, verification));
  if (!validation.text.empty()) swap.down.sql += ";\n" + validation.text;
  pieces.push_back(std::move(swap));
  if (!validation.text.empty()) pieces.push_back(std::move(validation));
}

std::string create_index_sql(const Dependent& index, const std::string& table, bool concurrently) {
  return fmt::format("CREATE {}INDEX {}{} ON {} {}", index.is_unique() ? "UNIQUE " : "",
                     concurrently ? "CONCURRENTLY " : "", sql_name(index.name), table, index.body.value_or(""));
}

Piece index_of_copy(const Context& context, const Dependent& index, const Dependent& original, const Piece& after,
                    const std::vector<std::string>& needs) {
  const std::string name = context.name_of_table({ObjectKind::kIndex, index.table.schema, index.name});
  const char* ignore = index.is_unique() && after.stage == Stage::kPreDeploy
                           ? "-- syzygy:ignore new-unique because the original column is unique\n"
                           : "";
  Piece made = scaffolding_piece(StepKind::kCreateIndex, after.stage, after.step,
                                 ignore + create_index_sql(index, context.name_of_table(index.table), true), Undo{},
                                 "DROP INDEX CONCURRENTLY IF EXISTS " + name);
  made.purpose = {"copy_" + original.name, "build a second index for " + original.description()};
  made.acts_as = after.acts_as;
  auto& helper = *made.acts_as.value().actions.front().as<op::AddColumn>();
  std::ranges::copy(needs, std::back_inserter(helper.parts.front().as<op::Constraint>()->columns));
  if (index.is_unique() && after.stage == Stage::kPostDeploy) helper.constraint = ConstraintKind::kUnique;  // can fail
  return made;
}

// In a block, so that later migrations need not wait for it.
Piece statistics_of_copy(const Context& context, const Action& action, const std::string& copy,
                         const std::string& subject, const Piece& after) {
  Piece made = scaffolding_piece(
      StepKind::kMaintenance, after.stage, after.step,
      fmt::format("DO $syzygy$ BEGIN ANALYZE {} ({}); END $syzygy$", context.table_of(action), sql_name(copy)), Undo{});
  made.purpose = column_purpose("analyze", "collect statistics for {}", action.object, subject);
  made.acts_as = after.acts_as;
  return made;
}

}  // namespace syzygy::migration::recipes
