#include <algorithm>

#include "migration/rules/common/messages.h"
#include "migration/rules/rules.h"
#include "migration/sql/text/keywords.h"

namespace syzygy::migration {
namespace {

// Old code clears the references that it knows before it deletes. A key on those is the rule new-foreign-key's.
bool is_unknown_to_old_code(const Action& key, const Subject& subject) {
  const auto is_added_here = [&](const Action& action) {
    return action.is<op::CreateTable, op::AddColumn>() &&
           std::ranges::any_of(parts_of(action), [&](const Action& part) { return &part == &key; });
  };
  const auto is_new_column = [&](const std::string& name) {
    const KnownColumn* column = subject.schema.column(key.object, name);
    return column != nullptr && subject.is_of_release(column->since);
  };
  return subject.is_new(key.object) || std::ranges::any_of(subject.analyses[subject.index].actions, is_added_here) ||
         std::ranges::any_of(columns_of(key), is_new_column);
}

void report_key_to(const ObjectName& parent, Report& report) {
  report.add({.message = "adds a foreign key to " + describe(parent) +
                         ": old code cannot delete a row there once new code has referred to it, even after a rollback",
              .about = parent});
}

// SQLite's actions do not list their keys.
void check_sqlite_keys(const Action& action, const Subject& subject, Report& report) {
  if (!action.is<op::CreateTable, op::AddColumn>() || action.of_rebuild) return;
  const std::vector<std::string> words = names_in(Dialect::kSqlite, subject.statement().text);
  const auto has_action = [](const std::string& on, const std::string& what) {
    return on == "delete" && (what == "cascade" || what == "set");
  };
  for (auto key = std::ranges::find(words, "references"); words.end() - key > 1;) {
    const ObjectName parent{ObjectKind::kTable, "", key[1]};
    const auto next = std::find(key + 1, words.end(), "references");
    const bool is_in_use =
        !subject.is_new(parent) && (action.is<op::AddColumn>() || !same_object(parent, action.object));
    if (is_in_use && std::adjacent_find(key, next, has_action) == next) report_key_to(parent, report);
    key = next;
  }
}

void check_new_key_blocks_deletes(const Action& action, const Subject& subject, Report& report) {
  if (subject.dialect == Dialect::kSqlite) return check_sqlite_keys(action, subject, report);
  const auto* const key = action.as<op::AddConstraint>();
  if (key == nullptr || key->kind != ConstraintKind::kForeignKey || !key->on_delete.empty()) return;
  const Action& statement = subject.analyses[subject.index].actions.front();
  const bool creates_parent = statement.is<op::CreateTable>() && same_object(statement.object, action.other);
  if (creates_parent || subject.is_new(action.other) || !is_unknown_to_old_code(action, subject)) return;
  report_key_to(action.other, report);
}

}  // namespace

const Rule kNewKeyBlocksDeletes{
    .id = "new-key-blocks-deletes",
    .title = "The foreign key of a new table or column can reject old code's deletes",
    .group = HazardGroup::kBreaksOldCode,
    .severity = Severity::kOff,
    .consequence = Consequence::kAdvice,
    .about_meaning = true,
    .tables = Tables::kAny,
    .when = When::kBeforeDeployment,
    .sqlite = true,
    .despite_stage = true,
    .triggers = "A new table or column has a foreign key without an ON DELETE action to a table in use.",
    .why =
        "Old code does not know the referring rows, so it does not delete them first. That is too common for a "
        "warning; syzygy check mentions it in one line.",
    .safe = "If old code deletes such rows, give the key ON DELETE CASCADE or ON DELETE SET NULL.",
    .fires = {{.sql = "CREATE TABLE parcels (order_id bigint REFERENCES orders); INSERT INTO parcels VALUES (1)",
               .breaks = "DELETE FROM orders WHERE id = 1"}},
    .silent = {{.sql = "CREATE TABLE parcels (order_id bigint REFERENCES orders ON DELETE CASCADE)"},
               {.sql = "CREATE TABLE parcels (id bigint PRIMARY KEY, part_of bigint REFERENCES parcels)"}},
    .check = check_new_key_blocks_deletes,
    .parts = true,
};

}  // namespace syzygy::migration
