#include "migration/rules/messages.h"

#include <algorithm>

#include "migration/sql/batched_statement.h"
#include "migration/sql/builtins.h"
#include "migration/sql/lexer.h"

namespace syzygy::migration {

std::string part_of(const Action& action, std::string_view word) {
  if (action.part.empty()) return describe(action.object);
  return std::string(word) + " " + action.part + " of " + describe(action.object);
}

std::string sql_name(std::string_view name) {
  const auto plain = [](char c) { return (c >= 'a' && c <= 'z') || (c >= '0' && c <= '9') || c == '_'; };
  if (!name.empty() && std::ranges::all_of(name, plain) && (name.front() < '0' || name.front() > '9') &&
      !is_reserved_word(name)) {
    return std::string(name);
  }
  std::string quoted = "\"";
  for (const char c : name) {
    if (c == '"') quoted.push_back('"');
    quoted.push_back(c);
  }
  return quoted + "\"";
}

std::string sql_name(const ObjectName& object) {
  return (object.schema.empty() ? "" : sql_name(object.schema) + ".") + sql_name(object.name);
}

std::string sql_names(const std::vector<std::string>& names) {
  std::string all;
  for (const auto& name : names) all += (all.empty() ? "" : ", ") + (name.empty() ? "(...)" : sql_name(name));
  return all;
}

std::size_t clause_end(Dialect dialect, std::string_view statement, std::size_t offset) {
  Lexer lexer(dialect, statement.substr(offset));
  std::size_t depth = 0;
  std::size_t end = 0;
  while (const auto token = lexer.next_visible()) {
    if (token->kind == LexemeKind::kOpen || token->text == "[") ++depth;
    if ((token->kind == LexemeKind::kClose || token->text == "]") && depth-- == 0) break;
    if (depth == 0 && offset > 0 && token->text == ",") break;
    end = token->end();
  }
  return offset + end;
}

bool in_body(const Subject& subject) {
  Lexer lexer(subject.dialect, subject.statement().text);
  const auto word = lexer.next_visible();
  return subject.in_body || !word || !(word->is("CREATE") || word->is("ALTER"));
}

std::string as_backfill(const Subject& subject) {
  const std::string& statement = subject.statement().text;
  if (subject.in_body || !read_batched(subject.dialect, statement)) {
    return "Rewrite it as a plain UPDATE that -- syzygy:backfill accepts, or run it for one range of the primary key "
           "at "
           "a time, each in a separate transaction.";
  }
  return "-- in a migration of its own, which then runs in batches\n-- syzygy:backfill\n" + statement + ";";
}

std::string concurrently_text(const Subject& subject) {
  std::string text = subject.statement().text;
  Lexer lexer(subject.dialect, subject.statement().text);
  while (const auto token = lexer.next_visible()) {
    if (!token->is("INDEX")) continue;
    const auto next = [&] { return lexer.next_visible().value_or(Lexeme{}); };
    const std::size_t end = next().is("IF") && next().is("NOT") ? next().end() : token->end();
    text.replace(token->end(), end - token->end(), " CONCURRENTLY");
    break;
  }
  return text + ";";
}

std::string not_valid_text(const Action& action, const Subject& subject, std::string_view name) {
  const std::string& statement = subject.statement().text;
  const std::size_t begin = std::min(offset_of(subject.dialect, statement, action), statement.size());
  const std::string alter = "ALTER TABLE " + sql_name(action.object);
  return alter + " " + statement.substr(begin, clause_end(subject.dialect, statement, begin) - begin) +
         " NOT VALID;\n-- in a separate transaction\n" + alter + " VALIDATE CONSTRAINT " + sql_name(name) + ";";
}

std::string with_index_before(const Action& action, const Subject& subject, std::string_view constraint) {
  if (subject.statement().text.contains("OVERLAPS") || subject.statement().text.contains("without overlaps")) {
    return "None: PostgreSQL cannot build the index of WITHOUT OVERLAPS beforehand. Add it while the table is small, "
           "or while no code runs.";
  }
  const std::string table = sql_name(action.object);
  const std::string index = sql_name(action.part.empty() ? servers_name(action) : action.part);
  std::string columns = " (" + sql_names(action.columns) + ")";
  if (!action.parts.empty()) columns += " INCLUDE (" + sql_names(action.parts.front().columns) + ")";
  if (action.constraint == ConstraintKind::kUnique && !action.null_passes) columns += " NULLS NOT DISTINCT";
  return "-- syzygy:no-transaction\nCREATE UNIQUE INDEX CONCURRENTLY " + index + " ON " + table + columns +
         ";\n-- then, in a separate migration\nALTER TABLE " + table + " ADD " + std::string(constraint) +
         " USING INDEX " + index + (action.deferrable ? " DEFERRABLE" : "") +
         (action.deferred ? " INITIALLY DEFERRED" : "") + ";";
}

ObjectName table_of(const Action& action, const Schema& schema) {
  if (!action.on.name.empty()) return action.on;
  if (action.object.kind == ObjectKind::kIndex) {
    if (const KnownIndex* index = schema.index(action.object)) return index->table;
  }
  return action.object;
}

bool adds(const Action& action, ConstraintKind kind) {
  return action.kind == ActionKind::kAddConstraint && action.constraint == kind;
}

bool drops(const Action& action, ObjectKind kind) {
  return action.kind == ActionKind::kDrop && action.object.kind == kind;
}

bool renames(const Action& action, ObjectKind kind) {
  return action.kind == ActionKind::kRename && action.object.kind == kind && action.part.empty();
}

std::string Done::key(ActionKind kind, const ObjectName& object, std::string_view part) {
  std::string key = static_cast<char>('a' + static_cast<int>(kind)) + key_of(object);
  key += '\n';
  return key += part;
}

void Done::note(const Analysis& analysis) {
  for (const Action& action : analysis.actions) {
    const bool asked =
        !action.part.empty() || action.kind == ActionKind::kDrop || (action.reads_rows && action.found_by.empty());
    if (!asked) continue;
    std::string done = key(action.kind, action.object, action.part);
    if (action.kind == ActionKind::kAddConstraint) held_.insert(done);
    first_.try_emplace(std::move(done), &action);
  }
}

bool Done::in_transaction(ActionKind kind, const ObjectName& object, std::string_view part) const {
  return held_.contains(key(kind, object, part));
}

const Action* Done::find(ActionKind kind, const ObjectName& object, std::string_view part) const {
  const auto found = first_.find(key(kind, object, part));
  return found != first_.end() ? found->second : nullptr;
}

}  // namespace syzygy::migration
