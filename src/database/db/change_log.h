// change_log.h - keeps the rows that a step overwrites or deletes (docs/dropped.md). For drivers with Keeping.
//
// The shared SQL (change_log.sql) makes the decisions; this class only passes requests and results. Each call needs a
// transaction. Threads and errors are as in connection.h.
#pragma once

#include <array>
#include <compare>
#include <cstdint>
#include <map>
#include <optional>
#include <set>
#include <string>
#include <string_view>
#include <vector>

#include "base/plan.h"
#include "db/change_options.h"
#include "db/connection.h"
#include "db/options.h"
#include "migration/sql/object_name.h"

namespace syzygy::db {

struct TableWrite {
  std::string table;                      // as SQL
  std::string_view event;                 // "insert", "update" or "delete"
  std::vector<std::string> columns = {};  // that an update assigns

  friend auto operator<=>(const TableWrite&, const TableWrite&) = default;
};

struct ChangedTable {
  std::string oid;
  migration::ObjectName name;
};

struct ChangeForecast {
  std::vector<ChangedTable> tables;
  bool runs_code = false;  // a trigger, a rule or a function
};

// Changes that were not kept.
struct ChangeGap {
  enum class Cause : std::uint8_t { kOther, kLock, kLimit };

  std::string table;   // empty: any table
  std::string reason;  // a clause
  Cause cause = Cause::kOther;
};

// Why a transaction was rolled back.
struct RefusedGaps {
  std::vector<ChangeGap> gaps;
  std::uint64_t bytes = 0;  // of the whole copy, if a sample has shown that
};

struct KeptChanges {
  std::uint64_t rows = 0;
  std::vector<std::string> tables;
  std::vector<ChangeGap> gaps;
  std::string expires;
};

struct KeepingTrigger {
  ChangedTable table;
  std::string name;
  bool may_drop = false;  // no standby is connected whose queries the applier cannot see
};

struct OpenChangeLog {
  std::string name;
  Step step;  // only its ID and direction
  bool is_in_use = false;
};

// What earlier runs have left for this one to tidy.
struct Leftovers {
  std::vector<OpenChangeLog> open_logs;
  std::vector<KeepingTrigger> idle_triggers;
  bool has_copies = false;  // of the application, including logs. It may also be true for one with a similar name.
  bool has_expired_copies = false;
};

// How the transactions of a step are checked.
struct ChangeWatch {
  enum class Phase : std::uint8_t { kBegin, kCheckpoint, kEnd };

  // The transaction changes one row in `scale`, to find out whether all of them would fit into `bytes_max`.
  struct Sample {
    double scale = 1;
    std::uint64_t bytes_max = 0;
  };

  std::string log;                          // empty: none is open
  std::map<std::string, SqlError> excused;  // by OID: why a table was not armed
  std::optional<Sample> sample;
  bool refuses_gaps = false;
  bool may_rerun = true;
  bool is_batch = false;
};

class ChangeLog {
 public:
  // The states with which watch() fails.
  static constexpr std::string_view kUnarmed = "SY004";     // SqlError::unkept is for tables_in()
  static constexpr std::string_view kGapRefused = "SY005";  // and for gaps_in()
  static constexpr std::array<std::string_view, 3> kClosed{"42883", "42P01", "3F000"};  // by another process

  ChangeLog(Connection& db, const TargetOptions& options) : db_(db), options_(options) {}

  // Only reads, and rolls the transaction back. `code` is searched for more writes.
  Sql<ChangeForecast> forecast(const std::set<TableWrite>& writes, const std::vector<std::string>& code);
  static std::vector<ChangedTable> tables_in(const std::string& unkept);
  static RefusedGaps gaps_in(const std::string& unkept);

  // Returns the log's name. A new log is granted to the roles that can read all of `tables`.
  Sql<std::string> open(const Step& step, const ChangeOptions& keep, bool resumes,
                        const std::vector<ChangedTable>& tables);
  // Deferred. Tells a restore which columns the step's statements name.
  Sql<void> note_reads(const std::string& log, const std::vector<std::string_view>& statements);
  // Deferred. The part of arming a table that needs no lock on it. It fails for one in KeepOptions::discard.
  Sql<void> prepare(const std::string& log, const ChangedTable& table, const std::vector<FreshColumn>& fresh);
  // Deferred. Takes SHARE ROW EXCLUSIVE.
  Sql<void> arm(const std::string& log, const ChangedTable& table);
  // Deferred.
  Sql<void> watch(ChangeWatch::Phase phase, const ChangeWatch& watched);
  // Deferred.
  Sql<void> record_gaps(const std::string& log, const std::vector<ChangeGap>& gaps);

  // Without a log, the idle ones that disarm() has left. Rolls the transaction back.
  Sql<std::vector<KeepingTrigger>> triggers_of(const std::string& log);
  // Deferred. Dropping takes ACCESS EXCLUSIVE, and making it idle SHARE ROW EXCLUSIVE.
  Sql<void> disarm(const KeepingTrigger& trigger, bool drops);
  // Deferred. Only on the tables that the transaction has locked exclusively.
  Sql<void> drop_idle_triggers();
  Sql<KeptChanges> close(const std::string& log, bool is_finished);
  // Rolls the transaction back.
  Sql<Leftovers> leftovers();
  // Deferred. Revokes the application's logs and copies from the roles that can no longer read their sources.
  Sql<void> review_readers();

 private:
  Connection& db_;
  const TargetOptions& options_;
};

// A background worker may have neither the project's settings nor its files, so the options are stored with the
// backfill's settings (backfilling.h).
std::string with_change_options(std::string settings, const ChangeOptions& keep);
Sql<ChangeOptions> change_options_in(Connection& db, const std::string& settings);

}  // namespace syzygy::db
