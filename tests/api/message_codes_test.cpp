// What the daemon makes of a code and its arguments. tests/e2e/daemon/test_row_data.py does the same with real clients.
#include "api/message_codes.h"

#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include "round/command.h"

namespace syzygy::api {
namespace {

TEST(MessageCodes, AFailedStatementKeepsItsPlaceNamesAndState) {
  EXPECT_EQ(
      describe({"STATEMENT_FAILED",
                {{"file", "db/0002_rate.sql"},
                 {"line", "3"},
                 {"leftover", "NOTHING"},
                 {"error", "ERROR: could not create unique index \"one\"\nDETAIL: Key (a)=(MARKER) is duplicated."}}}),
      "db/0002_rate.sql:3: ERROR: could not create unique index \"one\" (SQLSTATE 23505)\n"
      "The migration was rolled back.\n"
      "hint: Some rows violate a constraint. Correct them, or the migration.\n"
      "For the full error, see the applier's output or the database's log.");
}

TEST(MessageCodes, TheAppliersHintReplacesTheGeneralOneAndIsOneLine) {
  EXPECT_THAT(
      describe(
          {"STATEMENT_FAILED",
           {{"sql_state", "42501"}, {"leftover", "NOTHING"}, {"hint", "An administrator can run:\nGRANT a TO b;"}}}),
      testing::EndsWith("rolled back.\nhint: An administrator can run: GRANT a TO b;"));
}

TEST(MessageCodes, AFailureNamesTheStepsThatStayApplied) {
  const auto after = [](const char* steps) { return describe({"STEP_LOCK_HELD", {{"applied_steps", steps}}}); };
  EXPECT_EQ(after("1"), "another run holds the step lock\nStep 1 of the migration stays applied.");
  EXPECT_EQ(after("23"), "another run holds the step lock\nSteps 1 to 23 of the migration stay applied.");
  EXPECT_EQ(after("MARKER"), "another run holds the step lock");
}

TEST(MessageCodes, AnUnknownErrorKeepsOnlyItsState) {
  EXPECT_THAT(describe({"STATEMENT_FAILED", {{"error", "FEHLER: MARKER"}, {"sql_state", "22P02"}}}),
              testing::MatchesRegex("the error text is omitted [^M]* \\(SQLSTATE 22P02\\)"));
}

TEST(MessageCodes, ARaisedErrorCannotImitateAKnownOne) {
  const std::string error = "role \"MARKER\" does not exist";
  ASSERT_THAT(describe({"STATEMENT_FAILED", {{"error", error}}}), testing::HasSubstr("MARKER"));
  EXPECT_THAT(describe({"STATEMENT_FAILED", {{"error", error}, {"sql_state", "P0001"}}}),
              testing::Not(testing::HasSubstr("MARKER")));
  EXPECT_THAT(describe({"STATEMENT_FAILED", {{"error", error + "\nCONTEXT: PL/pgSQL function f() line 1 at RAISE"}}}),
              testing::Not(testing::HasSubstr("MARKER")));
}

TEST(MessageCodes, AnOptionalPartNeedsAllItsArguments) {
  CodedMessage running{
      "STATEMENT_RUNNING",
      {{"statement", "UPDATE t SET a = 'MARKER'"}, {"elapsed", "290000"}, {"sessions", "1"}, {"waited", "3000"}}};
  EXPECT_EQ(describe(running), "still running after 4 min 50 s: UPDATE t SET ...");
  running.arguments["blocked_session"] = "session 8 (app)";
  EXPECT_EQ(describe(running),
            "still running after 4 min 50 s: UPDATE t SET ...; blocking 1 session for 3 s: session 8 (app)");
  EXPECT_EQ(describe({"COMMAND_FAILED", {{"command", "{exit_code}[x]"}}}), "{exit_code}[x] exited with code ...");
}

TEST(MessageCodes, AnUnknownCodeShowsItsKnownArguments) {
  EXPECT_EQ(describe({"DISK_FULL",
                      {{"file", "1.sql"}, {"table", "orders"}, {"row", "MARKER"}, {"error", "division by zero"}}}),
            "1.sql: DISK_FULL, table orders (see the applier's output): division by zero (SQLSTATE 22012)");
  EXPECT_EQ(describe({"no such customer: MARKER"}), "an invalid message code (see the applier's output)");
}

TEST(MessageCodes, AValueOfTheWrongKindIsDropped) {
  for (const char* argument :
       {"error", "sql_state", "line", "leftover", "statement", "count", "sessions", "delay", "waited"}) {
    for (const char* value : {"MARKER", "1 MARKER", "-1", "99999999999999999999"}) {
      EXPECT_THAT(describe({"NEWER", {{"file", "a.sql"}, {argument, value}}}), testing::Not(testing::HasSubstr(value)))
          << argument;
    }
  }
}

// The encoding identifies a repeated request, also to a daemon that knows no codes.
TEST(MessageCodes, ADescriptionIsNotPartOfARequestsEncoding) {
  round::Report report;
  round::Confirm confirm;
  const std::string before = encode(round::Command{report}) + encode(round::Command{confirm});
  report.description = confirm.description = "described";
  EXPECT_EQ(encode(round::Command{report}) + encode(round::Command{confirm}), before);
}

}  // namespace
}  // namespace syzygy::api
