// tool.h - how one tool's history table is recognised, read and kept in sync.
//
// A table is recognised by its columns, because every tool lets users rename it. Each tool that Syzygy reads is defined
// in a file here and listed in tools.cpp. Only `read` touches the database, in the caller's transaction.
#pragma once

#include <string>
#include <string_view>
#include <vector>

#include "db/driver.h"
#include "history/records.h"

namespace syzygy::history {

// A step that was just applied or reverted, for the tool's own table.
struct KeptStep {
  const db::SqlSyntax& db;
  const std::string& table;  // as SQL must spell it
  bool up = true;
  KnownStep step;  // as the directory knows it
  const std::vector<KnownStep>& directory;
  const std::vector<StepId>& applied;  // by our history, this step included
  std::string took_ms;                 // an SQL expression
  std::string_view who;
};

struct ForeignTool {
  std::string_view name;     // as messages and the fence row spell it
  std::string_view columns;  // separated by spaces, the rarest first
  bool only_these = false;   // and it has no others
  // Checks the column types or the table name, if the column names are ambiguous.
  bool (*fits)(const db::Driver::ForeignTable& table) = nullptr;
  std::string_view beside = {};  // a table that the tool always creates with it
  // Reads the table. nullptr: it can only be detected.
  db::Sql<void> (*read)(db::Driver& db, ForeignHistory& history) = nullptr;
  // The statements that record a step that it `knows`; none if the table cannot represent it. nullptr: it is never
  // kept.
  std::vector<db::Query> (*keep)(const KeptStep& kept) = nullptr;
  // The statement that gives an existing row the checksum or text of today's file; it may be empty. nullptr: the table
  // has neither.
  db::Query (*refresh)(const KeptStep& kept) = nullptr;
  // Whether the table can record this step. nullptr: any step.
  bool (*knows)(const KnownStep& step) = nullptr;
  // How ForeignHistory::rows name a step. nullptr: the table has versions.
  RowKey (*key_of)(const KnownStep& step) = nullptr;
  // Whether the table holds a history at all. nullptr: it always does.
  db::Sql<bool> (*in_use)(db::Driver& db, const std::string& table) = nullptr;
  std::string_view clears_mark = "that tool";  // how to clear the dirty state
  bool runs_sql_files = true;                  // so it may have applied this directory
  bool reverts = true;                         // otherwise a missing row cannot mean that it has reverted the migration
};

extern const ForeignTool kGolangMigrateTable;  // golang_migrate.cpp
extern const ForeignTool kDbmateTable;         // dbmate.cpp
extern const ForeignTool kGooseTable;          // goose.cpp
extern const ForeignTool kFlywayTable;         // flyway.cpp
extern const ForeignTool kAtlasTable;          // atlas.cpp
extern const ForeignTool kSqlxTable;           // sqlx.cpp
extern const ForeignTool kPrismaTable;         // prisma.cpp
extern const ForeignTool kDieselTable;         // by_row.cpp, as the next two
extern const ForeignTool kSqlMigrateTable;
extern const ForeignTool kNodePgMigrateTable;
extern const ForeignTool kSupabaseTable;  // supabase.cpp
extern const ForeignTool kDrizzleTable;   // drizzle.cpp
extern const ForeignTool kTernTable;      // tern.cpp
extern const ForeignTool kRefineryTable;  // refinery.cpp

// In matching order.
const std::vector<const ForeignTool*>& foreign_tools();
// nullptr: no such tool.
const ForeignTool* foreign_tool(std::string_view name);
// The tool whose columns the table has, or nullptr.
db::Sql<const ForeignTool*> tool_of(db::Driver& db, const db::Driver::ForeignTable& table);

std::vector<std::string> split_words(std::string_view text);
bool is_number(std::string_view text);
// "20240131093000_add_email.sql" -> "20240131093000"; a name without a number stays as it is.
std::string version_in(std::string_view name);
// The script's name, and its number.
RowKey key_of_name(const KnownStep& step);
// Whether the table's name suggests a history, for columns that application tables can have too.
bool has_history_name(const db::Driver::ForeignTable& table);

// In each query below and from `keep`, {table} stands for the table.
std::string with_table(std::string_view sql, std::string_view table);
// One round trip.
db::Sql<std::vector<db::Rows>> ask_all(db::Driver& db, std::string_view table, const std::vector<std::string>& sql);
std::vector<std::string> first_column(const db::Rows& rows);
db::Sql<std::vector<std::string>> ask_list(db::Driver& db, std::string_view table, std::string_view sql);
// Deletes the row with that value, and for an up step inserts it again: with `insert`, or else with that column alone.
std::vector<db::Query> replace_row(const KeptStep& kept, const std::string& column, const std::string& value,
                                   db::Query insert = {});
// `names` selects the applied scripts, for key_of_name().
db::Sql<void> read_names(db::Driver& db, ForeignHistory& history, std::string_view names);
// `applied` selects the versions. `dirty_version`, if given, selects the partly applied ones.
db::Sql<void> read_versions(db::Driver& db, ForeignHistory& history, std::string_view applied,
                            std::string_view dirty_version = {});

}  // namespace syzygy::history
