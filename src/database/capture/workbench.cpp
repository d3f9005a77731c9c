#include "capture/workbench.h"

#include <libpq-fe.h>

#include <algorithm>
#include <utility>

#include "base/escaping.h"
#include "capture/proxy.h"
#include "db/pacing.h"
#include "db/quote.h"
#include "history/captured_table.h"
#include "migration/sql/editing/edits.h"
#include "scratch/server_guard.h"

namespace syzygy::capture {
namespace {

constexpr Duration kProxyWait{10};
constexpr int kPasswordDigits = 32;

Parameter text_parameter(std::string value) { return {std::move(value)}; }

}  // namespace

Result<Workbench> Workbench::open(const Tool& tool, const schema::ReplayOptions& options, Duration time_limit) {
  auto replay = SYZYGY_TRY(schema::Replay::open(options));
  Workbench bench(tool, options.scratch.quit, time_limit);
  bench.replay_ = std::move(replay);
  SYZYGY_TRY(bench.connect());
  SYZYGY_TRY(bench.read_catalog());
  return bench;
}

Result<void> Workbench::connect() {
  db::PostgresAddress address = replay_->address();
  address.options += " -c client_min_messages=error " + address::as_options(address.settings);
  auto connected = db::connect_postgres(address, quit_);
  if (!connected) return std::unexpected(db::to_error(address, connected.error()));
  connection_ = std::move(connected->connection);
  return {};
}

Result<void> Workbench::read_catalog() {
  const auto relations =
      SYZYGY_TRY(query("select relname from pg_class where relnamespace = 'pg_catalog'::regnamespace"));
  for (const db::Row& row : relations) catalog_.relations.insert(row[0]);
  const auto functions = SYZYGY_TRY(query(
      "select proname, bool_or(provolatile = 'v') from pg_proc where pronamespace = 'pg_catalog'::regnamespace group "
      "by 1"));
  for (const db::Row& row : functions) catalog_.functions.emplace(row[0], row[1] == "t");
  return {};
}

Result<db::Rows> Workbench::query(const std::string& sql, const std::vector<Parameter>& parameters) {
  std::vector<Oid> types;
  std::vector<const char*> values;
  std::vector<int> lengths;
  std::vector<int> formats;
  for (const Parameter& parameter : parameters) {
    types.push_back(parameter.type);
    values.push_back(parameter.value ? parameter.value->c_str() : nullptr);
    lengths.push_back(parameter.value ? static_cast<int>(parameter.value->size()) : 0);
    formats.push_back(parameter.binary ? 1 : 0);
  }
  const std::unique_ptr<PGresult, decltype(&PQclear)> result(
      PQexecParams(connection_.get(), sql.c_str(), static_cast<int>(parameters.size()), types.data(), values.data(),
                   lengths.data(), formats.data(), 0),
      PQclear);
  if (const ExecStatusType status = PQresultStatus(result.get());
      status != PGRES_TUPLES_OK && status != PGRES_COMMAND_OK) {
    return failure(
        ErrorCode::kFailedPrecondition, "SCRATCH_FAILED",
        "a statement failed in the temporary database: " + db::read_verbose(PQerrorMessage(connection_.get())).message);
  }
  db::Rows rows;
  db::append_rows(result.get(), rows);
  return rows;
}

Result<void> Workbench::build(const schema::Directory& directory, const migration::PlanRequest& request) {
  const auto steps = SYZYGY_TRY(directory.empty() ? schema::Steps{} : schema::pending_steps(directory, {}, request));
  connection_.reset();
  SYZYGY_TRY(replay_->reset());
  SYZYGY_TRY(replay_->apply_all(steps));
  SYZYGY_TRY(connect());

  const std::vector<history::KnownStep> known = history::known_steps(directory);
  std::vector<const history::KnownStep*> all;
  for (const history::KnownStep& step : known) all.push_back(&step);
  const auto rows = history_rows();  // a baseline has loaded some, which later records may replace
  if (!rows) return std::unexpected(rows.error());
  history::CapturedTable table{tool_.history};
  for (const migration::ToolRecord& row : *rows) table.ids.push_back(row.id);
  for (const db::Query& change : history::queries_to_list(table, known, all)) {
    std::vector<Parameter> parameters;
    for (const std::string& value : change.params) parameters.push_back(text_parameter(value));
    SYZYGY_TRY(query(change.sql, parameters));
  }
  return {};
}

Result<void> Workbench::load(migration::PlannedStep dump) {
  // A replay would skip a COPY that fails, but not an INSERT.
  for (migration::Statement& statement : dump.statements) {
    if (!statement.runs_as.empty()) statement.text = std::exchange(statement.runs_as, {});
  }
  connection_.reset();
  auto done = replay_->reset();
  if (done) done = replay_->apply(dump, {});
  if (done) done = connect();
  return done;
}

Result<ToolRunResult> Workbench::run(const std::string& command, RowCountFilter filter, std::size_t statements_max) {
  ToolRunResult result;
  result.transcript.statements_max = statements_max;
  const Login login{PQdb(connection_.get()), db::random_hex(kPasswordDigits)};
  auto proxy = SYZYGY_TRY(Proxy::open(replay_->address(), login, result.transcript, std::move(filter)));
  const auto roles = SYZYGY_TRY(query("select array_agg(oid) from pg_roles"));
  const db::Deadline deadline(time_limit_);
  const NamedValues environment = proxy->port().environment(scheme_for_tool(), PQuser(connection_.get()), login);
  auto ended = call_tool(tool_, {command, environment}, [&] {
    proxy->serve(kProxyWait, quit_);
    return !quit_.stop_requested() && !deadline.over() && result.transcript.refusal.empty();
  });
  proxy.reset();
  SYZYGY_TRY(mark_new_roles(roles.front().front(), result.transcript));
  if (quit_.stop_requested()) return scratch::stopped();
  if (!ended) return std::unexpected(ended.error());
  if (ended->code != 0 && deadline.over()) {
    return failure(ErrorCode::kDeadlineExceeded, "TOOL_TIMED_OUT",
                   "`" + sanitize_line(command) + "` did not end within --timeout. Its last output:\n" + ended->output);
  }
  result.exit = std::move(*ended);
  for (Sent& statement : result.transcript.statements) render_parameters(statement);
  return result;
}

// Roles belong to the server, so the next run could not create them again. Those with the mark go with the database. A
// role that no statement names may be another client's.
Result<void> Workbench::mark_new_roles(const std::string& earlier_oids, const Transcript& transcript) {
  const auto roles =
      SYZYGY_TRY(query("select rolname from pg_roles where oid <> all ($1::oid[])", {text_parameter(earlier_oids)}));
  for (const db::Row& role : roles) {
    if (std::ranges::none_of(transcript.statements, [&](const Sent& sent) { return sent.sql.contains(role[0]); }))
      continue;
    SYZYGY_TRY(query("comment on role " + db::quoted_identifier(role[0]) + " is " +
                     db::quoted_literal(scratch::kOwnRoleComment)));
  }
  return {};
}

// The server prints binary values, and the names of types. It cannot if the migration has dropped the type since.
void Workbench::render_parameters(Sent& statement) {
  std::vector<std::string> literals;
  for (const Parameter& parameter : std::exchange(statement.parameters, {})) {
    std::string value = parameter.value.value_or("");
    std::string cast;
    if (parameter.binary || parameter.declared) {
      const auto printed = query("select pg_catalog.format('%s', $1), pg_catalog.format_type($2, -1)",
                                 {parameter, text_parameter(std::to_string(parameter.type))});
      statement.unrenderable = statement.unrenderable || !printed;
      if (printed && parameter.binary) value = printed->front()[0];
      if (printed && parameter.declared) cast = "::" + printed->front()[1];
    }
    literals.push_back((parameter.value ? db::quoted_literal(value) : "NULL") + cast);
  }
  if (!literals.empty()) statement.sql = migration::with_literals(statement.sql, literals);
}

Result<std::vector<migration::ToolRecord>> Workbench::history_rows() {
  const migration::ToolTable& table = tool_.history;
  const auto columns = SYZYGY_TRY(query(
      "select attname from pg_attribute a left join pg_attrdef d on (adrelid, adnum) = (attrelid, attnum) "
      "where attrelid = to_regclass($1) and attnum > 0 and not attisdropped and (attname = $2 or attidentity = '' and "
      "attgenerated = '' and coalesce(pg_get_expr(adbin, adrelid), '') not like 'nextval(%') order by attname <> $2, "
      "attnum",
      {text_parameter(to_string(table)), text_parameter(table.id_column)}));
  if (columns.empty()) return std::vector<migration::ToolRecord>{};
  std::string select = "select " + db::quoted_identifier(table.id_column);
  for (std::size_t i = 1; i < columns.size(); ++i)
    select += ", '=' || " + db::quoted_identifier(columns[i][0]) + "::text";
  const auto rows = SYZYGY_TRY(query(select + " from " + to_string(table)));
  std::vector<migration::ToolRecord> records;
  for (const db::Row& row : rows) {
    migration::ToolRecord& record = records.emplace_back(migration::ToolRecord{table, sanitize_line(row[0])});
    for (std::size_t i = 1; i < row.size(); ++i) {
      if (!row[i].empty())
        record.columns.emplace_back(columns[i][0], sanitize_line(row[i].substr(1)));  // otherwise NULL
    }
  }
  return records;
}

}  // namespace syzygy::capture
