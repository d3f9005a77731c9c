#include "scratch/migrator.h"

#include <algorithm>
#include <map>
#include <set>
#include <string_view>
#include <utility>

#include "db/quote.h"
#include "migration/sql/editing/edits.h"
#include "migration/sql/generated/backfill.h"
#include "migration/sql/generated/validation.h"
#include "migration/sql/postgres/postgres_parser.h"
#include "migration/sql/postgres/tree.h"
#include "migration/sql/text/keywords.h"
#include "scratch/isolation.h"
#include "scratch/server_guard.h"

namespace syzygy::scratch {
namespace {

constexpr const char* kReachesOutside = "it would affect the scratch server outside the temporary database";
constexpr const char* kCommitsItself = "it commits its own transactions, so it runs only without --scratch";
constexpr std::string_view kNeedsOwnTransaction = "25001";  // a SQLSTATE

bool has_word(std::string_view text, std::size_t position, std::initializer_list<std::string_view> words) {
  return has_keyword_at(migration::Dialect::kPostgres, text, position, words);
}

bool controls_transaction(std::string_view text) {
  return has_word(text, 0, {"BEGIN", "START", "COMMIT", "END", "ROLLBACK", "ABORT", "SAVEPOINT", "RELEASE"});
}

// CREATE INDEX CONCURRENTLY and its like, which change only their own table. A DO block may contain more.
bool is_concurrent(std::string_view text, const migration::Analysis& analysis) {
  return has_word(text, 0, {"CREATE", "DROP", "ALTER"}) &&
         std::ranges::any_of(analysis.actions, &migration::Action::concurrently);
}

// The blocks that `split` writes commit, and change only their own table.
bool is_generated_block(std::string_view text) {
  return migration::read_validation(text).has_value() || migration::read_backfill(text).has_value();
}

// What the guards cannot stop (COPY to a file), cannot run in a transaction, or names what only production has.
bool is_about_the_server(std::string_view text) {
  if (has_word(text, 0, {"CREATE", "ALTER", "DROP"})) {
    return has_word(text, 1, {"DATABASE", "TABLESPACE", "SUBSCRIPTION", "SYSTEM"}) ||
           (has_word(text, 1, {"USER"}) && has_word(text, 2, {"MAPPING"}));
  }
  if (has_word(text, 0, {"COPY"}) || (has_word(text, 0, {"PREPARE"}) && has_word(text, 1, {"TRANSACTION"})))
    return true;
  return has_word(text, 0, {"COMMIT", "ROLLBACK"}) && has_word(text, 1, {"PREPARED"});
}

// Such a function is missing if an administrator, rather than a migration, has installed its extension.
bool is_isolated(const db::SqlError& error, std::string_view text) {
  const bool undefined_function = error.state == "42883";
  return error.state == kIsolatedState ||
         (undefined_function && (text.contains("dblink") || text.contains("pg_stat_statements_reset")));
}

// Of a statement that was skipped. A GRANT, REVOKE or COMMENT is skipped only if its object is shared.
bool may_change_schema(std::string_view text) {
  if (has_word(text, 0, {"CREATE", "ALTER", "DROP"})) {
    return !has_word(text, 1, {"DATABASE", "GROUP", "ROLE", "SUBSCRIPTION", "SYSTEM", "TABLESPACE", "USER"});
  }
  return !has_word(text, 0, {"COMMENT", "COPY", "GRANT", "REFRESH", "REVOKE", "SECURITY"});
}

void add_roles(std::span<const migration::Action> actions, std::set<std::string>& named,
               std::set<std::string>& created) {
  for (const migration::Action& action : actions) {
    if (const auto* const rights = action.as<migration::op::Rights>())
      named.insert(rights->roles.begin(), rights->roles.end());
    if (action.on.kind == migration::ObjectKind::kRole) named.insert(action.on.name);
    if (action.object.kind == migration::ObjectKind::kRole && migration::creates_new(action))
      created.insert(action.object.name);
    if (sets(action, "role") || sets(action, "session_authorization"))
      named.insert(action.get<migration::op::Set>().value);
    add_roles(migration::parts_of(action), named, created);
  }
}

// The analysis sees into DO blocks, and the tree has the roles that no rule cares about, such as owners.
std::set<std::string> roles_needed_by(std::string_view text, const migration::Analysis& analysis) {
  std::set<std::string> named;
  std::set<std::string> created{""};
  add_roles(analysis.actions, named, created);
  if (const auto tree = migration::parse_postgres(text)) {
    tree->root().walk([&](std::string_view, const migration::JsonValue& node) {
      named.insert(migration::postgres::text(node, "rolename"));
      return true;
    });
  }
  std::erase_if(named, [&](const std::string& role) { return created.contains(role); });
  return named;
}

// undefined_object; SET reports invalid_parameter_value instead.
bool lacks_an_object(const db::Sql<bool>& result) {
  return !result && (result.error().state == "42704" || result.error().state == "22023");
}

// VACUUM, SET TRANSACTION, a setting of another version or a role that the server already has do not affect queries.
bool is_harmless_failure(const db::Sql<bool>& failed, const migration::Analysis& analysis) {
  if (analysis.actions.size() != 1) return false;
  const migration::Action& action = analysis.actions.front();
  const std::string& state = failed.error().state;
  if (state == kNeedsOwnTransaction)
    return action.is<migration::op::Maintenance, migration::op::Reindex, migration::op::Session>();
  if (lacks_an_object(failed) && action.is<migration::op::Session>()) return true;
  return state == "42710" && creates_new(action) && action.object.kind == migration::ObjectKind::kRole;
}

// Rows that fail are skipped: a dump that every database has adopted never had to run, and can no longer be changed.
db::Sql<std::string> load_rows(db::PostgresSession& session, const migration::Statement& copy,
                               const std::stop_token& stop) {
  const auto loaded = run_confined(session, copy.runs_as, stop);
  if (loaded) return *loaded ? "" : kReachesOutside;
  const db::SqlError& error = loaded.error();
  if (error.kind == db::SqlError::Kind::kCancelled || error.kind == db::SqlError::Kind::kLost)
    return std::unexpected(error);
  return "the temporary database refused its rows with SQLSTATE " + error.state;
}

}  // namespace

std::unexpected<Error> migration_failure(const migration::PlannedStep& step, std::optional<std::size_t> index,
                                         const db::SqlError& error) {
  const std::string where = index ? migration::at(step.file, step.statements[*index].place) : step.file;
  if (error.kind == db::SqlError::Kind::kCancelled || error.kind == db::SqlError::Kind::kLost) {
    return scratch_failure("run " + where, error);
  }
  std::map<std::string, std::string> metadata{{"file", step.file}, {"cause", error.message}};
  if (!error.state.empty()) metadata["sql_state"] = error.state;
  if (index) metadata["line"] = std::to_string(step.statements[*index].place.line);
  return failure(ErrorCode::kFailedPrecondition, "MIGRATION_FAILED",
                 where + " failed in the temporary database: " + error.message, std::move(metadata));
}

Result<void> Migrator::load_dump(const migration::PlannedStep& dump) { return run_step(dump, "", {}); }

Result<void> Migrator::apply(const migration::PlannedStep& step, const AfterStatement& after) {
  return run_step(step, database_.begin_migration, after);
}

Result<void> Migrator::create_role(const std::string& role) {
  const auto created = run_script(*database_.session, create_role_call(role), stop_);
  if (!created) return scratch_failure("create a role", created.error());
  return {};
}

Result<void> Migrator::run_step(const migration::PlannedStep& step, const std::string& begin,
                                const AfterStatement& after) {
  db::PostgresSession& session = *database_.session;
  auto done = run_script(session, database_.reset_settings + "; discard temp; deallocate all" + begin, stop_);
  if (done && step.step.atomic) done = run_script(session, "begin");
  if (!done) return scratch_failure("begin " + step.file, done.error());
  for (std::size_t i = 0; i < step.statements.size(); ++i) {
    if (stop_.stop_requested()) return stopped();
    const migration::Statement& statement = step.statements[i];
    const bool has_rows = !statement.runs_as.empty() && is_about_the_server(statement.text);  // COPY ... FROM stdin
    const auto why_skipped =
        has_rows ? load_rows(session, statement, stop_) : run_statement(statement.sql(), step.analyses[i]);
    if (!why_skipped) return migration_failure(step, i, why_skipped.error());
    if (!why_skipped->empty()) skipped_.push_back({&step, i, *why_skipped, may_change_schema(statement.text)});
    if (!after) continue;
    SYZYGY_TRY(after(i));
  }
  if (session.in_transaction()) done = run_script(session, "commit", stop_);
  if (!done) return migration_failure(step, std::nullopt, done.error());
  return {};
}

db::Sql<std::string> Migrator::run_statement(const std::string& text, const migration::Analysis& analysis) {
  db::PostgresSession& session = *database_.session;
  const auto run_directly = [&]() -> db::Sql<std::string> {
    db::RunOptions options;
    options.stop = stop_;
    SYZYGY_TRY(session.run(text, db::LongWait{options}));
    return "";
  };
  if (is_about_the_server(text)) return kReachesOutside;
  if (controls_transaction(text) || is_generated_block(text)) return run_directly();
  const auto confined = run_with_substitutes(text, analysis);
  if (confined) return *confined ? "" : kReachesOutside;
  const migration::Action& first = analysis.actions.front();
  if (is_isolated(confined.error(), text)) {
    // Later statements may need the relation. An empty materialized view has lost nothing that a query could notice.
    if (!first.is<migration::op::AsQuery>()) return kReachesOutside;
    const bool created = run_confined(session, migration::with_no_data(text), stop_).value_or(false);
    return created && first.object.kind == migration::ObjectKind::kMaterializedView ? "" : kReachesOutside;
  }

  const std::string& state = confined.error().state;
  if (state == kNeedsOwnTransaction && !session.in_transaction() && is_concurrent(text, analysis))
    return run_directly();
  if (is_harmless_failure(confined, analysis)) return "";
  if (state == "3D000") return kReachesOutside;  // it names another database
  if (state == "2D000" && !session.in_transaction()) return database_.has_own_server ? run_directly() : kCommitsItself;
  return std::unexpected(confined.error());
}

db::Sql<bool> Migrator::run_with_substitutes(const std::string& text, const migration::Analysis& analysis) {
  db::PostgresSession& session = *database_.session;
  auto result = run_confined(session, text, stop_);
  if (!lacks_an_object(result)) return result;
  // Only now: a statement may create a role itself, or test whether it exists.
  for (const std::string& role : roles_needed_by(text, analysis)) {
    SYZYGY_TRY(run_script(session, create_role_call(role), stop_));
  }
  result = run_confined(session, text, stop_);
  if (!lacks_an_object(result)) return result;
  const std::string moved = migration::in_default_tablespace(text);
  return moved == text ? result : run_confined(session, moved, stop_);
}

}  // namespace syzygy::scratch
