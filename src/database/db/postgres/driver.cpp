// driver.cpp - PostgreSQL behind db/driver.h: its catalog, the step lock and other sessions.
#include "db/driver.h"

#include <fmt/format.h>

#include <algorithm>
#include <cstdlib>
#include <utility>

#include "base/sha256.h"
#include "db/postgres/advice.h"
#include "db/postgres/backfilling.h"
#include "db/postgres/confining.h"
#include "db/postgres/ddl_guard.h"
#include "db/postgres/dependency_graph.h"
#include "db/postgres/doctor.h"
#include "db/postgres/error_class.h"
#include "db/postgres/keeping.h"
#include "db/postgres/locks.h"
#include "db/postgres/recovery.h"
#include "db/postgres/session_reuse.h"
#include "db/postgres/split_support.h"
#include "db/postgres/transactions.h"
#include "db/postgres/visibility.h"
#include "db/quote.h"
#include "db/shared_sql.h"

namespace syzygy::db {
namespace {

constexpr std::string_view kStandby =
    "This server is a read-only standby. Set --database to the primary's address, or list all hosts so that the "
    "primary is selected: "
    "postgresql://user@host1,host2/database?target_session_attrs=read-write";

constexpr const char* kDatabaseQuery =
    "select datname, oid, pg_catalog.pg_is_in_recovery(), pg_catalog.to_regnamespace('syzygy_dropped') is not null "
    "from pg_catalog.pg_database "
    "where datname = pg_catalog.current_database()";
constexpr const char* kLanguageQuery =
    "select 1 from pg_catalog.pg_language where lanname = 'plpgsql' and pg_catalog.has_language_privilege(oid, "
    "'usage')";
// The objects of the working schema. pg_depend has an index by schema, and the other catalogs have none.
constexpr const char* kOwnObjects =
    "array(select objid from pg_catalog.pg_depend where refclassid = 'pg_catalog.pg_namespace'::pg_catalog.regclass "
    "and refobjid = (select oid from pg_catalog.pg_namespace where nspname = pg_catalog.current_schema()))";
// Some hosted servers deny this query. The ID in the fence row then identifies the database.
constexpr const char* kSystemQuery = "select system_identifier from pg_catalog.pg_control_system()";

Identity identity_from(const Rows& database, const Rows* system) {
  Identity identity;
  identity.database = database[0][0];
  identity.standby = database[0][2] == "t";
  if (system == nullptr) return identity;
  identity.system = system->front()[0];
  identity.place = place_of({identity.system, database[0][1]});
  identity.place_is_unique = true;
  return identity;
}

class PostgresDriver final : public PostgresTransactions, Sessions, DdlGuarding, Replication {
 public:
  PostgresDriver(PostgresAddress address, TargetOptions options)
      : PostgresTransactions(std::move(address), std::move(options)), configured_schema_(options_.schema) {
    // 63 bits of a hash, shared by all clients of this application.
    const std::string hash = sha256_hex("syzygy step lock\n" + options_.schema + "\n" + options_.application);
    step_key_ = std::strtoull(hash.substr(0, 16).c_str(), nullptr, 16) >> 1;
    const std::string prepare_hash = sha256_hex("syzygy prepare\n" + options_.schema);
    prepare_key_ = std::strtoull(prepare_hash.substr(0, 16).c_str(), nullptr, 16) >> 1;
  }

  ~PostgresDriver() override {
    if (options_.is_tenant_schema && connected() && !pooled() && !held_ && !in_transaction())
      SessionReuse::leave(address_, std::move(session_));
  }

