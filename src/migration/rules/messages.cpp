#include "migration/rules/messages.h"

#include <algorithm>

#include "migration/rules/backfill_obstacle.h"
#include "migration/schema/names.h"
#include "migration/sql/batched_statement.h"
#include "migration/sql/edits.h"
#include "migration/sql/keywords.h"

namespace syzygy::migration {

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

std::string as_backfill(const Subject& subject) {
  const std::string& statement = subject.statement().text;
  if (subject.in_body || !read_batched(subject.dialect, statement)) {
    return "Rewrite it as a plain UPDATE that -- syzygy:backfill accepts, or run it for one range of the primary key "
           "at "
           "a time, each in a separate transaction.";
  }
  if (!backfill_obstacle(subject).empty())
    return "Run it from a script, for one range of rows at a time, each in a separate transaction.";
  return "-- in a migration of its own, which then runs in batches\n-- syzygy:backfill\n" + statement + ";";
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
