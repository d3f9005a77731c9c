// workload.h - the statements that an application sends to PostgreSQL, and the files that hold them.
//
// Plain values and pure functions. The readers accept any bytes, and scrub every statement (scrub.h), so the text of a
// WorkloadStatement is safe to print. Errors: WORKLOAD_INVALID (kInvalidArgument); the message names the file.
#pragma once

#include <cstddef>
#include <cstdint>
#include <map>
#include <set>
#include <string>
#include <string_view>
#include <vector>

#include "base/result.h"

namespace syzygy::workload {

inline constexpr int kWorkloadFormat = 1;  // "syzygy_workload" in the file
inline constexpr std::size_t kWorkloadBytesMax = std::size_t{256} << 20;
inline constexpr std::size_t kWorkloadStatementsMax = 200'000;

// Identifies an entry of pg_stat_statements.
struct EntryId {
  std::uint32_t role = 0;
  std::uint32_t database = 0;
  std::int64_t query = 0;

  friend auto operator<=>(const EntryId&, const EntryId&) = default;
};

// The SQL that removes the entry, so that the next call records its own text. `schema` is the extension's, quoted.
std::string reset_command(std::string_view schema, const EntryId& entry);

struct WorkloadStatement {
  // A SELECT, INSERT, UPDATE, DELETE, MERGE or CALL, with parameters in place of its constants. Their numbers may have
  // gaps, and the server's normalisation leaves forms that need repair before PREPARE, such as `interval $1`.
  std::string text;
  std::string role;                // empty: unknown, as in a .sql file
  std::uint64_t calls = 0;         // on all servers together; 0: unknown
  std::size_t line = 0;            // in a .sql file; otherwise 0
  std::set<EntryId> entries = {};  // that counted it, if known
  // As a .sql file has it, if that is with constants. Only the server gets to see this.
  std::string with_constants = {};

  friend bool operator==(const WorkloadStatement&, const WorkloadStatement&) = default;
};

struct Workload {
  int server_version = 0;  // the primary's server_version_num; 0: unknown
  // The ids in Syzygy's history, in the order of application. `history_known` is false for a .sql file, and for a
  // database without that history.
  std::vector<std::string> applied;
  bool history_known = false;
  std::vector<WorkloadStatement> statements;
  // Statements that were left out because they have no plan to check: BEGIN, SET, DDL and the like.
  std::size_t utility = 0;
  // Statements that were left out although they may read or write tables: DO, COPY FROM, or unreadable text. They count
  // as unchecked.
  std::size_t withheld = 0;
  std::string extension_schema = {};                     // of pg_stat_statements, quoted; empty: unknown
  std::map<std::string, std::string> search_paths = {};  // by role, where the server has another than the default
  std::uint64_t period_seconds = 0;                      // since the latest reset of a server's statistics; 0: unknown
  std::uint64_t evictions = 0;                           // how often the servers have discarded their rarest entries

  friend bool operator==(const Workload&, const Workload&) = default;
};

// The JSON file, with one statement per line so that two exports can be compared.
std::string workload_json(const Workload& workload);

// Reads either form: JSON if the first visible character is `{`, otherwise SQL statements separated by semicolons.
// `name` is the file's name, for messages.
Result<Workload> parse_workload(std::string_view text, std::string_view name);
Result<Workload> read_workload(const std::string& path);

}  // namespace syzygy::workload
