// What PostgreSQL 16, 17 and 18 read and 15's grammar does not: each statement was taken by a server of version 18.
#include <gtest/gtest.h>

#include <string>
#include <utility>
#include <vector>

#include "migration/sql/analysis.h"

namespace syzygy::migration {
namespace {

using A = ActionKind;

TEST(NewerSyntax, IsReadAsWhatItDoes) {
  const std::vector<std::pair<const char*, A>> statements = {
      {"MERGE INTO t USING u ON t.id = u.id WHEN MATCHED THEN UPDATE SET a = u.a RETURNING t.*", A::kUpdate},
      {"MERGE INTO t USING u ON t.id = u.id WHEN NOT MATCHED BY SOURCE THEN DELETE", A::kUpdate},
      {"MERGE INTO t USING u ON t.id = u.id WHEN NOT MATCHED BY TARGET THEN INSERT VALUES (u.id) WHEN NOT MATCHED BY "
       "SOURCE AND t.a > 3 THEN UPDATE SET a = 0 RETURNING merge_action()",
       A::kUpdate},
      {"WITH m AS (MERGE INTO t USING u ON t.id = u.id WHEN MATCHED THEN DELETE RETURNING t.id) SELECT * FROM m",
       A::kUpdate},
      {"PREPARE p AS MERGE INTO t USING u ON t.id = u.id WHEN NOT MATCHED BY SOURCE THEN DELETE", A::kSession},
      {"UPDATE t SET a = 2 RETURNING WITH (OLD AS o, NEW AS n) o.a, n.a", A::kUpdate},
      {"CREATE TABLE x (a text STORAGE EXTERNAL, b text STORAGE MAIN NOT NULL)", A::kCreate},
      {"CREATE STATISTICS ON a, b FROM t", A::kCreate},
      {"ALTER TABLE t ALTER COLUMN a SET STATISTICS DEFAULT", A::kAlterOther},
      {"ALTER TABLE t ALTER a SET STORAGE DEFAULT", A::kAlterOther},
      {"ALTER TABLE t ALTER COLUMN g SET EXPRESSION AS (a * 3)", A::kSetDefault},
      {"ALTER OPERATOR = (int4, int4) SET (HASHES, MERGES)", A::kAlterOther},
      {"COPY t FROM '/tmp/t.csv' CSV FORCE NOT NULL *", A::kInsert},
      {"ALTER TABLE t SET ACCESS METHOD DEFAULT", A::kAlterOther},
      {"ALTER DEFAULT PRIVILEGES GRANT SELECT ON LARGE OBJECTS TO PUBLIC", A::kAlterOther},
      {"ALTER TABLE t ADD CONSTRAINT c CHECK (a > 0) NOT ENFORCED", A::kAlterOther},
      {"ALTER TABLE t ADD CONSTRAINT c FOREIGN KEY (b) REFERENCES u NOT ENFORCED", A::kAlterOther},
      {"ALTER TABLE t ADD COLUMN n int CONSTRAINT cc CHECK (n > 0) NOT ENFORCED, ADD COLUMN m int", A::kAddColumn},
      {"ALTER TABLE t ADD CONSTRAINT c CHECK (a > 0) ENFORCED", A::kAddConstraint},
      {"CREATE TABLE x (a int CHECK (a > 0) NOT ENFORCED, b int REFERENCES u NOT ENFORCED, CONSTRAINT z CHECK (b > a) "
       "NOT ENFORCED)",
       A::kCreate},
      {"ALTER TABLE t ADD COLUMN n int GENERATED ALWAYS AS (a * 2) VIRTUAL", A::kAddColumn},
      {"ALTER TABLE t ADD COLUMN n int GENERATED ALWAYS AS (a * 2)", A::kAddColumn},
      {"ALTER TABLE t ADD COLUMN n int GENERATED ALWAYS AS (a * (2 + 1)) VIRTUAL NOT NULL, ADD COLUMN m int",
       A::kAddColumn},
      {"CREATE TABLE x (a int, b int GENERATED ALWAYS AS (a * 2), c int GENERATED ALWAYS AS (a + 1) VIRTUAL)",
       A::kCreate},
      {"CREATE TABLE x (id int4range, v daterange, PRIMARY KEY (id, v WITHOUT OVERLAPS))", A::kCreate},
      {"ALTER TABLE r ADD CONSTRAINT k UNIQUE (id, v WITHOUT OVERLAPS)", A::kAddConstraint},
      {"CREATE TABLE x (id int4range, v daterange, FOREIGN KEY (id, PERIOD v) REFERENCES rr (id, PERIOD v))",
       A::kCreate},
      {"ALTER TABLE t ADD CONSTRAINT present NOT NULL a NOT VALID", A::kAddConstraint},
      {"ALTER TABLE t ADD CONSTRAINT present NOT NULL a NO INHERIT NOT VALID", A::kAddConstraint},
      {"ALTER TABLE t ADD CONSTRAINT present NOT NULL a", A::kSetNotNull},
      {"ALTER TABLE t ADD NOT NULL a NO INHERIT", A::kSetNotNull},
      {"ALTER TABLE t ADD COLUMN c int, ADD CONSTRAINT present NOT NULL a NOT VALID", A::kAddColumn},
      {"CREATE TABLE x (a int, CONSTRAINT present NOT NULL a)", A::kCreate},
      {"CREATE TABLE x (a int NOT NULL NO INHERIT)", A::kCreate},
      {"ALTER TABLE t ALTER CONSTRAINT t_nn INHERIT", A::kAlterOther},
      {"ALTER TABLE t ALTER CONSTRAINT t_nn NO INHERIT", A::kAlterOther},
      {"GRANT role_a TO role_b WITH INHERIT TRUE, SET FALSE", A::kGrant},
      {"GRANT role_a TO role_b WITH SET OPTION", A::kGrant},
      {"REVOKE INHERIT OPTION FOR role_a FROM role_b", A::kRestrict},
      {"ALTER TABLE t ADD CHECK (j IS JSON)", A::kAddConstraint},
      {"ALTER TABLE t ADD CHECK (j IS JSON OBJECT WITH UNIQUE KEYS)", A::kAddConstraint},
      {"ALTER TABLE t ADD CHECK (j IS NOT JSON ARRAY)", A::kAddConstraint},
      {"CREATE VIEW w AS SELECT now() AT LOCAL AS x", A::kCreate},
      {"CREATE VIEW w AS SELECT xmlserialize(DOCUMENT '<a/>'::xml AS text INDENT) AS x", A::kCreate},
      {"CREATE VIEW w AS SELECT xmlserialize(DOCUMENT '<a/>'::xml AS text NO INDENT) AS x", A::kCreate},
      {"CREATE VIEW w AS SELECT * FROM JSON_TABLE('[1]'::jsonb, '$[*]' COLUMNS (a int PATH '$')) AS jt", A::kCreate},
      {"CREATE VIEW w AS SELECT JSON_VALUE('{\"a\":1}'::jsonb, '$.a' RETURNING int) AS x", A::kCreate},
      {"CREATE VIEW w AS SELECT JSON_QUERY('{\"a\":1}'::jsonb, '$.a' WITH WRAPPER) AS x", A::kCreate},
      {"CREATE VIEW w AS SELECT JSON_EXISTS('{\"a\":1}'::jsonb, 'strict $.a' ERROR ON ERROR) AS x", A::kCreate},
      {"CREATE VIEW w AS SELECT JSON_OBJECT('id' VALUE id ABSENT ON NULL) AS book FROM t", A::kCreate},
      {"CREATE VIEW w AS SELECT JSON_OBJECT('id': id) AS book FROM t", A::kCreate},
      {"CREATE VIEW w AS SELECT JSON_ARRAY(1, 2 NULL ON NULL) AS book FROM t", A::kCreate},
      {"CREATE VIEW w AS SELECT JSON_ARRAYAGG(id ORDER BY id) AS book FROM t", A::kCreate},
      {"CREATE VIEW w AS SELECT JSON_OBJECTAGG('a' VALUE id) AS book FROM t", A::kCreate},
      {"CREATE VIEW w AS SELECT JSON_SERIALIZE('{}' RETURNING bytea) AS x, JSON('{}') AS y, JSON_SCALAR(1) AS z",
       A::kCreate},
      {"CREATE VIEW w AS SELECT JSON('{\"a\":1}' WITH UNIQUE KEYS) AS y", A::kCreate},
      {"CREATE VIEW w AS SELECT JSON('{\"a\":1}'::bytea FORMAT JSON WITHOUT UNIQUE KEYS) AS y", A::kCreate},
      {"VACUUM ONLY t", A::kMaintenance},
      {"VACUUM (ANALYZE) ONLY t", A::kMaintenance},
      {"ANALYZE ONLY t", A::kMaintenance},
      {"REINDEX DATABASE", A::kReindex},
      {"REINDEX (VERBOSE) SYSTEM", A::kReindex},
      {"REINDEX DATABASE CONCURRENTLY", A::kReindex},
      {"CLUSTER (VERBOSE)", A::kMaintenance},
      {"CREATE VIEW w AS SELECT * FROM (SELECT 1 AS a), (VALUES (1, 2))", A::kCreate},
      {"CREATE VIEW w AS SELECT 0x1F AS a, 1_000 AS b, 0b101 AS c, 0o17 AS d, 1_0.5 AS e", A::kCreate},
      {"CREATE INDEX i ON t (a) WHERE a = 1_000", A::kCreate},
      {"GRANT MAINTAIN ON t TO PUBLIC", A::kGrant},
      {"CREATE FOREIGN TABLE ft (LIKE t) SERVER srv", A::kCreate},
      {"ALTER DOMAIN dd ADD CONSTRAINT nn NOT NULL", A::kSetNotNull},
      {"ALTER DOMAIN dd ADD NOT NULL", A::kSetNotNull},
      {"CREATE DOMAIN de AS int CONSTRAINT nn NOT NULL", A::kCreate},
  };
  for (const auto& [statement, kind] : statements) {
    const Analysis meaning = analyze_statement(Dialect::kPostgres, statement);
    ASSERT_FALSE(meaning.actions.empty()) << statement;
    EXPECT_EQ(static_cast<int>(meaning.actions.front().kind), static_cast<int>(kind))
        << statement << ": " << describe_detail(meaning.actions.front());
  }
}

TEST(NewerSyntax, KeepsWhatMatters) {
  const Action present =
      analyze_statement(Dialect::kPostgres, "ALTER TABLE t ADD CONSTRAINT p NOT NULL a NOT VALID").actions.front();
  EXPECT_TRUE(present.not_valid);
  EXPECT_EQ(present.only_not_null, "a");
  const Action computed =
      analyze_statement(Dialect::kPostgres, "ALTER TABLE t ADD c int GENERATED ALWAYS AS (a * 2)").actions.front();
  EXPECT_TRUE(computed.fills_itself);
  EXPECT_FALSE(computed.generated);  // nothing is stored: the table is not written anew
  const Analysis two = analyze_statement(
      Dialect::kPostgres, "ALTER TABLE t ALTER a SET DEFAULT 1, ALTER g SET EXPRESSION AS (f(a, 2) * 3)");
  ASSERT_EQ(two.actions.size(), 2U);
  EXPECT_EQ(two.actions[0].detail, ActionDetail::kNone);
  EXPECT_EQ(two.actions[1].detail, ActionDetail::kSetExpression);
  EXPECT_EQ(two.actions[1].part, "g");
}

// A later version's syntax of which 15 has nothing alike is no mistake of its author.
TEST(NewerSyntax, IsNamedWhereNothingCanBeSaidOfIt) {
  for (const char* newer :
       {"ALTER TABLE t SPLIT PARTITION p INTO (PARTITION a FOR VALUES IN (1))",
        "ALTER TABLE t MERGE PARTITIONS (a, b) INTO c", "REPACK t", "REPACK (VERBOSE) t USING INDEX i",
        "CREATE PROPERTY GRAPH g VERTEX TABLES (t)", "DROP PROPERTY GRAPH g",
        "UPDATE t FOR PORTION OF valid FROM '2024-01-01' TO '2025-01-01' SET a = 1",
        "INSERT INTO t VALUES (1) ON CONFLICT (a) DO SELECT RETURNING *"}) {
    const Action action = analyze_statement(Dialect::kPostgres, newer).actions.front();
    EXPECT_EQ(static_cast<int>(action.kind), static_cast<int>(A::kUnknown)) << newer;
    EXPECT_EQ(action.new_name, "PostgreSQL 19") << newer << ": " << describe_detail(action);
  }
}

TEST(NewerSyntax, WhatIsBrokenStaysSo) {
  for (const char* broken : {"CREATE TABLE x (a int GENERATED ALWAYS AS)", "ALTER TABEL t ADD a int",
                             "MERGE INTO RETURNING", "ALTER TABLE t ADD COLUMN a NOT", "SELECT 1 FROM",
                             "CREATE TABLE x (a int) (b int) VIRTUAL", "GRANT WITH SET"}) {
    const Action action = analyze_statement(Dialect::kPostgres, broken).actions.front();
    EXPECT_EQ(static_cast<int>(action.kind), static_cast<int>(A::kUnknown)) << broken;
  }
}

}  // namespace
}  // namespace syzygy::migration
