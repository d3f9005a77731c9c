// The indexes, constraints and sequence that follow a column to its copy.
#include <fmt/format.h>

#include <algorithm>
#include <utility>

#include "migration/rewrite/enum_replacement.h"
#include "migration/rewrite/pieces.h"
#include "migration/rules/type_family.h"
#include "migration/sql/clause_text.h"

namespace syzygy::migration {
namespace {

constexpr const char* kUpsertRace =
    "two sessions that insert the same new key at the same moment with ON CONFLICT can get a unique violation";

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

std::string create_index_sql(const Dependent& index, const std::string& table, bool concurrently) {
  return fmt::format("CREATE {}INDEX {}{} ON {} {}", index.is_unique() ? "UNIQUE " : "",
                     concurrently ? "CONCURRENTLY " : "", sql_name(index.name), table, index.body.value_or(""));
}

// To the rest of the migration, the swap changes each follower but keeps its name.
Action replacement_of(const Dependent& one) {
  if (one.is_constraint) return action_on(op::RenameConstraint{{one.name}}, one.table, one.name);
  return Action(op::RenameObject{{one.name}}, {ObjectKind::kIndex, one.table.schema, one.name});
}

}  // namespace

// --- Type changes

// Empty if it can.
std::string Rewriter::why_cannot_follow(const Dependent& one, const Action& action, const std::string& copy) const {
  if (is_partitioned(one.table) || is_partitioned(one.other)) return "it involves a partitioned table";
  if (one.is_unique() && one.deferrable) return "a DEFERRABLE key cannot be built in advance";
  if (!one.body_with(action.part, copy)) return "its definition cannot be repeated for a copy";
  if (is_validated(initial_, one) != is_validated(schema_, one)) return "this migration validates it";
  const bool joins_enums = one.kind == ConstraintKind::kForeignKey && replaces_enum(action.get<op::AlterColumnType>());
  if (joins_enums) return "both of its columns would have to change at once";
  if (is_lossless(action)) return {};
  if (one.kind == ConstraintKind::kForeignKey) return "the conversion may change the values that it compares";
  if (needs_cast_to_text(schema_, action) && computes_with(one, action.part)) return "it treats the column as text";
  return divides(one.body.value_or("")) ? "its division may mean something else for the new type" : "";
}

// Whether a later part of the migration gives the column a constraint, as if to replace one that it has dropped.
bool Rewriter::is_constrained_later(const Dependent& dropped) const {
  const auto replaces_it = [&](const Action& later) {
    return same_object(later.table(), dropped.table) && constraint_kind(later) != ConstraintKind::kNone &&
           std::ranges::find_first_of(columns_of(later), dropped.columns) != columns_of(later).end();
  };
  return std::any_of(analysis_, migration_.data() + migration_.size(),
                     [&](const Analysis& later) { return std::ranges::any_of(later.actions, replaces_it); });
}

Result<Rewriter::Followers> Rewriter::followers_of(const Action& action, const std::string& copy, bool late) {
  const auto refuse_for = [&](const Dependent& one, const std::string& why) {
    return refuse("SPLIT_REFUSED", "changes the type of " + described(action) +
                                       ", which split cannot do safely because " + one.description() +
                                       " depends on the column, and " + why + ". " + kRemoveDependent);
  };
  Followers followers;
  for (const Dependent& one : dependents_.at(&action)) {
    // The current statement may have dropped it.
    const bool was_known = initial_.constraint(one.table, one.name) != nullptr;
    if (one.is_constraint && was_known && schema_.constraint(one.table, one.name) == nullptr) continue;
    if (one.kind != ConstraintKind::kNone && !initial_.dependent(one.table, one.name))
      return refuse_for(one, "this migration adds or renames it");
    followers.all.push_back(one);
  }
  for (Dependent& one : initial_.dependents_of(action.object, action.part)) {
    const auto is_it = [&](const Dependent& kept) { return kept.is_called(one.table, one.name); };
    if (std::ranges::any_of(followers.all, is_it)) continue;
    // It is dropped after the deployment: before a late swap, but after an early one.
    if (late && (one.kind == ConstraintKind::kNone || !is_constrained_later(one))) {
      followers.names.push_back(one.name);
    } else if (!one.is_constraint && schema_.was_dropped({ObjectKind::kIndex, one.table.schema, one.name}) && !late) {
      followers.all.push_back(std::move(one));
    } else {
      return refuse_for(one, "it would not be enforced between the statements that drop and replace it");
    }
  }
  for (const Dependent& one : followers.all) {
    if (const std::string why = why_cannot_follow(one, action, copy); !why.empty()) return refuse_for(one, why);
    followers.names.push_back(one.name);
    // Its validation follows the swap, which is too late to find a converted value that violates it.
    if (one.kind == ConstraintKind::kCheck && !is_lossless(action) && is_validated(schema_, one)) {
      const std::string check = one.body_with(action.part, copy).value_or("");
      followers.conditions.push_back(check.substr(0, check.rfind(')') + 1) + " IS NOT FALSE");
    }
  }
  const auto key = std::ranges::find_if(followers.all, [&](const Dependent& one) {
    return one.is_unique() && !is_numbered(schema_, directory_.attachments(), one);
  });
  if (key != followers.all.end()) followers.contested_key = key->description();
  // ALTER SEQUENCE ... OWNED BY does not show in the schema, so any key may have a sequence.
  const KnownColumn* known = schema_.column(action.object, action.part);
  const std::string& type = action.get<op::AlterColumnType>().type;
  followers.has_sequence = known != nullptr && !is_partitioned(action.object) && is_lossless(action) &&
                           is_integer(type) && is_wider_in_family(schema_, known->type, type) &&
                           (known->owns_sequence || std::ranges::any_of(followers.all, &Dependent::is_unique));
  return followers;
}

// Joins the question about unique keys to that about the stage, since --stage answers both.
Result<void> Rewriter::ask_about_swap(const Action& action, const Followers& followers,
                                      const Result<Stage>& stage) const {
  if (answer_ || followers.contested_key.empty()) return stage ? Result<void>() : std::unexpected(stage.error());
  const std::string race = "From its build until the swap, a second index for " + followers.contested_key +
                           " exists, and " + kUpsertRace + ".";
  if (!stage) {
    Error both = stage.error();
    both.message += "\n" + race + " --stage accepts that too.";
    return std::unexpected(std::move(both));
  }
  return refuse("SPLIT_STAGE_NEEDED",
                fmt::format("changes the type of {}, which is part of a unique key. {} If the application does not do "
                            "that, or retries, pass --stage {}",
                            described(action), race, to_string(*stage)));
}

Swap Rewriter::swap_with(const Followers& followers, const Action& action) const {
  Swap swap;
  // A foreign key needs the key that it refers to, so it is dropped first and added last.
  std::vector<Dependent> ordered;
  std::ranges::copy_if(followers.all, std::back_inserter(ordered), &Dependent::is_index);
  std::ranges::remove_copy_if(followers.all, std::back_inserter(ordered), &Dependent::is_index);
  for (const Dependent& one : ordered) {
    if (!same_object(one.table, action.object)) swap.other_tables.insert(name_of_table(one.table));
    const std::string alter = "ALTER TABLE " + name_of_table(one.table);
    const std::string add = alter + " ADD CONSTRAINT " + sql_name(one.name);
    const std::string index = converted_index_name(one, action);
    if (!one.is_constraint) {
      swap.restores.push_back("ALTER INDEX " + name_beside(action, index) + " RENAME TO " + sql_name(one.name));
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
                                          name_of_table(one.other), referenced, one.body.value_or("")));
    }
  }
  return swap;
}

