#include "migration/rules/common/messages.h"

#include <algorithm>

#include "migration/rules/cannot_run/backfill_obstacle.h"
#include "migration/rules/common/late_changes.h"
#include "migration/rules/common/shared_commit.h"
#include "migration/rules/linter/ignore.h"
#include "migration/rules/rules.h"
#include "migration/schema/names.h"
#include "migration/sql/editing/batched_statement.h"
#include "migration/sql/editing/edits.h"
#include "migration/sql/text/keywords.h"

namespace syzygy::migration {
namespace {

constexpr std::string_view kBatchesCommit = "each batch commits separately, so a failure leaves only some rows changed";

// The answer goes with the statement, so that its new migration does not ask again.
std::string ignores_of_late_update(const Subject& subject) {
  for (const Statement* statement : {&subject.statement(), &subject.statements.front()}) {
    for (const Comment& comment : statement->comments) {
      const auto ignore = read_ignore(comment);
      if (ignore && (ignore->file || statement == &subject.statement()) && ignore->covering(kLateUpdate))
        return comment.text + "\n";
    }
  }
  const bool is_answered = subject.staged_by_split && subject.script.stage == Stage::kPostDeploy &&
                           updates_every_row(subject.dialect, subject.analyses[subject.index].actions.front());
  return is_answered ? "-- syzygy:ignore late-update because split --stage has accepted that\n" : "";
}

// Without its marker, a backfill would be post-deploy.
std::string as_backfill(const std::string& sql, std::optional<Stage> stage) {
  const std::string commits(kBatchesCommit);
  if (!stage) {
    return "Choose the stage first. Then give the UPDATE a migration of its own, with that -- syzygy:stage marker and "
           "-- syzygy:backfill; " +
           commits + ".";
  }
  const std::string late = stage == Stage::kPostDeploy ? "-- " + std::string(kLateUpdateEffect) + "\n" : "";
  return "-- in a migration of its own; " + commits + "\n" + late + "-- syzygy:stage " +
         std::string(to_string(*stage)) + "\n-- syzygy:backfill\n" + sql + ";";
}

}  // namespace

std::string part_of(const Action& action, std::string_view word) {
  if (action.part.empty()) return describe(action.object);
  return std::string(word) + " " + action.part + " of " + describe(action.object);
}

std::string type_sql(std::string_view spelled) {
  const ObjectName type = type_named(spelled);
  if (type.name == "serial" || type.name == "serial4") return "int4";
  if (type.name == "bigserial" || type.name == "serial8") return "int8";
  if (type.name == "smallserial" || type.name == "serial2") return "int2";
  if (type.name.starts_with("interval ")) return std::string(spelled);
  const std::string_view modifiers = spelled.substr(std::min(spelled.find_first_of("[("), spelled.size()));
  return (type.name == "char" ? "\"char\"" : sql_name(type)) + std::string(modifiers);
}

bool in_body(const Subject& subject) {
  return subject.in_body || !has_keyword_at(subject.dialect, subject.statement().text, 0, {"CREATE", "ALTER"});
}

Report::Entry with_batches_advice(std::string message, const Subject& subject) {
  if (std::string advice = advice_for_shared_commit(subject); !advice.empty())
    return {std::move(message), std::move(advice)};
  const Statement& statement = subject.statement();
  const std::string by_hand =
      "for one range of rows at a time, in the same stage; " + std::string(kBatchesCommit) + ".";
  if (subject.in_body || !read_batched(subject.dialect, statement.text))
    return {std::move(message), "Rewrite it as a plain UPDATE that -- syzygy:backfill accepts, or run it " + by_hand};
  if (!backfill_obstacle(subject).empty() || !backfill_doubt(subject).empty())
    return {std::move(message), "Run it from a script, " + by_hand};
  return {.message = std::move(message),
          .safe_in_stage = [sql = ignores_of_late_update(subject) + statement.text](std::optional<Stage> stage) {
            return as_backfill(sql, stage);
          }};
}

bool fills_own_columns(const Action& action, const Subject& subject) {
  const auto is_new = [&](const std::string& column) {
    return subject.schema.use_of_column(action.object, column) == Use::kNew;
  };
  return action.is<op::Update>() && !columns_of(action).empty() && std::ranges::all_of(columns_of(action), is_new);
}

std::string concurrently_text(const Subject& subject) {
  return with_concurrently(subject.dialect, subject.statement().text) + ";";
}

std::string not_valid_text(const Action& action, const Subject& subject, std::string_view name) {
  const std::string& statement = subject.statement().text;
  const std::size_t begin = std::min(offset_of(subject.dialect, statement, action), statement.size());
  const std::string alter = "ALTER TABLE " + sql_name(action.object);
  return alter + " " + statement.substr(begin, clause_end(subject.dialect, statement, begin) - begin) +
         " NOT VALID;\n-- in a separate transaction\n" + alter + " VALIDATE CONSTRAINT " + sql_name(name) + ";";
}

std::string with_index_before(const Action& action, const Subject& subject, std::string_view constraint) {
  const auto& key = action.get<op::AddConstraint>();
  if (subject.statement().text.contains("OVERLAPS") || subject.statement().text.contains("without overlaps")) {
    return "None: PostgreSQL cannot build the index of WITHOUT OVERLAPS beforehand. Add it while the table is small, "
           "or while no code runs.";
  }
  const std::string table = sql_name(action.object);
  const std::string index = sql_name(action.part.empty() ? servers_name(action) : action.part);
  std::string columns = " (" + sql_names(key.columns) + ")";
  if (!key.included.empty()) columns += " INCLUDE (" + sql_names(key.included) + ")";
  if (constraint_kind(action) == ConstraintKind::kUnique && !key.null_passes) columns += " NULLS NOT DISTINCT";
  return "-- syzygy:no-transaction\nCREATE UNIQUE INDEX CONCURRENTLY " + index + " ON " + table + columns +
         ";\n-- then, in a separate migration\nALTER TABLE " + table + " ADD " + std::string(constraint) +
         " USING INDEX " + index + (key.deferrable ? " DEFERRABLE" : "") + (key.deferred ? " INITIALLY DEFERRED" : "") +
         ";";
}

ObjectName table_of(const Action& action, const Schema& schema) {
  if (!action.on.name.empty()) return action.on;
  if (action.object.kind == ObjectKind::kIndex) {
    if (const KnownIndex* index = schema.index(action.object)) return index->table;
  }
  return action.object;
}

bool adds(const Action& action, ConstraintKind kind) {
  return action.is<op::AddConstraint>() && constraint_kind(action) == kind;
}

bool drops(const Action& action, ObjectKind kind) { return action.is<op::Drop>() && action.object.kind == kind; }

bool renames(const Action& action, ObjectKind kind) {
  return action.is<op::Rename>() && action.object.kind == kind && action.part.empty();
}

std::string Done::key(const ObjectName& object, std::string_view part) { return (key_of(object) += '\n') += part; }

void Done::note(const Analysis& analysis) {
  for (const Action& action : analysis.actions) {
    const bool copies = reads_rows(action) && action.get<op::Query>().found_by.empty();
    if (action.part.empty() && !action.is<op::Drop>() && !copies) continue;
    std::string done = key(action.object, action.part);
    if (action.is<op::AddConstraint>()) held_.insert(done);
    std::vector<const Action*>& earlier = first_[std::move(done)];
    const auto is_alike = [&](const Action* one) { return one->operation.index() == action.operation.index(); };
    if (std::ranges::none_of(earlier, is_alike)) earlier.push_back(&action);
  }
}

bool Done::holds_constraint(const ObjectName& table, std::string_view name) const {
  return held_.contains(key(table, name));
}

std::span<const Action* const> Done::actions_on(const ObjectName& object, std::string_view part) const {
  const auto found = first_.find(key(object, part));
  return found != first_.end() ? found->second : std::span<const Action* const>();
}

}  // namespace syzygy::migration
