// tool.h - how one tool's history table is recognised, read and kept in sync.
//
// A table is recognised by its columns, because every tool lets users rename it. Each tool that Syzygy reads is defined
// in a file here and listed in tools.cpp. Only `read` and `keep` touch the database, in the caller's transaction.
#pragma once

#include <string>
#include <string_view>
#include <vector>

#include "db/driver.h"
#include "history/records.h"

namespace syzygy::migration {

// A step that was just applied or reverted, for the tool's own table.
struct KeptStep {
  std::string_view table;  // as SQL must spell it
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
  bool (*fits)(const Driver::ForeignTable& table) = nullptr;
  std::string_view beside = {};  // a table that the tool always creates with it
  // Reads the table. nullptr: it can only be detected.
  Sql<void> (*read)(Driver& db, ForeignHistory& history) = nullptr;
  // Leaves the table unchanged if it cannot represent the step. nullptr: it is never kept.
  Sql<void> (*keep)(Driver& db, const KeptStep& kept) = nullptr;
  // Whether the table can record this step. nullptr: any step.
  bool (*knows)(const KnownStep& step) = nullptr;
  std::string_view clears_mark = "that tool";  // how to clear the dirty state
  bool runs_sql_files = true;                  // so it may have applied this directory
};

extern const ForeignTool kGolangMigrateTable;  // golang_migrate.cpp
extern const ForeignTool kDbmateTable;         // dbmate.cpp
extern const ForeignTool kGooseTable;          // goose.cpp
extern const ForeignTool kFlywayTable;         // flyway.cpp
extern const ForeignTool kAtlasTable;          // atlas.cpp
extern const ForeignTool kSqlxTable;           // sqlx.cpp
extern const ForeignTool kPrismaTable;         // prisma.cpp
extern const ForeignTool kDieselTable;         // by_row.cpp, as the next three
extern const ForeignTool kSupabaseTable;
extern const ForeignTool kSqlMigrateTable;
extern const ForeignTool kNodePgMigrateTable;
extern const ForeignTool kTernTable;      // tern.cpp
extern const ForeignTool kRefineryTable;  // refinery.cpp

// In matching order.
const std::vector<const ForeignTool*>& foreign_tools();
// nullptr: no such tool.
const ForeignTool* foreign_tool(std::string_view name);
// The tool whose columns the table has, or nullptr.
Sql<const ForeignTool*> tool_of(Driver& db, const Driver::ForeignTable& table);

std::vector<std::string> words_of(std::string_view text);
bool is_number(std::string_view text);
// "20240131093000_add_email.sql" -> "20240131093000"; a name without a number stays as it is.
std::string version_in(std::string_view name);

// In each `sql` below, {table} is filled in.
// One round trip.
Sql<std::vector<Rows>> ask_all(Driver& db, std::string_view table, const std::vector<std::string>& sql);
std::vector<std::string> first_column(const Rows& rows);
Sql<std::vector<std::string>> ask_list(Driver& db, std::string_view table, std::string_view sql);
// Deferred. Does nothing if the table has been dropped.
Sql<void> write(Driver& db, std::string_view table, std::string_view sql, const std::vector<std::string>& params = {});
// `applied` selects the versions. `half_way`, if given, selects the partly applied ones.
Sql<void> read_versions(Driver& db, ForeignHistory& history, std::string_view applied, std::string_view half_way = {});

}  // namespace syzygy::migration
