#include "address/address.h"

#include <gtest/gtest.h>

#include "address/postgres.h"
#include "address/sqlite.h"

namespace syzygy::address {
namespace {

constexpr Asks kDatabase{.flag = "--database", .reason = "DATABASE_URL_INVALID"};

std::string refused(std::string_view url) {
  const auto read = read_postgres(url, kDatabase);
  return read ? "accepted" : read.error().message;
}

std::string value_of(const Pairs& pairs, std::string_view name) {
  std::string value = "(none)";
  for (const auto& [key, text] : pairs) {
    if (key == name) value = text;
  }
  return value;
}

TEST(Address, IsOfAKindInAnyToolsSpelling) {
  for (const char* url : {"postgresql://h/d", "postgres://h/d", "postgresql+psycopg://h/d", "jdbc:postgresql://h/d",
                          "pgx5://h/d", " postgresql://h/d\n"}) {
    EXPECT_EQ(kind_of(url), Kind::kPostgres) << url;
  }
  for (const char* url :
       {"sqlite:a.db", "sqlite3://a.db", "file:a.db", "jdbc:sqlite:a.db", "sqlite+pysqlite:///a.db"}) {
    EXPECT_EQ(kind_of(url), Kind::kSqlite) << url;
  }
  for (const char* url : {"", ":", "postgresql", "postgresql:h", "mysql://h/d", "h/d", "u:p@h/d"}) {
    EXPECT_EQ(kind_of(url), Kind::kOther) << url;
  }
}

TEST(Address, PasswordsAreTakenOutOfWhatIsShown) {
  const std::pair<const char*, const char*> texts[] = {
      {"", ""},
      {"sqlite:/a/b", "sqlite:/a/b"},
      {"postgresql://u:p@h:1/d", "postgresql://u:***@h:1/d"},
      {"postgresql://u@h:1/d", "postgresql://u@h:1/d"},
      {"postgresql://h:1/d", "postgresql://h:1/d"},
      {"redis://:p@h:1/0", "redis://:***@h:1/0"},
      {"redis://u:p@ss:w/o?r#d@h:1/0", "redis://u:***@h:1/0"},
      {"postgresql://u@h/d?password=a&x=1&sslpassword=b", "postgresql://u@h/d?password=***&x=1&sslpassword=***"},
      {"not expected: redis://a:b@c and redis://d:e@f.", "not expected: redis://a:***@c and redis://d:***@f."},
      {"see http://h/ or a@b", "see http://h/ or a@b"},
      {"host=h password=p dbname=d", "host=h password=*** dbname=d"},
  };
  for (const auto& [text, shown] : texts) EXPECT_EQ(without_passwords(text), shown);
  EXPECT_EQ(
      without_passwords("no such flag: --databse=postgresql://u:a b'c@h/d", {"--databse=postgresql://u:a b'c@h/d"}),
      "no such flag: --databse=postgresql://u:***@h/d");
}

TEST(PostgresAddress, APieceOfAPasswordIsNeverTakenForAnythingElse) {
  for (const std::string password : {"Qm9v/ZmFy+cXU4=", "Qm9v@ZmFy", "12/ZmFy", "Qm9v/Zm?Fy=4", "1/Zm?sslmode=Fy",
                                     "Qm9v%zz", "Qm9v/Zm#Fy", "Qm9v:1/ZmFy", "1/Z?Qm9v"}) {
    const std::string said = refused("postgresql://user:" + password + "@host:5432/shop");
    EXPECT_TRUE(said.contains("%2F")) << password << ": " << said;
    for (const char* piece : {"Qm9v", "ZmFy", "Fy", "cXU4"}) EXPECT_FALSE(said.contains(piece)) << said;
  }
  EXPECT_TRUE(refused("postgresql://user:Qm9v/shop").contains("@HOST is missing"));
  // What can be meant in one way only is taken.
  const auto read = read_postgres("postgresql://user:a%2Fb?c#d:e@host:5432/shop", kDatabase);
  ASSERT_TRUE(read) << read.error().message;
  EXPECT_EQ(value_of(read->keywords, "password"), "a/b?c#d:e");
  EXPECT_EQ(value_of(read->keywords, "dbname"), "shop");
}

TEST(PostgresAddress, HostsAndParametersAreLibpqs) {
  const auto read =
      read_postgres("postgres://a:1,[::1],c:3/d%20e?user=app@server&sslmode=no-verify&options=-c%20x%3D1\n", kDatabase);
  ASSERT_TRUE(read) << read.error().message;
  EXPECT_EQ(conninfo(read->keywords),
            "dbname='d e' host='a,::1,c' port='1,,3' user='app@server' sslmode='require' options='-c x=1' ");
  EXPECT_TRUE(read->settings.empty());
  EXPECT_EQ(value_of(read_postgres("postgresql:///d?host=/run/pg", kDatabase)->keywords, "host"), "/run/pg");
}

TEST(PostgresAddress, ParametersOfOtherToolsMeanWhatTheyMeanThere) {
  const auto read = read_postgres(
      "postgresql://h/d?schema=My%20App&pgbouncer=true&connection_limit=5&role=owner&ApplicationName=shop", kDatabase);
  ASSERT_TRUE(read) << read.error().message;
  EXPECT_EQ(value_of(read->settings, "search_path"), "\"My App\"");
  EXPECT_EQ(value_of(read->settings, "role"), "owner");
  EXPECT_EQ(value_of(read->keywords, "application_name"), "shop");
  EXPECT_EQ(read->settings.size(), 2U);
  EXPECT_EQ(value_of(read_postgres("postgresql://h/d?search_path=a,b", kDatabase)->settings, "search_path"), "a,b");
  for (const auto& [query, first] : std::initializer_list<std::pair<std::string, std::string>>{
           {"?search_path=a,b", "a"},
           {"?schema=My%20App", "My App"},
           {"?search_path=%22$user%22,%20Shop", "shop"},
           {"?options=-c%20statement_timeout%3D0%20-csearch_path%3D%22a%22%22b%22", "a\"b"},
           {"?options=-c%20search_path%3Da%20--search_path%3Db\\%20,c", "b"}}) {
    EXPECT_EQ(read_postgres("postgresql://h/d" + query, kDatabase)->first_schema(), first) << query;
  }
  EXPECT_EQ(read_postgres("postgresql://h/d?options=-c%20my.search_path%3Da", kDatabase)->first_schema(), std::nullopt);
  EXPECT_EQ(as_options({{"a", "b c"}, {"d", "e"}}), "-c a=b\\ c -c d=e");
}

TEST(PostgresAddress, WhatIsNotKnownIsNamedWithWhatToWriteInstead) {
  EXPECT_TRUE(refused("postgresql://h/d?sslmod=require").contains("unknown parameter sslmod; use sslmode"));
  EXPECT_TRUE(refused("postgresql://h/d?enable_x=on").contains("options=-c%20enable_x%3DVALUE"));
  EXPECT_TRUE(refused("postgresql://h/d?x-migrations-table=t").contains("x-migrations-table"));
  EXPECT_TRUE(refused("postgresql://h/d?lock_timeout=5").contains("--lock-timeout"));
  EXPECT_TRUE(refused("postgresql://h/d\n?sslmode=require").contains("line break"));
  const Asks store{.flag = "--store", .reason = "R", .own = {"schema"}, .schema_is = "schema=NAME"};
  EXPECT_TRUE(read_postgres("postgresql://h/d?search_path=a", store).error().message.contains("use schema=NAME"));
  EXPECT_EQ(value_of(read_postgres("postgresql://h/d?schema=a", store)->own, "schema"), "a");
}

TEST(SqliteAddress, FormsAndParametersOfOtherTools) {
  const std::pair<const char*, const char*> paths[] = {
      {"sqlite:///srv/a.db", "/srv/a.db"},
      {"sqlite:a.db", "a.db"},
      {"sqlite://a.db", "a.db"},
      {"sqlite3:///srv/a%20b.db", "/srv/a%20b.db"},
      {"file:/srv/a%3Fb.db", "/srv/a?b.db"},
      {"file://localhost/a.db", "/a.db"},
      {"sqlite:/srv/a.db?mode=rwc&cache=shared\n", "/srv/a.db"},
  };
  for (const auto& [url, path] : paths) {
    const auto read = read_sqlite(url);
    ASSERT_TRUE(read) << url << ": " << read.error().message;
    EXPECT_EQ(read->path, path) << url;
  }
  const auto read = read_sqlite("file:a.db?mode=ro&_journal_mode=WAL&_pragma=foreign_keys(1)");
  ASSERT_TRUE(read) << read.error().message;
  EXPECT_EQ(read->open, Sqlite::Open::kReadOnly);
  EXPECT_EQ(read->pragmas, (Pairs{{"journal_mode", "WAL"}, {"foreign_keys", "1"}}));
  for (const char* url :
       {"sqlite:", "sqlite://", "sqlite:///a/", "sqlite::memory:", "sqlite:a?mode=memory", "sqlite:a?vfs=x",
        "sqlite:a?_journal=a;b", "sqlite:a?_pragma=key(x)", "sqlite:a?b c", "file:a%zz"}) {
    EXPECT_FALSE(read_sqlite(url)) << url;
  }
  EXPECT_TRUE(read_sqlite("sqlite:a?vfs=unix").error().message.contains("parameter vfs"));
}

}  // namespace
}  // namespace syzygy::address
