// session.h - one PostgreSQL connection, on libpq itself.
//
// All I/O is non-blocking, so that each wait can be bounded, cancelled and reported: a frozen server still acknowledges
// TCP packets. A session is unusable after the first sign of a loss, because a new one would not hold its locks.
// Secrets are removed from every message.
#pragma once

#include <cstddef>
#include <cstdint>
#include <functional>
#include <memory>
#include <optional>
#include <stop_token>
#include <string>
#include <string_view>
#include <vector>

#include "base/result.h"
#include "base/time.h"
#include "db/connection.h"
#include "db/postgres/connect.h"

struct pg_result;

namespace syzygy::db {

// The SQLSTATEs that Syzygy's own PL/pgSQL raises.
inline constexpr std::string_view kStateProgress = "SY000";  // a notice, sent only to flush the server's output
inline constexpr std::string_view kStateWarning = "SY001";   // a notice for on_warning
inline constexpr std::string_view kStateUnkept = "SY002";    // an error whose detail is SqlError::unkept
inline constexpr std::string_view kStateReading = "SY010";   // a notice for Replies::readings
// The constraint that an error names to set SqlError::rows_filtered.
inline constexpr std::string_view kRowGuardName = "syzygy_row_guard";

// After each of these periods of silence the session is lost.
struct PostgresLimits {
  Duration answer_max{30'000};       // when an answer is due at once
  Duration unreachable_max{30'000};  // during a long statement, while new connections get no answer either
  Duration stop_max{5'000};          // after a request to cancel the statement
  Duration quit_max{3'000};          // after `quit`
  std::stop_token quit;              // the process is ending
  Duration report_after{10'000};     // not a limit: when on_waiting is first called
};

// How to wait for statements that may take long.
struct LongWait {
  enum class Verdict : std::uint8_t { kUnknown, kRunning, kYield, kLost };

  const RunOptions& options;
  std::function<Verdict(Duration silent)> on_turn = {};  // called every few milliseconds
  // Set for a COMMIT that waits for a standby: the session is abandoned after this time or on a stop, never cancelled.
  // The server answers a cancelled wait with success.
  std::optional<Duration> abandon_after = std::nullopt;
};

// The replies to one message. They are filled in up to the first error.
struct Replies {
  std::size_t rows_from = 0;                           // the rows of earlier statements are discarded
  std::function<void(std::size_t done)> on_done = {};  // so many statements have completed
  std::size_t done = 0;
  std::vector<Rows> rows = {};  // of each statement from `rows_from` on
  std::size_t position = 0;     // of the error, in characters of the message from 1; 0: none
  std::string context = {};     // of the error: the end of its message that names the calling functions
  bool warned = false;          // the server sent a WARNING
  std::string primary = {};     // of the error: its message without severity, detail or hint
  std::function<void(const pg_result*)> on_result = {};  // sees each result other than an error
  std::vector<std::string> readings = {};                // see counting.h
};

// What the server has inferred about a prepared statement. Types and tables are OIDs.
struct StatementDescription {
  struct Column {
    std::string name;
    std::uint32_t type = 0;
    int modifier = -1;
    std::uint32_t table = 0;  // 0: it is computed
  };
  std::vector<std::uint32_t> parameters;
  std::vector<Column> columns;
};

class PostgresSession {
 public:
  static Result<std::unique_ptr<PostgresSession>> open(const PostgresAddress& address, PostgresLimits limits);
  ~PostgresSession();

  PostgresSession(const PostgresSession&) = delete;
  PostgresSession& operator=(const PostgresSession&) = delete;

  // Any number of statements in one message. If `wait` is null, an answer is due at once.
  Sql<void> script(const std::string& sql, Replies& replies, const LongWait* wait);
  // Exactly one statement: the server rejects a second.
  Sql<Rows> one(std::string_view sql, const std::vector<std::string>& params);
  // The same for a statement that may take long. Its rows are discarded.
  Sql<void> run(std::string_view sql, const LongWait& wait);
  // The same for several, up to the first error. Unlike in script(), a procedure among them may commit. The session is
  // never idle in between, so a pooler cannot replace it.
  Sql<void> pipeline(const std::vector<std::string>& statements, Replies& replies, const LongWait& wait);
  // Parses and analyses exactly one statement, and does not run it. A type of 0 is inferred.
  Sql<void> prepare(const char* name, const std::string& sql, const std::vector<std::uint32_t>& types,
                    Replies& replies);
  Sql<StatementDescription> describe(const char* name);

  // From now on, discards the server's notices, and those of its error messages that may quote a row.
  void withhold_messages() { withholds_messages_ = true; }

  // Whether the server has closed this idle session. Costs no round trip.
  [[nodiscard]] bool closed();
  [[nodiscard]] bool in_transaction() const;
  [[nodiscard]] int server_version() const;  // 150018
  // The process ID announced at login. A pooler announces one of its own.
  [[nodiscard]] int announced_pid() const;
  [[nodiscard]] Duration latency() const { return latency_.value_or(Duration{0}); }
  // `address`, narrowed to the server of this session.
  [[nodiscard]] PostgresAddress beside(PostgresAddress address) const;

 private:
  class ExchangeMonitor;
  class Probe;
  struct Exchange;

  PostgresSession(PostgresConnected connected, const PostgresAddress& address, PostgresLimits limits);
  Sql<void> exchange(const std::function<int()>& send, Replies& replies, const LongWait* wait);
  Sql<void> receive(Exchange& exchange);
  // Processes what has arrived. False: the server has not finished.
  bool take(Exchange& exchange);
  bool take_from_pipeline(Exchange& exchange);
  void take_one(pg_result* result, Exchange& exchange);
  void take_error(const pg_result* result, Exchange& exchange);
  void take_notice(const pg_result* notice);
  SqlError lost(std::string_view reason);

  PostgresConnection connection_;
  PostgresLimits limits_;
  address::Pairs keywords_;
  std::vector<std::string> secrets_;
  Exchange* current_ = nullptr;
  std::optional<Duration> latency_;
  bool lost_ = false;
  bool withholds_messages_ = false;
  bool yielded_ = false;  // the running statement was cancelled for the sessions behind it
};

}  // namespace syzygy::db