// `pieces` are those of bridge_pieces().
void Rewriter::add_follower_pieces(Pieces& pieces, const Action& action, const std::string& copy,
                                   const Followers& followers) {
  Piece swap = std::move(pieces.back());
  pieces.pop_back();
  const Piece verification = pieces.back();
  Piece validation = outside(piece(swap.stage, swap.step + 1, {}));
  validation.confirms = true;
  for (const Dependent& one : followers.all) {
    swap.acts_as.value().actions.push_back(replacement_of(one));
    if (one.is_index()) {
      Dependent index = one;
      index.body = one.body_with(action.part, copy);
      index.name = converted_index_name(one, action);
      pieces.push_back(index_of_copy(index, one, verification, one.columns));
      swap.down += ";\n" + create_index_sql(index, table_of(action), false);
    } else if (is_validated(schema_, one)) {
      validation.text += (validation.text.empty() ? "ALTER TABLE " : ";\nALTER TABLE ") + name_of_table(one.table) +
                         " VALIDATE CONSTRAINT " + sql_name(one.name);
      Action validates = action_on(op::ValidateConstraint{}, one.table, one.name);
      if (validation.acts_as) {
        validation.acts_as->actions.push_back(std::move(validates));
      } else {
        validation.acts_as = Analysis{{}, Actions(std::move(validates))};
      }
    }
    note_follower(action, one);
  }
  const auto is_searched = [](const Dependent& one) { return one.kind != ConstraintKind::kCheck; };
  if (std::ranges::any_of(followers.all, is_searched))
    pieces.push_back(statistics_of_copy(action, copy, action.part, verification));
  if (!validation.text.empty()) swap.down += ";\n" + validation.text;
  pieces.push_back(std::move(swap));
  if (!validation.text.empty()) pieces.push_back(std::move(validation));
}

void Rewriter::note_follower(const Action& action, const Dependent& one) {
  if (one.is_unique()) {
    notes_.push_back(place_ + ": until the swap, " + one.description() + " has a second index, and " + kUpsertRace);
  }
  const auto position = std::ranges::find(one.referenced, action.part);
  if (!same_object(one.other, action.object) || position == one.referenced.end()) return;
  const auto index = static_cast<std::size_t>(position - one.referenced.begin());
  const KnownColumn* referring = index < one.key.size() ? schema_.column(one.table, one.key[index]) : nullptr;
  if (referring == nullptr || !type_change(schema_, action.get<op::AlterColumnType>().type, referring->type).narrows)
    return;
  const auto retypes = [&](const Action& other) {
    return other.is<op::AlterColumnType>() && other.part == referring->name && same_object(other.object, one.table);
  };
  if (any_later(one.table, retypes) || std::ranges::any_of(analysis_->actions, retypes)) return;
  notes_.push_back(place_ + ": column " + referring->name + " of " + describe(one.table) + " refers to " +
                   described(action) + " and stays " + referring->type + "; change its type too");
}

