#include <algorithm>
#include <sstream>

#include "base/text.h"
#include "history/foreign/tool.h"
#include "history/ledger.h"
#include "migration/source/formats.h"

namespace syzygy::history {
namespace {

// Supabase has a table with the same columns, whose version is text.
bool fits_ecto(const db::Driver::ForeignTable& table) {
  const auto version = std::ranges::find(table.columns, "version") - table.columns.begin();
  return table.types[static_cast<std::size_t>(version)].contains("int");
}

// Hasura's engine has its table even if another tool runs the migrations. Those of Hasura's CLI appear in it as
// {"migrations": {"default": {"1700000000000": false}}}, or in version 1 in a second table.
db::Sql<bool> lists_hasura_migrations(db::Driver& db, const std::string& table) {
  const auto states = SYZYGY_TRY(ask_list(db, table, "select cli_state from {table}"));
  for (const std::string& state : states) {
    for (auto at = state.find("\":", 1); at != std::string::npos; at = state.find("\":", at + 1)) {
      const auto before = state.find_last_not_of("0123456789", at - 1);
      if (before < at - 1 && state[before] == '"') return true;  // a key that is a number
    }
  }
  return db.has_table("hdb_catalog.schema_migrations");
}

// These can only be detected. The first ones run SQL files; the others run programs or their own formats.
constexpr ForeignTool kLiquibase{.name = "Liquibase", .columns = "orderexecuted id author filename"};
constexpr ForeignTool kMyBatis{
    .name = "MyBatis Migrations", .columns = "applied_at id description", .only_these = true};
constexpr ForeignTool kDbdeploy{.name = "dbdeploy", .columns = "change_number description"};
constexpr ForeignTool kPlay{.name = "Play", .columns = "revert_script apply_script hash"};
constexpr ForeignTool kHasura{.name = "Hasura", .columns = "hasura_uuid cli_state", .in_use = lists_hasura_migrations};
constexpr ForeignTool kRails{.name = "Rails",
                             .columns = "version",
                             .only_these = true,
                             .beside = "ar_internal_metadata",
                             .runs_sql_files = false};
constexpr ForeignTool kEcto{
    .name = "Ecto", .columns = "inserted_at version", .only_these = true, .fits = fits_ecto, .runs_sql_files = false};
constexpr ForeignTool kDjango{
    .name = "Django", .columns = "app name applied id", .only_these = true, .runs_sql_files = false};
constexpr ForeignTool kAlembic{
    .name = "Alembic", .columns = "version_num", .only_these = true, .runs_sql_files = false};
constexpr ForeignTool kKnex{.name = "Knex", .columns = "migration_time name batch", .runs_sql_files = false};
constexpr ForeignTool kLaravel{
    .name = "Laravel", .columns = "migration id batch", .only_these = true, .runs_sql_files = false};
constexpr ForeignTool kTypeOrm{.name = "TypeORM",
                               .columns = "timestamp id name",
                               .only_these = true,
                               .fits = has_history_name,
                               .runs_sql_files = false};
constexpr ForeignTool kEntityFramework{
    .name = "Entity Framework", .columns = "migrationid productversion", .only_these = true, .runs_sql_files = false};
constexpr ForeignTool kPhinx{
    .name = "Phinx", .columns = "migration_name version start_time end_time", .runs_sql_files = false};
constexpr ForeignTool kDoctrine{
    .name = "Doctrine", .columns = "executed_at version execution_time", .only_these = true, .runs_sql_files = false};

// `table` as SQL spells it, with another name in the same schema.
std::string neighbour(const db::Driver::ForeignTable& table, std::string_view name) {
  std::string spelled = table.table;
  const auto at = spelled.rfind(table.name);
  return at == std::string::npos ? std::string(name) : spelled.replace(at, table.name.size(), name);
}

}  // namespace

const std::vector<const ForeignTool*>& foreign_tools() {
  static const std::vector<const ForeignTool*> known = {&kGolangMigrateTable,
                                                        &kRails,
                                                        &kDbmateTable,
                                                        &kTernTable,
                                                        &kGooseTable,
                                                        &kFlywayTable,
                                                        &kAtlasTable,
                                                        &kSqlxTable,
                                                        &kPrismaTable,
                                                        &kDieselTable,
                                                        &kSupabaseTable,
                                                        &kSqlMigrateTable,
                                                        &kNodePgMigrateTable,
                                                        &kRefineryTable,
                                                        &kLiquibase,
                                                        &kMyBatis,
                                                        &kDbdeploy,
                                                        &kPlay,
                                                        &kDrizzleTable,
                                                        &kHasura,
                                                        &kEcto,
                                                        &kDjango,
                                                        &kAlembic,
                                                        &kKnex,
                                                        &kLaravel,
                                                        &kTypeOrm,
                                                        &kEntityFramework,
                                                        &kPhinx,
                                                        &kDoctrine};
  return known;
}

const ForeignTool* foreign_tool(std::string_view name) {
  const auto found = std::ranges::find(foreign_tools(), name, &ForeignTool::name);
  return found == foreign_tools().end() ? nullptr : *found;
}

db::Sql<const ForeignTool*> tool_of(db::Driver& db, const db::Driver::ForeignTable& table) {
  for (const ForeignTool* tool : foreign_tools()) {
    const std::vector<std::string> wanted = split_words(tool->columns);
    if (tool->only_these && wanted.size() != table.columns.size()) continue;
    const bool has_them = std::ranges::all_of(wanted, [&](const std::string& column) {
      return std::ranges::find(table.columns, column) != table.columns.end();
    });
    if (!has_them || (tool->fits != nullptr && !tool->fits(table))) continue;
    if (!tool->beside.empty()) {
      auto there = SYZYGY_TRY(db.has_table(neighbour(table, tool->beside)));
      if (!there) continue;
    }
    return tool;
  }
  return nullptr;
}

std::vector<std::string> split_words(std::string_view text) {
  std::istringstream rest{std::string(text)};
  std::vector<std::string> words;
  for (std::string word; rest >> word;) words.push_back(word);
  return words;
}

bool is_number(std::string_view text) {
  return !text.empty() && text.find_first_not_of("0123456789") == std::string_view::npos;
}

std::string version_in(std::string_view name) {
  const auto end = name.find_first_not_of("0123456789");
  return std::string(end == 0 ? name : name.substr(0, end));
}

RowKey key_of_name(const KnownStep& step) { return {step.script, step_key(StepId{version_in(step.id.value)})}; }

bool has_history_name(const db::Driver::ForeignTable& table) { return to_lower(table.name).contains("migrat"); }

std::string with_table(std::string_view sql, std::string_view table) {
  constexpr std::string_view kPlace = "{table}";
  std::string text(sql);
  for (std::size_t at = text.find(kPlace); at != std::string::npos; at = text.find(kPlace, at + table.size())) {
    text.replace(at, kPlace.size(), table);
  }
  return text;
}

db::Sql<std::vector<db::Rows>> ask_all(db::Driver& db, std::string_view table, const std::vector<std::string>& sql) {
  std::vector<db::Query> queries;
  for (const std::string& one : sql) queries.push_back({with_table(one, table)});
  return db.query_all(queries);
}

std::vector<std::string> first_column(const db::Rows& rows) {
  std::vector<std::string> list;
  for (const db::Row& row : rows) list.push_back(row[0]);
  return list;
}

db::Sql<std::vector<std::string>> ask_list(db::Driver& db, std::string_view table, std::string_view sql) {
  const auto rows = SYZYGY_TRY(db.query(with_table(sql, table)));
  return first_column(rows);
}

std::vector<db::Query> replace_row(const KeptStep& kept, const std::string& column, const std::string& value,
                                   db::Query insert) {
  std::vector<db::Query> queries{db::Query{"delete from {table} where " + column + " = $1", {value}}};
  if (insert.sql.empty()) insert = {"insert into {table} (" + column + ") values ($1)", {value}};
  if (kept.up) queries.push_back(std::move(insert));
  return queries;
}

db::Sql<void> read_names(db::Driver& db, ForeignHistory& history, std::string_view names) {
  const auto list = SYZYGY_TRY(ask_list(db, history.table, names));
  for (const std::string& name : list) {
    history.versions.push_back(version_in(name));
    history.rows.push_back({name, step_key(StepId{history.versions.back()})});
  }
  return {};
}

db::Sql<void> read_versions(db::Driver& db, ForeignHistory& history, std::string_view applied,
                            std::string_view dirty_version) {
  std::vector<std::string> sql{std::string(applied)};
  if (!dirty_version.empty()) sql.emplace_back(dirty_version);
  const auto all = SYZYGY_TRY(ask_all(db, history.table, sql));
  for (const db::Row& row : all.front()) history.versions.push_back(version_in(row[0]));
  history.dirty = !dirty_version.empty() && !all.back().empty();
  if (history.dirty) history.dirty_version = all.back().front()[0];
  return {};
}

}  // namespace syzygy::history
