#include "workflow/check/rails_checks.h"

#include <fmt/format.h>

#include <algorithm>
#include <map>
#include <optional>
#include <set>
#include <utility>

#include "capture/rails.h"
#include "migration/effects/operation_traits.h"
#include "migration/schema/replay.h"
#include "migration/source/steps.h"
#include "migration/sql/analysis.h"
#include "migration/sql/generated/split_output.h"
#include "workflow/check/git.h"

namespace syzygy::workflow {
namespace {

namespace op = migration::op;

struct TableChange {
  migration::Action action;
  std::string table;  // as the list names it
  std::string file;
  bool is_certain = false;  // not in a DO block
};

std::string listed_name(const migration::ObjectName& table) {
  return table.schema.empty() || table.schema == "public" ? table.name : table.schema + "." + table.name;
}

void add_table_changes(const migration::Migration& one, std::vector<TableChange>& changes) {
  const migration::Script& original = original_of(one).up;
  const bool is_baseline = original.captured.digest.empty() && !original.captured.records.empty();
  const auto statements = statements_of(migration::Dialect::kPostgres, one.up);
  if (is_baseline || !statements) return;
  for (const migration::Statement& statement : *statements) {
    const migration::Analysis analysis = analyze_statement(migration::Dialect::kPostgres, statement.text);
    for (const migration::Action* action : in_order(analysis))
      changes.push_back({*action, listed_name(action->table()), original.path, !analysis.is_block});
  }
}

// Whether the columns that the changes name exist afterwards, by table. It forgets whatever is not certain.
std::map<std::string, std::map<std::string, bool>> columns_after(const std::vector<TableChange>& changes) {
  std::map<std::string, std::map<std::string, bool>> tables;
  for (const auto& [action, table, file, is_certain] : changes) {
    if (action.cascade || runs_unknown_code(action)) tables.clear();
    if (!is_certain || (action.is<op::Drop, op::RenameObject, op::SetSchema>() && action.on.name.empty())) {
      tables.erase(table);
    } else if (action.is<op::AddColumn, op::DropColumn, op::RenameColumn>()) {
      tables[table][action.part] = action.is<op::AddColumn>();
      if (action.is<op::RenameColumn>()) tables[table][new_name_of(action)] = true;
    }
  }
  return tables;
}

// Whether the migrations leave a table that belongs in the list.
bool has_application_table(const capture::Tool& tool, const std::vector<migration::Migration>& migrations) {
  migration::Schema schema;
  std::vector<migration::ObjectName> tables;
  for (const migration::Migration& file : migrations) {
    const auto statements = statements_of(migration::Dialect::kPostgres, file.up);
    for (const migration::Analysis& analysis : migration::replay(migration::Dialect::kPostgres, statements, schema)) {
      for (const migration::Action& action : analysis.actions) {
        if (action.is<op::CreateTable>() && !action.temporary) tables.push_back(action.object);
      }
    }
  }
  return std::ranges::any_of(tables, [&](const migration::ObjectName& table) {
    return schema.exists(table) && table.name != tool.history.name && std::ranges::count(tool.ignore, table.name) == 0;
  });
}

// Empty if none is visible. `capture --check` compares the whole list.
std::string fault_of_column_list(const capture::Tool& tool, const std::vector<migration::Migration>& migrations,
                                 const std::vector<TableChange>& written) {
  const auto listed = capture::read_column_list(tool).and_then(capture::parse_column_list);
  if (!listed) return "this list is missing or damaged, so Rails cannot start in production";
  if (listed->empty() && has_application_table(tool, migrations))
    return "this list is empty, so Rails would see the columns of other releases";
  for (const auto& [table, columns] : columns_after(written)) {
    const auto own = listed->find(table);
    for (const auto& [column, exists] : columns) {
      if (own == listed->end() || own->second.contains(column) == exists) continue;
      return exists ? fmt::format("this list lacks the new column {}.{}, so Rails would not see it", table, column)
                    : fmt::format("this list still has {}.{}, so Rails would fail once that column is gone", table,
                                  column);
    }
  }
  return {};
}

// Whether the table has temporary columns, defaults or a view while both releases run.
bool has_temporary_form(const migration::Action& action) {
  if (action.is<op::CreateTrigger>()) return migration::is_split_helper(action.object.name);
  // Rails renames a table's sequence with ALTER TABLE too.
  return action.is<op::RenameColumn, op::RenameObject>() && action.object.kind == migration::ObjectKind::kTable &&
         !action.object.name.ends_with("_seq");
}

migration::Diagnostic needs_list_ahead(const TableChange& change, const std::string& base, bool has_list) {
  const std::string files = fmt::format("{} and {}", capture::kInitializerFile, capture::kColumnListFile);
  return {.file = change.file,
          .problem = fmt::format("table {} has temporary columns or a temporary view during this release. A Rails "
                                 "process that starts then caches them, and fails or writes wrong values unless its "
                                 "release has {}{}",
                                 change.table, files, has_list ? ". The previous release lacks those files" : ""),
          .fixes = {migration::edit_fix(fmt::format("ship those files one release ahead. On a new branch from {}, {}. "
                                                    "Deploy that branch, and rebase this one",
                                                    base, capture::kColumnListSetup))}};
}

migration::Diagnostic needs_hidden_column(const TableChange& change) {
  return {.file = change.file,
          .problem = fmt::format("drops {}.{}, but the new Rails release caches that column when it starts, so its "
                                 "INSERTs fail after the drop",
                                 change.table, change.action.part),
          .fixes = {migration::edit_fix(
                        fmt::format("to hide every dropped column from now on, {}", capture::kColumnListSetup)),
                    migration::model_fix("to hide only this column, add to its model",
                                         "self.ignored_columns += [\"" + change.action.part + "\"]")}};
}

// For a branch whose base lacks the list. At most one for each file.
void add_unprotected_changes(const capture::Tool& tool, const std::string& base,
                             const std::vector<TableChange>& changes, std::vector<CheckProblem>& problems) {
  const bool has_list = capture::has_initializer(tool);
  std::map<std::string, std::string> created;  // the files of the tables that the previous release does not know
  std::set<std::string> reported;
  for (const TableChange& change : changes) {
    const migration::Action& action = change.action;
    if (action.is<op::CreateTable>()) created.emplace(change.table, change.file);
    if (const auto table = created.find(change.table); table != created.end()) {
      created.emplace(listed_name(name_after(action)), table->second);
      if (has_list || table->second == change.file) continue;
    }
    if (reported.contains(change.file)) continue;
    if (has_temporary_form(action)) {
      problems.push_back({"COLUMN_LIST_NEEDED", needs_list_ahead(change, base, has_list)});
      reported.insert(change.file);
    } else if (action.is<op::DropColumn>() && !has_list &&
               !capture::is_ignored_by_model(tool, change.table, action.part)) {
      problems.push_back({"COLUMN_LIST_NEEDED", needs_hidden_column(change)});
      reported.insert(change.file);
    }
  }
}

}  // namespace

std::vector<CheckProblem> check_rails_columns(const Config& config, const std::string& base,
                                              const std::vector<migration::Migration>& migrations,
                                              const std::vector<bool>& pending) {
  std::vector<CheckProblem> problems;
  const capture::Tool& tool = config.tool;
  if (!capture::is_rails(tool)) return problems;
  std::vector<TableChange> steps;
  std::vector<TableChange> written;  // with the merged migrations that follow, which may undo the branch's changes
  for (std::size_t i = 0; i < migrations.size(); ++i) {
    if (pending[i]) add_table_changes(migrations[i], steps);
    const migration::Migration& original = original_of(migrations[i]);
    std::error_code ignored;  // a file that only the base has is not in this work tree's list
    if (!steps.empty() && migrations[i].step <= 1 && std::filesystem::exists(original.up.path, ignored))
      add_table_changes(original, written);
  }
  if (capture::has_initializer(tool)) {
    if (std::string fault = fault_of_column_list(tool, migrations, written); !fault.empty()) {
      problems.push_back({"COLUMN_LIST_OUTDATED",
                          {.file = (tool.root / capture::kColumnListFile).lexically_normal().string(),
                           .problem = std::move(fault),
                           .fixes = {{migration::Fix::Kind::kCommand, "write the list again", "syzygy capture"}}}});
    }
    if (contents_at_merge_base(tool.root.string(), base, {capture::kInitializerFile})) return problems;
  }
  add_unprotected_changes(tool, base, steps, problems);
  return problems;
}

}  // namespace syzygy::workflow
