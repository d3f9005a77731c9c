#include "schema/replay.h"

#include <fmt/format.h>
#include <fmt/ranges.h>

#include <utility>

#include "db/driver.h"
#include "db/quote.h"
#include "migration/sql/text/keywords.h"
#include "schema/catalog.h"
#include "scratch/migrator.h"
#include "scratch/temporary_directory.h"

namespace syzygy::schema {
namespace {

std::unexpected<Error> skipped_statement(const migration::PlannedStep& step, std::size_t index,
                                         const std::string& why) {
  const migration::Place& place = step.statements[index].place;
  return failure(ErrorCode::kFailedPrecondition, "STATEMENT_SKIPPED",
                 migration::at(step.file, place) +
                     " may change the schema, but cannot run in the temporary database, " + "because " + why +
                     ". To do without it, remove it from the file, and run syzygy history accept where that is applied",
                 {{"file", step.file}, {"line", std::to_string(place.line)}});
}

const char* advice_on_replay(const Error& error) {
  if (metadata_of(error, "sql_state") == "42601") {  // syntax_error
    return ". Correct it. If the migrations are for SQLite, set dialect = \"sqlite\" in syzygy.toml";
  }
  return ". If the server lacks an extension, install it, or pass another server with --scratch. If the migration "
         "needs something that no migration creates, put that in a --setup-file";
}

class PostgresReplay final : public Replay {
 public:
  PostgresReplay(scratch::Scratch server, ReplayOptions options)
      : server_(std::move(server)), options_(std::move(options)) {}
  ~PostgresReplay() override {
    database_ = {};  // otherwise DROP DATABASE ends the session, and then waits for it
    server_.remove();
  }

  Result<void> reset() override {
    database_ = {};
    database_ = SYZYGY_TRY(server_.create_database());
    scratch::Migrator migrator(database_, options_.scratch.quit);
    if (options_.dump) return migrator.load_dump(*options_.dump);
    if (options_.setup) SYZYGY_TRY(migrator.load_dump(*options_.setup));
    // Migrations may grant access to Syzygy's schema.
    std::string setup = database_.reset_settings + database_.begin_migration + "; create schema if not exists syzygy";
    if (options_.tool_table) {
      for (const std::string& statement : options_.tool_table->create) setup += "; " + statement;
      setup += "; select format('%s.%I', relnamespace::regnamespace, relname) from pg_class where oid = to_regclass(" +
               db::quoted_literal(options_.tool_table->spelled) + ")";
    }
    const auto created = scratch::run_script(*database_.session, setup, options_.scratch.quit);
    if (!created) return scratch::scratch_failure("set up the temporary database", created.error());
    tool_table_ = created->empty() ? "" : created->front().front();
    return {};
  }

  Result<void> apply(const migration::PlannedStep& step, const AfterStatement& after) override {
    scratch::Migrator migrator(database_, options_.scratch.quit);
    auto done = migrator.apply(step, [&](std::size_t) { return after ? after() : Result<void>{}; });
    // A later statement may have failed only because of it.
    for (const scratch::Skipped& skipped : migrator.skipped()) {
      if (skipped.may_change_schema) return skipped_statement(step, skipped.index, skipped.why);
    }
    if (!done && done.error().reason == "MIGRATION_FAILED") done.error().message += advice_on_replay(done.error());
    return done;
  }

  Result<Description> describe() override {
    // Inside a step, the migration's settings and transaction must survive.
    const bool nested = database_.session->in_transaction();
    const ReadRows read = [&](const std::vector<std::string>& statements) {
      const std::string script =
          fmt::format("{}; {}", nested ? "savepoint syzygy_read" : "begin read only", fmt::join(statements, "; "));
      auto rows = scratch::run_script(*database_.session, script, options_.scratch.quit);
      const auto ended = scratch::run_script(*database_.session, nested ? "rollback to syzygy_read" : "rollback");
      if (rows && !ended) return ended;
      return rows;
    };
    auto description = read_postgres_catalog(read, Duration{0}, options_.only_schema);
    if (!description) return scratch::scratch_failure("read the schema", description.error());
    remove_tool_table(*description, tool_table_);
    return std::move(*description);
  }

