// The definitions that Schema keeps of indexes and constraints.
#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include <string>
#include <vector>

#include "migration/schema/replay.h"

namespace syzygy::migration {
namespace {

using testing::ElementsAre;
using testing::IsEmpty;

Schema defined_by(const std::string& sql) {
  Schema schema;
  replay(Dialect::kPostgres, split_statements(Dialect::kPostgres, sql, ""), schema);
  return schema;
}

std::vector<std::string> definitions_on(const Schema& schema, const std::string& table, const std::string& column) {
  std::vector<std::string> lines;
  for (const Dependent& one : schema.dependents_of({ObjectKind::kTable, "", table}, column)) {
    const std::string target = one.other.name.empty() ? "" : sql_name(one.other) + "." + sql_names(one.referenced);
    lines.push_back(sql_name(one.table) + " " + one.description() + " " + target + one.body.value_or("?"));
  }
  return lines;
}

TEST(SchemaDefinitions, AreListedAsWrittenInTheOrderOfCreation) {
  const Schema schema = defined_by(R"sql(
      CREATE TABLE t (up int REFERENCES t ON DELETE CASCADE DEFERRABLE, id int PRIMARY KEY, CHECK (t.id > 0) NO INHERIT);
      CREATE INDEX ON t (abs(id)) WHERE up > 0;
      ALTER TABLE t ADD CONSTRAINT k UNIQUE (up) INCLUDE (id), ADD EXCLUDE (id WITH =);
      DO $$ BEGIN ALTER TABLE t ADD CONSTRAINT k UNIQUE (id); EXCEPTION WHEN duplicate_table THEN NULL; END $$;
      DO $$ BEGIN ALTER TABLE t ADD CONSTRAINT small CHECK (id  < 9); END $$)sql");
  EXPECT_THAT(definitions_on(schema, "t", "id"),
              ElementsAre("t foreign key t_up_fkey t.id ON DELETE CASCADE DEFERRABLE", "t constraint t_pkey (id)",
                          "t constraint t_id_check (id > 0) NO INHERIT", "t index t_abs_idx (abs(id)) WHERE up > 0",
                          "t constraint k (up) INCLUDE (id)", "t constraint small (id  < 9)"));
}

constexpr const char* kParentAndChild = R"sql(
    CREATE TABLE p (id int PRIMARY KEY, n int, CONSTRAINT covers UNIQUE (n) INCLUDE (id));
    CREATE TABLE c (up int CONSTRAINT f REFERENCES p);
    CREATE INDEX ON p (abs(id));)sql";

TEST(SchemaDefinitions, FollowRenames) {
  const Schema schema = defined_by(std::string(kParentAndChild) + R"sql(
      ALTER TABLE p RENAME TO q; ALTER TABLE c RENAME TO d; ALTER TABLE q RENAME id TO "No";
      ALTER INDEX p_pkey RENAME TO q_pkey; ALTER INDEX p_abs_idx RENAME TO i; ALTER TABLE d RENAME CONSTRAINT f TO g)sql");
  EXPECT_THAT(definitions_on(schema, "q", "No"),
              ElementsAre(R"(q constraint q_pkey ("No"))", R"(q constraint covers (n) INCLUDE ("No"))",
                          R"(d foreign key g q."No")", R"(q index i (abs("No")))"));
}

TEST(SchemaDefinitions, EndWithWhatTheyUse) {
  for (const char* drop : {"DROP TABLE p CASCADE", "ALTER TABLE p DROP id CASCADE", "ALTER TABLE c DROP CONSTRAINT f"})
    EXPECT_THAT(definitions_on(defined_by(std::string(kParentAndChild) + drop), "c", "up"), IsEmpty()) << drop;
  const Schema schema = defined_by(std::string(kParentAndChild) +
                                   "DROP TABLE c; DROP INDEX p_abs_idx; ALTER TABLE p DROP n;"
                                   "ALTER INDEX p_pkey RENAME TO old; ALTER TABLE p DROP CONSTRAINT old");
  EXPECT_THAT(definitions_on(schema, "p", "id"), IsEmpty());
}

TEST(SchemaDefinitions, PassFromAnIndexToItsKey) {
  const Schema schema = defined_by(
      "CREATE TABLE t (a int); CREATE UNIQUE INDEX i ON t USING btree (a); ALTER TABLE t ADD CONSTRAINT k UNIQUE USING "
      "INDEX i");
  EXPECT_THAT(definitions_on(schema, "t", "a"), ElementsAre("t constraint k USING btree (a)"));
}

TEST(SchemaDefinitions, DoNotChangeWhatStagesAreInferredFrom) {
  const Schema schema =
      defined_by(std::string(kParentAndChild) + "ALTER TABLE p RENAME TO q; ALTER INDEX p_pkey RENAME TO q_pkey");
  EXPECT_EQ(schema.index({ObjectKind::kIndex, "", "p_abs_idx"}), nullptr);
  EXPECT_EQ(schema.constraint({ObjectKind::kTable, "", "q"}, "q_pkey"), nullptr);
  EXPECT_EQ(schema.constraint({ObjectKind::kTable, "", "c"}, "f")->other.name, "p");
}

TEST(SchemaDefinitions, OfTheCatalogGiveWayToThoseOfTheMigrations) {
  const ObjectName table{ObjectKind::kTable, "public", "t"};
  Schema catalogue;
  catalogue.add(KnownTable{.name = table});
  for (const std::string name : {"by_hand", "moved", "written"}) {
    catalogue.add(KnownIndex{.name = {ObjectKind::kIndex, "public", name}, .table = table, .columns = {"a"}});
    catalogue.add_definition(
        analyze_statement(Dialect::kPostgres, "CREATE INDEX " + name + " ON public.t USING btree (a)").actions.front());
  }
  catalogue.prefer_definitions_of(
      defined_by("CREATE INDEX moved ON t (b); CREATE INDEX dropped ON t (a); CREATE INDEX written ON t (a)"));
  EXPECT_THAT(definitions_on(catalogue, "t", "a"),
              ElementsAre("t index written (a)", "public.t index by_hand USING btree (a)",
                          "public.t index moved USING btree (a)"));
}

}  // namespace
}  // namespace syzygy::migration
