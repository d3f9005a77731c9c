#include "db/postgres/session.h"

#include <libpq-fe.h>
#include <poll.h>
#include <sys/socket.h>

#include <algorithm>
#include <array>
#include <chrono>
#include <cstdlib>
#include <future>
#include <thread>
#include <utility>

#include "address/secret_files.h"
#include "base/database_errors.h"
#include "db/change_log.h"
#include "db/pacing.h"

namespace syzygy::db {
namespace {

constexpr Duration kTurn{50};                       // between two checks for a stop request
constexpr Duration kCancelEvery{1'000};             // one request is lost when it arrives between two statements
constexpr Duration kProbeMax{5'000};                // for the first reply on a new connection
constexpr Duration kWaitReportIntervalMax{60'000};  // a job that is silent for longer is killed by some CI systems

std::string trimmed(std::string_view message) {
  while (!message.empty() && (message.back() == '\n' || message.back() == ' ')) message.remove_suffix(1);
  return std::string(message);
}

// The line of the statement that the server's message points to ("LINE 3: ...").
std::size_t line_in(std::string_view message) {
  const std::size_t at = message.find("\nLINE ");
  return at == std::string_view::npos ? 0 : std::strtoul(message.data() + at + 6, nullptr, 10);
}

bool starts_with_any(std::string_view text, std::initializer_list<std::string_view> prefixes) {
  return std::ranges::any_of(prefixes, [&](std::string_view prefix) { return text.starts_with(prefix); });
}

std::string field(const PGresult* result, int code) {
  const char* text = PQresultErrorField(result, code);
  return text == nullptr ? "" : text;
}

// The server's message without its position marker, because errors name the file and line instead.
std::string server_message(const PGresult* result) {
  const std::string primary = field(result, PG_DIAG_MESSAGE_PRIMARY);
  if (primary.empty()) return PQresultErrorMessage(result);  // libpq's
  std::string message = field(result, PG_DIAG_SEVERITY) + ": " + primary;
  for (const auto& [code, name] :
       {std::pair(PG_DIAG_MESSAGE_DETAIL, "DETAIL: "), std::pair(PG_DIAG_MESSAGE_HINT, "HINT: "),
        std::pair(PG_DIAG_CONTEXT, "CONTEXT: ")}) {
    if (const std::string more = field(result, code); !more.empty()) message += "\n" + (name + more);
  }
  return message;
}

// Only Syzygy's own errors, and those that point at a name or a word of the statement, are sure to quote no row.
std::string message_without_rows(const PGresult* result) {
  const std::string state = field(result, PG_DIAG_SQLSTATE);
  const bool is_about_text = state.starts_with("42") && !field(result, PG_DIAG_STATEMENT_POSITION).empty();
  if (state.empty() || state.starts_with("SY") || is_about_text) return server_message(result);
  std::string message = "SQLSTATE " + state;
  for (const auto& [code, kind] :
       {std::pair(PG_DIAG_TABLE_NAME, ", table "), std::pair(PG_DIAG_COLUMN_NAME, ", column "),
        std::pair(PG_DIAG_CONSTRAINT_NAME, ", constraint ")}) {
    if (const std::string name = field(result, code); !name.empty()) message += kind + name;
  }
  return message + " (the message may quote a row; see the server's log)";
}

// The daemon filters it again, and would take a final "..." for full stops.
std::optional<std::string> known_error_without_values(const std::string& line, const std::string& state) {
  return filter_database_error(line, state).transform([](const FilteredError& known) {
    return known.kept.ends_with("...") ? known.kept + " (omitted)" : known.kept;
  });
}

SqlError::Kind kind_of(std::string_view state) {
  if (state == "55P03" || state == "40P01" || state == "40001") return SqlError::Kind::kLockTimeout;
  if (state == "42501") return SqlError::Kind::kPermissionDenied;
  if (state == "25006") return SqlError::Kind::kReadOnly;
  return SqlError::Kind::kRefused;
}

// Cancels the running statement. PQcancel opens a connection and waits for the server to close it, for ever if the
// server is frozen. It therefore runs on a detached thread.
class Cancellation {
 public:
  void ask(PGconn* connection) {
    if (in_progress() || (asked_ && since(*asked_) < kCancelEvery)) return;
    PGcancel* cancel = PQgetCancel(connection);
    if (cancel == nullptr) return;
    asked_ = Steady::now();
    std::promise<void> done;
    done_ = done.get_future();
    std::thread([cancel, done = std::move(done)]() mutable {
      char message[256];
      PQcancel(cancel, message, sizeof(message));
      PQfreeCancel(cancel);
      done.set_value();
    }).detach();
  }
  // A request in flight must not cancel the next statement.
  ~Cancellation() {
    if (done_.valid()) done_.wait_for(kCancelEvery);
  }
  Cancellation() = default;
  Cancellation(const Cancellation&) = delete;
  Cancellation& operator=(const Cancellation&) = delete;

 private:
  [[nodiscard]] bool in_progress() const {
    return done_.valid() && done_.wait_for(std::chrono::seconds(0)) != std::future_status::ready;
  }

  std::future<void> done_;
  std::optional<Steady::time_point> asked_;
};

}  // namespace

// Checks whether the server answers new connections. Connects without blocking, and closes at the first reply, even an
// error. It never sends the session's password, which may have expired since: failed logins can lock a role.
class PostgresSession::Probe {
 public:
  Probe(const address::Pairs& keywords, Duration max)
      : files_(keywords),
        connection_(PQconnectStart((address::conninfo(keywords) + address::conninfo(files_.overrides())).c_str())),
        has_password_(std::ranges::any_of(keywords, [](const auto& pair) { return pair.first == "password"; })),
        max_(max) {
    if (connection_ != nullptr) PQsetErrorVerbosity(connection_.get(), PQERRORS_VERBOSE);
  }
  // nullopt: not known yet.
  std::optional<bool> answers() {
    if (connection_ == nullptr || PQstatus(connection_.get()) == CONNECTION_BAD) return has_server_error();
    pollfd one{PQsocket(connection_.get()), static_cast<short>(next_ == PGRES_POLLING_WRITING ? POLLOUT : POLLIN), 0};
    if (::poll(&one, 1, 0) > 0) {
      if (has_password_ && discard_first_reply()) return true;
      next_ = PQconnectPoll(connection_.get());
      if (next_ == PGRES_POLLING_OK) return true;
      if (next_ == PGRES_POLLING_FAILED) return has_server_error();
    }
    if (since(began_) > max_) return false;
    return std::nullopt;
  }

 private:
  // True if the startup packet was answered. Unread input would reset the connection, which the server logs.
  bool discard_first_reply() {
    if (PQstatus(connection_.get()) != CONNECTION_AWAITING_RESPONSE) return false;
    std::array<char, 1024> reply{};
    return ::recv(PQsocket(connection_.get()), reply.data(), reply.size(), MSG_DONTWAIT) > 0;
  }
  // An error from the server counts as an answer; a failure to connect does not.
  [[nodiscard]] bool has_server_error() const {
    return connection_ != nullptr && !read_verbose(PQerrorMessage(connection_.get())).state.empty();
  }

  address::SecretFiles files_;
  PostgresConnection connection_;
  PostgresPollingStatusType next_ = PGRES_POLLING_WRITING;
  Steady::time_point began_ = Steady::now();
  bool has_password_;
  Duration max_;
};

// Decides how long one exchange may continue, and reports on it meanwhile.
class PostgresSession::ExchangeMonitor {
 public:
  ExchangeMonitor(PostgresSession& session, const LongWait* wait)
      : session_(session), wait_(wait), report_at_(session.limits_.report_after) {}

  // Why the session is lost; "" while it is not.
  std::string check() {
    if (session_.limits_.quit.stop_requested() && !quit_) quit_ = Steady::now();
    const Duration silent = since(last_reply_at_);
    return wait_ == nullptr ? check_immediate(silent) : check_long_wait(silent);
  }
  void note_reply() {
    last_reply_at_ = Steady::now();
    unreachable_.reset();
  }

 private:
  // An answer is due at once.
  [[nodiscard]] std::string check_immediate(Duration silent) const {
    const PostgresLimits& limits = session_.limits_;
    const bool quits = quit_ && since(std::max(*quit_, last_reply_at_)) > limits.quit_max;
    return quits || silent > limits.answer_max ? no_answer(silent) : "";
  }

  std::string check_long_wait(Duration silent) {
    const auto verdict = wait_->on_turn ? wait_->on_turn(silent) : LongWait::Verdict::kUnknown;
    if (verdict == LongWait::Verdict::kLost) {
      return "the server is not running the statement, and nothing has arrived on its connection for " +
             seconds(silent);
    }
    if (verdict == LongWait::Verdict::kRunning) unreachable_.reset();
    if (verdict == LongWait::Verdict::kYield) session_.yielded_ = true;

    const bool abandons = wait_->abandon_after.has_value();
    if (wait_->options.stop.stop_requested() || (abandons ? quit_.has_value() : session_.yielded_))
      return check_stopping(abandons);
    if (abandons && since(began_) > *wait_->abandon_after) return not_confirmed();
    if (since(began_) > report_at_) probe();
    return unreachable_ && since(*unreachable_) > session_.limits_.unreachable_max ? no_answer(silent) : "";
  }

  // Cancels the statement, unless it is one that can only be abandoned.
  std::string check_stopping(bool abandons) {
    const Duration stop_max = session_.limits_.stop_max;
    if (!stopped_) stopped_ = Steady::now();
    if (!abandons) cancellation_.ask(session_.connection_.get());
    if (since(*stopped_) <= stop_max) return "";
    if (abandons) return not_confirmed();
    return "the server was asked to stop the statement, and has not answered for " + seconds(stop_max);
  }

  static std::string seconds(Duration time) { return std::to_string((time.count() + 500) / 1'000) + " s"; }
  static std::string no_answer(Duration silent) {
    return "the server has not answered for " + seconds(silent) + " (it may be frozen, overloaded or unreachable)";
  }
  [[nodiscard]] std::string not_confirmed() const {
    return "the server has not confirmed the commit for " + seconds(since(began_)) + "; check its synchronous standbys";
  }
  void probe() {
    const Duration report_after = session_.limits_.report_after;
    if (!probe_) probe_.emplace(session_.keywords_, std::min(kProbeMax, report_after));
    const auto answers = probe_->answers();
    if (!answers) return;
    probe_.reset();
    if (*answers) {
      unreachable_.reset();
    } else if (!unreachable_) {
      unreachable_ = Steady::now();
    }
    const Duration waited = since(began_);
    if (wait_->options.on_waiting) wait_->options.on_waiting(waited, *answers);
    report_at_ = waited + (*answers ? std::min(waited, kWaitReportIntervalMax) : report_after);
  }

  PostgresSession& session_;
  const LongWait* wait_;
  Cancellation cancellation_;
  std::optional<Probe> probe_;
  Steady::time_point began_ = Steady::now();
  Steady::time_point last_reply_at_ = began_;
  std::optional<Steady::time_point> stopped_;
  std::optional<Steady::time_point> quit_;
  std::optional<Steady::time_point> unreachable_;  // since when new connections get no answer
  Duration report_at_;
};

struct PostgresSession::Exchange {
  Replies& replies;
  const LongWait* wait;
  Rows rows = {};  // of the statement that is running
  std::optional<SqlError> error = std::nullopt;
};

PostgresSession::PostgresSession(PostgresConnected connected, const PostgresAddress& address, PostgresLimits limits)
    : connection_(std::move(connected.connection)),
      limits_(std::move(limits)),
      keywords_(std::move(connected.keywords)),
      secrets_(address.secrets) {
  PQsetnonblocking(connection_.get(), 1);
  PQsetNoticeReceiver(
      connection_.get(),
      [](void* self, const PGresult* notice) { static_cast<PostgresSession*>(self)->take_notice(notice); }, this);
}

PostgresSession::~PostgresSession() = default;

PostgresAddress PostgresSession::beside(PostgresAddress address) const {
  address.keywords = keywords_;
  return address;
}

int PostgresSession::server_version() const { return PQserverVersion(connection_.get()); }

int PostgresSession::announced_pid() const { return PQbackendPID(connection_.get()); }

bool PostgresSession::in_transaction() const { return PQtransactionStatus(connection_.get()) != PQTRANS_IDLE; }

bool PostgresSession::closed() {
  pollfd one{PQsocket(connection_.get()), POLLRDHUP, 0};
  return lost_ || ::poll(&one, 1, 0) > 0;
}

Result<std::unique_ptr<PostgresSession>> PostgresSession::open(const PostgresAddress& address, PostgresLimits limits) {
  auto connected = connect_postgres(address, limits.quit);
  if (!connected) return std::unexpected(to_error(address, connected.error()));
  return std::unique_ptr<PostgresSession>(new PostgresSession(std::move(*connected), address, std::move(limits)));
}

SqlError PostgresSession::lost(std::string_view reason) {
  lost_ = true;
  const std::string message = one_line(address::without(std::string(reason), secrets_));
  return {SqlError::Kind::kLost, message.empty() ? "the connection was lost" : message, "", 0};
}

void PostgresSession::take_notice(const PGresult* notice) {
  const std::string state = field(notice, PG_DIAG_SQLSTATE);
  if (current_ == nullptr || state == kStateProgress) return;
  if (state == kStateReading) return current_->replies.readings.push_back(field(notice, PG_DIAG_MESSAGE_PRIMARY));
  if (field(notice, PG_DIAG_SEVERITY_NONLOCALIZED) == "WARNING") current_->replies.warned = true;
  if (current_->wait == nullptr) return;
  const RunOptions& options = current_->wait->options;
  if (state == kStateWarning) {
    if (options.on_warning) options.on_warning(field(notice, PG_DIAG_MESSAGE_PRIMARY));
  } else if (options.on_notice && !withholds_messages_) {
    // libpq would quote a line by its number in the whole message.
    const bool placed = !field(notice, PG_DIAG_STATEMENT_POSITION).empty();
    options.on_notice(placed ? server_message(notice) : trimmed(PQresultErrorMessage(notice)));
  }
}

void PostgresSession::take_error(const PGresult* result, Exchange& exchange) {
  const std::string state = field(result, PG_DIAG_SQLSTATE);
  const std::string message = PQresultErrorMessage(result);
  // 57P01 to 57P03 and 25P03: the server ends the session. 08: the connection failed.
  if (PQstatus(connection_.get()) == CONNECTION_BAD ||
      starts_with_any(state, {"57P01", "57P02", "57P03", "25P03", "08"})) {
    exchange.error = lost(message);
    return;
  }
  if (exchange.error) return;  // the first one is the cause
  const std::string shown = withholds_messages_ ? message_without_rows(result) : server_message(result);
  exchange.error = {kind_of(state), one_line(address::without(shown, secrets_)), state, line_in(message)};
  const std::string plain = known_error_without_values(one_line(shown), state).value_or(message_without_rows(result));
  exchange.error->without_rows = one_line(address::without(plain, secrets_));
  // Its SQLSTATE is that of any missing privilege, and its message is translated.
  exchange.error->rows_filtered = field(result, PG_DIAG_SOURCE_FUNCTION) == "check_enable_rls" ||
                                  field(result, PG_DIAG_CONSTRAINT_NAME) == kRowGuardName;
  if (state == kStateUnkept || state == ChangeLog::kUnarmed || state == ChangeLog::kGapRefused)
    exchange.error->unkept = field(result, PG_DIAG_MESSAGE_DETAIL);
  exchange.replies.primary = one_line(address::without(field(result, PG_DIAG_MESSAGE_PRIMARY), secrets_));
  exchange.replies.position = std::strtoul(field(result, PG_DIAG_STATEMENT_POSITION).c_str(), nullptr, 10);
  const std::size_t context = exchange.error->message.rfind("CONTEXT: ");
  if (context != std::string::npos) {
    const std::size_t end = exchange.error->message.find_last_not_of(" ;\n", context - 1);
    exchange.replies.context = exchange.error->message.substr(end + 1);
  }
}

void PostgresSession::take_one(PGresult* result, Exchange& exchange) {
  Replies& replies = exchange.replies;
  const ExecStatusType status = PQresultStatus(result);
  switch (status) {
    case PGRES_FATAL_ERROR:
    case PGRES_BAD_RESPONSE:
    case PGRES_NONFATAL_ERROR:
      take_error(result, exchange);
      return;
    case PGRES_COPY_IN:
    case PGRES_COPY_BOTH:
      PQputCopyEnd(connection_.get(), "a migration has no input to copy from");  // the server then fails the COPY
      return;
    case PGRES_COPY_OUT: {
      char* line = nullptr;
      while (PQgetCopyData(connection_.get(), &line, 0) > 0) PQfreemem(line);
      return;
    }
    default:
      break;
  }
  if (replies.on_result) replies.on_result(result);
  const bool keeps = replies.done >= replies.rows_from;
  if (keeps) append_rows(result, exchange.rows);
  if (status == PGRES_SINGLE_TUPLE) return;
  if (keeps) replies.rows.push_back(std::exchange(exchange.rows, {}));
  ++replies.done;
  if (replies.on_done) replies.on_done(replies.done);
}

// In a pipeline, a null result ends only one statement.
bool PostgresSession::take_from_pipeline(Exchange& exchange) {
  PGconn* connection = connection_.get();
  for (bool was_null = false; PQisBusy(connection) == 0;) {
    const std::unique_ptr<PGresult, void (*)(PGresult*)> result(PQgetResult(connection), PQclear);
    const bool has_run_dry = std::exchange(was_null, result == nullptr) && result == nullptr;
    if (has_run_dry || PQresultStatus(result.get()) == PGRES_PIPELINE_SYNC) return true;
    if (result == nullptr) {
      PQsetSingleRowMode(connection);
    } else if (PQresultStatus(result.get()) != PGRES_PIPELINE_ABORTED) {
      take_one(result.get(), exchange);
    }
    if (lost_) return true;
  }
  return false;
}

bool PostgresSession::take(Exchange& exchange) {
  if (PQpipelineStatus(connection_.get()) != PQ_PIPELINE_OFF) return take_from_pipeline(exchange);
  while (PQisBusy(connection_.get()) == 0) {
    const std::unique_ptr<PGresult, void (*)(PGresult*)> result(PQgetResult(connection_.get()), PQclear);
    if (result == nullptr) return true;
    take_one(result.get(), exchange);
  }
  return false;
}

Sql<void> PostgresSession::receive(Exchange& exchange) {
  PGconn* connection = connection_.get();
  ExchangeMonitor monitor(*this, exchange.wait);
  for (;;) {
    const int unsent = PQflush(connection);
    if (unsent < 0) return std::unexpected(lost(PQerrorMessage(connection)));
    if (take(exchange)) {
      if (exchange.error) return std::unexpected(std::move(*exchange.error));
      if (PQstatus(connection) == CONNECTION_OK) return {};
      return std::unexpected(lost(PQerrorMessage(connection)));
    }
    if (const std::string why = monitor.check(); !why.empty()) return std::unexpected(lost(why));
    pollfd one{PQsocket(connection), static_cast<short>(POLLIN | (unsent > 0 ? POLLOUT : 0)), 0};
    if (::poll(&one, 1, static_cast<int>(kTurn.count())) <= 0) continue;
    monitor.note_reply();
    if ((one.revents & ~POLLOUT) != 0 && PQconsumeInput(connection) == 0) {
      static_cast<void>(take(exchange));  // what the server said before it closed the connection
      return std::unexpected(lost(exchange.error ? exchange.error->message : PQerrorMessage(connection)));
    }
  }
}

Sql<void> PostgresSession::exchange(const std::function<int()>& send, Replies& replies, const LongWait* wait) {
  if (lost_) return std::unexpected(lost("the connection was already lost"));
  const auto began = Steady::now();
  if (send() != 1) {
    const std::string message = PQerrorMessage(connection_.get());
    if (PQstatus(connection_.get()) == CONNECTION_BAD) return std::unexpected(lost(message));
    return std::unexpected(SqlError{SqlError::Kind::kRefused, trimmed(address::without(message, secrets_)), "", 0});
  }
  if (wait != nullptr) PQsetSingleRowMode(connection_.get());  // a migration's SELECT may return any number of rows
  yielded_ = false;
  Exchange running{replies, wait};
  current_ = &running;
  Sql<void> done = receive(running);
  current_ = nullptr;
  if (done) {
    latency_ = std::min(latency_.value_or(Duration::max()), since(began));
  } else if (wait != nullptr && done.error().state == "57014") {  // also the state of a statement_timeout
    if (yielded_) done.error().kind = SqlError::Kind::kYielded;
    if (wait->options.stop.stop_requested()) done.error().kind = SqlError::Kind::kCancelled;
  }
  return done;
}

Sql<void> PostgresSession::script(const std::string& sql, Replies& replies, const LongWait* wait) {
  return exchange([&] { return PQsendQuery(connection_.get(), sql.c_str()); }, replies, wait);
}

Sql<Rows> PostgresSession::one(std::string_view sql, const std::vector<std::string>& params) {
  std::vector<const char*> values;
  values.reserve(params.size());
  for (const std::string& param : params) values.push_back(param.c_str());
  const auto send = [&] {
    return PQsendQueryParams(connection_.get(), std::string(sql).c_str(), static_cast<int>(values.size()), nullptr,
                             values.data(), nullptr, nullptr, 0);
  };
  Replies replies;
  SYZYGY_TRY(exchange(send, replies, nullptr));
  return replies.rows.empty() ? Rows{} : std::move(replies.rows.back());
}

Sql<void> PostgresSession::run(std::string_view sql, const LongWait& wait) {
  const auto send = [&] {
    return PQsendQueryParams(connection_.get(), std::string(sql).c_str(), 0, nullptr, nullptr, nullptr, nullptr, 0);
  };
  Replies replies{.rows_from = 1};
  return exchange(send, replies, &wait);
}

Sql<void> PostgresSession::pipeline(const std::vector<std::string>& statements, Replies& replies,
                                    const LongWait& wait) {
  PGconn* connection = connection_.get();
  const auto send_one = [&](const std::string& sql) {
    return PQsendQueryParams(connection, sql.c_str(), 0, nullptr, nullptr, nullptr, nullptr, 0) == 1;
  };
  const auto send = [&] {
    const bool queued = PQenterPipelineMode(connection) == 1 && std::ranges::all_of(statements, send_one);
    return queued ? PQpipelineSync(connection) : 0;
  };
  Sql<void> done = exchange(send, replies, &wait);
  if (lost_ || PQexitPipelineMode(connection) == 1) return done;
  return std::unexpected(lost(PQerrorMessage(connection)));
}

Sql<void> PostgresSession::prepare(const char* name, const std::string& sql, const std::vector<std::uint32_t>& types,
                                   Replies& replies) {
  const auto send = [&] {
    return PQsendPrepare(connection_.get(), name, sql.c_str(), static_cast<int>(types.size()), types.data());
  };
  return exchange(send, replies, nullptr);
}

Sql<StatementDescription> PostgresSession::describe(const char* name) {
  StatementDescription description;
  Replies replies;
  replies.on_result = [&](const PGresult* result) {
    for (int i = 0; i < PQnparams(result); ++i) description.parameters.push_back(PQparamtype(result, i));
    for (int i = 0; i < PQnfields(result); ++i) {
      description.columns.push_back({PQfname(result, i), PQftype(result, i), PQfmod(result, i), PQftable(result, i)});
    }
  };
  const auto send = [&] { return PQsendDescribePrepared(connection_.get(), name); };
  SYZYGY_TRY(exchange(send, replies, nullptr));
  return description;
}

}  // namespace syzygy::db