  Result<ProtectionRows> read_protections() override {
    auto rows = scratch::run_script(*database_.session, kProtectionsQuery, options_.scratch.quit);
    if (!rows) return scratch::scratch_failure("read the constraints", rows.error());
    return std::move(*rows);
  }

  [[nodiscard]] db::PostgresAddress address() const override { return database_.address; }

 private:
  scratch::Scratch server_;
  ReplayOptions options_;
  scratch::ScratchDatabase database_;
  std::string tool_table_;  // with its schema; empty: none
};

class SqliteReplay final : public Replay {
 public:
  explicit SqliteReplay(ReplayOptions options) : options_(std::move(options)) { run_.stop = options_.scratch.quit; }

  Result<void> reset() override {
    database_.reset();
    directory_ = SYZYGY_TRY(scratch::TemporaryDirectory::create());
    database_ = SYZYGY_TRY(db::sqlite_driver("sqlite:" + (directory_->path() / "scratch.db").string(), {}));
    SYZYGY_TRY(database_->connect());
    auto done = database_->begin_write();  // creates the file
    if (options_.tool_table) {
      for (const std::string& statement : options_.tool_table->create) {
        if (done) done = database_->run(statement, run_);
      }
    }
    if (done) done = database_->commit();
    if (!done) return scratch::scratch_failure("set up the temporary database", done.error());
    return {};
  }

  Result<void> apply(const migration::PlannedStep& step, const AfterStatement& after) override {
    // PRAGMAs carry over to the next step, as when `migrate --local` or another tool builds a new database.
    auto done = database_->run("pragma synchronous = off", run_);
    if (done && step.step.atomic) done = database_->begin_write();
    if (!done) return scratch::scratch_failure("begin " + step.file, done.error());
    for (std::size_t i = 0; i < step.statements.size(); ++i) {
      SYZYGY_TRY(run_statement(step, i));
      if (after && !database_->in_transaction()) SYZYGY_TRY(after());
    }
    if (database_->in_transaction()) done = database_->commit();
    if (done) done = database_->reset_session();
    if (!done) return scratch::migration_failure(step, std::nullopt, done.error());
    return {};
  }

  Result<Description> describe() override {
    auto description = read_sqlite_catalog(rows_from(*database_));
    if (!description) return scratch::scratch_failure("read the schema", description.error());
    if (options_.tool_table) remove_tool_table(*description, options_.tool_table->spelled);
    return std::move(*description);
  }

 private:
  // ATTACH and VACUUM INTO are the statements that can write to another file.
  Result<void> run_statement(const migration::PlannedStep& step, std::size_t index) {
    const std::string& text = step.statements[index].text;
    constexpr auto kSqlite = migration::Dialect::kSqlite;
    if (begins_with(kSqlite, text, {"ATTACH"})) return skipped_statement(step, index, "it would open another database");
    if (begins_with(kSqlite, text, {"VACUUM"})) return {};
    if (auto done = database_->run(text, run_); !done) return scratch::migration_failure(step, index, done.error());
    return {};
  }

  ReplayOptions options_;
  db::RunOptions run_;
  std::unique_ptr<scratch::TemporaryDirectory> directory_;
  std::unique_ptr<db::Driver> database_;
};

}  // namespace

Result<std::unique_ptr<Replay>> Replay::open(ReplayOptions options) {
  std::unique_ptr<Replay> replay;
  if (options.dialect == migration::Dialect::kSqlite) {
    replay = std::make_unique<SqliteReplay>(std::move(options));
  } else if (auto server = scratch::Scratch::open(options.scratch)) {
    replay = std::make_unique<PostgresReplay>(std::move(*server), std::move(options));
  } else {
    return std::unexpected(server.error());
  }
  SYZYGY_TRY(replay->reset());
  return replay;
}

Result<void> Replay::apply_all(std::span<const migration::PlannedStep> steps) {
  for (const migration::PlannedStep& step : steps) SYZYGY_TRY(apply(step, {}));
  return {};
}

Result<Description> describe_steps(std::span<const migration::PlannedStep> steps, ReplayOptions options) {
  const auto replay = SYZYGY_TRY(Replay::open(std::move(options)));
  SYZYGY_TRY(replay->apply_all(steps));
  return replay->describe();
}

}  // namespace syzygy::schema
