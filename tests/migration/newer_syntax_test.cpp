// Syntax of PostgreSQL 16 and later. A server of version 18 has accepted each statement that is expected to be
// understood.
#include <gtest/gtest.h>

#include <string>
#include <utility>
#include <vector>

#include "migration/effects/effects.h"
#include "migration/rules/verdict/verdict.h"
#include "migration/source/markers.h"
#include "migration/sql/analysis.h"

namespace syzygy::migration {
namespace {

using IsOfKind = bool (Action::*)() const;

TEST(NewerSyntax, IsReadAsWhatItDoes) {
  const std::vector<std::pair<const char*, IsOfKind>> statements = {
      {"MERGE INTO t USING u ON t.id = u.id WHEN MATCHED THEN UPDATE SET a = u.a RETURNING t.*",
       &Action::is<op::Update>},
      {"MERGE INTO t USING u ON t.id = u.id WHEN NOT MATCHED BY SOURCE THEN DELETE", &Action::is<op::Update>},
      {"MERGE INTO t USING u ON t.id = u.id WHEN NOT MATCHED BY TARGET THEN INSERT VALUES (u.id) WHEN NOT MATCHED BY "
       "SOURCE AND t.a > 3 THEN UPDATE SET a = 0 RETURNING merge_action()",
       &Action::is<op::Update>},
      {"WITH m AS (MERGE INTO t USING u ON t.id = u.id WHEN MATCHED THEN DELETE RETURNING t.id) SELECT * FROM m",
       &Action::is<op::Update>},
      {"PREPARE p AS MERGE INTO t USING u ON t.id = u.id WHEN NOT MATCHED BY SOURCE THEN DELETE",
       &Action::is<op::Session>},
      {"UPDATE t SET a = 2 RETURNING WITH (OLD AS o, NEW AS n) o.a, n.a", &Action::is<op::Update>},
      {"CREATE TABLE x (a text STORAGE EXTERNAL, b text STORAGE MAIN NOT NULL)", &Action::is<op::Create>},
      {"CREATE STATISTICS ON a, b FROM t", &Action::is<op::Create>},
      {"ALTER TABLE t ALTER COLUMN a SET STATISTICS DEFAULT", &Action::is<op::Adjust>},
      {"ALTER TABLE t ALTER a SET STORAGE DEFAULT", &Action::is<op::Adjust>},
      {"ALTER TABLE t ALTER COLUMN g SET EXPRESSION AS (a * 3)", &Action::is<op::SetDefault>},
      {"ALTER OPERATOR = (int4, int4) SET (HASHES, MERGES)", &Action::is<op::Adjust>},
      {"COPY t FROM '/tmp/t.csv' CSV FORCE NOT NULL *", &Action::is<op::Insert>},
      {"ALTER TABLE t SET ACCESS METHOD DEFAULT", &Action::is<op::Adjust>},
      {"ALTER DEFAULT PRIVILEGES GRANT SELECT ON LARGE OBJECTS TO PUBLIC", &Action::is<op::Adjust>},
      {"ALTER TABLE t ADD CONSTRAINT c CHECK (a > 0) NOT ENFORCED", &Action::is<op::Adjust>},
      {"ALTER TABLE t ADD CONSTRAINT c FOREIGN KEY (b) REFERENCES u NOT ENFORCED", &Action::is<op::Adjust>},
      {"ALTER TABLE t ADD COLUMN n int CONSTRAINT cc CHECK (n > 0) NOT ENFORCED, ADD COLUMN m int",
       &Action::is<op::AddColumn>},
      {"ALTER TABLE t ADD CONSTRAINT c CHECK (a > 0) ENFORCED", &Action::is<op::AddConstraint>},
      {"CREATE TABLE x (a int CHECK (a > 0) NOT ENFORCED, b int REFERENCES u NOT ENFORCED, CONSTRAINT z CHECK (b > a) "
       "NOT ENFORCED)",
       &Action::is<op::Create>},
      {"ALTER TABLE t ADD COLUMN n int GENERATED ALWAYS AS (a * 2) VIRTUAL", &Action::is<op::AddColumn>},
      {"ALTER TABLE t ADD COLUMN n int GENERATED ALWAYS AS (a * 2)", &Action::is<op::AddColumn>},
      {"ALTER TABLE t ADD COLUMN n int GENERATED ALWAYS AS (a * (2 + 1)) VIRTUAL NOT NULL, ADD COLUMN m int",
       &Action::is<op::AddColumn>},
      {"CREATE TABLE x (a int, b int GENERATED ALWAYS AS (a * 2), c int GENERATED ALWAYS AS (a + 1) VIRTUAL)",
       &Action::is<op::Create>},
      {"CREATE TABLE x (id int4range, v daterange, PRIMARY KEY (id, v WITHOUT OVERLAPS))", &Action::is<op::Create>},
      {"ALTER TABLE r ADD CONSTRAINT k UNIQUE (id, v WITHOUT OVERLAPS)", &Action::is<op::AddConstraint>},
      {"CREATE TABLE x (id int4range, v daterange, FOREIGN KEY (id, PERIOD v) REFERENCES rr (id, PERIOD v))",
       &Action::is<op::Create>},
      {"ALTER TABLE t ADD CONSTRAINT present NOT NULL a NOT VALID", &Action::is<op::AddConstraint>},
      {"ALTER TABLE t ADD CONSTRAINT present NOT NULL a NO INHERIT NOT VALID", &Action::is<op::AddConstraint>},
      {"ALTER TABLE t ADD CONSTRAINT present NOT NULL a", &Action::is<op::SetNotNull>},
      {"ALTER TABLE t ADD NOT NULL a NO INHERIT", &Action::is<op::SetNotNull>},
      {"ALTER TABLE t ADD COLUMN c int, ADD CONSTRAINT present NOT NULL a NOT VALID", &Action::is<op::AddColumn>},
      {"CREATE TABLE x (a int, CONSTRAINT present NOT NULL a)", &Action::is<op::Create>},
      {"CREATE TABLE x (a int NOT NULL NO INHERIT)", &Action::is<op::Create>},
      {"ALTER TABLE t ALTER CONSTRAINT t_nn INHERIT", &Action::is<op::Adjust>},
      {"ALTER TABLE t ALTER CONSTRAINT t_nn NO INHERIT", &Action::is<op::Adjust>},
      {"GRANT role_a TO role_b WITH INHERIT TRUE, SET FALSE", &Action::is<op::Grant>},
      {"GRANT role_a TO role_b WITH SET OPTION", &Action::is<op::Grant>},
      {"REVOKE INHERIT OPTION FOR role_a FROM role_b", &Action::is<op::Restrict>},
      {"ALTER TABLE t ADD CHECK (j IS JSON)", &Action::is<op::AddConstraint>},
      {"ALTER TABLE t ADD CHECK (j IS JSON OBJECT WITH UNIQUE KEYS)", &Action::is<op::AddConstraint>},
      {"ALTER TABLE t ADD CHECK (j IS NOT JSON ARRAY)", &Action::is<op::AddConstraint>},
      {"CREATE VIEW w AS SELECT now() AT LOCAL AS x", &Action::is<op::Create>},
      {"CREATE VIEW w AS SELECT xmlserialize(DOCUMENT '<a/>'::xml AS text INDENT) AS x", &Action::is<op::Create>},
      {"CREATE VIEW w AS SELECT xmlserialize(DOCUMENT '<a/>'::xml AS text NO INDENT) AS x", &Action::is<op::Create>},
      {"CREATE VIEW w AS SELECT * FROM JSON_TABLE('[1]'::jsonb, '$[*]' COLUMNS (a int PATH '$')) AS jt",
       &Action::is<op::Create>},
      {"CREATE VIEW w AS SELECT JSON_VALUE('{\"a\":1}'::jsonb, '$.a' RETURNING int) AS x", &Action::is<op::Create>},
      {"CREATE VIEW w AS SELECT JSON_QUERY('{\"a\":1}'::jsonb, '$.a' WITH WRAPPER) AS x", &Action::is<op::Create>},
      {"CREATE VIEW w AS SELECT JSON_EXISTS('{\"a\":1}'::jsonb, 'strict $.a' ERROR ON ERROR) AS x",
       &Action::is<op::Create>},
      {"CREATE VIEW w AS SELECT JSON_OBJECT('id' VALUE id ABSENT ON NULL) AS book FROM t", &Action::is<op::Create>},
      {"CREATE VIEW w AS SELECT JSON_OBJECT('id': id) AS book FROM t", &Action::is<op::Create>},
      {"CREATE VIEW w AS SELECT JSON_ARRAY(1, 2 NULL ON NULL) AS book FROM t", &Action::is<op::Create>},
      {"CREATE VIEW w AS SELECT JSON_ARRAYAGG(id ORDER BY id) AS book FROM t", &Action::is<op::Create>},
      {"CREATE VIEW w AS SELECT JSON_OBJECTAGG('a' VALUE id) AS book FROM t", &Action::is<op::Create>},
      {"CREATE VIEW w AS SELECT JSON_SERIALIZE('{}' RETURNING bytea) AS x, JSON('{}') AS y, JSON_SCALAR(1) AS z",
       &Action::is<op::Create>},
      {"CREATE VIEW w AS SELECT JSON('{\"a\":1}' WITH UNIQUE KEYS) AS y", &Action::is<op::Create>},
      {"CREATE VIEW w AS SELECT JSON('{\"a\":1}'::bytea FORMAT JSON WITHOUT UNIQUE KEYS) AS y",
       &Action::is<op::Create>},
      {"VACUUM ONLY t", &Action::is<op::Maintenance>},
      {"VACUUM (ANALYZE) ONLY t", &Action::is<op::Maintenance>},
      {"ANALYZE ONLY t", &Action::is<op::Maintenance>},
      {"REINDEX DATABASE", &Action::is<op::Reindex>},
      {"REINDEX (VERBOSE) SYSTEM", &Action::is<op::Reindex>},
      {"REINDEX DATABASE CONCURRENTLY", &Action::is<op::Reindex>},
      {"CLUSTER (VERBOSE)", &Action::is<op::Maintenance>},
      {"CREATE VIEW w AS SELECT * FROM (SELECT 1 AS a), (VALUES (1, 2))", &Action::is<op::Create>},
      {"CREATE VIEW w AS SELECT 0x1F AS a, 1_000 AS b, 0b101 AS c, 0o17 AS d, 1_0.5 AS e", &Action::is<op::Create>},
      {"CREATE INDEX i ON t (a) WHERE a = 1_000", &Action::is<op::Create>},
      {"GRANT MAINTAIN ON t TO PUBLIC", &Action::is<op::Grant>},
      {"CREATE FOREIGN TABLE ft (LIKE t) SERVER srv", &Action::is<op::Create>},
      {"ALTER DOMAIN dd ADD CONSTRAINT nn NOT NULL", &Action::is<op::SetNotNull>},
      {"ALTER DOMAIN dd ADD NOT NULL", &Action::is<op::SetNotNull>},
      {"CREATE DOMAIN de AS int CONSTRAINT nn NOT NULL", &Action::is<op::Create>},
  };
  for (const auto& [statement, kind] : statements) {
    const Analysis meaning = analyze_statement(Dialect::kPostgres, statement);
    EXPECT_TRUE((meaning.actions.front().*kind)()) << statement << ": " << describe_detail(meaning.actions.front());
  }
}

TEST(NewerSyntax, KeepsWhatMatters) {
  const Action present =
      analyze_statement(Dialect::kPostgres, "ALTER TABLE t ADD CONSTRAINT p NOT NULL a NOT VALID").actions.front();
  EXPECT_TRUE(present.get<op::AddConstraint>().not_valid);
  EXPECT_EQ(present.get<op::AddConstraint>().only_not_null, "a");
  const Action computed =
      analyze_statement(Dialect::kPostgres, "ALTER TABLE t ADD c int GENERATED ALWAYS AS (a * 2)").actions.front();
  EXPECT_TRUE(computed.get<op::AddColumn>().fills_itself);
  EXPECT_TRUE(computed.get<op::AddColumn>().is_virtual);
  EXPECT_FALSE(effects(computed, Dialect::kPostgres)->rewrites());
  const Analysis two = analyze_statement(
      Dialect::kPostgres, "ALTER TABLE t ALTER a SET DEFAULT 1, ALTER g SET EXPRESSION AS (f(a, 2) * 3)");
  ASSERT_EQ(two.actions.size(), 2U);
  EXPECT_FALSE(two.actions[0].is<op::SetExpression>());
  EXPECT_TRUE(two.actions[1].is<op::SetExpression>());
  EXPECT_EQ(two.actions[1].part, "g");
}

// The rules that object to the second file.
std::vector<std::string> objections_to(const std::string& before, const std::string& change) {
  std::vector<Migration> directory(2);
  directory[0].id = StepId{"1"};
  directory[0].up = read_markers(Dialect::kPostgres, before, "1.sql").value().up;
  directory[1].id = StepId{"2"};
  directory[1].up = read_markers(Dialect::kPostgres, change, "2.sql").value().up;
  std::vector<std::string> rules;
  for (const Objection& one : judge_release(directory, {false, true}, {}).objections) rules.emplace_back(one.rule);
  return rules;
}

TEST(NewerSyntax, DroppingANotNullByItsNameIsAQuestion) {
  const std::vector<std::string> asks{"late-addition"};
  const std::string nullable = "CREATE TABLE t (a int);";
  const std::string drop = "ALTER TABLE t DROP CONSTRAINT given";
  EXPECT_EQ(objections_to("CREATE TABLE t (a int CONSTRAINT given NOT NULL)", drop), asks);
  EXPECT_EQ(objections_to(nullable + "ALTER TABLE t ADD CONSTRAINT given NOT NULL a", drop), asks);
  const std::string required = "CREATE TABLE t (a int NOT NULL);";
  EXPECT_EQ(objections_to(required + "ALTER TABLE t RENAME CONSTRAINT t_a_not_null TO given", drop), asks);
  EXPECT_EQ(objections_to(required, "ALTER TABLE t DROP CONSTRAINT IF EXISTS t_a_not_null"), asks);
  EXPECT_EQ(objections_to(required + "ALTER TABLE t RENAME a TO b", "ALTER TABLE t DROP CONSTRAINT t_a_not_null"),
            asks);
  EXPECT_EQ(objections_to("", "ALTER TABLE t DROP CONSTRAINT t_a_not_null"), asks);

  const std::vector<std::string> ships;
  EXPECT_EQ(objections_to(required, "-- syzygy:stage pre_deploy\nALTER TABLE t DROP CONSTRAINT t_a_not_null"), ships);
  EXPECT_EQ(objections_to(required, "ALTER TABLE t ALTER a DROP NOT NULL"), ships);
  EXPECT_EQ(objections_to(nullable + "ALTER TABLE t ADD CONSTRAINT given NOT NULL a NOT VALID", drop), ships);
}

TEST(NewerSyntax, ARequiredVirtualColumnIsAQuestion) {
  const std::string add = "ALTER TABLE t ADD b int GENERATED ALWAYS AS (a * 2) VIRTUAL";
  EXPECT_EQ(objections_to("CREATE TABLE t (a int)", add), std::vector<std::string>{});
  EXPECT_EQ(objections_to("CREATE TABLE t (a int)", add + " NOT NULL"),
            std::vector<std::string>{"required-generated-column"});
}

// The parser has no catalog, so it knows none of these types.
TEST(NewerSyntax, BodiesWithUserDefinedTypesAreRead) {
  for (const char* type :
       {"mood", "billing.mood", "billing.mood[]", "public.mood", "vector(3)", "pg_class", "t.a%TYPE"}) {
    const std::string body =
        "DECLARE a " + std::string(type) + "; b t.a%TYPE[]; BEGIN SELECT 1, 2 INTO a, b; DELETE FROM t; END";
    const Analysis block = analyze_statement(Dialect::kPostgres, "DO $$ " + body + " $$");
    EXPECT_TRUE(block.actions.back().is<op::Delete>()) << type;
    const Analysis routine = analyze_statement(Dialect::kPostgres, "CREATE FUNCTION f(x " + std::string(type) +
                                                                       ", VARIADIC rest mood[], OUT y " + type +
                                                                       ") LANGUAGE plpgsql AS $$ " + body + " $$");
    EXPECT_TRUE(parts_of(routine.actions.front()).back().is<op::Delete>()) << type;
  }
}

TEST(NewerSyntax, TriggerFunctionsAreRead) {
  for (const std::string returns : {"trigger", "event_trigger"}) {
    const Analysis routine =
        analyze_statement(Dialect::kPostgres,
                          "CREATE FUNCTION f() RETURNS " + returns + " LANGUAGE plpgsql AS 'BEGIN DELETE FROM t; END'");
    EXPECT_TRUE(parts_of(routine.actions.front()).back().is<op::Delete>()) << returns;
  }
}

TEST(NewerSyntax, AMissingBodyIsHiddenCode) {
  EXPECT_TRUE(analyze_statement(Dialect::kPostgres, "DO LANGUAGE plpgsql").actions.front().is<op::HiddenCode>());
  const Analysis routine =
      analyze_statement(Dialect::kPostgres, "CREATE FUNCTION f() RETURNS int LANGUAGE plpgsql RETURN 1");
  EXPECT_TRUE(parts_of(routine.actions.front()).front().is<op::HiddenCode>());
}

// A later version's syntax is no mistake of its author.
TEST(NewerSyntax, IsNamedWhereNothingCanBeSaidOfIt) {
  for (const char* newer :
       {"ALTER TABLE t SPLIT PARTITION p INTO (PARTITION a FOR VALUES IN (1))",
        "ALTER TABLE t MERGE PARTITIONS (a, b) INTO c", "REPACK t", "REPACK (VERBOSE) t USING INDEX i",
        "CREATE PROPERTY GRAPH g VERTEX TABLES (t)", "DROP PROPERTY GRAPH g",
        "UPDATE t FOR PORTION OF valid FROM '2024-01-01' TO '2025-01-01' SET a = 1",
        "SELECT * FROM GRAPH_TABLE (g MATCH (a IS t) COLUMNS (a.id))",
        "INSERT INTO t VALUES (1) ON CONFLICT (a) DO SELECT RETURNING *"}) {
    const Action action = analyze_statement(Dialect::kPostgres, newer).actions.front();
    ASSERT_TRUE(action.is<op::Unknown>()) << newer;
    EXPECT_EQ(action.get<op::Unknown>().since, 19) << newer << ": " << describe_detail(action);
  }
}

TEST(NewerSyntax, WhatIsBrokenStaysSo) {
  for (const char* broken : {"CREATE TABLE x (a int GENERATED ALWAYS AS)", "ALTER TABEL t ADD a int",
                             "MERGE INTO RETURNING", "ALTER TABLE t ADD COLUMN a NOT", "SELECT 1 FROM",
                             "CREATE TABLE x (a int) (b int) VIRTUAL", "GRANT WITH SET"}) {
    const Action action = analyze_statement(Dialect::kPostgres, broken).actions.front();
    ASSERT_TRUE(action.is<op::Unknown>()) << broken;
  }
}

}  // namespace
}  // namespace syzygy::migration
