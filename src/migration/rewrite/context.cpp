#include "migration/rewrite/context.h"

#include <algorithm>
#include <utility>

#include "migration/effects/operation_traits.h"
#include "migration/rewrite/pieces/both_stages.h"
#include "migration/schema/replay.h"
#include "migration/source/formats.h"
#include "migration/sql/generated/pattern.h"
#include "migration/sql/text/keywords.h"

namespace syzygy::migration::recipes {

bool Added::has_default(const std::string& value) const {
  return match_sql(value + ";" + expression, "{value};{value}").has_value();
}

void Context::note(const std::string& text) const { notes.push_back(at(path, statements[index].place) + ": " + text); }

std::unexpected<Error> Context::refuse(Refusal refusal) const {
  return refusal_at(options.dialect, path, statements[index], std::move(refusal));
}

std::unexpected<Error> Context::refuse(std::string problem, std::vector<Fix> fixes) const {
  return refuse({.problem = std::move(problem), .fixes = std::move(fixes)});
}

std::unexpected<Error> Context::ask(std::string problem, std::string question, std::vector<Fix> fixes) const {
  return refuse({"SPLIT_STAGE_NEEDED", std::move(problem), std::move(question), std::move(fixes)});
}

std::unexpected<Error> Context::not_taken_apart() const {
  if (begins_with("DO")) {
    return refuse({.reason = "SPLIT_NOT_UNDERSTOOD",
                   .problem = "this DO block contains a statement that needs rewriting",
                   .fixes = {edit_fix("move that statement out of the block"),
                             split_fix("only sort the statements by stage", "--organize")}});
  }
  return refuse({.reason = "SPLIT_NOT_UNDERSTOOD",
                 .problem = "cannot rewrite this statement (it is larger than " +
                            std::to_string(kDeparseBytesMax >> 10) + " KiB, or cannot be written back exactly)",
                 .fixes = {edit_fix("write each of its subcommands as a separate statement")}});
}

std::unexpected<Error> Context::ask_for_stage(const std::string& why) const {
  std::vector<Fix> stages = either_stage();
  if (std::ranges::any_of(analysis.actions, &Action::is<op::ChangeRows>)) {
    stages.front().words =
        "if old code tolerates the change, and its later writes may be missed, run the statement pre-deploy";
  }
  stages = with_both_stages(*this, std::move(stages));
  const bool has_third_answer = stages.size() > 2;
  if (!has_third_answer && std::ranges::any_of(analysis.actions, converts_in_place))
    stages.push_back(several_releases_fix());
  return ask("this statement " + why, "Should this statement run before or after the deployment?", std::move(stages));
}

std::string Context::name_of_table(const ObjectName& table) const {
  return sql_name({table.kind, table.schema == memory.own_schema ? "" : table.schema, table.name});
}

std::string Context::name_beside(const Action& action, std::string_view name) const {
  return name_of_table({action.object.kind, action.object.schema, std::string(name)});
}

std::string Context::table_of(const Action& action) const { return name_beside(action, action.object.name); }

std::string Context::alter_column(const Action& action) const {
  return std::string("ALTER TABLE ") + (table_clause.only ? "ONLY " : "") + table_of(action) + " ALTER COLUMN " +
         sql_name(action.part);
}

bool Context::begins_with(std::string_view keyword) const {
  return has_keyword_at(options.dialect, statement, 0, {keyword});
}

Analysis Context::analysis_of(const Action& action) const {
  Analysis alone;
  alone.actions = Actions(action);
  alone.names = analysis.names;
  return alone;
}

std::optional<Piece> Context::as_written(Stage stage, const Action& action) const {
  if (command_count(statement) <= 1) return principal_piece(stage);
  auto alone = only_command(statement, action.position);
  return alone ? std::optional(principal_piece(stage, 0, std::move(*alone))) : std::nullopt;
}

Replacement Context::only_in(Stage stage, const Action& action) const {
  auto piece = as_written(stage, action);
  if (!piece) return not_taken_apart();
  return Pieces{std::move(*piece)};
}

Result<Piece> Context::as_classified(const Classification& classification, const std::string& sql) const {
  Piece kept = principal_piece(Stage::kPreDeploy, 0, sql);
  if (classification.verdict == Verdict::kNeutral) kept.staging = Piece::Staging::kNeutral;
  if (classification.verdict == Verdict::kPostDeploy) kept.stage = Stage::kPostDeploy;
  if (classification.verdict == Verdict::kAmbiguous) {
    if (!unclear) return ask_for_stage(classification.why);
    kept.stage = *unclear;
  }
  return kept;
}

const Added* Context::added_column(const ObjectName& table, const std::string& column) const {
  const auto found = std::ranges::find_if(memory.added, [&](const Added& added) {
    const ObjectName& object = added.action.object;
    return added.action.part == column && same_object(object, table);
  });
  return found == memory.added.end() ? nullptr : &*found;
}

bool Context::is_partitioned(const ObjectName& table) const {
  const KnownTable* known = schema.table(table);
  return known != nullptr && known->partitioned;
}

bool Context::drops_what_was_added_apart(const Action& action) const {
  return action.is<op::DropColumn, op::Drop>() && memory.apart.contains(apart_key(action.object, action.part));
}

std::optional<std::string> Context::given_default(const Action& action) const {
  return options.default_for(action.object, action.part);
}

bool Context::any_later(const ObjectName& table, const std::function<bool(const Action&)>& matches) const {
  return std::ranges::any_of(later(), [&](const Analysis& one) {
    return std::ranges::any_of(
        one.actions, [&](const Action& action) { return same_object(action.object, table) && matches(action); });
  });
}

bool Context::is_required_later(const ObjectName& table, const std::string& column) const {
  return any_later(table, [&](const Action& action) { return action.is<op::SetNotNull>() && action.part == column; });
}

bool Context::changes_rows_later(const ObjectName& table) const {
  return any_later(table, [](const Action& action) { return action.is<op::ChangeRows>(); });
}

bool Context::is_dropped_later(const ObjectName& table, const std::string& column) const {
  const auto drops_it = [&](const Action& action) {
    return action.is<op::DropColumn>() && action.part == column && same_object(action.object, table);
  };
  const auto has_drop = [&](const Analysis& one) { return std::ranges::any_of(one.actions, drops_it); };
  return any_later(table, drops_it) || std::ranges::any_of(options.later, [&](const Migration& next) {
           const auto its = statements_of(options.dialect, next.up);
           return its && std::ranges::any_of(analyses_of(options.dialect, *its, schema, next.schema), has_drop);
         });
}

std::optional<std::string> Context::later_default(const ObjectName& table, const std::string& column) const {
  std::optional<std::string> found;
  for (std::size_t i = index + 1; i < migration.size(); ++i) {
    for (const Action& action : migration[i].actions) {
      if (!action.is<op::SetDefault>() || action.part != column || !same_object(action.object, table)) continue;
      found = default_of(statements[i].text, action.position).value_or("");
    }
  }
  return found;
}

}  // namespace syzygy::migration::recipes
