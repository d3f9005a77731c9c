#include "migration/source/non_atomic.h"

#include <gtest/gtest.h>

#include <string>
#include <vector>

namespace syzygy::migration {
namespace {

constexpr const char* kAddGuest = "ALTER TYPE role ADD VALUE 'guest';\n";

bool becomes_non_atomic(const std::string& sql) {
  std::vector<Migration> migrations(2);
  migrations[0].up.text =
      "CREATE TYPE role AS ENUM ('user'); CREATE TYPE ticket AS ENUM ('guest');"
      "CREATE TABLE users (id int, role role, roles role[], note text, ticket ticket); CREATE TABLE logs (role text);";
  migrations[1].up.text = sql;
  mark_non_atomic(migrations);
  return migrations[1].up.no_transaction;
}

TEST(NonAtomic, AFileThatUsesItsNewEnumValue) {
  for (const char* use : {
           "ALTER TABLE users ALTER role SET DEFAULT 'guest'",
           "ALTER TABLE public.users ALTER roles SET DEFAULT ARRAY['guest']::role[]",
           "ALTER TABLE users ALTER roles SET DEFAULT '{user,\"guest\"}'",
           "ALTER TABLE users ADD COLUMN other public.role NOT NULL DEFAULT 'guest'",
           "ALTER TABLE users ADD CHECK (role <> 'guest')",
           "CREATE TABLE invites (role role DEFAULT 'guest')",
           "CREATE INDEX ON users (id) WHERE role IN ('user', 'guest')",
           "CREATE VIEW guests AS SELECT id FROM users u WHERE 'guest' = u.role",
           "UPDATE users SET role = 'guest' WHERE id = 1",
           "UPDATE users SET role = CASE WHEN id = 1 THEN 'guest' ELSE role END",
           "INSERT INTO users (id, role) VALUES (1, 'user'), (2, 'guest')",
           "INSERT INTO users (role, id) SELECT 'guest', 1",
           "DELETE FROM users WHERE role = 'guest'",
       }) {
    EXPECT_TRUE(becomes_non_atomic(std::string(kAddGuest) + use)) << use;
    EXPECT_FALSE(becomes_non_atomic(use)) << use;
  }
}

TEST(NonAtomic, AFileWithAStatementThatATransactionRefuses) {
  EXPECT_TRUE(becomes_non_atomic("ALTER TABLE users ADD a int; CREATE INDEX CONCURRENTLY i ON users (a)"));
  EXPECT_TRUE(becomes_non_atomic("DO $$ BEGIN UPDATE users SET id = 1; COMMIT; END $$"));
  EXPECT_FALSE(becomes_non_atomic("BEGIN; CREATE INDEX CONCURRENTLY i ON users (id); COMMIT"));
}

// Each of these is atomic in the plan hash of 0.8.0.
TEST(NonAtomic, NoFileThatCouldSucceedInATransaction) {
  for (const char* other : {
           "ALTER TABLE users ALTER note SET DEFAULT 'guest'",
           "ALTER TABLE users ALTER ticket SET DEFAULT 'guest'",
           "ALTER TABLE users ADD COLUMN IF NOT EXISTS role role DEFAULT 'guest'",
           "ALTER TABLE logs ALTER role TYPE role USING CASE WHEN role = 'guest' THEN 'user'::role END",
           "ALTER TABLE unknown ALTER role SET DEFAULT 'guest'",
           "UPDATE users SET note = 'guest' WHERE role = 'user'",
           "UPDATE users SET note = NULL WHERE role::text = 'guest'",
           "UPDATE users SET role = (CASE WHEN id = 1 THEN 'guest' END)::role",
           "INSERT INTO users (note, role) VALUES ('guest', 'user')",
           "DELETE FROM users USING logs WHERE logs.role = 'guest'",
           "DELETE FROM users USING (SELECT 'a' AS role) s WHERE s.role = 'guest'",
           "DO $$ BEGIN IF false THEN UPDATE users SET role = 'guest'; END IF; END $$",
           "CREATE FUNCTION f() RETURNS role LANGUAGE plpgsql AS $$ BEGIN RETURN 'guest'::role; END $$",
           "ALTER TYPE role RENAME TO old; CREATE TYPE role AS ENUM ('guest'); SELECT 'guest'::role",
       }) {
    EXPECT_FALSE(becomes_non_atomic(std::string(kAddGuest) + other)) << other;
  }
  EXPECT_FALSE(becomes_non_atomic("ALTER TYPE role ADD VALUE IF NOT EXISTS 'guest'; SELECT 'guest'::role"));
  EXPECT_FALSE(becomes_non_atomic("CREATE TYPE t AS ENUM (); ALTER TYPE t ADD VALUE 'a'; SELECT 'a'::t"));
}

}  // namespace
}  // namespace syzygy::migration
