// Removes the statements that change nothing about a column.
//
// Knex and Sequelize restate a column's default, nullability and type whenever one of them changes.
#include <algorithm>
#include <map>
#include <string>
#include <utility>

#include "migration/rewrite/patterns/patterns.h"

namespace syzygy::migration {
namespace {

// The column that a plain ALTER TABLE with one subcommand changes; nullptr if it is not known, or if the statement may
// also reach partitions or children that differ.
const KnownColumn* column_altered_by(const Analysis& analysis, const Schema& schema) {
  const Action& action = analysis.actions.front();
  const KnownTable* table = schema.table(action.object);
  if (!analysis.alters_table || analysis.actions.size() > 1 || table == nullptr) return nullptr;
  return table->partitioned || !table->children.empty() ? nullptr : table->column(action.part);
}

bool leaves_column_as_it_is(const Action& action, const KnownColumn& column) {
  if (action.is<op::SetNotNull, op::DropNotNull>()) return column.not_null == action.is<op::SetNotNull>();
  if (action.is<op::DropDefault>()) return !column.has_default;
  const auto* const changed = action.as<op::AlterColumnType>();
  return changed != nullptr && !changed->converts && changed->casts.empty() && changed->type == column.type &&
         column.collation.value_or(changed->collation) == changed->collation;  // the catalog omits it
}

std::vector<bool> find_no_ops(Schema schema, const std::vector<Restated>& statements) {
  std::vector<bool> is_no_op(statements.size(), false);
  std::map<std::string, std::size_t> relaxed;  // by table and column: its DROP NOT NULL, which nothing has needed yet
  schema.begin_migration();
  for (std::size_t i = 0; i < statements.size(); ++i) {
    const Action& action = statements[i].analysis.actions.front();
    const KnownColumn* column = column_altered_by(statements[i].analysis, schema);
    if (action.is<op::Opaque, op::Unknown>()) break;  // it may change any column
    const std::string key = key_of(action.object) + '\n' + action.part;
    if (column == nullptr || action.is<op::DropColumn, op::Rename>()) {
      relaxed.clear();
    } else if (leaves_column_as_it_is(action, *column)) {
      is_no_op[i] = true;
    } else if (action.is<op::DropNotNull>()) {
      relaxed[key] = i;
    } else if (const auto drop = relaxed.find(key); drop != relaxed.end() && action.is<op::SetNotNull>()) {
      is_no_op[i] = is_no_op[drop->second] = true;
      relaxed.erase(drop);
    }
    schema.apply(statements[i].analysis);
  }
  return is_no_op;
}

// Keeps the comments, and at least one statement.
Result<bool> remove_no_ops(const SplitDraft& draft, std::vector<Restated>& statements, PatternReport& report) {
  std::vector<bool> is_no_op = find_no_ops(draft.directory, statements);
  if (draft.options.catalogue != nullptr) {
    const std::vector<bool> in_database = find_no_ops(draft.schema, statements);
    for (std::size_t i = 0; i < statements.size(); ++i) {
      if (is_no_op[i] && !in_database[i]) report.decline(statements[i], "the column differs in the database");
      is_no_op[i] = is_no_op[i] && in_database[i];
    }
  }
  if (std::ranges::count(is_no_op, true) == 0 || std::ranges::count(is_no_op, false) == 0) return false;
  std::vector<Restated> kept;
  std::string comments;
  for (std::size_t i = 0; i < statements.size(); ++i) {
    comments += statements[i].chunk.before;
    if (is_no_op[i]) continue;
    statements[i].chunk.before = std::exchange(comments, {});
    kept.push_back(std::move(statements[i]));
  }
  statements = std::move(kept);
  report.notes.emplace_back("statements that only restate a column's type, default or nullability are left out");
  return true;
}

}  // namespace

const Pattern kNoOps{.purpose = "leave out the statements that change nothing",
                     .apply = remove_no_ops,
                     .removes = true,
                     .is_last_resort = true};

}  // namespace syzygy::migration