  Backfilling& backfilling() override { return backfilling_; }
  TableLocking* table_locking() override { return &locks_; }
  [[nodiscard]] int server_version() const override { return session_->server_version() / 10'000; }
  Recovery* recovery() override { return &recovery_; }
  Sessions* sessions() override { return this; }
  Visibility* visibility() override { return &visibility_; }
  DdlGuarding* ddl_guarding() override { return this; }
  Replication* replication() override { return this; }
  SplitSupport* split_support() override { return &split_support_; }
  Keeping* keeping() override { return &keeping_; }
  Confining* confining() override { return &confining_; }

  [[nodiscard]] bool is_rehearsal_copy() const override { return is_rehearsal_copy_; }
  [[nodiscard]] ErrorClass classify(std::string_view state) const override { return classify_sqlstate(state); }
  [[nodiscard]] SqlError lock_timeout_error(std::string message) const override {
    return {SqlError::Kind::kLockTimeout, std::move(message), "55P03", 0};  // lock_not_available
  }

  // ---- SqlSyntax

  [[nodiscard]] std::string table(std::string_view name) const override {
    return quoted_identifier(options_.schema) + "." + std::string(name);
  }
  [[nodiscard]] std::string now() const override { return "pg_catalog.clock_timestamp()"; }
  [[nodiscard]] std::string millis(std::string_view column) const override {
    return "(extract(epoch from " + std::string(column) + ") * 1000)::bigint";
  }
  [[nodiscard]] std::string row_lock(bool nowait) const override {
    return nowait ? " for no key update nowait" : " for no key update";
  }

  // now() is the start of the transaction.
  [[nodiscard]] std::string took(Duration measured) const override {
    return fmt::format("({} + {})", measured.count(), millis("pg_catalog.clock_timestamp() - pg_catalog.now()"));
  }
  [[nodiscard]] std::string bytes(std::string_view hex) const override {
    return "pg_catalog.decode('" + std::string(hex) + "', 'hex')";
  }
  [[nodiscard]] std::string column_type(const std::string& table, const std::string& column) const override {
    return "pg_catalog.pg_typeof((select " + column + " from " + table + " limit 0))::text";
  }
  [[nodiscard]] std::string ddl(std::string_view text) const override {
    std::string sql(text);
    const auto fill = [&](std::string_view what, std::string_view with) {
      for (std::size_t at = sql.find(what); at != std::string::npos; at = sql.find(what, at + with.size())) {
        sql.replace(at, what.size(), with);
      }
    };
    fill("{seq}", "bigint generated always as identity primary key");
    fill("{at}", "timestamptz");
    fill("{index}", "");
    fill("{schema}", quoted_identifier(options_.schema) + ".");
    return sql;
  }

  // ---- StepLocking

  [[nodiscard]] std::string why_no_step_lock() const override {
    if (!pooled()) return "";
    return "the connection goes through a pooler, which cannot hold a session lock (if it keeps each session, add "
           "keeps_session=true to the URL)";
  }

  Sql<bool> try_step_lock(StepLock mode) override {
    auto held = truth(mode == StepLock::kShared ? "select pg_catalog.pg_try_advisory_lock_shared($1::bigint)"
                                                : "select pg_catalog.pg_try_advisory_lock($1::bigint)");
    if (held && *held) held_ = mode;
    return held;
  }
  Sql<void> release_step_lock() override {
    if (!held_.has_value()) return {};
    auto released = truth(*held_ == StepLock::kShared ? "select pg_catalog.pg_advisory_unlock_shared($1::bigint)"
                                                      : "select pg_catalog.pg_advisory_unlock($1::bigint)");
    held_.reset();
    if (!released) return std::unexpected(released.error());
    return {};
  }
  Sql<bool> step_lock_free(StepLock mode) override {
    return truth(mode == StepLock::kShared ? "select pg_catalog.pg_try_advisory_xact_lock_shared($1::bigint)"
                                           : "select pg_catalog.pg_try_advisory_xact_lock($1::bigint)");
  }

  Sql<std::optional<Blocker>> step_lock_holder() override {
    auto rows = SYZYGY_TRY(query(
        "select l.pid, coalesce(a.application_name, ''), coalesce(a.state, ''), "
        "coalesce(extract(epoch from pg_catalog.clock_timestamp() - coalesce(a.xact_start, a.state_change))::bigint"
        "::text, ''), l.mode from pg_catalog.pg_locks l left join pg_catalog.pg_stat_activity a on a.pid = l.pid "
        "where l.locktype = 'advisory' and l.granted and l.objsubid = 1 and l.pid <> pg_catalog.pg_backend_pid() "
        "and l.database = (select oid from pg_catalog.pg_database where datname = pg_catalog.current_database()) "
        "and l.classid::bigint = $1::bigint >> 32 and l.objid::bigint = $1::bigint & 4294967295 order by l.pid limit 1",
        {std::to_string(step_key_)}));
    if (rows.empty()) return std::nullopt;
    Blocker blocker = postgres_blocker(rows.front());
    blocker.break_glass = rows.front()[4] == "ExclusiveLock";
    return blocker;
  }

  Sql<std::optional<Blocker>> writer() override {
    // The row's xmax is the transaction that locked it, and pg_locks maps that to a session.
    auto rows =
        SYZYGY_TRY(query("select l.pid, coalesce(a.application_name, ''), coalesce(a.state, ''), "
                         "coalesce(extract(epoch from pg_catalog.clock_timestamp() - a.xact_start)::bigint::text, '') "
                         "from pg_catalog.pg_locks l left join pg_catalog.pg_stat_activity a on a.pid = l.pid "
                         "where l.locktype = 'transactionid' and l.granted and l.mode = 'ExclusiveLock' "
                         "and l.pid <> pg_catalog.pg_backend_pid() "
                         "and l.transactionid = (select xmax from " +
                             table("fence") + " where application = $1)",
                         {options_.application}));
    if (rows.empty()) return std::nullopt;
    return postgres_blocker(rows.front());
  }

  // ---- Catalog

  // It is constant for a session, because a database with a session can be neither renamed nor dropped. A connection
  // to a pooler may outlive the server, so there only the first answer is reused.
  Result<Identity> identity() override {
    if (connected() && identity_) return pooled() ? *std::exchange(identity_, std::nullopt) : *identity_;
    if (may_read_system_) {
      const auto both = query_all({{kDatabaseQuery}, {kSystemQuery}});
      if (both) return identity_from(both->front(), &both->back());
      if (!connected()) return std::unexpected(to_error(both.error(), *this, "read the database name"));
    }
    const auto database = query(kDatabaseQuery);
    if (!database) return std::unexpected(to_error(database.error(), *this, "read the database name"));
    const auto system = query(kSystemQuery);
    if (!system && system.error().kind == SqlError::Kind::kLost) {
      return std::unexpected(to_error(system.error(), *this, "read the server's system identifier"));
    }
    return identity_from(*database, system ? &*system : nullptr);
  }

  // Decides which schema holds Syzygy's tables. A daemon's store in this database may have taken the usual name.
  Sql<Found> find_own_tables(bool again) override {
    if (!again && found_.has_target && found_.readable) return found_;
    const Query ours = own_tables();
    auto rows = SYZYGY_TRY(query(ours.sql, ours.params));
    found_ = choose_schema(rows);
    return found_;
  }

  Sql<bool> lock_for_prepare() override {
    // Syzygy's tables are created without a token, so a guard in mode `require` needs a reason.
    auto rows =
        SYZYGY_TRY(query("select pg_catalog.pg_try_advisory_xact_lock($1::bigint), "
                         "pg_catalog.set_config('syzygy.reason', 'the tables that Syzygy keeps', true)",
                         {std::to_string(prepare_key_)}));
    return rows.front()[0] == "t";
  }
  Sql<void> create_schema() override {
    // IF NOT EXISTS would need the CREATE privilege even if the schema exists.
    auto there = SYZYGY_TRY(query("select 1 from pg_catalog.pg_namespace where nspname = $1", {options_.schema}));
    if (!there.empty()) return {};
    return script("create schema " + quoted_identifier(options_.schema));
  }

  Sql<bool> has_table(const std::string& table) override {
    auto rows = SYZYGY_TRY(query("select pg_catalog.to_regclass($1) is not null", {table}));
    return rows[0][0] == "t";
  }
  [[nodiscard]] Query tables_with(const std::vector<std::string>& columns) const override {
    std::string list;
    for (const std::string& column : columns) list += (list.empty() ? "'" : ",'") + column + "'";
    // Compiling the query would take longer than running it, so its plan must look cheap however large the catalog is.
    return {fmt::format(
                "select pg_catalog.format('%I.%I', n.nspname, c.relname), c.relname, pg_catalog.lower(a.attname), "
                "pg_catalog.format_type(a.atttypid, a.atttypmod), "
                "pg_catalog.has_schema_privilege(n.oid, 'usage') and pg_catalog.has_table_privilege(c.oid, 'select') "
                "from pg_catalog.pg_class c, "
                "lateral (select oid, nspname from pg_catalog.pg_namespace where oid = c.relnamespace offset 0) n, "
                "lateral (select attnum, attname, atttypid, atttypmod from pg_catalog.pg_attribute "
                "where attrelid = c.oid and attnum > 0 and not attisdropped offset 0) a "
                "where c.oid = any ({}) and c.relkind in ('r', 'p') and not c.relispartition "
                "and not pg_catalog.starts_with(n.nspname, 'pg_') and n.nspname not in ('information_schema', "
                "'syzygy_dropped', $1) "
                "and exists (select from pg_catalog.pg_attribute where attrelid = c.oid and attnum > 0 and not "
                "attisdropped "
                "and pg_catalog.lower(attname) in ({}) offset 0) order by c.relname, n.nspname, a.attnum",
                possible_history_tables(), list),
            {options_.schema}};
  }

  Sql<std::vector<migration::ExistingObject>> existing_objects() override {
    auto rows = SYZYGY_TRY(
        query("select n.nspname, o.name, n.nspname = any (pg_catalog.current_schemas(false)) from ("
              "select relnamespace as place, relname as name, oid, 'pg_catalog.pg_class'::pg_catalog.regclass as list "
              "from pg_catalog.pg_class where relkind in ('r', 'p', 'v', 'm', 'f', 'S') "
              "union all select typnamespace, typname, oid, 'pg_catalog.pg_type'::pg_catalog.regclass "
              "from pg_catalog.pg_type where typtype in ('e', 'd', 'r') "
              "union all select pronamespace, proname, oid, 'pg_catalog.pg_proc'::pg_catalog.regclass "
              "from pg_catalog.pg_proc) o join pg_catalog.pg_namespace n on n.oid = o.place "
              "where n.nspname <> 'information_schema' and n.nspname not like 'pg\\_%' "
              "and n.nspname not in ('syzygy', 'syzygy_target', 'syzygy_dropped', $1) and not exists (select 1 from "
              "pg_catalog.pg_depend d "
              "where d.classid = o.list and d.objid = o.oid and d.deptype = 'e')" +
                  (options_.is_tenant_schema
                       ? fmt::format(" and n.nspname = pg_catalog.current_schema() and o.oid = any ({})", kOwnObjects)
                       : ""),
              {options_.schema}));
    std::vector<migration::ExistingObject> objects;
    objects.reserve(rows.size());
    for (const Row& row : rows) objects.push_back({row[0], row[1], row[2] == "t"});
    return objects;
  }

  Sql<migration::DependencyGraph> dependency_graph() override { return read_dependency_graph(*this); }
  [[nodiscard]] Query default_schema() const override { return {"select pg_catalog.current_schema()"}; }

  // ---- DdlGuarding

  void present(const Grant& run) override {
    presented_ = {{"syzygy.application", options_.application},
                  {"syzygy.token", std::to_string(run.token.value)},
                  {"syzygy.incarnation", run.incarnation.value}};
  }
  [[nodiscard]] std::string install_script(const DdlGuard& guard) const override {
    return postgres_ddl_guard(options_.schema, guard);
  }
  [[nodiscard]] std::string removal_script() const override { return postgres_ddl_guard_removal(options_.schema); }
  Sql<DdlGuard> read_guard() override {
    auto rows =
        SYZYGY_TRY(query("select evtenabled, coalesce(pg_catalog.obj_description(oid, 'pg_event_trigger'), '') "
                         "from pg_catalog.pg_event_trigger where evtname = $1",
                         {options_.schema + "_guard"}));
    if (rows.empty()) return DdlGuard{};
    return read_ddl_guard_comment(rows.front()[1], rows.front()[0] != "D");
  }
  Sql<void> run_script(const std::string& statements) override { return script(statements); }

  // ---- Sessions

  Sql<bool> terminate(int pid) override {
    auto rows = SYZYGY_TRY(query("select pg_catalog.pg_terminate_backend($1::int)", {std::to_string(pid)}));
    return rows.front()[0] == "t";
  }

  void end_lost_session() override {
    if (!lost_backend_ || lost_backend_->started.empty()) return;
    const Backend lost = *lost_backend_;
    const auto left = query(
        "select case when state like 'idle%' then pg_catalog.pg_terminate_backend(pid) end "
        "from pg_catalog.pg_stat_activity where pid = $1::int and extract(epoch from backend_start)::text = $2",
        {lost.pid, lost.started});
    if (left && left->empty()) lost_backend_.reset();
  }

  std::vector<std::pair<std::string, std::string>> exec_environment(const Grant& run,
                                                                    std::string_view pgoptions) override {
    const std::string name = session_name(run.round, run.token);
    std::vector<std::pair<std::string, std::string>> environment = {{"PGAPPNAME", name}};
    if (pooled()) return environment;
    address::Pairs settings = {{"application_name", name},
                               {"syzygy.application", options_.application},
                               {"syzygy.token", std::to_string(run.token.value)},
                               {"syzygy.incarnation", run.incarnation.value}};
    if (checks_clients()) {
      settings.emplace_back("client_connection_check_interval", std::to_string(options_.client_check_interval.count()));
    }
    const std::string before = pgoptions.empty() ? "" : std::string(pgoptions) + " ";
    environment.emplace_back("PGOPTIONS", before + address::as_options(settings));
    return environment;
  }

  Sql<SessionsLeft> sessions_named(const std::string& name) override {
    SessionsLeft left;
    if (pooled()) {
      left.why = "the connection goes through a pooler, whose server sessions are shared by many clients";
      return left;
    }
    auto rows =
        SYZYGY_TRY(query("select pid from pg_catalog.pg_stat_activity where application_name = $1 "
                         "and pid <> pg_catalog.pg_backend_pid() order by pid",
                         {name}));
    left.can_see = true;
    for (const Row& row : rows) left.pids.push_back(std::atoi(row[0].c_str()));
    return left;
  }

  // ---- Replication

  Sql<std::uint64_t> log_position() override {
    auto rows =
        SYZYGY_TRY(query("select case when pg_catalog.pg_is_in_recovery() then pg_catalog.pg_last_wal_replay_lsn() "
                         "else pg_catalog.pg_current_wal_flush_lsn() end - '0/0'"));
    return std::strtoull(rows.front()[0].c_str(), nullptr, 10);
  }

  // ---- Driver

  std::string advice(const SqlError& error) override {
    if (error.kind == SqlError::Kind::kReadOnly && is_standby()) return std::string(kStandby);
    if (error.kind == SqlError::Kind::kPermissionDenied && options_.reads_only) {
      return advice_for_reader(*this, options_.schema);
    }
    return advice_on_own_query(*this, error, options_.schema, asks_for("statement_timeout"));
  }
  std::string advice(const SqlError& error, const migration::Analysis& analysis, bool atomic) override {
    // Through a pooler, the URL's settings reach only transactions.
    return advice_on_statement(*this, error, analysis, atomic, asks_for("statement_timeout") && (atomic || !pooled()));
  }

  std::vector<Finding> diagnose() override {
    return diagnose_postgres(*this, options_.schema, session_->server_version(), pooled());
  }

 private:
  [[nodiscard]] std::vector<Query> first_queries() const override {
    return {own_tables(),
            {kDatabaseQuery},
            {kLanguageQuery},
            {shared_sql("is a rehearsal copy") + ", " + shared_sql("has many tables")},
            {kSystemQuery}};
  }
  void on_connected(std::vector<Rows> answers) override {
    found_ = choose_schema(answers[0]);
    may_read_system_ = answers.size() > 4;
    identity_ = identity_from(answers[1], may_read_system_ ? &answers[4] : nullptr);
    counting_.on_connected(!answers[2].empty(), answers[3][0][1] == "t");
    is_rehearsal_copy_ = answers[3][0][0] == "t";
    visibility_.forget();
    keeping_.on_connected(answers[1][0][3] == "t");
  }

  // An array of OIDs, for tables_with().
  [[nodiscard]] std::string possible_history_tables() const {
    if (!options_.is_tenant_schema) {
      return "array(select pg_catalog.unnest(case when pg_catalog.cardinality(ids) <= 2 or nspname = any "
             "(pg_catalog.current_schemas(false)) then ids "
             "when nspname = 'hdb_catalog' then hasura end) from (select relnamespace, pg_catalog.array_agg(oid) as "
             "ids, "
             "pg_catalog.array_agg(oid) filter (where relname = 'hdb_version') as hasura from pg_catalog.pg_class "
             "where relkind in ('r', 'p') group by relnamespace) t join pg_catalog.pg_namespace n on n.oid = "
             "t.relnamespace)";
    }
    if (!found_.schema || !found_.readable) return kOwnObjects;
    // Its kept table may be in another schema. The fence has "TOOL TABLE".
    return fmt::format(
        "{} || (select pg_catalog.to_regclass(pg_catalog.substr(kept_table, pg_catalog.strpos(kept_table, ' ') + "
        "1))::pg_catalog.oid "
        "from {} where application = {} and kept_table <> '')",
        kOwnObjects, table("fence"), quoted_literal(options_.application));
  }

  [[nodiscard]] Query own_tables() const {
    return {
        "select n.nspname, c.relname, pg_catalog.has_schema_privilege(n.oid, 'usage') and "
        "pg_catalog.has_table_privilege(c.oid, 'select'), exists (select from pg_catalog.pg_attribute "
        "where attrelid = c.oid and attname = 'target') from pg_catalog.pg_namespace n join pg_catalog.pg_class c on "
        "c.relnamespace = n.oid and c.relname in ('meta', 'fence', 'record') where n.nspname in ($1, $2)",
        {configured_schema_, configured_schema_ + "_target"}};
  }
  Found choose_schema(const Rows& tables) {
    const std::string beside = configured_schema_ + "_target";
    const auto find = [&](const std::string& schema, std::string_view name) -> const Row* {
      const auto at = std::ranges::find_if(tables, [&](const Row& row) { return row[0] == schema && row[1] == name; });
      return at == tables.end() ? nullptr : &*at;
    };
    const bool store_was_first =
        find(configured_schema_, "record") != nullptr && find(configured_schema_, "fence") == nullptr;
    const bool exists_beside = find(configured_schema_, "meta") == nullptr && find(beside, "fence") != nullptr;
    options_.schema = store_was_first || exists_beside ? beside : configured_schema_;
    Found found;
    const Row* meta = find(options_.schema, "meta");
    if (meta == nullptr) return found;
    const Row* fence = find(options_.schema, "fence");
    found.schema = true;
    found.has_target = fence != nullptr && (*fence)[3] == "t";
    found.readable = (*meta)[2] == "t";
    if (!found.readable) found.message = "this role may not read the schema " + options_.schema;
    return found;
  }

  Sql<bool> truth(std::string_view sql) {
    auto rows = SYZYGY_TRY(query(sql, {std::to_string(step_key_)}));
    return rows.front()[0] == "t";
  }

  const std::string configured_schema_;  // options_.schema is the one that choose_schema() chose
  std::optional<Identity> identity_;     // as read on connecting
  bool may_read_system_ = false;         // likewise
  Found found_;
  bool is_rehearsal_copy_ = false;
  std::uint64_t step_key_ = 0;
  std::uint64_t prepare_key_ = 0;
  PostgresBackfilling backfilling_{*this, options_.lock_timeout};
  PostgresConfining confining_{*this};
  PostgresLocks locks_{*this};
  PostgresRecovery recovery_{*this};
  PostgresSplitSupport split_support_{*this};
  PostgresKeeping keeping_{*this, options_};
  PostgresVisibility visibility_{*this, options_.schemas};
};

}  // namespace

Result<std::unique_ptr<Driver>> postgres_driver(const std::string& url, const TargetOptions& options) {
  auto address = SYZYGY_TRY(read_postgres_url(url, options.connect_timeout));
  address.password_command = options.password_command;
  return std::make_unique<PostgresDriver>(std::move(address), options);
}

}  // namespace syzygy::db
