#include "db/postgres/transactions.h"

#include <fmt/format.h>
#include <fmt/ranges.h>

#include <algorithm>
#include <cstdlib>
#include <iterator>

#include "db/pacing.h"
#include "db/postgres/session_reuse.h"
#include "db/quote.h"
#include "migration/sql/text/keywords.h"

namespace syzygy::db {
namespace {

constexpr Duration kWatchAfter{250};  // most statements are over before this
constexpr Duration kWatchMin{20};     // between two checks
constexpr Duration kWatchMax{1'000};

// A longer step is sent in several messages, because the server keeps the parse trees of a whole message in memory.
constexpr std::size_t kMessageBytesMax = std::size_t{16} << 20;

constexpr std::string_view kKeepsSession = "syzygy.keeps_session";  // set by keeps_session=true in the URL

// Fails if the server's operating system lacks the system call.
constexpr const char* kClientCheckProbe =
    "select pg_catalog.set_config('client_connection_check_interval', '1000', true)";

constexpr Origin kOfBegin{Origin::Part::kBegin};
constexpr Origin kOfCommit{Origin::Part::kCommit};

std::unexpected<SqlError> not_connected() {
  return std::unexpected(SqlError{SqlError::Kind::kLost, "the connection was already lost", "", 0});
}

std::string set_config(std::string_view name, std::string_view value, std::string_view local) {
  return fmt::format("pg_catalog.set_config({}, {}, {})", quoted_literal(name), value, local);
}

std::string joined_statements(const std::vector<std::string>& statements) {
  return fmt::format("{}", fmt::join(statements, "; "));
}

// The names that a PREPARE, or the code or dynamic SQL of a DO block, gives to prepared statements.
std::vector<std::string> prepared_names(std::string_view statement) {
  constexpr auto kPostgres = migration::Dialect::kPostgres;
  std::vector<std::string> commands;
  if (migration::begins_with(kPostgres, statement, {"PREPARE"})) commands.emplace_back(statement);
  if (migration::begins_with(kPostgres, statement, {"DO"})) {
    for (const std::string& code : migration::string_values(kPostgres, statement)) {
      commands.push_back(code);
      std::ranges::move(migration::string_values(kPostgres, code), std::back_inserter(commands));
    }
  }
  std::vector<std::string> names;
  for (const std::string& command : commands) {
    const std::vector<std::string> words = migration::names_in(kPostgres, command);
    for (std::size_t i = 0; i + 1 < words.size(); ++i) {
      if (words[i] == "deallocate") break;  // the block manages its statements itself
      if (words[i] == "prepare") names.push_back(words[i + 1]);
    }
  }
  return names;
}

// A prepared statement survives the rollback of an attempt. DEALLOCATE ALL would also remove those of a pooler.
std::string deallocation_of(const std::string& name) {
  return as_do_block(fmt::format(
      "begin if exists (select from pg_catalog.pg_prepared_statements where from_sql and name = {}::pg_catalog.name "
      "and prepare_time < pg_catalog.now()) then execute {}; end if; end",
      quoted_literal(name), quoted_literal("deallocate " + quoted_identifier(name))));
}

}  // namespace

// A lost session is dropped, so that nothing continues without the locks that it held.
template <class Call>
auto PostgresTransactions::on_session(Call call) -> decltype(call()) {
  if (!connected()) return not_connected();
  auto result = call();
  if (!result && result.error().kind == SqlError::Kind::kLost) {
    // Behind any proxy, the backend may go on to serve another client.
    if (!pooled_ && !asks_for(kKeepsSession)) lost_backend_ = backend_;
    disconnect();
  }
  return result;
}

// ---- settings

bool PostgresTransactions::asks_for(std::string_view setting) const {
  return address_.options.contains(setting) ||
         std::ranges::find(address_.settings, setting, &address::Pairs::value_type::first) != address_.settings.end();
}

// The timeouts that release the locks of a frozen or unreachable client after one lease: the first if the server waits
// for a statement, the second if it is blocked sending results. A shorter value of the role is kept.
std::vector<PostgresTransactions::Timeout> PostgresTransactions::timeouts_within_lease() const {
  std::vector<Timeout> timeouts;
  for (const char* name : {"idle_in_transaction_session_timeout", "tcp_user_timeout"}) {
    const bool known = !std::string_view(name).starts_with("tcp") || session_->server_version() >= 120000;
    if (!known || asks_for(name)) continue;
    // tcp_user_timeout is shown as a bare number of milliseconds.
    const std::string current = fmt::format(
        "extract(epoch from pg_catalog.regexp_replace(pg_catalog.current_setting('{}'), '([0-9])$', "
        "E'\\\\1ms')::interval)",
        name);
    timeouts.push_back(
        {name, fmt::format("least(nullif({} * 1000, 0), {})::bigint::text", current, options_.lease.count())});
  }
  return timeouts;
}

// Returns 1, followed by the value of each timeout.
std::string PostgresTransactions::release_timeouts(std::string_view local) const {
  std::string select = "select 1";
  for (const auto& [name, value] : timeouts_) select += ", " + set_config(name, value, local);
  return select;
}

// What every session gets, whatever its role and earlier migrations have set. `local` is an SQL condition.
std::string PostgresTransactions::settings(std::string_view local) const {
  std::string select = release_timeouts(local);
  const auto set = [&](std::string_view name, const std::string& value) {
    select += ", " + set_config(name, value, local);
  };
  if (!asks_for("statement_timeout")) set("statement_timeout", "'0'");
  if (session_->server_version() >= 170000 && !asks_for("transaction_timeout")) set("transaction_timeout", "'0'");
  for (const auto& [name, value] : address_.settings) set(name, quoted_literal(value));
  if (const std::string& first = options_.schemas.first; !first.empty() && !asks_for("search_path")) {
    set("search_path",
        quoted_literal(quoted_identifier(first) + ", ") + " || pg_catalog.current_setting('search_path')");
  }
  return select;
}

bool PostgresTransactions::may_check_clients() const {
  return connected() && options_.client_check_interval.count() > 0 && session_->server_version() >= 140000;
}

bool PostgresTransactions::checks_clients() {
  if (!may_check_clients()) return false;
  if (!checks_clients_) checks_clients_ = session_->one(kClientCheckProbe, {}).has_value();
  return *checks_clients_;
}

// Plain SET statements, which take no snapshot.
std::vector<std::string> PostgresTransactions::write_settings(std::string_view set, Duration lock_timeout) {
  std::vector<std::string> statements{fmt::format("{} lock_timeout = {}", set, lock_timeout.count())};
  if (checks_clients()) {
    statements.push_back(
        fmt::format("{} client_connection_check_interval = {}", set, options_.client_check_interval.count()));
  }
  for (const auto& [name, value] : presented_) {
    statements.push_back(fmt::format("{} {} = {}", set, name, quoted_literal(value)));
  }
  return statements;
}

// ---- the session

Result<void> PostgresTransactions::connect() {
  if (connected() && !held_ && !in_transaction() && session_->closed()) disconnect();
  if (connected()) return {};
  const Duration answer_max = options_.answer_timeout + options_.lock_timeout;
  if (options_.is_tenant_schema) session_ = SessionReuse::take(address_);
  if (!connected()) {
    session_ = SYZYGY_TRY(PostgresSession::open(address_, {.answer_max = answer_max,
                                                           .unreachable_max = std::max(answer_max, options_.lease * 2),
                                                           .stop_max = options_.stop_timeout,
                                                           .quit = options_.quit,
                                                           .report_after = options_.report_after}));
  }

  timeouts_ = timeouts_within_lease();
  const std::string pooled =
      asks_for(kKeepsSession) ? "false" : "pg_catalog.pg_backend_pid() <> " + std::to_string(session_->announced_pid());
  std::vector<std::string> statements{
      "begin",
      "select " + pooled +
          ", pg_catalog.pg_backend_pid(), (select extract(epoch from backend_start) from "
          "pg_catalog.pg_stat_get_activity(pg_catalog.pg_backend_pid()))",
      settings(pooled)};
  const std::size_t own = statements.size();
  for (const Query& first : first_queries()) statements.push_back(with_literals(first));
  statements.insert(statements.end() - 1, "commit");  // so that a refusal of the last does not undo the settings
  const std::size_t asked = statements.size();
  const bool probes = may_check_clients() && !checks_clients_.has_value() && !options_.reads_only;
  if (probes) statements.emplace_back(kClientCheckProbe);
  Replies replies;
  const auto done = session_->script(joined_statements(statements), replies, nullptr);
  if (!done && (done.error().kind == SqlError::Kind::kLost || replies.done + 1 < asked)) {
    disconnect();
    return std::unexpected(to_error(address_, NotConnected{done.error().message, done.error().state}));
  }
  if (probes && replies.done >= asked) {
    checks_clients_ = done.has_value();
    replies.rows.resize(asked);
  }
  const Row& backend = replies.rows[1].front();
  pooled_ = backend[0] == "t";
  backend_ = {backend[1], backend[2]};
  // Every step sets them again, and the server takes longer to compute them than to run a small statement.
  for (std::size_t i = 0; i < timeouts_.size(); ++i)
    timeouts_[i].value = quoted_literal(replies.rows[2].front()[i + 1]);
  replies.rows.erase(replies.rows.begin() + static_cast<std::ptrdiff_t>(asked) - 2);
  replies.rows.erase(replies.rows.begin(), replies.rows.begin() + static_cast<std::ptrdiff_t>(own));
  on_connected(std::move(replies.rows));
  if (withholds_messages_) session_->withhold_messages();
  return {};
}

void PostgresTransactions::withhold_messages() {
  withholds_messages_ = true;
  if (connected()) session_->withhold_messages();
}

void PostgresTransactions::disconnect() {
  watch_.reset();
  session_.reset();
  held_.reset();
  queue_ = {};
  queue_options_.reset();
}

bool PostgresTransactions::is_standby() {
  const auto rows = query("select pg_catalog.pg_is_in_recovery()");
  return rows && (*rows)[0][0] == "t";
}

// Runs `call` while a second session observes it.
Sql<void> PostgresTransactions::watched(const RunOptions& options, std::optional<Duration> abandon_after,
                                        const std::function<Sql<void>(const LongWait&)>& call) {
  const bool soon = options.observe_within.count() > 0;
  const PostgresWatch::Subject subject{std::atoi(backend_.pid.c_str()), pooled_ ? watch_key_ : 0,
                                       soon ? std::clamp(options.observe_within / 4, kWatchMin, kWatchMax) : kWatchMax};
  const auto began = Steady::now();
  bool follows = false;
  std::optional<Steady::time_point> not_running;
  std::string vacuumed_table;
  const auto on_turn = [&](Duration silent) {
    using Verdict = LongWait::Verdict;
    if (!follows && since(began) >= std::min(subject.every, kWatchAfter) + latency()) {
      follows = true;
      if (pooled_ && subject.key == 0) {
        StatementStatus unseen;
        unseen.unavailable = "behind a pooler, a statement outside Syzygy's transactions cannot be identified";
        if (options.on_status) options.on_status(unseen);
        return Verdict::kUnknown;
      }
      if (!watch_) watch_.emplace(session_->beside(address_));
      watch_->follow(subject);
    }
    const auto seen = follows && watch_ ? watch_->take() : std::nullopt;
    if (!seen) return Verdict::kUnknown;
    if (!seen->running) {
      if (!not_running) not_running = Steady::now();
      return std::min(since(*not_running), silent) > options_.lease ? Verdict::kLost : Verdict::kUnknown;
    }
    not_running.reset();
    if (seen->ahead) vacuumed_table = seen->vacuumed_table;
    if (options.on_status && options.on_status(*seen)) return Verdict::kYield;
    return seen->unavailable.empty() ? Verdict::kRunning : Verdict::kUnknown;
  };
  auto done = call({options, on_turn, abandon_after});
  if (!done) done.error().vacuumed_table = std::move(vacuumed_table);
  if (options_.yield_after.count() == 0) watch_.reset();
  if (watch_ && follows) watch_->follow(std::nullopt);
  return done;
}

// ---- the queue

bool PostgresTransactions::in_transaction() const {
  return connected() && (!queue_.empty() || session_->in_transaction());
}

void PostgresTransactions::attribute(SqlError& error, const PostgresMessage& message, const Replies& replies) {
  const auto& items = message.items();
  std::size_t at = std::min(replies.done, items.size() - 1);
  if (replies.position > 0) {
    const auto place = message.place_of(replies.position);
    at = place.item;
    error.line = place.line;
    // A syntax error after a migration's text is caused by a quote or parenthesis that it left open.
    for (std::size_t i = at; replies.done == 0 && !items[at].submitted && i-- > 0;) {
      if (items[i].submitted) at = i;
    }
    if (at != place.item) error.line = 0;
  }
  error.origin = items[at].origin;
  if (items[at].submitted) return;
  if (error.origin->part == Origin::Part::kCondition && error.state == "22P02") error.kind = SqlError::Kind::kUnmet;
  error.line = 0;
  if (error.origin->part != Origin::Part::kCommit) error.message.resize(error.message.size() - replies.context.size());
}

Sql<void> PostgresTransactions::transmit(Replies& replies, std::optional<Duration> abandon_after) {
  const PostgresMessage message = std::exchange(queue_, {});
  const std::optional<RunOptions> options = std::exchange(queue_options_, std::nullopt);
  const auto& items = message.items();

  // The server buffers its replies, so the next statement of the migration counts as the one that is running.
  std::size_t announced = 0;  // items
  bool ahead = false;         // the last announced statement has not completed
  replies.on_done = [&](std::size_t done) {
    ahead = ahead && done < announced;
    for (; !ahead && announced < items.size(); ++announced) {
      ahead = items[announced].submitted;
      if (ahead && options && options->on_statement) options->on_statement(items[announced].origin.statement);
    }
  };
  replies.on_done(0);
  auto done = on_session([&] {
    if (!options) return session_->script(message.text(), replies, nullptr);
    return watched(*options, abandon_after,
                   [&](const LongWait& wait) { return session_->script(message.text(), replies, &wait); });
  });
  replies.on_done = nullptr;
  if (connected() && !in_transaction()) watch_key_ = 0;
  // A cancellation that arrives just after the COMMIT hits a reading.
  const bool only_reading_failed = !done && connected() && !in_transaction() && replies.done > 0 &&
                                   replies.done < items.size() && items[replies.done].is_reading;
  counting_.on_reply(replies.readings, only_reading_failed ? Sql<void>{} : done);
  if (only_reading_failed) return {};
  if (done && replies.done < items.size()) {
    // A quote or comment has swallowed statements. If the transaction has ended, it is unknown what it committed.
    const auto kind = in_transaction() ? SqlError::Kind::kRefused : SqlError::Kind::kLost;
    if (kind == SqlError::Kind::kLost) disconnect();
    return std::unexpected(SqlError{kind, "the server ran fewer statements than it was sent", "", 0});
  }
  if (done || done.error().kind == SqlError::Kind::kLost) return done;
  attribute(done.error(), message, replies);
  if (done.error().origin->part == Origin::Part::kBegin && done.error().state == "0A000") {
    rollback();
    if (is_standby()) done.error().kind = SqlError::Kind::kReadOnly;
  }
  return done;
}

Sql<void> PostgresTransactions::send() {
  if (queue_.empty()) return {};
  Replies replies{.rows_from = SIZE_MAX};
  return transmit(replies);
}

Sql<void> PostgresTransactions::defer(std::string_view statement, const Origin& origin, const RunOptions* options) {
  const bool deferred = in_transaction();
  queue_.add(statement, origin);
  if (options != nullptr && !queue_options_) queue_options_ = *options;
  return deferred ? Sql<void>{} : send();
}

void PostgresTransactions::defer_readings(const std::vector<std::string>& readings) {
  for (const std::string& statement : readings) queue_.add_reading(statement);
}

Sql<void> PostgresTransactions::script(const std::string& statements) {
  SYZYGY_TRY(send());
  Replies replies;
  return on_session([&] { return session_->script(statements, replies, nullptr); });
}

Sql<Rows> PostgresTransactions::query(std::string_view sql, const std::vector<std::string>& params) {
  if (queue_.empty() && read_ == nullptr) return on_session([&] { return session_->one(sql, params); });
  auto all = SYZYGY_TRY(query_all({{std::string(sql), params}}));
  return std::move(all.back());
}

Sql<std::vector<Rows>> PostgresTransactions::query_all(const std::vector<Query>& queries) {
  if (read_ == nullptr) return send_queries(queries);
  return read_->answer(queries, [this](const std::vector<Query>& message) { return send_queries(message); });
}

Sql<std::vector<Rows>> PostgresTransactions::send_queries(const std::vector<Query>& queries) {
  Replies replies{.rows_from = queue_.items().size()};
  for (const Query& one : queries) queue_.add(with_literals(one), {});
  auto done = transmit(replies);
  if (done) return std::move(replies.rows);
  if (replies.done >= replies.rows_from) done.error().origin.reset();
  return std::unexpected(std::move(done.error()));
}

Sql<void> PostgresTransactions::write_foreign(const ForeignWrite& change, const RunOptions& options) {
  const auto execute = [](const Query& query) { return "execute " + quoted_literal(with_literals(query)) + "; "; };
  std::string block = "begin ";
  if (!change.if_exists.empty()) {
    block +=
        fmt::format("if pg_catalog.to_regclass({}) is null then return; end if; ", quoted_literal(change.if_exists));
  }
  for (const Query& query : change.queries) block += execute(query);
  if (!change.warning.empty()) {
    // The whole transaction is retried after a lock timeout or a deadlock.
    block += fmt::format(
        "exception when lock_not_available or transaction_rollback then raise; when others then {}"
        "raise info sqlstate '{}' using message = {} || sqlerrm; ",
        change.instead ? execute(*change.instead) : "", kStateWarning, quoted_literal(change.warning + ". Cause: "));
  }
  return defer(as_do_block(block + "end"), {Origin::Part::kOtherHistory}, options.on_warning ? &options : nullptr);
}

// A failing cast rather than a DO block, of which pg_stat_statements would keep an entry for every batch of a backfill.
Sql<void> PostgresTransactions::require(const Query& condition) {
  return defer(
      fmt::format("select (case when {} then '1' else 'the fence or the history is not what Syzygy expected' end)::int",
                  with_literals(condition)),
      {Origin::Part::kCondition});
}

// ---- transactions

Sql<void> PostgresTransactions::begin_read() {
  if (!connected()) return not_connected();
  queue_.add("begin isolation level repeatable read read only", kOfBegin);
  if (pooled_) queue_.add(settings("true"), kOfBegin);
  return {};
}

Sql<void> PostgresTransactions::read_through(ReadAhead& read, const std::function<Sql<void>()>& body) {
  SYZYGY_TRY(begin_read());
  read_ = &read;
  auto done = body();
  read_ = nullptr;
  return done;
}

Sql<void> PostgresTransactions::read_ahead(FollowUps& follow_ups, const std::function<Sql<void>()>& body) {
  FollowUps expected = std::exchange(follow_ups, std::nullopt);
  // Once the transaction has ended, a pooler may pass end_read(true) to another server than the one that was read.
  if (expected && !pooled()) {
    ReadAhead at_once(std::move(expected));
    auto done = read_through(at_once, body);
    if (done && !at_once.has_missed()) follow_ups = at_once.follow_ups();
    if (!at_once.has_missed() || (!done && !connected())) return done;
    rollback();
  }
  ReadAhead in_turns(std::nullopt);
  SYZYGY_TRY(read_through(in_turns, body));
  follow_ups = in_turns.follow_ups();
  return {};
}

Sql<void> PostgresTransactions::end_read(bool durable) {
  if (!connected()) return not_connected();
  if (!durable) return in_transaction() ? commit() : Sql<void>{};
  // Unlike flush(), this works for a role that may only read.
  if (in_transaction()) queue_.add("commit", kOfCommit);
  queue_.add("begin read write", kOfBegin);
  queue_.add("select pg_catalog.pg_logical_emit_message(true, 'syzygy', '')", {});
  auto done = commit_synchronously({});
  if (done || done.error().kind == SqlError::Kind::kLost) return done;
  rollback();
  if (done.error().kind != SqlError::Kind::kPermissionDenied) return {};  // a standby shows only what is durable
  const auto may_write =
      query("select pg_catalog.has_table_privilege($1, 'insert') and pg_catalog.has_table_privilege($1, 'delete')",
            {table("begun")});
  return may_write && may_write->front()[0] == "t" ? flush({}, std::nullopt) : Sql<void>{};
}

Sql<void> PostgresTransactions::begin_write(const std::vector<Submitted>& prelude) {
  if (!connected()) return not_connected();
  const auto plain = write_settings("set local", options_.lock_timeout);
  queue_.add("begin isolation level read committed read write", kOfBegin);
  for (const std::string& setting : plain) queue_.add(setting, kOfBegin);
  for (const Submitted& statement : prelude) queue_.add(statement.text, {Origin::Part::kMigration, statement.index});
  if (pooled_) {
    watch_key_ = static_cast<std::uint32_t>(std::strtoul(random_hex(8).c_str(), nullptr, 16)) | 1U;
    queue_.add(settings("true") + fmt::format(", pg_catalog.pg_try_advisory_xact_lock_shared({})", watch_key_),
               kOfBegin);
    queue_.add(plain.front(), kOfBegin);  // the address may have its own lock_timeout
  }
  if (options_.yield_after.count() > 0 && !watch_) watch_.emplace(session_->beside(address_));
  return {};
}

Sql<void> PostgresTransactions::commit() {
  defer_readings(counting_.before_commit());
  queue_.add("commit", kOfCommit);
  defer_readings(counting_.after_commit());
  return send();
}

// A synchronous COMMIT holds its locks until the disk and the standbys have answered, which would be most of the time
// that the application waits. If the server fails before the flush, the transactions that read the change are lost with
// it.
Sql<void> PostgresTransactions::commit_unflushed(const RunOptions& options) {
  queue_.add("set local synchronous_commit = off", kOfCommit);
  if (!queue_options_) queue_options_ = options;
  return commit();
}

Sql<void> PostgresTransactions::commit_synchronously(const RunOptions& options) {
  queue_.add(
      "select pg_catalog.set_config('synchronous_commit', 'on', true) "
      "where pg_catalog.current_setting('synchronous_commit') = 'off'",
      kOfCommit);
  queue_.add("set local client_min_messages = warning", kOfCommit);
  queue_.add("commit", kOfCommit);
  queue_options_ = options;
  Replies replies{.rows_from = SIZE_MAX};
  const Duration answer_max = options_.lock_patience.count() > 0 ? options_.lock_patience : Duration::max();
  auto done = transmit(replies, std::max(answer_max, options_.answer_timeout));
  if (!done || !replies.warned) return done;
  disconnect();
  return std::unexpected(SqlError{SqlError::Kind::kLost, "the wait for a synchronous standby was cancelled", "", 0});
}

// The log is written in order, so a synchronous commit of any write covers all earlier ones. The row is never visible,
// and no other session competes for its key.
Sql<void> PostgresTransactions::flush(const RunOptions& options, const std::optional<Query>& proof) {
  const std::string key = "'flush ' || pg_catalog.pg_backend_pid()";
  auto done = begin_write();
  if (done && proof) done = require(*proof);
  if (done) {
    done =
        write({fmt::format("insert into {} (application, key, step, direction, round, token, incarnation, at) "
                           "values ('', {}, '', '', '', 0, '', {})",
                           table("begun"), key, now())});
  }
  if (done) done = write({fmt::format("delete from {} where application = '' and key = {}", table("begun"), key)});
  if (done) done = commit_synchronously(options);
  if (done || done.error().kind == SqlError::Kind::kLost) return done;
  disconnect();
  return std::unexpected(
      SqlError{SqlError::Kind::kLost, "could not make the commit durable: " + done.error().message, "", 0});
}

void PostgresTransactions::rollback() {
  counting_.on_rollback();
  queue_ = {};
  queue_options_.reset();
  watch_key_ = 0;
  if (in_transaction() && !script("rollback")) disconnect();  // which also rolls back
}

// ---- the statements of a migration

Sql<void> PostgresTransactions::submit(const Submitted& statement, const RunOptions& options) {
  if (!connected()) return not_connected();
  const Origin origin{Origin::Part::kMigration, statement.index};
  if (queue_.bytes() + statement.text.size() > kMessageBytesMax && queue_options_) {
    queue_.add(release_timeouts("true"), origin);  // a dump turns them off
    SYZYGY_TRY(send());
  }
  if (!queue_options_) queue_options_ = options;
  if (statement.announce)
    queue_.add(as_do_block(fmt::format("begin raise info sqlstate '{}'; end", kStateProgress)), origin);
  for (const std::string& name : prepared_names(statement.text)) queue_.add(deallocation_of(name), origin);
  queue_.add(statement);
  queue_.prepend(counting_.before_message(session_->in_transaction()), kOfBegin);
  return {};
}

// A COMMIT would have to evaluate this cursor, and so fails. A ROLLBACK removes it, so that close_step() fails and
// undoes whatever ran in between.
Sql<void> PostgresTransactions::open_step() {
  return defer(
      "declare syzygy_step no scroll cursor with hold for select "
      "('a migration must not commit its transaction' || pg_catalog.left(pg_catalog.random()::text, 0))::int",
      {Origin::Part::kBegin});
}

Sql<void> PostgresTransactions::close_step(bool with_triggers) {
  auto done = defer("close syzygy_step", {Origin::Part::kStepEnd});
  if (done && with_triggers) done = defer("set constraints all immediate", kOfCommit);
  return done;
}

Sql<void> PostgresTransactions::reset_session() {
  if (!connected()) return not_connected();
  for (const char* statement : {"reset session authorization", "reset role", "reset all", "discard temp",
                                "set local client_min_messages = warning"}) {
    queue_.add(statement, {});
  }
  queue_.add(settings(pooled_ ? "true" : "false"), {});
  for (const std::string& setting : write_settings("set local", options_.lock_timeout)) queue_.add(setting, {});
  return {};
}

Sql<void> PostgresTransactions::run(std::string_view statement, const RunOptions& options) {
  SYZYGY_TRY(send());
  counting_.forget_baseline();
  return on_session([&] {
    return watched(options, std::nullopt, [&](const LongWait& wait) { return session_->run(statement, wait); });
  });
}

Sql<void> PostgresTransactions::run_pipeline(std::vector<std::string> work, const std::vector<std::string>& readings,
                                             const RunOptions& options) {
  const std::size_t required = work.size();
  work.insert(work.end(), readings.begin(), readings.end());
  Replies replies{.rows_from = SIZE_MAX};
  auto done = on_session([&] {
    return watched(options, std::nullopt,
                   [&](const LongWait& wait) { return session_->pipeline(work, replies, wait); });
  });
  if (connected() && replies.done >= required) done = {};
  counting_.on_reply(replies.readings, done);
  if (!done) rollback();
  return done;
}

Sql<void> PostgresTransactions::prepare_outside(Duration lock_timeout) {
  if (pooled()) return {};
  return script("set default_transaction_read_only = off; " + joined_statements(write_settings("set", lock_timeout)));
}

}  // namespace syzygy::db
