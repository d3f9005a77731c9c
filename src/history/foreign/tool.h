// tool.h - one other tool's history table: how it is known, read, and written together with ours.
//
// A table is known by its columns, since every tool can be told another name for it. Each tool that syzygy reads has a
// file of its own here; all stand in the table of tools.cpp. Only read and keep touch the database; they run in the
// caller's transaction.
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
  std::string_view columns;  // between blanks; the first one is the rarest
  bool only_these = false;   // and it has no others
  // What the columns leave open: their types, or the table's name where others have such columns, too.
  bool (*fits)(const Driver::ForeignTable& table) = nullptr;
  std::string_view beside = {};  // a table that the tool always makes with it
  // Fills in what the table says. nullptr: only that it is there is known.
  Sql<void> (*read)(Driver& db, ForeignHistory& history) = nullptr;
  // Where the table cannot say it, it stays as it is. nullptr: it is not kept.
  Sql<void> (*keep)(Driver& db, const KeptStep& kept) = nullptr;
  // Can it be kept together with a step of this directory? nullptr: with any.
  bool (*knows)(const KnownStep& step) = nullptr;
  std::string_view clears_mark = "the tool's own means";  // of a migration that was left half-way
  bool runs_sql_files = true;                             // so that the directory may be the one that it has applied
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

// In the order in which they are asked.
const std::vector<const ForeignTool*>& foreign_tools();
// nullptr: no such tool.
const ForeignTool* foreign_tool(std::string_view name);
// Of which tool is that table, by its columns? nullptr: of none.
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
// The versions are what it gives, and `half_way` (empty: no such thing) gives those that were left half-way.
Sql<void> read_versions(Driver& db, ForeignHistory& history, std::string_view applied, std::string_view half_way = {});

}  // namespace syzygy::migration
