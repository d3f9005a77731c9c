// Which statements of a dump are told, and that the others mean the same.
#include "migration/sql/analysis/deduplication.h"

#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include <algorithm>
#include <string>
#include <vector>

namespace syzygy::migration {
namespace {

using testing::ElementsAre;

ReadStatements read_of(Dialect dialect, const std::string& sql) {
  auto script = split_statements(dialect, sql, "x.sql");
  EXPECT_TRUE(script.has_value());
  return read_statements(dialect, std::move(*script));
}

std::string rows(std::size_t count, const std::string& table = "t") {
  std::string sql;
  for (std::size_t i = 0; i < count; ++i) {
    sql += "INSERT INTO " + table + " (a, b) VALUES (" + std::to_string(i) + (i % 3 == 0 ? ", NULL);\n" : ", 'x');\n");
  }
  return sql;
}

// Each statement took a kilobyte: a million of them 1.1 GB.
TEST(LikeStatements, AMillionRowsAreToldByAFew) {
  for (const Dialect dialect : {Dialect::kPostgres, Dialect::kSqlite}) {
    const std::string sql = "CREATE TABLE t (a int, b text);\n" + rows(500) + rows(500, "u") + "DROP TABLE u;\n";
    const auto plain = split_statements(dialect, sql, "x.sql");
    ReadStatements read = read_of(dialect, sql);
    EXPECT_EQ(read.statements.size(), 2 * ReadStatements::kKeptMax + 2);
    EXPECT_THAT(read.times, ElementsAre(1, 1, 1, 1, 1, 496, 1, 1, 1, 1, 496, 1));
    auto [whole, meanings] = std::move(read).whole();
    EXPECT_EQ(whole, *plain);
    ASSERT_EQ(meanings.size(), whole.size());
    for (std::size_t i = 0; i < whole.size(); ++i) {
      EXPECT_EQ(meanings[i], analyze_statement(dialect, whole[i].text)) << i;
    }
    EXPECT_EQ(meanings.distinct().size(), 12);
  }
}

TEST(LikeStatements, OfOneShapeIsWhatMeansTheSame) {
  const struct {
    const char* one;
    const char* other;
    bool alike;
  } cases[] = {
      {"INSERT INTO t VALUES (1, 'a')", "INSERT INTO t VALUES (-2.5, NULL), (3, 'it''s')", true},
      {"INSERT INTO t (a) VALUES (1)", "INSERT INTO t (b) VALUES (1)", false},
      {"INSERT INTO t VALUES (1)", "INSERT INTO u VALUES (1)", false},
      {"INSERT INTO t VALUES (1)", "INSERT INTO \"T\" VALUES (1)", false},
      {"UPDATE t SET a = 1 WHERE id = 2", "UPDATE t SET a = 7 WHERE id = 3", true},
      {"UPDATE t SET a = 1 WHERE id = 2", "UPDATE t SET a = 1", false},
      {"DELETE FROM t WHERE id = 2", "DELETE FROM t WHERE id = 3", true},
  };
  for (const auto& c : cases) {
    const std::string one = shape_of(Dialect::kPostgres, c.one);
    EXPECT_FALSE(one.empty()) << c.one;
    EXPECT_EQ(one == shape_of(Dialect::kPostgres, c.other), c.alike) << c.one << "\n" << c.other;
    if (c.alike)
      EXPECT_EQ(analyze_statement(Dialect::kPostgres, c.one), analyze_statement(Dialect::kPostgres, c.other));
  }
}

// Values that are names, that call something, or that no server takes: each is read by itself.
TEST(LikeStatements, WhatAValueMayMeanHasNoShape) {
  for (const char* sql : {
           "INSERT INTO t VALUES (nextval('s'))",
           "INSERT INTO t VALUES ('t'::regclass)",
           "INSERT INTO t VALUES (regclass 't')",
           "INSERT INTO t VALUES (1 2)",
           "INSERT INTO t VALUES (1,,2)",
           "INSERT INTO t VALUES (12ab)",
           "INSERT INTO t VALUES (1.2.3)",
           "INSERT INTO t VALUES ()",
           "INSERT INTO t VALUES (1",
           "INSERT INTO t VALUES (1),",
           "INSERT INTO t VALUES ('a' 'b')",
           "INSERT INTO t SELECT 1",
           "INSERT INTO t VALUES (1) RETURNING f()",
           "UPDATE t SET a = f(1)",
           "UPDATE t SET a = 'x' 'y'",
           "DELETE FROM t WHERE a = date '2020-01-01'",
           "SELECT 1",
           "DROP TABLE t",
       }) {
    EXPECT_EQ(shape_of(Dialect::kPostgres, sql), "") << sql;
  }
}

// What lies between may have changed what the words mean; and a new enum value is looked for in each text.
TEST(LikeStatements, EachStretchOfDataIsToldAnew) {
  EXPECT_EQ(read_of(Dialect::kPostgres, rows(9) + "ALTER TABLE t ADD c int;\n" + rows(9)).statements.size(), 11u);
  EXPECT_EQ(read_of(Dialect::kPostgres, "ALTER TYPE e ADD VALUE 'x';\n" + rows(9)).statements.size(), 10u);
}

}  // namespace
}  // namespace syzygy::migration
