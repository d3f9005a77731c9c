#include "migration/rewrite/pieces.h"

#include <algorithm>
#include <tuple>
#include <utility>

#include "migration/rewrite/deparse.h"
#include "migration/sql/keywords.h"

namespace syzygy::migration {
namespace {

// The order in which PostgreSQL runs the subcommands of an ALTER TABLE. Among those that in_order() ranks equally,
// defaults go first because they are pre-deploy, and keys precede the foreign keys that may reference them.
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

}  // namespace

std::string described(const Action& action) { return "column " + action.part + " of " + describe(action.object); }

bool names_any(const Action& action, std::span<const std::string> columns) {
  const std::span<const std::string> named = action.is<op::Update>() ? columns_of(action) : std::span(&action.part, 1);
  return std::ranges::find_first_of(named, columns) != named.end();
}

Action action_on(Operation operation, const ObjectName& table, std::string part) {
  Action action(std::move(operation), table);
  action.part = std::move(part);
  return action;
}

Piece Rewriter::piece(Stage stage, std::size_t step, std::string text, std::string down) {
  Piece made;
  made.stage = stage;
  made.step = step;
  made.text = std::move(text);
  made.down = std::move(down);
  made.principal = false;
  return made;
}
Piece Rewriter::pre(std::size_t step, std::string text, std::string down) {
  return piece(Stage::kPreDeploy, step, std::move(text), std::move(down));
}
Piece Rewriter::post(std::size_t step, std::string text, std::string down) {
  return piece(Stage::kPostDeploy, step, std::move(text), std::move(down));
}
Piece Rewriter::outside(Piece made) {
  made.outside = true;
  return made;
}
Piece Rewriter::principal(Piece made) {
  made.principal = true;
  return made;
}

std::string Rewriter::apart_key(const ObjectName& object, const std::string& column) {
  return key_of(object) + '\n' + column;
}

std::string Rewriter::name_beside(const Action& action, std::string_view name) const {
  return name_of_table({action.object.kind, action.object.schema, std::string(name)});
}
std::string Rewriter::name_of_table(const ObjectName& table) const {
  return sql_name({table.kind, table.schema == own_ ? "" : table.schema, table.name});
}
std::string Rewriter::table_of(const Action& action) const { return name_beside(action, action.object.name); }
std::string Rewriter::alter_column(const Action& action) const {
  return std::string("ALTER TABLE ") + (table_clause_.only ? "ONLY " : "") + table_of(action) + " ALTER COLUMN " +
         sql_name(action.part);
}

bool Rewriter::begins_with(std::string_view keyword) const {
  return has_keyword_at(options_.dialect, statement_, 0, {keyword});
}

Analysis Rewriter::analysis_of(const Action& action) const {
  Analysis analysis;
  analysis.actions = Actions(action);
  analysis.names = analysis_->names;
  return analysis;
}

bool Rewriter::any_later(const ObjectName& table, const std::function<bool(const Action&)>& matches) const {
  return std::any_of(analysis_ + 1, migration_.data() + migration_.size(), [&](const Analysis& later) {
    return std::ranges::any_of(
        later.actions, [&](const Action& action) { return same_object(action.object, table) && matches(action); });
  });
}

bool Rewriter::is_required_later(const ObjectName& table, const std::string& column) const {
  return any_later(table, [&](const Action& later) { return later.is<op::SetNotNull>() && later.part == column; });
}

bool Rewriter::changes_rows_later(const ObjectName& table) const {
  return any_later(table, [](const Action& later) { return later.is<op::ChangeRows>(); });
}

std::optional<std::string> Rewriter::later_default(const ObjectName& table, const std::string& column) const {
  std::optional<std::string> found;
  for (std::size_t i = current_statement() + 1; i < migration_.size(); ++i) {
    for (const Action& later : migration_[i].actions) {
      if (!later.is<op::SetDefault>() || later.part != column || !same_object(later.object, table)) continue;
      found = default_of(statements_[i].text, later.position).value_or("");
    }
  }
  return found;
}

std::unexpected<Error> Rewriter::refuse(std::string reason, const std::string& why,
                                        std::map<std::string, std::string> metadata) const {
  metadata["file"] = file_;
  metadata["line"] = std::to_string(line_);
  return failure(ErrorCode::kFailedPrecondition, std::move(reason), place_ + ": " + why, std::move(metadata));
}

std::unexpected<Error> Rewriter::not_taken_apart() const {
  if (begins_with("DO")) {
    return refuse("SPLIT_NOT_UNDERSTOOD",
                  "this DO block contains a statement that needs rewriting. Move that statement out of the block, or "
                  "pass --organize to sort the statements without rewriting them");
  }
  return refuse("SPLIT_NOT_UNDERSTOOD",
                "cannot rewrite this statement (it is larger than " + std::to_string(kDeparseBytesMax >> 10) +
                    " KiB, or cannot be written back exactly); write each of its subcommands as a separate statement");
}

std::optional<std::string> Rewriter::given_default(const Action& action) const {
  for (const std::string& key : {action.object.name + "." + action.part, action.part, std::string()}) {
    const auto found = options_.defaults.find(key);
    if (found != options_.defaults.end()) return found->second;
  }
  return std::nullopt;
}

// One subcommand as a piece, with its original text if it is the only one. Nullopt if it cannot be extracted.
std::optional<Piece> Rewriter::as_written(Stage stage, const Action& action) const {
  if (command_count(statement_) <= 1) return principal(piece(stage, 0, {}));
  auto alone = only_command(statement_, action.position);
  return alone ? std::optional(principal(piece(stage, 0, std::move(*alone)))) : std::nullopt;
}

const Rewriter::Added* Rewriter::added_column(const ObjectName& table, const std::string& column) const {
  const auto found = std::ranges::find_if(added_, [&](const Added& added) {
    const ObjectName& object = added.action.object;
    return added.action.part == column && same_object(object, table);
  });
  return found == added_.end() ? nullptr : &*found;
}

bool Rewriter::is_partitioned(const ObjectName& table) const {
  const KnownTable* known = schema_.table(table);
  return known != nullptr && known->partitioned;
}

void Rewriter::remember(const Action& action, const ClassifiedAction& classified, bool is_replaced) {
  if (action.is<op::DropConstraint>()) {
    dropped_constraints_[apart_key(action.object, action.part)] =
        classified.classification.verdict == Verdict::kPostDeploy;
  }
  if (sets(action, "timezone")) utc_ = is_utc(action.get<op::Set>().value);
  if (sets(action, "search_path")) own_.clear();
  const bool makes = action.is<op::AddColumn>() || creates_new(action);
  if (makes && is_replaced) apart_.insert(apart_key(action.object, action.part));
  for (Added& added : added_) {
    if (!action.is<op::SetDefault>() || &added != added_column(action.object, action.part)) continue;
    added.expression = default_of(statement_, action.position).value_or(added.expression);
  }
  if (!action.is<op::AddColumn>()) return;
  added_.push_back({action, default_of(statement_, action.position).value_or("")});
}

Result<std::vector<Piece>> Rewriter::pieces_of(const std::string& statement, const Analysis& analysis,
                                               const ClassifiedStatement& classified, const std::string& place,
                                               const std::string& file, std::size_t line) {
  statement_ = statement;
  analysis_ = &analysis;
  place_ = place;
  file_ = file;
  line_ = line;
  options_.unclear = given_.stage_for(line);
  answer_ = answered_ || given_.answers.contains(line) ? options_.unclear : std::nullopt;
  std::vector<std::optional<Pieces>> replacements(analysis.actions.size());
  bool any = false;
  const bool postgres = options_.dialect == Dialect::kPostgres;
  const bool rewrites = postgres && !options_.organize;
  table_clause_ = postgres ? table_clause_of(statement) : TableClause{};
  dependents_.clear();
  for (const Action& action : analysis.actions) {
    if (action.is<op::AlterColumnType>()) dependents_[&action] = schema_.dependents_of(action.object, action.part);
  }
  std::vector<std::size_t> order;
  for (const Action* action : in_execution_order(analysis)) {
    const auto i = static_cast<std::size_t>(action - analysis.actions.data());
    order.push_back(i);
    if (options_.organize) continue;
    replacements[i] = SYZYGY_TRY(postgres ? replace_action(*action, classified.actions[i])
                                          : replace_in_sqlite(*action, classified.actions[i]));
    any = any || replacements[i].has_value();
    if (postgres) remember(*action, classified.actions[i], replacements[i].has_value());
    if (analysis.alters_table) schema_.apply(*action);
  }
  if (!analysis.alters_table) schema_.apply(analysis);
  if (any && statement.contains(kGeneratedTag)) {
    return refuse("SPLIT_REFUSED", "contains " + std::string(kGeneratedTag) +
                                       ", which split uses to quote the SQL that it writes. Use another name or tag");
  }

  // Separate the subcommands of an ALTER TABLE if some are rewritten or they belong to different stages.
  const Classification& whole = classified.whole;
  const std::size_t commands = postgres ? command_count(statement) : 0;
  bool both = false;
  if (commands > 1 && commands == analysis.actions.size() && whole.verdict == Verdict::kAmbiguous) {
    bool first = false;
    bool last = false;
    for (const ClassifiedAction& one : classified.actions) {
      const Verdict verdict = one.classification.verdict;
      first = first || verdict == Verdict::kPreDeploy;
      last = last || verdict == Verdict::kPostDeploy;
    }
    both = first && last;
  }
  Pieces pieces;
  if (!any && !both) {
    Piece same;
    same.neutral = whole.verdict == Verdict::kNeutral;
    same.setting = same.neutral && is_setting(options_.dialect, statement, analysis);
    if (whole.verdict == Verdict::kAmbiguous) {
      if (!options_.unclear) {
        return refuse("SPLIT_STAGE_NEEDED", "\"" + excerpt(options_.dialect, statement, 60) + "\" " + whole.why +
                                                ". Pass --stage pre_deploy or --stage post_deploy");
      }
      same.stage = *options_.unclear;
    } else if (whole.verdict == Verdict::kPostDeploy) {
      same.stage = rewrites ? stage_of_late_statement(analysis, classified) : Stage::kPostDeploy;
    } else if (analysis.actions.front().is<op::Insert>() && classified.actions.front().use == Use::kInUse) {
      same.stage = options_.unclear.value_or(same.stage);  // with the other changes to rows
    }
    // When reverted on its own, it must leave the column as old code needs it.
    const Action& only = analysis.actions.front();
    if (rewrites && only.is<op::DropDefault>() && analysis.actions.size() == 1) {
      const Added* added = added_column(only.object, only.part);
      if (added != nullptr && !added->expression.empty()) {
        same.down = alter_column(only) + " SET DEFAULT " + added->expression;
      }
    }
    same.command = ++commands_;
    pieces.push_back(std::move(same));
    return pieces;
  }
  for (const std::size_t i : order) {
    ++commands_;
    if (replacements[i]) {
      for (Piece& piece : *replacements[i]) piece.command = commands_;
      std::ranges::move(*replacements[i], std::back_inserter(pieces));
      continue;
    }
    const auto alone = analysis.actions.size() == 1 ? statement : only_command(statement, analysis.actions[i].position);
    if (!alone) return not_taken_apart();
    auto kept = SYZYGY_TRY(as_it_is(classified.actions[i].classification, *alone));
    kept.command = commands_;
    pieces.push_back(std::move(kept));
  }
  return pieces;
}

Piece Rewriter::accept(Piece prepared, const Analysis& analysis) {
  schema_.apply(analysis);
  prepared.command = ++commands_;
  return prepared;
}

Result<Piece> Rewriter::as_it_is(const Classification& classification, const std::string& text) {
  Piece kept = principal(pre(0, text));
  kept.neutral = classification.verdict == Verdict::kNeutral;
  if (classification.verdict == Verdict::kPostDeploy) kept.stage = Stage::kPostDeploy;
  if (classification.verdict == Verdict::kAmbiguous) {
    if (!options_.unclear) {
      return refuse("SPLIT_STAGE_NEEDED", "\"" + excerpt(options_.dialect, text, 60) + "\" " + classification.why +
                                              ". Pass --stage pre_deploy or --stage post_deploy");
    }
    kept.stage = *options_.unclear;
  }
  return kept;
}

Rewriter::Replacement Rewriter::replace_action(const Action& action, const ClassifiedAction& classified) {
  const bool drops = action.is<op::DropColumn, op::Drop>();
  if (drops && apart_.contains(apart_key(action.object, action.part))) return drop_made_apart(action, classified);
  if (classified.use != Use::kInUse) return std::nullopt;
  // Generated statements would fail where the original one does nothing. drop_column() handles that itself.
  if (table_clause_.if_exists && !drops && !schema_.exists(action.object)) {
    const std::string unknown =
        "no earlier migration creates " + describe(action.object) + ", which it alters IF EXISTS";
    if (action.is<op::Rename>() && !action.is<op::RenameConstraint>()) {
      return refuse("SPLIT_REFUSED",
                    unknown + ", so the rename cannot be bridged. Pass --database, or remove IF EXISTS");
    }
    notes_.push_back(place_ + ": " + unknown + ", so the statement is not rewritten");
    return std::nullopt;
  }
  if (action.is<op::SetDefault>()) return set_default(action);
  if (action.is<op::ChangeRows>() && classified.changes_rows) return change_rows(action, classified);
  if (action.is<op::Update>()) return fill(action, classified);
  if (action.is<op::CreateIndex>()) return create_index(action, classified);
  if (action.is<op::Drop>() && action.object.kind == ObjectKind::kIndex) return drop_index(action, classified);
  return action.object.kind == ObjectKind::kTable ? replace_table_change(action, classified) : std::nullopt;
}

Rewriter::Replacement Rewriter::replace_table_change(const Action& action, const ClassifiedAction& classified) {
  if (action.is<op::DropColumn>()) return drop_column(action);
  if (action.is<op::DropDefault>()) return drop_default(action, classified);
  if (action.is<op::SetNotNull>()) return set_not_null(action, classified);
  if (action.is<op::AddConstraint>()) return add_constraint(action, classified);
  if (action.is<op::AlterColumnType>()) return change_type(action, classified);
  if (action.is<op::RenameObject, op::RenameColumn>()) return rename(action, classified);
  if (!action.is<op::AddColumn>()) return std::nullopt;
  auto added = add_column(action);
  if (!added || !*added) return added;
  for (Piece& piece : **added) {
    if (piece.stage == Stage::kPostDeploy) piece.completes = apart_key(action.object, action.part);
  }
  return added;
}

}  // namespace syzygy::migration