// --- Both recipes

// Runs in the stage and step of `after`. `needs` are the other columns that must be there.
Piece Rewriter::index_of_copy(const Dependent& index, const Dependent& original, const Piece& after,
                              const std::vector<std::string>& needs) const {
  const std::string name = name_of_table({ObjectKind::kIndex, index.table.schema, index.name});
  const char* ignore = index.is_unique() && after.stage == Stage::kPreDeploy
                           ? "-- syzygy:ignore new-unique because the original column is unique\n"
                           : "";
  Piece made =
      outside(piece(after.stage, after.step, ignore + create_index_sql(index, name_of_table(index.table), true),
                    "DROP INDEX CONCURRENTLY IF EXISTS " + name));
  made.down_outside = true;
  made.purpose = {"copy_" + original.name, "build a second index for " + original.description()};
  made.acts_as = after.acts_as;
  auto& helper = *made.acts_as.value().actions.front().as<op::AddColumn>();
  std::ranges::copy(needs, std::back_inserter(helper.parts.front().as<op::Constraint>()->columns));
  if (index.is_unique() && after.stage == Stage::kPostDeploy) helper.constraint = ConstraintKind::kUnique;  // can fail
  return made;
}

// In a block, so that later migrations need not wait for it.
Piece Rewriter::statistics_of_copy(const Action& action, const std::string& copy, const std::string& subject,
                                   const Piece& after) const {
  Piece made =
      outside(piece(after.stage, after.step,
                    fmt::format("DO $syzygy$ BEGIN ANALYZE {} ({}); END $syzygy$", table_of(action), sql_name(copy))));
  made.purpose = column_purpose("analyze", "collect statistics for {}", action.object, subject);
  made.acts_as = after.acts_as;
  return made;
}

// --- Renames

std::string Rewriter::renamed_index_name(const Dependent& index) { return made_name({"syzygy", index.name, "copy"}); }

// The column's indexes that new code gets on the new name.
std::vector<Dependent> Rewriter::indexes_for_new_name(const Action& rename) const {
  std::vector<Dependent> indexes = schema_.dependents_of(rename.object, rename.part);
  std::erase_if(indexes, [&](const Dependent& one) {
    return !one.is_index() || is_partitioned(one.table) || one.deferrable ||
           !one.body_with(rename.part, new_name_of(rename));
  });
  return indexes;
}

// `pieces` are those of bridge_pieces(). The indexes are dropped with the copy.
void Rewriter::add_indexes_for_new_name(Pieces& pieces, const Action& rename, const std::vector<Dependent>& indexes) {
  const Piece backfill = pieces[kBackfillPiece];
  Pieces added;
  for (const Dependent& one : indexes) {
    // The last rename among its columns builds it, with all the new names.
    const auto renames_another = [&](const Action& later) {
      return later.is<op::RenameColumn>() && std::ranges::count(one.columns, later.part) > 0;
    };
    if (any_later(rename.object, renames_another)) continue;
    Dependent index = one;
    index.body = one.body_with(rename.part, new_name_of(rename));
    index.name = renamed_index_name(one);
    if (answer_ != Stage::kPreDeploy || !initial_.dependent(one.table, one.name)) index.kind = ConstraintKind::kNone;
    std::vector<std::string> needs = one.columns;
    const bool needs_copies = std::erase_if(needs, [&](const std::string& column) {
                                return copies_.contains(apart_key(one.table, column));
                              }) > 0;
    added.push_back(index_of_copy(index, one, backfill, needs));
    added.back().follows_all = needs_copies;
    if (!needs_copies) pieces.back().down += ";\n" + create_index_sql(index, table_of(rename), false);
  }
  if (!indexes.empty()) added.push_back(statistics_of_copy(rename, new_name_of(rename), new_name_of(rename), backfill));
  pieces.insert(pieces.begin() + kBackfillPiece + 1, added.begin(), added.end());
  copies_.insert(apart_key(rename.object, new_name_of(rename)));
}

std::unexpected<Error> Rewriter::ask_about_renamed_key(const Action& rename, bool can_copy_key) const {
  const std::string with_key =
      fmt::format("--stage pre_deploy gives it a unique index, so ON CONFLICT on it works, but in either release {}. ",
                  kUpsertRace);
  return refuse(
      "SPLIT_STAGE_NEEDED",
      fmt::format("renames {}, which is part of a unique key. Until the post-deploy migrations {} is a copy. "
                  "{}--stage post_deploy leaves it without the key, so ON CONFLICT on it fails. Otherwise keep "
                  "the column's name, and change only what the code calls it",
                  described(rename), new_name_of(rename), can_copy_key ? with_key : ""));
}

}  // namespace syzygy::migration
