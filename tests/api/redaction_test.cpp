// What is kept of the errors and notes that clients send. tests/e2e/daemon/test_row_data.py does the same with real
// servers.
#include "api/redaction.h"

#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include "base/database_errors.h"

namespace syzygy::api {
namespace {

using testing::HasSubstr;
using testing::Not;
using testing::StartsWith;

std::string first_line_kept(const std::string& message) {
  const std::string kept = redact_error(message);
  return kept.substr(0, kept.find('\n'));
}

TEST(RedactError, KeepsThePlaceTheNamesAndTheState) {
  EXPECT_EQ(
      redact_error("db/0002_rate.sql:3: ERROR: new row for relation \"couriers\" violates check constraint "
                   "\"rate_check\". DETAIL: Failing row contains (1, MARKER).\n"
                   "PostgreSQL shop at db:5432 refuses this statement of step 0002: UPDATE couriers SET a = 'MARKER'\n"
                   "The migration was rolled back, and nothing was applied."),
      "db/0002_rate.sql:3: ERROR: new row for relation \"couriers\" violates check constraint \"rate_check\" "
      "(SQLSTATE 23514)\nThe migration was rolled back.\n"
      "For the full error, see the applier's output or the database's log.");
  EXPECT_EQ(first_line_kept("shop.0002_fill failed with DataError at shop/migrations/0002_fill.py:7: invalid input "
                            "syntax for type double precision: \"MARKER\""),
            "shop.0002_fill failed with DataError at shop/migrations/0002_fill.py:7: invalid input syntax for type "
            "double precision: ...");
  EXPECT_EQ(first_line_kept("1.sql:1: UNIQUE constraint failed: t.a, t.b"),
            "1.sql:1: UNIQUE constraint failed: t.a, t.b");
  EXPECT_EQ(
      first_line_kept("PostgreSQL shop at db:5432: could not claim: ERROR: permission denied for table fence. HINT: x"),
      "PostgreSQL shop at db:5432: could not claim: ERROR: permission denied for table fence (SQLSTATE 42501)");
}

TEST(RedactError, LeavesWhatAClientWritesItself) {
  for (const char* message :
       {"", "the command flyway was not found; nothing was run", "stopped after --apply-timeout 1.5 s, rolled back",
        "stopped after --apply-timeout 2 min 5 s, rolled back",
        "shop.0002_fill failed with ValueError at shop/migrations/0002_fill.py:7", "./migrate.sh exited with code 3",
        "true succeeded", "stopped while claiming the fence",
        "aborted: the command was stopped, but the end of its database sessions cannot be verified",
        "step 0002 may be partly applied: it runs outside a transaction, and its connection was lost",
        "shop.0002 runs outside a transaction, and its connection was lost: it may be partly applied",
        ("1.sql:1: timed out after 5 min (--lock-patience) waiting for a lock on public.users, held by session 7 "
         "(psql)")}) {
    EXPECT_EQ(redact_error(message), message);
  }
  for (const std::string state : {"The migration was rolled back", "The migration is partly applied",
                                  "The statement committed an unknown part of its work"}) {
    const std::string kept = redact_error("1.sql:1: ERROR: division by zero\n" + state + ", MARKER");
    EXPECT_THAT(kept, HasSubstr("\n" + state + "."));
    EXPECT_THAT(kept, Not(HasSubstr("MARKER")));
  }
}

TEST(RedactError, OmitsWhatItDoesNotRecognise) {
  for (const char* message : {
           "MARKER",
           "MARKER: no such customer",
           "\nMARKER",
           "1.sql:1: MARKER",
           "1.sql:1: ERROR: MARKER",
           "1.sql:1: FEHLER: ungültige Eingabesyntax für Typ integer: »MARKER«",
           "1.sql:1: ERROR: la sintaxis de entrada no es válida para tipo integer: «MARKER»",
           "1.sql:1: ERROR: syntax error at or near \"MARKER\"",
           "1.sql:1: ERROR: division by zero MARKER",
           "1.sql:1: ERROR: column \"MARKER@example.com\" does not exist",
           "1.sql:1: ERROR: relation \"a\" MARKER \"b\" does not exist",
           "1.sql:1: ERROR: role \"MARKER\" does not exist. CONTEXT: PL/pgSQL function f() line 1 at RAISE",
           "1.sql:1: ERROR: MARKER.sql:1: division by zero",
           "1.sql:1: ERROR: invalid input syntax for type integer: \"x\nrelation \"MARKER\" does not exist\"",
           "1.sql:1: CHECK constraint failed: a <> 'MARKER'",
           "shop.0002 failed with InternalError: MARKER exited with code 1",
           "shop.0002 failed with InternalError: MARKER.sql: division by zero",
           "Traceback (most recent call last):\nValueError: MARKER",
       }) {
    EXPECT_THAT(redact_error(message), Not(HasSubstr("MARKER")));
  }
  EXPECT_THAT(redact_error("1.sql:4: FEHLER: MARKER"), StartsWith("1.sql:4: the error text is omitted"));
}

TEST(RedactError, NoTemplateLetsLaterFieldsThrough) {
  for (const DatabaseError& error : known_database_errors()) {
    std::string example(error.phrase);
    for (std::size_t at = example.find('{'); at != std::string::npos; at = example.find('{')) {
      const std::string kind = example.substr(at, example.find('}') + 1 - at);
      example.replace(at, kind.size(), kind == "{*}" ? "'MARKER'" : kind == "{()}" ? "(x)" : "x");
    }
    for (const char* field : {"", ". DETAIL: MARKER", ". HINT: MARKER", ". CONTEXT: MARKER", "\nMARKER"}) {
      const std::string kept = redact_error("1.sql:1: ERROR: " + example + field);
      EXPECT_THAT(kept, StartsWith("1.sql:1: ERROR: ")) << example;
      EXPECT_THAT(kept, Not(HasSubstr("MARKER")));
      EXPECT_THAT(kept, HasSubstr(std::string(error.sql_state)));
    }
  }
}

TEST(RedactError, TakesTheStateThatTheClientGives) {
  EXPECT_THAT(redact_error("1.sql:1: FEHLER: MARKER\nSQLSTATE: 22P02"), testing::EndsWith("(SQLSTATE 22P02)"));
  EXPECT_THAT(redact_error("1.sql:1: ERROR: x\nSQLSTATE: 12345\nmore"), Not(HasSubstr("12345")));
}

TEST(RedactNote, KeepsWhatAClientWritesItself) {
  for (const char* note :
       {"", "blocked by a break-glass run: session 7 (syzygy, idle)",
        "40 % done, about 5 s left (building index: scanning table); blocked by session 7 (psql): REINDEX INDEX i",
        "timed out after 500 ms waiting for a lock; attempt 2 in 100 ms",
        "timed out after 500 ms waiting for a lock, held by session 7 (psql): ALTER TABLE users; attempt 7 in 4000 ms",
        ("waiting for a lock on public.users, held by session 7 (app (eu), active, for 2 s) and 2 more; no queries are "
         "blocked; giving up in 4 min 58 s (--lock-patience)"),
        ("still running after 10 s: REINDEX INDEX i; blocked by session 7 (psql); blocking 2 sessions for 3 s: "
         "session 8 (app) and others"),
        "blocked by the old applier: an unidentified session", "terminated: session 7 (syzygy)", "running ./migrate.sh",
        "resuming at statement 2 of 3; an earlier run applied the preceding ones",
        "dropped the INVALID index i left by an earlier build; rebuilding it",
        "waiting for another process to finish migrating"}) {
    EXPECT_EQ(redact_note(note), note);
  }
  EXPECT_EQ(redact_note("still running after 10 s: UPDATE t SET a = 'x; blocked by running MARKER'"),
            "still running after 10 s: UPDATE t SET ...");
}

TEST(RedactNote, CutsAStatementBeforeItsValues) {
  EXPECT_EQ(redact_note("INSERT INTO \"users\" VALUES ('MARKER')"), "INSERT INTO \"users\" VALUES ...");
  EXPECT_EQ(redact_note("alter role app password 'MARKER'"), "alter role app password ...");
  EXPECT_EQ(
      redact_note(
          "timed out after 500 ms waiting for a lock: UPDATE users SET a = 'x; running MARKER'; attempt 2 in 100 ms"),
      "timed out after 500 ms waiting for a lock: UPDATE users SET ...; attempt 2 in 100 ms");
  EXPECT_EQ(redact_note("still running after 10 s: filling users: a = 'MARKER'; 5 % done (page 5 of 99)"),
            "still running after 10 s: filling users: ...; 5 % done (page 5 of 99)");
  for (const char* note : {"SET app.key TO MARKER", "ALTER TABLE t ADD a text DEFAULT \"MARKER\"", "DO $$ MARKER $$",
                           "COMMENT ON TABLE t IS E'MARKER'", "CREATE /* MARKER */ TABLE t", "CALL f('MARKER')"}) {
    EXPECT_THAT(redact_note(note), Not(HasSubstr("MARKER")));
  }
}

TEST(RedactNote, OmitsEveryNotice) {
  for (const char* note : {"NOTICE:  MARKER", "HINWEIS:  MARKER", "WARNING:  x; blocked by session 7 (MARKER)",
                           "INFO:  x\nblocked by session 7 (MARKER)", "MARKER", ": running MARKER"}) {
    EXPECT_EQ(redact_note(note), "(see the applier's output)");
  }
}

}  // namespace
}  // namespace syzygy::api
