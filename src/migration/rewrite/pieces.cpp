#include "migration/rewrite/pieces.h"

#include <algorithm>
#include <tuple>
#include <utility>

#include "migration/rewrite/deparse.h"
#include "migration/rules/messages.h"
#include "migration/sql/lexer.h"

namespace syzygy::migration {
namespace {

// The order in which PostgreSQL runs the subcommands of an ALTER TABLE. Among those that in_order() ranks equally,
// defaults go first because they are pre-deploy, and keys precede the foreign keys that may reference them.
std::vector<const Action*> in_execution_order(const Analysis& analysis) {
  std::vector<const Action*> actions = in_order(analysis);
  if (!analysis.alters_table) return actions;
  const auto is_constraint = [](const Action* action) {
    return action->kind == ActionKind::kAddConstraint || action->kind == ActionKind::kSetNotNull;
  };
  const auto rank = [](const Action* action) {
    const bool sets_default = action->kind == ActionKind::kSetDefault && !action->identity;
    const bool key = action->constraint == ConstraintKind::kUnique || action->constraint == ConstraintKind::kPrimaryKey;
    return std::tuple(!sets_default, !key, action->kind == ActionKind::kValidateConstraint, action->position);
  };
  std::ranges::sort(std::ranges::find_if(actions, is_constraint), actions.end(), {}, rank);
  return actions;
}

}  // namespace

std::string described(const Action& action) { return "column " + action.part + " of " + describe(action.object); }

bool names_any(const Action& action, const std::vector<std::string>& columns) {
  const std::vector<std::string> named = action.kind == ActionKind::kUpdate ? action.columns : std::vector{action.part};
  return std::ranges::find_first_of(named, columns) != named.end();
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
  return sql_name({action.object.kind, action.object.schema == own_ ? "" : action.object.schema, std::string(name)});
}
std::string Rewriter::table_of(const Action& action) const { return name_beside(action, action.object.name); }
std::string Rewriter::alter_column(const Action& action) const {
  return std::string("ALTER TABLE ") + (table_clause_.only ? "ONLY " : "") + table_of(action) + " ALTER COLUMN " +
         sql_name(action.part);
}

bool Rewriter::begins_with(std::string_view keyword) const {
  return Lexer(options_.dialect, statement_).next_visible().value_or(Lexeme{}).is(keyword);
}

Analysis Rewriter::analysis_of(const Action& action) const {
  Analysis analysis;
  analysis.actions = {action};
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
  return any_later(table,
                   [&](const Action& later) { return later.kind == ActionKind::kSetNotNull && later.part == column; });
}

bool Rewriter::changes_rows_later(const ObjectName& table) const {
  return any_later(table, [](const Action& later) {
    return later.kind == ActionKind::kUpdate || later.kind == ActionKind::kDelete;
  });
}

std::optional<std::string> Rewriter::later_default(const ObjectName& table, const std::string& column) const {
  std::optional<std::string> found;
  for (auto i = static_cast<std::size_t>(analysis_ - migration_.data()) + 1; i < migration_.size(); ++i) {
    for (const Action& later : migration_[i].actions) {
      if (later.kind != ActionKind::kSetDefault || later.part != column || !same_object(later.object, table)) continue;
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
  return refuse(
      "SPLIT_NOT_UNDERSTOOD",
      "cannot rewrite this statement (it is larger than " + std::to_string(kDeparseBytesMax >> 10) +
          " KiB, or uses syntax newer than PostgreSQL 15); write each of its subcommands as a separate statement");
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

void Rewriter::remember(const Action& action, const ClassifiedAction& classified, bool treated) {
  if (action.kind == ActionKind::kDropConstraint) {
    dropped_constraints_[apart_key(action.object, action.part)] =
        classified.classification.verdict == Verdict::kPostDeploy;
  }
  if (action.kind == ActionKind::kSession && action.setting == "timezone") utc_ = is_utc(action.new_name);
  if (action.kind == ActionKind::kSession && action.setting == "search_path") own_.clear();
  const bool makes = action.kind == ActionKind::kAddColumn || action.kind == ActionKind::kCreate;
  if (makes && treated) apart_.insert(apart_key(action.object, action.part));
  for (Added& added : added_) {
    if (action.kind != ActionKind::kSetDefault || &added != added_column(action.object, action.part)) continue;
    added.expression = default_of(statement_, action.position).value_or(added.expression);
  }
  if (action.kind != ActionKind::kAddColumn) return;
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
  std::vector<std::optional<Pieces>> treated(analysis.actions.size());
  bool any = false;
  const bool postgres = options_.dialect == Dialect::kPostgres;
  const bool rewrites = postgres && !options_.organize;
  table_clause_ = postgres ? table_clause_of(statement) : TableClause{};
  std::vector<std::size_t> order;
  for (const Action* action : in_execution_order(analysis)) {
    const auto i = static_cast<std::size_t>(action - analysis.actions.data());
    order.push_back(i);
    if (options_.organize) continue;
    auto done = postgres ? treat(*action, classified.actions[i]) : treat_in_sqlite(*action, classified.actions[i]);
    if (!done) return std::unexpected(done.error());
    treated[i] = std::move(*done);
    any = any || treated[i].has_value();
    if (postgres) remember(*action, classified.actions[i], treated[i].has_value());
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
        return refuse("SPLIT_STAGE_NEEDED",
                      "\"" + excerpt(options_.dialect, statement, 60) + "\" " + whole.why +
                          ". Pass --stage pre_deploy or --stage post_deploy, which applies to every ambiguous "
                          "statement in this file, or move it to a separate migration with -- syzygy:stage");
      }
      same.stage = *options_.unclear;
    } else if (whole.verdict == Verdict::kPostDeploy) {
      same.stage = Stage::kPostDeploy;
    } else if (analysis.actions.front().kind == ActionKind::kInsert && classified.actions.front().use == Use::kInUse) {
      same.stage = options_.unclear.value_or(same.stage);  // with the other changes to rows
    }
    // When reverted on its own, it must leave the column as old code needs it.
    const Action& only = analysis.actions.front();
    if (rewrites && only.kind == ActionKind::kDropDefault && analysis.actions.size() == 1) {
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
    if (treated[i]) {
      for (Piece& piece : *treated[i]) piece.command = commands_;
      std::ranges::move(*treated[i], std::back_inserter(pieces));
      continue;
    }
    const auto alone = analysis.actions.size() == 1 ? statement : only_command(statement, analysis.actions[i].position);
    if (!alone) return not_taken_apart();
    auto kept = as_it_is(classified.actions[i].classification, *alone);
    if (!kept) return std::unexpected(kept.error());
    kept->command = commands_;
    pieces.push_back(std::move(*kept));
  }
  return pieces;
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

Rewriter::Treated Rewriter::treat(const Action& action, const ClassifiedAction& classified) {
  const bool drops = action.kind == ActionKind::kDropColumn || action.kind == ActionKind::kDrop;
  if (drops && apart_.contains(apart_key(action.object, action.part))) return drop_made_apart(action, classified);
  if (classified.use != Use::kInUse) return std::nullopt;
  // Generated statements would fail where the original one does nothing. drop_column() handles that itself.
  if (table_clause_.if_exists && !drops && !schema_.exists(action.object)) {
    const std::string unknown =
        "no earlier migration creates " + describe(action.object) + ", which it alters IF EXISTS";
    if (action.kind == ActionKind::kRename && action.detail != ActionDetail::kConstraint) {
      return refuse("SPLIT_REFUSED",
                    unknown + ", so the rename cannot be bridged. Pass --database, or remove IF EXISTS");
    }
    notes_.push_back(place_ + ": " + unknown + ", so the statement is not rewritten");
    return std::nullopt;
  }
  const bool table = action.object.kind == ObjectKind::kTable;
  switch (action.kind) {
    case ActionKind::kAddColumn: {
      auto added = table ? add_column(action) : Treated(std::nullopt);
      if (!added || !*added) return added;
      for (Piece& piece : **added) {
        if (piece.stage == Stage::kPostDeploy) piece.completes = apart_key(action.object, action.part);
      }
      return added;
    }
    case ActionKind::kDropColumn:
      return table ? drop_column(action) : Treated(std::nullopt);
    case ActionKind::kDropDefault:
      return table ? drop_default(action, classified) : Treated(std::nullopt);
    case ActionKind::kSetNotNull:
      return table ? set_not_null(action, classified) : Treated(std::nullopt);
    case ActionKind::kAddConstraint:
      return table ? add_constraint(action, classified) : Treated(std::nullopt);
    case ActionKind::kAlterColumnType:
      return table ? change_type(action, classified) : Treated(std::nullopt);
    case ActionKind::kSetDefault:
      return set_default(action);
    case ActionKind::kUpdate:
      return fill(action, classified);
    case ActionKind::kRename:
      return table && (action.part.empty() || action.detail == ActionDetail::kColumn) ? rename(action, classified)
                                                                                      : Treated(std::nullopt);
    case ActionKind::kCreate:
      return action.object.kind == ObjectKind::kIndex ? create_index(action, classified) : Treated(std::nullopt);
    case ActionKind::kDrop:
      return action.object.kind == ObjectKind::kIndex ? drop_index(action, classified) : Treated(std::nullopt);
    default:
      return std::nullopt;
  }
}

}  // namespace syzygy::migration
