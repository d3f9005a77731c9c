// failure.cpp - turns an error of the database into the result of a step, with advice.
#include <array>
#include <utility>

#include "applier/guarded_target.h"
#include "history/foreign.h"

namespace syzygy::migration {
namespace {

constexpr std::string_view kRaised = "P0001";  // by a trigger

std::string words_of(Left left, const std::string& step) {
  switch (left) {
    case Left::kNothing:
      return "Nothing of this step is left in the database: its transaction was rolled back. Mend the cause and run "
             "the same command again.";
    case Left::kSome:
      return "What ran of this step before stays in the database, for no transaction held all of it. Look at it, undo "
             "or finish it by hand where needed, mend the cause, and run the same command again.";
    case Left::kGoesOn:
      return "What ran of this step before stays in the database, and the next run goes on behind it: mend the cause "
             "and run the same command again.";
    case Left::kNobodyKnows:
      break;
  }
  return "This statement commits as it goes. A part of it stays in the database, and nobody knows how much, so that it "
         "is not run again by itself. Look at the database, then run syzygy resolve; without a daemon, syzygy history "
         "adopt --at " +
         step + " if it is done, or syzygy history repair " + step + " if it may run again.";
}

// For a migration that names the history table of its own tool, in a database that the tool never saw.
std::string how_to_make_history_table(const SqlError& error) {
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
  if (error.state != "42P01") return advice;
  for (const auto& [tool, name, rest] : kTables) {
    const std::size_t at = error.words.find(name);
    if (at == std::string::npos || (at > 0 && error.words[at - 1] == '_')) continue;
    advice.append(advice.empty() ? "" : "\n").append(tool);
    advice.append(
        " makes this table before the first migration. Make it, and run the same command again: CREATE TABLE ");
    advice.append(name).append(" ").append(rest).append(";");
  }
  return advice;
}

}  // namespace

GuardedTarget::Refused GuardedTarget::refusal(SqlError error, std::optional<std::size_t> statement, std::string what) {
  Refused refused{std::move(error), statement, std::move(what)};
  if (!refused.error.origin) return refused;
  refused.statement.reset();
  switch (refused.error.origin->part) {
    case Origin::Part::kMigration:
      refused.statement = refused.error.origin->statement;
      break;
    case Origin::Part::kBegin:
      refused.what = "the begin";
      break;
    case Origin::Part::kCondition:
    case Origin::Part::kHistory:
    case Origin::Part::kOtherHistory:
      refused.what = "the history";
      break;
    case Origin::Part::kCommit:
      refused.what = "the COMMIT";
      break;
    case Origin::Part::kStepEnd:
      refused.what = "the end";
      if (refused.error.kind != SqlError::Kind::kRefused) break;
      refused.error.words = "the step's statements ended the transaction that guards them, or ran CLOSE ALL";
      refused.committed = true;
      break;
  }
  return refused;
}

ApplyResult GuardedTarget::result_of(const Refused& refused, const PlannedStep& step, Left left) {
  if (refused.committed && left == Left::kNothing) left = Left::kSome;
  const bool nothing_left = left == Left::kNothing;
  const SqlError& error = refused.error;
  if (error.kind == SqlError::Kind::kLost) {
    db_->disconnect();
    return Lost{to_error(error, *db_, "finish step " + step.step.id.value)};
  }
  if (error.kind == SqlError::Kind::kCancelled) {
    db_->disconnect();
    return Cancelled{nothing_left};
  }
  StepFailed failed;
  failed.file = step.file;
  failed.words = error.words;
  failed.sql_state = error.state;
  failed.nothing_left = nothing_left;
  failed.unfinished = left == Left::kNobodyKnows;
  // The database's own sentence first: it is what people look for, and know.
  failed.message = step.file;
  std::string advice;
  if (refused.statement.has_value()) {
    const Statement& statement = step.statements[*refused.statement];
    failed.line = statement.place.line + (error.line == 0 ? 0 : error.line - 1);
    failed.statement = statement.text;
    failed.message += ":" + std::to_string(failed.line) + ": " + error.words + "\n" + describe() +
                      " refuses this statement of step " + step.step.id.value + ": " + one_shown_line(failed.statement);
    if (*refused.statement < step.meanings.size()) {
      advice = db_->advice(error, step.meanings[*refused.statement], step.step.atomic);
    }
    if (std::string how = how_to_make_history_table(error); !how.empty()) advice = std::move(how);
  } else {
    failed.message +=
        ": " + error.words + "\n" + describe() + " refuses " + refused.what + " of step " + step.step.id.value;
    advice = db_->advice(error);
    const auto kept = kept_ ? kept_table(kept_->table) : std::nullopt;
    if (kept && error.origin && error.origin->part == Origin::Part::kOtherHistory && error.state == kRaised) {
      advice = "Syzygy also records migrations in " + kept->tool + "'s " + kept->table +
               ", and a trigger forbids that. To allow it, run: ALTER TABLE " + kept->table + " DISABLE TRIGGER USER;";
    }
  }
  if (!advice.empty()) failed.message += "\n" + advice;
  failed.message += "\n" + words_of(left, step.step.id.value);
  return failed;
}

}  // namespace syzygy::migration
