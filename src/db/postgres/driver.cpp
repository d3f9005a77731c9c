// driver.cpp - PostgreSQL behind driver.h. What a migration sets for its session is set inside its transaction
// or on a direct connection only: through a pooler a session setting would land on somebody else's session.
#include <algorithm>
#include <cstdlib>
#include <utility>

#include "base/name.h"
#include "base/sha256.h"
#include "db/driver.h"
#include "db/pacing.h"
#include "db/postgres/advice.h"
#include "db/postgres/ddl_guard.h"
#include "db/postgres/doctor.h"
#include "db/postgres/locks.h"
#include "db/postgres/session.h"
#include "db/postgres/watch.h"
#include "db/quote.h"

namespace syzygy::migration {
namespace {

constexpr Duration kWatchAfter{250};  // of a statement
constexpr Duration kWatchMin{20};     // between two looks at it
constexpr Duration kWatchMax{1'000};

std::string ms(Duration time) { return std::to_string(time.count()); }

constexpr std::string_view kStandby =
    "This server is a standby, a copy that follows the primary: nothing can be written to it. Give --database the "
    "primary's address; or name all of them, and the one that takes writes is found: "
    "postgresql://user@host1,host2/database?target_session_attrs=read-write";

// An index that a statement builds concurrently, and its table as SQL spells it; "": it does not say.
struct ConcurrentIndex {
  std::string name;
  std::string table;
};

std::string spelled_in_sql(const ObjectName& name) {
  return (name.schema.empty() ? "" : quoted_identifier(name.schema) + ".") + quoted_identifier(name.name);
}

std::vector<ConcurrentIndex> concurrent_indexes(const Meaning& meaning) {
  std::vector<ConcurrentIndex> indexes;
  for (const Action& action : meaning.actions) {
    const bool builds = action.kind == ActionKind::kCreate && action.object.kind == ObjectKind::kIndex;
    if (!builds || !action.concurrently || action.object.name.empty()) continue;
    indexes.push_back({action.object.name, action.on.name.empty() ? "" : spelled_in_sql(action.on)});
  }
  return indexes;
}

// $1: its name, $2: its table. An index lies in its table's schema.
constexpr std::string_view kInvalidIndexes =
    "select i.indexrelid, i.indrelid from pg_catalog.pg_index i join pg_catalog.pg_class c on c.oid = i.indexrelid "
    "where c.relname = $1 and not i.indisvalid and (($2 = '' and pg_catalog.pg_table_is_visible(i.indrelid)) "
    "or i.indrelid = pg_catalog.to_regclass(nullif($2, '')))";

class PostgresDriver final : public Driver {
 public:
  PostgresDriver(PostgresAddress address, TargetOptions options)
      : address_(std::move(address)), options_(std::move(options)), configured_schema_(options_.schema) {
    // 63 bits of a hash: the same for every client of this application, and for nobody else.
    const std::string hash = sha256_hex("syzygy step lock\n" + options_.schema + "\n" + options_.application);
    step_key_ = std::strtoull(hash.substr(0, 16).c_str(), nullptr, 16) >> 1;
    const std::string prepare_hash = sha256_hex("syzygy prepare\n" + options_.schema);
    prepare_key_ = std::strtoull(prepare_hash.substr(0, 16).c_str(), nullptr, 16) >> 1;
  }

  [[nodiscard]] std::string describe() const override { return address_.place; }

  Result<void> connect() override {
    if (session_ != nullptr) return {};
    auto session = PostgresSession::open(address_, {.answer_max = options_.answer_timeout + options_.lock_timeout,
                                                    .stop_max = options_.stop_timeout,
                                                    .quit = options_.quit,
                                                    .tell_after = options_.tell_after});
    if (!session) return std::unexpected(session.error());
    session_ = std::move(*session);
    if (session_->pooled()) return {};  // then they go with each transaction
    if (auto set = script(settings(false)); !set) {
      disconnect();
      return std::unexpected(to_error(address_, NotConnected{set.error().words, set.error().state}));
    }
    return {};
  }
  void disconnect() override {
    session_.reset();
    held_.reset();
    identity_.reset();
  }
  [[nodiscard]] bool connected() const override { return session_ != nullptr; }

  [[nodiscard]] std::string why_no_step_lock() const override {
    if (!session_->pooled()) return "";
    return "a pooler stands between this client and the server, so that a lock of the session cannot be held";
  }

  Sql<Rows> query(std::string_view sql, const std::vector<std::string>& params) override {
    return kept([&] { return session_->one(sql, params); });
  }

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

  Sql<void> begin_read() override {
    return script("begin isolation level repeatable read read only; " + (pooled() ? settings(true) : ""));
  }
  Sql<void> begin_write() override {
    auto begun = script("begin isolation level read committed read write; " + (pooled() ? settings(true) : "") +
                        local_settings() + presented("set local "));
    if (begun || begun.error().kind == SqlError::Kind::kLost) return begun;
    rollback();
    if (is_standby()) begun.error().kind = SqlError::Kind::kReadOnly;
    return begun;
  }
  Sql<void> commit(const RunOptions& options, bool long_wait) override {
    const bool early = std::exchange(commits_early_, false);
    auto done = long_wait ? run("commit", options) : script("commit");
    return done && early ? make_durable(options) : done;
  }
  // A COMMIT gives the locks back when the disk, and the standbys, have answered: for an application that wants the
  // table that is most of what it waits. So the step's own asks neither, and this one, which holds no lock, answers for
  // both. Whoever has seen the change meanwhile is lost together with it, where the server dies before.
  Sql<void> make_durable(const RunOptions& options) override {
    RunOptions to_the_end = options;
    to_the_end.stop = {};  // there is nothing left to stop
    to_the_end.on_seen = nullptr;
    auto done = run("select pg_catalog.pg_logical_emit_message(true, 'syzygy', '')", to_the_end);
    if (!done && done.error().kind == SqlError::Kind::kLost) return done;
    return {};  // a server that refuses it writes its log by itself, within a second
  }
  void rollback() override {
    commits_early_ = false;
    if (session_ != nullptr && !script("rollback")) disconnect();  // its end is the other way to roll back
  }
  Sql<std::string> transaction_mark() override {
    auto rows = query("select pg_catalog.txid_current()::text", {});
    if (!rows) return std::unexpected(rows.error());
    return (*rows)[0][0];
  }
  Sql<void> reset_session() override {
    commits_early_ = true;
    return script("reset session authorization; reset role; reset all; discard temp; " + settings(pooled()) +
                  "set local client_min_messages = warning; set local synchronous_commit = off; " + local_settings());
  }

  Sql<void> run(std::string_view statement, const RunOptions& options) override {
    RunOptions watched = options;
    std::optional<PostgresWatch> watch;
    // Through a pooler nobody knows which of the server's sessions is ours.
    if (options.on_seen && !pooled()) {
      const bool soon = options.look_within.count() > 0;
      const Duration every = soon ? std::clamp(options.look_within / 4, kWatchMin, kWatchMax) : kWatchMax;
      const auto began = Steady::now();
      watched.on_turn = [&, every, began] {
        // Most statements are over before anybody would look.
        if (!watch && since(began) >= std::min(every, kWatchAfter)) {
          watch.emplace(session_->beside(address_), session_->backend_pid(), every);
        }
        const auto seen = watch ? watch->take() : std::nullopt;
        return seen && options.on_seen(*seen);
      };
    }
    auto rows = kept([&]() -> Sql<Rows> {
      if (auto done = session_->run(statement, watched); !done) return std::unexpected(done.error());
      return Rows{};
    });
    if (!rows) return std::unexpected(rows.error());
    return {};
  }

  Sql<void> prepare_outside(Duration timeout) override {
    if (session_ != nullptr && session_->pooled()) return {};
    return script("set default_transaction_read_only = off; set lock_timeout = " + ms(timeout) +
                  check_interval("; set ") + presented("set "));
  }

  std::optional<std::uint64_t> transactions_begun() override {
    if (pooled()) return std::nullopt;
    auto rows = query(
        "select pg_catalog.split_part(virtualtransaction, '/', 2) from pg_catalog.pg_locks "
        "where locktype = 'virtualxid' and pid = pg_catalog.pg_backend_pid()",
        {});
    if (!rows || rows->empty()) return std::nullopt;
    return std::strtoull(rows->front()[0].c_str(), nullptr, 10);
  }
  Sql<std::optional<std::string>> rest_of(const Meaning& meaning) override;
  Sql<std::optional<Blocker>> index_builder(const Meaning& meaning) override;
  Sql<std::vector<std::string>> drop_invalid_indexes(const Meaning& meaning) override;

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
    auto rows = query(
        "select l.pid, coalesce(a.application_name, ''), coalesce(a.state, ''), "
        "coalesce(extract(epoch from pg_catalog.clock_timestamp() - coalesce(a.xact_start, a.state_change))::bigint"
        "::text, ''), l.mode from pg_catalog.pg_locks l left join pg_catalog.pg_stat_activity a on a.pid = l.pid "
        "where l.locktype = 'advisory' and l.granted and l.objsubid = 1 and l.pid <> pg_catalog.pg_backend_pid() "
        "and l.database = (select oid from pg_catalog.pg_database where datname = pg_catalog.current_database()) "
        "and l.classid::bigint = $1::bigint >> 32 and l.objid::bigint = $1::bigint & 4294967295 order by l.pid limit 1",
        {std::to_string(step_key_)});
    if (!rows) return std::unexpected(rows.error());
    if (rows->empty()) return std::nullopt;
    Blocker blocker = postgres_blocker(rows->front());
    blocker.break_glass = rows->front()[4] == "ExclusiveLock";
    return blocker;
  }

  Sql<std::optional<Blocker>> writer() override {
    // The row's xmax is the transaction that locked it; pg_locks says whose that is.
    auto rows = query(
        "select l.pid, coalesce(a.application_name, ''), coalesce(a.state, ''), "
        "coalesce(extract(epoch from pg_catalog.clock_timestamp() - a.xact_start)::bigint::text, '') "
        "from pg_catalog.pg_locks l left join pg_catalog.pg_stat_activity a on a.pid = l.pid "
        "where l.locktype = 'transactionid' and l.granted and l.mode = 'ExclusiveLock' "
        "and l.pid <> pg_catalog.pg_backend_pid() "
        "and l.transactionid = (select xmax from " +
            table("fence") + " where application = $1)",
        {options_.application});
    if (!rows) return std::unexpected(rows.error());
    if (rows->empty()) return std::nullopt;
    return postgres_blocker(rows->front());
  }

  Sql<std::optional<Blocker>> holder_of(const Meaning& meaning) override {
    std::string names;
    for (const Action& action : meaning.actions) {
      for (const ObjectName* object : {&action.object, &action.on}) {
        if (object->name.empty()) continue;
        const std::string name =
            (object->schema.empty() ? "" : quoted_identifier(object->schema) + ".") + quoted_identifier(object->name);
        names += (names.empty() ? "" : "\n") + name;
      }
    }
    if (names.empty()) return std::nullopt;
    auto rows = query(
        "select l.pid, coalesce(a.application_name, ''), coalesce(a.state, ''), "
        "coalesce(extract(epoch from pg_catalog.clock_timestamp() - a.xact_start)::bigint::text, '') "
        "from pg_catalog.pg_locks l join pg_catalog.pg_stat_activity a on a.pid = l.pid "
        "where l.locktype = 'relation' and l.granted and l.pid <> pg_catalog.pg_backend_pid() and l.relation in "
        "(select pg_catalog.to_regclass(name) from pg_catalog.unnest(pg_catalog.string_to_array($1, E'\\n')) name) "
        "order by a.xact_start limit 1",
        {names});
    if (!rows) return std::unexpected(rows.error());
    if (rows->empty()) return std::nullopt;
    return postgres_blocker(rows->front());
  }
  Sql<bool> terminate(int pid) override {
    auto rows = query("select pg_catalog.pg_terminate_backend($1::int)", {std::to_string(pid)});
    if (!rows) return std::unexpected(rows.error());
    return rows->front()[0] == "t";
  }

  Sql<std::vector<FoundLock>> find_locks(const std::vector<TableLock>& locks) override {
    return find_postgres_locks(*this, locks);
  }
  Sql<std::vector<LockHolder>> holders(const std::vector<FoundLock>& locks) override {
    return postgres_holders(*this, locks);
  }
  [[nodiscard]] bool locks_queue() const override { return true; }
  bool end_autovacuum(int pid) override {
    // Where it has ended meanwhile its number may be another one's.
    auto rows = query(
        "select pg_catalog.pg_cancel_backend(pid) from pg_catalog.pg_stat_activity where pid = $1::int "
        "and backend_type = 'autovacuum worker'",
        {std::to_string(pid)});
    return rows.has_value();
  }
  Sql<void> limit_lock_wait(Duration max) override { return script("set local lock_timeout = " + ms(max)); }

  // Decides which schema holds our tables: the store of a daemon may live in this database, and have taken the name.
  Sql<Found> find_ours() override {
    const std::string beside = configured_schema_ + "_target";
    auto rows = query(
        "select n.nspname, c.relname, pg_catalog.has_schema_privilege(n.oid, 'usage') and "
        "pg_catalog.has_table_privilege(c.oid, 'select') from pg_catalog.pg_namespace n join pg_catalog.pg_class c on "
        "c.relnamespace = n.oid and c.relname in ('meta', 'fence', 'record') where n.nspname in ($1, $2)",
        {configured_schema_, beside});
    if (!rows) return std::unexpected(rows.error());
    const auto find = [&](const std::string& schema, std::string_view name) -> const Row* {
      const auto at = std::ranges::find_if(*rows, [&](const Row& row) { return row[0] == schema && row[1] == name; });
      return at == rows->end() ? nullptr : &*at;
    };
    const bool store_was_first =
        find(configured_schema_, "record") != nullptr && find(configured_schema_, "fence") == nullptr;
    const bool stands_beside = find(configured_schema_, "meta") == nullptr && find(beside, "fence") != nullptr;
    options_.schema = store_was_first || stands_beside ? beside : configured_schema_;
    Found found;
    const Row* meta = find(options_.schema, "meta");
    if (meta == nullptr) return found;
    found.schema = true;
    found.readable = (*meta)[2] == "t";
    if (!found.readable) found.words = "this role may not read the schema " + options_.schema;
    return found;
  }

  Sql<bool> lock_for_prepare() override {
    // Our own tables are made without a token; a guard that requires one asks for a reason then.
    auto rows = query(
        "select pg_catalog.pg_try_advisory_xact_lock($1::bigint), "
        "pg_catalog.set_config('syzygy.reason', 'the tables that Syzygy keeps', true)",
        {std::to_string(prepare_key_)});
    if (!rows) return std::unexpected(rows.error());
    return rows->front()[0] == "t";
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
  Sql<void> create_schema() override {
    // IF NOT EXISTS would ask for the right to create one even where the owner has made it for us.
    auto there = query("select 1 from pg_catalog.pg_namespace where nspname = $1", {options_.schema});
    if (!there) return std::unexpected(there.error());
    if (!there->empty()) return {};
    return script("create schema " + quoted_identifier(options_.schema));
  }

  Sql<void> make_project_schemas() override {
    for (const std::string& schema : options_.schemas.all) {
      auto there = query(
          "select exists (select from pg_catalog.pg_namespace where nspname = $1), "
          "pg_catalog.quote_ident(current_user)",
          {schema});
      if (!there) return std::unexpected(there.error());
      if ((*there)[0][0] == "t") continue;
      const std::string create = "CREATE SCHEMA " + quoted_identifier(schema);
      if (!options_.schemas.create) {
        return std::unexpected(SqlError{SqlError::Kind::kRefused,
                                        "the schema " + schema +
                                            " does not exist, and createSchemas=false in the project's settings leaves "
                                            "it to you: " +
                                            create,
                                        "3F000", 0});
      }
      auto made = script(create);
      if (!made && made.error().kind == SqlError::Kind::kRights) {
        made.error().words += ". The project's settings name the schema " + schema +
                              ", which does not exist. An administrator can run: " + create + " AUTHORIZATION " +
                              (*there)[0][1];
      }
      if (!made) return made;
    }
    return {};
  }

  Sql<bool> has_table(const std::string& table) override {
    auto rows = query("select pg_catalog.to_regclass($1) is not null", {table});
    if (!rows) return std::unexpected(rows.error());
    return (*rows)[0][0] == "t";
  }
  [[nodiscard]] std::string bytes(std::string_view hex) const override {
    return "pg_catalog.decode('" + std::string(hex) + "', 'hex')";
  }
  Sql<std::vector<ForeignTable>> find_tables(const std::vector<std::string>& with_columns) override {
    std::string list;
    for (const std::string& column : with_columns) list += (list.empty() ? "'" : ",'") + column + "'";
    auto rows = query(
        "select pg_catalog.format('%I.%I', n.nspname, c.relname), c.relname, pg_catalog.lower(a.attname), "
        "pg_catalog.format_type(a.atttypid, a.atttypmod), "
        "pg_catalog.has_schema_privilege(n.oid, 'usage') and pg_catalog.has_table_privilege(c.oid, 'select') "
        "from pg_catalog.pg_class c join pg_catalog.pg_namespace n on n.oid = c.relnamespace "
        "join pg_catalog.pg_attribute a on a.attrelid = c.oid and a.attnum > 0 and not a.attisdropped "
        "where c.relkind in ('r', 'p') and not c.relispartition and n.nspname !~ '^pg_' "
        "and n.nspname not in ('information_schema', $1) and (n.nspname = any (pg_catalog.current_schemas(false)) or "
        "n.oid in (select relnamespace from pg_catalog.pg_class where relkind in ('r', 'p') group by relnamespace "
        "having pg_catalog.count(*) <= 2)) and c.oid in (select attrelid from pg_catalog.pg_attribute where "
        "pg_catalog.lower(attname) in (" +
            list + ") and attnum > 0 and not attisdropped) order by c.relname, n.nspname, a.attnum",
        {options_.schema});
    if (!rows) return std::unexpected(rows.error());
    std::vector<ForeignTable> tables;
    for (const Row& row : *rows) {
      if (tables.empty() || tables.back().table != row[0]) tables.push_back({row[0], row[1], {}, {}, row[4] == "t"});
      tables.back().columns.push_back(row[2]);
      tables.back().types.push_back(row[3]);
    }
    return tables;
  }

  Sql<std::vector<Standing>> standing() override {
    auto rows = query(
        "select n.nspname, o.name, n.nspname = any (pg_catalog.current_schemas(false)) from ("
        "select relnamespace as place, relname as name, oid, 'pg_catalog.pg_class'::pg_catalog.regclass as list "
        "from pg_catalog.pg_class where relkind in ('r', 'p', 'v', 'm', 'f', 'S') "
        "union all select typnamespace, typname, oid, 'pg_catalog.pg_type'::pg_catalog.regclass "
        "from pg_catalog.pg_type where typtype in ('e', 'd', 'r') "
        "union all select pronamespace, proname, oid, 'pg_catalog.pg_proc'::pg_catalog.regclass "
        "from pg_catalog.pg_proc) o join pg_catalog.pg_namespace n on n.oid = o.place "
        "where n.nspname <> 'information_schema' and n.nspname not like 'pg\\_%' "
        "and n.nspname not in ('syzygy', 'syzygy_target', $1) and not exists (select 1 from pg_catalog.pg_depend d "
        "where d.classid = o.list and d.objid = o.oid and d.deptype = 'e')",
        {options_.schema});
    if (!rows) return std::unexpected(rows.error());
    std::vector<Standing> things;
    things.reserve(rows->size());
    for (const Row& row : *rows) things.push_back({row[0], row[1], row[2] == "t"});
    return things;
  }

  void present(const std::string& application, const Grant& run) override {
    presented_ = {{"syzygy.application", application},
                  {"syzygy.token", std::to_string(run.token.value)},
                  {"syzygy.incarnation", run.incarnation.value}};
  }
  [[nodiscard]] std::string ddl_guard_script(const DdlGuard& guard) const override {
    return postgres_ddl_guard(options_.schema, guard);
  }
  [[nodiscard]] std::string ddl_guard_removal() const override { return postgres_ddl_guard_removal(options_.schema); }
  Sql<DdlGuard> read_ddl_guard() override {
    auto rows = query(
        "select evtenabled, coalesce(pg_catalog.obj_description(oid, 'pg_event_trigger'), '') "
        "from pg_catalog.pg_event_trigger where evtname = $1",
        {options_.schema + "_guard"});
    if (!rows) return std::unexpected(rows.error());
    if (rows->empty()) return DdlGuard{};
    return read_ddl_guard_comment(rows->front()[1], rows->front()[0] != "D");
  }
  Sql<void> execute(const std::string& statements) override { return script(statements); }

  std::string advice(const SqlError& error) override {
    if (error.kind == SqlError::Kind::kReadOnly && is_standby()) return std::string(kStandby);
    return advice_on_ours(*this, error, options_.schema, asks_for("statement_timeout"));
  }
  std::string advice(const SqlError& error, const Meaning& meaning, bool atomic) override {
    return advice_on_statement(*this, error, meaning, atomic, asks_for("statement_timeout"));
  }

  // Of a session it never changes: a database that somebody is connected to can neither be renamed nor dropped.
  Result<Identity> identity() override {
    if (identity_) return *identity_;
    Identity identity;
    auto all = query(
        "select d.datname, d.oid::text, c.system_identifier::text, pg_catalog.pg_is_in_recovery() from "
        "pg_catalog.pg_control_system() c, "
        "pg_catalog.pg_database d where d.datname = pg_catalog.current_database()",
        {});
    if (all) {
      const Row& row = all->front();
      identity.database = row[0];
      identity.system = row[2];
      identity.place = place_of({row[2], row[1]});
      identity.place_is_its_own = true;
      identity.standby = row[3] == "t";
      return keep_identity(std::move(identity));
    }
    if (all.error().kind == SqlError::Kind::kLost) {
      return std::unexpected(to_error(all.error(), *this, "ask for the server's identity"));
    }
    // Some hosted servers keep theirs to themselves; then the minted id must do.
    auto name = query("select pg_catalog.current_database(), pg_catalog.pg_is_in_recovery()", {});
    if (!name) return std::unexpected(to_error(name.error(), *this, "ask for the database's name"));
    identity.database = (*name)[0][0];
    identity.standby = (*name)[0][1] == "t";
    return keep_identity(std::move(identity));
  }

  std::vector<std::pair<std::string, std::string>> exec_environment(const std::string& application, const Grant& run,
                                                                    std::string_view pgoptions) override {
    const std::string name = session_name(run.round, run.token);
    std::vector<std::pair<std::string, std::string>> environment = {{"PGAPPNAME", name}};
    if (session_->pooled()) return environment;
    address::Pairs settings = {{"application_name", name},
                               {"syzygy.application", application},
                               {"syzygy.token", std::to_string(run.token.value)},
                               {"syzygy.incarnation", run.incarnation.value}};
    if (!check_interval("").empty()) {
      settings.emplace_back("client_connection_check_interval", ms(options_.client_check_interval));
    }
    const std::string before = pgoptions.empty() ? "" : std::string(pgoptions) + " ";
    environment.emplace_back("PGOPTIONS", before + address::as_options(settings));
    return environment;
  }

  Sql<SessionsLeft> sessions_named(const std::string& name) override {
    SessionsLeft left;
    if (session_->pooled()) {
      left.why = "a pooler stands in between: its server sessions bear the names of many clients";
      return left;
    }
    auto rows = query(
        "select pid from pg_catalog.pg_stat_activity where application_name = $1 "
        "and pid <> pg_catalog.pg_backend_pid() order by pid",
        {name});
    if (!rows) return std::unexpected(rows.error());
    left.can_see = true;
    for (const Row& row : *rows) left.pids.push_back(std::atoi(row[0].c_str()));
    return left;
  }

  std::vector<Finding> diagnose() override {
    return look_at_postgres(*this, options_.schema, session_->server_version(), session_->pooled());
  }

 private:
  Identity keep_identity(Identity identity) {
    if (!session_->pooled()) identity_ = identity;  // a pooler's session may outlive the server's
    return identity;
  }
  // Whether the address sets it.
  [[nodiscard]] bool asks_for(std::string_view setting) const {
    return address_.options.contains(setting) ||
           std::ranges::find(address_.settings, setting, &address::Pairs::value_type::first) != address_.settings.end();
  }
  [[nodiscard]] bool pooled() const { return session_ != nullptr && session_->pooled(); }
  [[nodiscard]] bool is_standby() {
    auto rows = query("select pg_catalog.pg_is_in_recovery()", {});
    return rows && (*rows)[0][0] == "t";
  }

  // What a session has, whatever its role, its database and the migrations before say: no limit that would cut a
  // migration off, unless the address asks for one, and the address' own settings. Statements, each with its semicolon.
  [[nodiscard]] std::string settings(bool local) const {
    std::string statements;
    const auto set = [&](std::string_view name, std::string_view value) {
      statements.append("select pg_catalog.set_config(").append(quoted_literal(name)).append(", ");
      statements.append(quoted_literal(value)).append(local ? ", true); " : ", false); ");
    };
    for (const char* limit : {"statement_timeout", "idle_in_transaction_session_timeout", "transaction_timeout"}) {
      const bool known = !std::string_view(limit).starts_with("transaction") || session_->server_version() >= 170000;
      if (known && !asks_for(limit)) set(limit, "0");
    }
    for (const auto& [name, value] : address_.settings) set(name, value);
    if (const std::string& first = options_.schemas.first; !first.empty() && !asks_for("search_path")) {
      statements += "select pg_catalog.set_config('search_path', " + quoted_literal(quoted_identifier(first) + ", ") +
                    " || pg_catalog.current_setting('search_path'), " + (local ? "true); " : "false); ");
    }
    return statements;
  }

  // "" where the server cannot look for its clients: an old one, or one on a system without the call for it.
  [[nodiscard]] std::string check_interval(std::string_view set) {
    if (session_ == nullptr || options_.client_check_interval.count() == 0) return "";
    if (!looks_for_clients_.has_value()) {
      const bool known = session_->server_version() >= 140000;
      looks_for_clients_ =
          known && session_
                       ->one("select pg_catalog.set_config('client_connection_check_interval', $1, true)",
                             {ms(options_.client_check_interval)})
                       .has_value();
    }
    if (!*looks_for_clients_) return "";
    return std::string(set) + "client_connection_check_interval = " + ms(options_.client_check_interval);
  }
  [[nodiscard]] std::string local_settings() {
    return "set local lock_timeout = " + ms(options_.lock_timeout) + check_interval("; set local ");
  }

  // A lost session is gone for good: nothing may go on with one that holds no locks.
  template <class Call>
  Sql<Rows> kept(Call call) {
    if (session_ == nullptr) {
      return std::unexpected(SqlError{SqlError::Kind::kLost, "the connection was lost before", "", 0});
    }
    Sql<Rows> rows = call();
    if (!rows && rows.error().kind == SqlError::Kind::kLost) {
      disconnect();
    }
    return rows;
  }
  Sql<void> script(const std::string& sql) {
    auto rows = kept([&] { return session_->script(sql); });
    if (!rows) return std::unexpected(rows.error());
    return {};
  }
  Sql<bool> truth(std::string_view sql) {
    auto rows = query(sql, {std::to_string(step_key_)});
    if (!rows) return std::unexpected(rows.error());
    return rows->front()[0] == "t";
  }

  // What the guard of DDL asks for.
  [[nodiscard]] std::string presented(const std::string& set) const {
    std::string statements;
    for (const auto& [name, value] : presented_) statements += "; " + set + name + " = " + quoted_literal(value);
    return statements;
  }

  PostgresAddress address_;
  std::vector<std::pair<std::string, std::string>> presented_;
  TargetOptions options_;                // its schema is the one that find_ours() chose
  const std::string configured_schema_;  // that was asked for
  std::optional<Identity> identity_;     // of this session's database
  std::unique_ptr<PostgresSession> session_;
  std::optional<StepLock> held_;
  std::optional<bool> looks_for_clients_;  // nullopt: not asked yet
  bool commits_early_ = false;             // this transaction, before it is durable
  std::uint64_t step_key_ = 0;
  std::uint64_t prepare_key_ = 0;
};

Sql<std::vector<std::string>> PostgresDriver::drop_invalid_indexes(const Meaning& meaning) {
  std::vector<std::string> dropped;
  const auto drop = [&](const Sql<Rows>& found) -> Sql<void> {
    if (!found) return std::unexpected(found.error());
    for (const Row& row : *found) {
      if (auto done = script("drop index concurrently if exists " + row[0]); !done) return done;
      dropped.push_back(row[0]);
    }
    return {};
  };
  for (const ConcurrentIndex& index : concurrent_indexes(meaning)) {
    auto done =
        drop(query("select i.indexrelid::pg_catalog.regclass::text from (" + std::string(kInvalidIndexes) + ") i",
                   {index.name, index.table}));
    if (!done) return std::unexpected(done.error());
  }
  for (const Action& action : meaning.actions) {
    if (action.kind != ActionKind::kReindex || !action.concurrently || action.object.name.empty()) continue;
    // Those that it builds to take the old ones' places, or has taken them from. Another session that reindexes this
    // table holds a lock on it all the while.
    auto done = drop(query(
        "select i.indexrelid::pg_catalog.regclass::text from pg_catalog.pg_index i "
        "join pg_catalog.pg_class c on c.oid = i.indexrelid where not i.indisvalid and c.relname ~ "
        "'_cc(new|old)[0-9]*$' "
        "and i.indrelid = (select coalesce(x.indrelid, t.oid) from (select pg_catalog.to_regclass($1)::pg_catalog.oid "
        "as oid) t left join pg_catalog.pg_index x on x.indexrelid = t.oid) and not exists (select 1 from "
        "pg_catalog.pg_locks l where l.relation = i.indrelid and l.mode = 'ShareUpdateExclusiveLock' and l.granted "
        "and l.pid <> pg_catalog.pg_backend_pid() and l.database = "
        "(select oid from pg_catalog.pg_database where datname = pg_catalog.current_database()))",
        {spelled_in_sql(action.object)}));
    if (!done) return std::unexpected(done.error());
  }
  return dropped;
}

Sql<std::optional<std::string>> PostgresDriver::rest_of(const Meaning& meaning) {
  for (const Action& action : meaning.actions) {
    const bool detaches = action.kind == ActionKind::kDetachPartition && action.concurrently;
    if (!detaches || action.note == "FINALIZE") continue;  // servers before 14 do not know it
    auto rows = query(
        "select 1 from pg_catalog.pg_inherits where inhrelid = pg_catalog.to_regclass($1) "
        "and inhparent = pg_catalog.to_regclass($2) and inhdetachpending",
        {spelled_in_sql(action.other), spelled_in_sql(action.object)});
    if (!rows) return std::unexpected(rows.error());
    if (rows->empty()) continue;
    return "ALTER TABLE " + spelled_in_sql(action.object) + " DETACH PARTITION " + spelled_in_sql(action.other) +
           " FINALIZE";
  }
  return std::nullopt;
}

Sql<std::optional<Blocker>> PostgresDriver::index_builder(const Meaning& meaning) {
  for (const ConcurrentIndex& index : concurrent_indexes(meaning)) {
    // Of another role's build the server tells no more than its session. But each holds this lock on its table all the
    // while, and only one can.
    auto rows = query(
        "select l.pid, coalesce(a.application_name, ''), coalesce(a.state, ''), "
        "coalesce(extract(epoch from pg_catalog.clock_timestamp() - a.xact_start)::bigint::text, '') from (" +
            std::string(kInvalidIndexes) +
            ") i join pg_catalog.pg_locks l on l.relation = i.indrelid and l.locktype = 'relation' and l.granted "
            "and l.mode = 'ShareUpdateExclusiveLock' and l.pid <> pg_catalog.pg_backend_pid() "
            "and l.database = (select oid from pg_catalog.pg_database where datname = pg_catalog.current_database()) "
            "join pg_catalog.pg_stat_progress_create_index p on p.pid = l.pid "
            "left join pg_catalog.pg_stat_activity a on a.pid = l.pid limit 1",
        {index.name, index.table});
    if (!rows) return std::unexpected(rows.error());
    if (!rows->empty()) return postgres_blocker(rows->front());
  }
  return std::nullopt;
}

}  // namespace

Result<std::unique_ptr<Driver>> postgres_driver(const std::string& url, const TargetOptions& options) {
  auto address = read_postgres_url(url, options.connect_timeout);
  if (!address) return std::unexpected(address.error());
  return std::make_unique<PostgresDriver>(std::move(*address), options);
}

}  // namespace syzygy::migration
