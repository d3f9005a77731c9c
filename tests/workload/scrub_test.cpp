#include "workload/scrub.h"

#include <gtest/gtest.h>

#include <initializer_list>
#include <utility>

namespace syzygy::workload {
namespace {

void expect_scrubbed(std::initializer_list<std::pair<const char*, const char*>> cases) {
  for (const auto& [statement, expected] : cases) {
    EXPECT_EQ(scrub(statement, Strings::kUnknown).text, expected) << statement;
    EXPECT_EQ(scrub(expected, Strings::kUnknown).text, expected) << "scrubbed twice: " << statement;
  }
}

TEST(Scrub, ReplacesEveryFormOfString) {
  expect_scrubbed({
      {"SELECT 'a''b', $3", "SELECT $4, $3"},
      {R"(SELECT E'a\'b')", "SELECT $1"},
      {"SELECT $x$ a $$ b $x$", "SELECT $1"},
      {"SELECT U&'!0061' UESCAPE '!' AS a", "SELECT $1 AS a"},
      {"SELECT 'a'\n -- c\n'b'", "SELECT $1"},
      {"SELECT X'1F', B'01', N'n'", "SELECT $1, $2, $3"},
      {"SELECT a FROM t WHERE a LIKE'x'AND b", "SELECT a FROM t WHERE a LIKE $1 AND b"},
  });
}

TEST(Scrub, ReplacesNumbersAndKeepsTheirTypes) {
  expect_scrubbed({
      {"SELECT 7, 4111111111111111, -1.5e-10, .5", "SELECT $1::int, $2::bigint, -$3::numeric, $4::numeric"},
      {"SELECT a[2:3] FROM t LIMIT 5", "SELECT a[$1::int:$2::int] FROM t LIMIT $3"},
      {"SELECT round(a, 2), \"numeric\"(7)", "SELECT round(a, $1::int), \"numeric\"($2::int)"},
      {"SELECT array_agg(a ORDER BY 7) FROM t", "SELECT array_agg(a ORDER BY $1::int) FROM t"},
      {"SELECT a FROM t ORDER BY 7 + a, f(8), a IN (9)",
       "SELECT a FROM t ORDER BY $1::int + a, f($2::int), a IN ($3::int)"},
      {"SELECT a FROM t GROUP BY a UNION SELECT b, 7", "SELECT a FROM t GROUP BY a UNION SELECT b, $1::int"},
  });
}

TEST(Scrub, ReplacesNumbersThatOnlyLookLikeSyntax) {
  for (const char* statement : {
           "SELECT 1 FROM t GROUP BY (id, 765) = (a, b)",
           "SELECT 1 FROM t GROUP BY a, ((id, 765), 765) IS NULL",
           "SELECT 1 FROM t GROUP BY (id, 765, a",
           "SELECT 1 FROM t GROUP BY (765) + a, (765)::text",
           "SELECT 1 FROM t GROUP BY ROLLUP ((id, 765) = b, cube(765))",
           "SELECT 1 FROM t GROUP BY a <-> cube(765), s.rollup(765), sets(765)",
           "SELECT 1 FROM t ORDER BY (SELECT a FROM u GROUP BY a), (id, 765)",
           "SELECT a FROM t GROUP BY a UNION SELECT DISTINCT ON ((id, 765)) a FROM t",
           "SELECT array_agg(t.select ORDER BY 765), array_agg(values ORDER BY 765) FROM t",
           "SELECT varying(765), a SIMILAR TO second(765) FROM t",
       }) {
    const Scrubbed scrubbed = scrub(statement, Strings::kUnknown);
    EXPECT_EQ(scrubbed.kind, Scrubbed::Kind::kQuery) << statement;
    EXPECT_FALSE(scrubbed.text.contains("765")) << scrubbed.text;
  }
}

TEST(Scrub, KeepsNumbersThatAreSyntax) {
  for (const char* statement : {
           "SELECT a, b FROM t GROUP BY DISTINCT 1, (1, 2), GROUPING SETS ((1), CUBE (1, (1, 2))) ORDER BY 1",
           "SELECT a::interval day to second(3) FROM t GROUP BY (1)",
           "SELECT DISTINCT ON (1) a, b FROM t ORDER BY 1, 2 DESC NULLS LAST LIMIT $1",
           "SELECT a, b FROM (SELECT a, b FROM t GROUP BY ROLLUP (1, 2)) s GROUP BY 1, 2 HAVING true",
           "SELECT a::numeric(10, 2), CAST(b AS character varying(40)), c::public.vector(3), CURRENT_TIMESTAMP(3)",
       }) {
    EXPECT_EQ(scrub(statement, Strings::kUnknown).text, statement);
  }
}

TEST(Scrub, TurnsTypedLiteralsIntoCasts) {
  expect_scrubbed({
      {"SELECT now() - interval '1 day', date $1", "SELECT now() - $2::interval, $1::date"},
      {"SELECT interval '2' hour", "SELECT $1::interval hour"},
      {"SELECT timestamp with time zone 'x' AT TIME ZONE 'y'", "SELECT $1::timestamp with time zone AT TIME ZONE $2"},
  });
}

TEST(Scrub, KeepsRepeatedExpressionsEqual) {
  expect_scrubbed({{"SELECT f('day', a) FROM t GROUP BY f('day', a)", "SELECT f($1, a) FROM t GROUP BY f($1, a)"}});
}

TEST(Scrub, RemovesCommentsWithoutJoiningTokens) {
  expect_scrubbed({{"/* a /* b */ c */ SELECT a-/**/-b -- d\nFROM t;", "SELECT a- -b FROM t"}});
}

TEST(Scrub, UnwrapsQueries) {
  expect_scrubbed({
      {"DECLARE \"c 1\" NO SCROLL CURSOR WITH HOLD FOR SELECT 'a'", "SELECT $1"},
      {"PREPARE p (int) AS DELETE FROM t WHERE a = $1", "DELETE FROM t WHERE a = $1"},
      {"EXPLAIN (FORMAT 'json') SELECT a FROM t", "SELECT a FROM t"},
      {"COPY (SELECT f('a')) TO PROGRAM 'b'", "SELECT f($1)"},
  });
}

TEST(Scrub, GivesNoTextOfOtherStatements) {
  for (const char* statement :
       {"SET a = 'b'", "ALTER ROLE r PASSWORD 'p'", "NOTIFY c, 'p'", "PREPARE TRANSACTION 'x'"}) {
    const Scrubbed scrubbed = scrub(statement, Strings::kUnknown);
    EXPECT_EQ(scrubbed.kind, Scrubbed::Kind::kUtility) << statement;
    EXPECT_EQ(scrubbed.text, "");
  }
  for (const char* statement : {"DO $$ a $$", "COPY t FROM 'f'", "CREATE TEMP TABLE a AS SELECT 1", "SELECT 'open",
                                "SELECT 1; SELECT 2", "SELECT '\xff'", "SELECT $99999999999999999999", "COPY ("}) {
    const Scrubbed scrubbed = scrub(statement, Strings::kUnknown);
    EXPECT_EQ(scrubbed.kind, Scrubbed::Kind::kWithheld) << statement;
    EXPECT_EQ(scrubbed.text, "");
  }
  EXPECT_EQ(scrubbed_label("copy t from 'f'"), "COPY (text withheld)");
}

TEST(Scrub, WithholdsStringsWhoseEndDependsOnASetting) {
  EXPECT_EQ(scrub(R"(SELECT 'a\' secret \'b')", Strings::kUnknown).kind, Scrubbed::Kind::kWithheld);
  EXPECT_EQ(scrub(R"(SELECT 'a\' secret -- ')", Strings::kUnknown).kind, Scrubbed::Kind::kWithheld);
  EXPECT_EQ(scrub(R"(SELECT a LIKE b ESCAPE '\')", Strings::kStandard).text, "SELECT a LIKE b ESCAPE $1");
}

}  // namespace
}  // namespace syzygy::workload
