#include "applier/execution/failure.h"

#include <algorithm>
#include <array>
#include <utility>

#include "applier/progress.h"
#include "base/join.h"
#include "base/shell.h"
#include "db/quote.h"
#include "migration/source/step_identity.h"
#include "migration/source/steps_file.h"
#include "migration/sql/text/hidden_characters.h"

namespace syzygy::applier {
namespace {

// What a rollback of the step's transaction has undone. Earlier steps of its migration have committed.
std::string transaction_of(const Step& step) {
  if (step.direction == Direction::kDown) return "The attempt to revert " + step.id.value;
  return migration::is_later_step(step.id) ? "Only this step" : "The migration";
}

std::string next_step_after(Leftover left, const Step& failed, const migration::CommandFlags& flags) {
  const std::string& step = failed.id.value;
  switch (left) {
    case Leftover::kNothing:
      return transaction_of(failed) + " was rolled back. Fix the error and rerun the command.";
    case Leftover::kSome:
      return "The migration is partly applied, because it did not run in one transaction. Inspect the database, undo "
             "or complete the changes where needed, fix the error, and rerun the command.";
    case Leftover::kResumes:
      return "The migration is partly applied, and the next run resumes it. Fix the error and rerun the command.";
    case Leftover::kUnknownPart:
    case Leftover::kCannotResume:
      break;
  }
  const std::string what =
      left == Leftover::kUnknownPart
          ? "The statement committed an unknown part of its work"
          : "The migration is partly applied, and its remaining statements may need the session that ran the others";
  return what + ", so it is not retried automatically. Inspect the database, then run " +
         migration::suggest(migration::suggested::kResolve, flags) + ". Without a daemon, run " +
         migration::suggest(migration::suggested::kHistoryAdopt, flags, {"--at", step}) +
         " if the migration is complete, or " +
         migration::suggest(migration::suggested::kHistoryRepair, flags, {step}) + " if it is safe to repeat.";
}

// Advice for a migration that refers to its tool's history table, in a database where that tool never ran.
std::string how_to_make_history_table(const db::SqlError& error) {
  struct Table {
    std::string_view tool, name, rest;
  };
  static constexpr std::array kTables = {
      Table{"Diesel", "__diesel_schema_migrations",
            "(version varchar(50) PRIMARY KEY, run_on timestamp NOT NULL DEFAULT CURRENT_TIMESTAMP)"},
      Table{"dbmate", "schema_migrations", "(version varchar PRIMARY KEY)"},
      Table{"golang-migrate", "schema_migrations", "(version bigint PRIMARY KEY, dirty boolean NOT NULL)"},
      Table{"sql-migrate", "gorp_migrations", "(id text PRIMARY KEY, applied_at timestamptz)"},
      Table{"node-pg-migrate", "pgmigrations",
            "(id serial PRIMARY KEY, name varchar(255) NOT NULL, run_on timestamp NOT NULL)"},
      Table{"goose", "goose_db_version",
            "(id serial PRIMARY KEY, version_id bigint NOT NULL, is_applied boolean NOT NULL, tstamp timestamp DEFAULT "
            "now())"},
      Table{"tern", "schema_version", "AS SELECT 0 AS version"}};
  std::string advice;
  for (const auto& [tool, name, rest] : kTables) {
    const std::size_t at = error.message.find(name);
    if (at == std::string::npos || (at > 0 && error.message[at - 1] == '_')) continue;
    append_item(advice, "\n", tool);
    advice.append(" creates this table before the first migration. Create it, then rerun the command: CREATE TABLE ");
    advice.append(name).append(" ").append(rest).append(";");
  }
  return advice;
}

std::string advice_on_filtered_rows(const migration::PlannedStep& step) {
  const std::string id = migration::migration_id(step.step.id).value;
  const bool generated = step.file.ends_with(migration::kStepsExtension);
  return "Row-level security would hide rows from this statement. To reach all rows, migrate as a role with BYPASSRLS. "
         "To accept that rows are skipped, add -- syzygy:allow-filtered-rows to the migration" +
         std::string(generated ? " and split it again" : "") +
         ". If it is already merged, add this as the first line of syzygy.toml instead: allow_filtered_rows = [\"" +
         id + "\"] (or pass --allow-filtered-rows " + for_shell(id) + ")";
}

// Whether the statement failed because its object or column exists. REQUIRES: no transaction.
bool creates_existing(db::Driver& db, const db::SqlError& error, const migration::Action& action) {
  if (!error.state.empty()) return db.classify(error.state) == db::ErrorClass::kDuplicateObject;
  // SQLite has one code for all errors in a statement.
  if (error.kind != db::SqlError::Kind::kRefused || action.if_exists) return false;
  const std::string name = db::quoted_identifier(action.object.name);
  if (action.is<migration::op::AddColumn>()) {
    return db.query("select " + name + "." + db::quoted_identifier(action.part) + " from " + name + " limit 0")
        .has_value();
  }
  if (!migration::creates_new(action)) return false;
  const auto objects = db.existing_objects();
  return objects && std::ranges::find(*objects, action.object.name, &migration::ExistingObject::name) != objects->end();
}

}  // namespace

CodedMessage coded_cause(const db::SqlError& error) {
  if (!error.coded.code.empty()) return error.coded;
  return CodedMessage{"STATEMENT_FAILED", {{"error", error.message}, {"sql_state", error.state}}};
}

Rejection rejection_of(db::SqlError error, std::optional<std::size_t> statement, std::string what) {
  Rejection refused{std::move(error), statement, std::move(what)};
  if (!refused.error.origin) return refused;
  refused.statement.reset();
  switch (refused.error.origin->part) {
    case db::Origin::Part::kMigration:
      refused.statement = refused.error.origin->statement;
      break;
    case db::Origin::Part::kBegin:
      refused.what = "the BEGIN";
      break;
    case db::Origin::Part::kCondition:
    case db::Origin::Part::kHistory:
    case db::Origin::Part::kOtherHistory:
      refused.what = "the history update";
      break;
    case db::Origin::Part::kCommit:
      refused.what = "the COMMIT";
      break;
    case db::Origin::Part::kStepEnd:
      refused.what = "the final check";
      if (refused.error.kind != db::SqlError::Kind::kRefused) break;
      refused.error.message = "the migration ended its own transaction, or ran CLOSE ALL";
      refused.error.coded = CodedMessage{"TRANSACTION_ENDED"};
      refused.committed = true;
      break;
  }
  return refused;
}

ApplyResult FailureExplainer::result_of(const Rejection& refused, Leftover left) {
  if (refused.committed && left == Leftover::kNothing) left = Leftover::kSome;
  const bool nothing_left = left == Leftover::kNothing;
  const db::SqlError& error = refused.error;
  if (error.kind == db::SqlError::Kind::kLost) {
    db_.disconnect();
    return Lost{db::to_error(error, db_, "finish step " + step_.step.id.value)};
  }
  if (error.kind == db::SqlError::Kind::kCancelled) {
    db_.disconnect();
    return Cancelled{nothing_left};
  }
  StepFailed failed;
  failed.file = step_.file;
  failed.cause = error.message;
  failed.sql_state = error.state;
  failed.coded = coded_cause(error);
  failed.unkept = error.unkept;
  failed.nothing_left = nothing_left;
  failed.unfinished = left == Leftover::kUnknownPart || left == Leftover::kCannotResume;
  // The database's message comes first, because users recognise it and search for it.
  failed.message = step_.file;
  const std::string advice =
      refused.statement ? explain_statement(error, *refused.statement, failed) : explain_own_query(refused, failed);
  if (!advice.empty()) {
    failed.message += "\n" + advice;
    failed.coded.arguments["hint"] = advice;
  }
  if (failed.unfinished) failed.report = failed.message + "\n" + next_step_after(left, step_.step, {});
  failed.message += "\n" + next_step_after(left, step_.step, options_.command_flags);
  return failed;
}

std::string FailureExplainer::explain_statement(const db::SqlError& error, std::size_t index, StepFailed& failed) {
  const migration::Statement& statement = step_.statements[index];
  failed.line = statement.place.line + (error.line == 0 ? 0 : error.line - 1);
  failed.statement = statement.text;
  failed.message += ":" + std::to_string(failed.line) + ": " + error.message + "\n" + db_.describe() +
                    " rejected this statement of step " + step_.step.id.value + ": " +
                    statement_excerpt(failed.statement);
  // Where filtered rows are allowed, it is the migration that has turned row_security off.
  if (error.rows_filtered) return allows_filtered_rows_ ? "" : advice_on_filtered_rows(step_);
  const auto hidden = migration::hidden_character(migration::Dialect::kPostgres, statement.text);
  if (hidden && error.message.contains(statement.text.substr(hidden->offset, hidden->size)))
    return "The statement has " + hidden->name + " outside a string or comment. Replace it with " + hidden->instead +
           ".";
  std::string advice;
  if (index < step_.analyses.size()) {
    const migration::Analysis& analysis = step_.analyses[index];
    const migration::Action& action = analysis.actions.front();
    advice = db_.advice(error, analysis, step_.step.atomic);
    if (migration::creates_new(action) && action.object.kind == migration::ObjectKind::kSchema &&
        db_.table("").starts_with(db::quoted_identifier(action.object.name))) {
      advice = "This schema holds Syzygy's history. Leave it out of the dump: pg_dump --exclude-schema=" +
               action.object.name;
    } else if (step_.step.direction == Direction::kUp && !failed.unfinished) {
      failed.exists = creates_existing(db_, error, action);
    }
  }
  const std::string how =
      db_.classify(error.state) == db::ErrorClass::kUndefinedTable ? how_to_make_history_table(error) : "";
  return how.empty() ? advice : how;
}

std::string FailureExplainer::explain_own_query(const Rejection& refused, StepFailed& failed) {
  const db::SqlError& error = refused.error;
  failed.message +=
      ": " + error.message + "\n" + db_.describe() + " rejected " + refused.what + " of step " + step_.step.id.value;
  std::string advice = db_.advice(error);
  const auto kept = tool_history_.table();
  if (kept && error.origin && error.origin->part == db::Origin::Part::kOtherHistory &&
      db_.classify(error.state) == db::ErrorClass::kRaised) {
    advice = "Syzygy also records migrations in " + kept->tool + "'s " + kept->table +
             ", and a trigger forbids that. To allow it, run: ALTER TABLE " + kept->table + " DISABLE TRIGGER USER;";
  }
  return advice;
}

}  // namespace syzygy::applier
