// Which CHECK lets in all that another one does.
#include "migration/sql/postgres/conditions.h"

#include <gtest/gtest.h>

#include <string>

#include "migration/sql/analysis.h"

namespace syzygy::migration {
namespace {

std::string condition(const std::string& check) {
  return analyze_statement(Dialect::kPostgres, "ALTER TABLE t ADD CHECK (" + check + ")")
      .actions.front()
      .get<op::Constraint>()
      .check;
}

bool follows(const std::string& stands, const std::string& wanted) {
  return implies(condition(stands), condition(wanted));
}

TEST(Conditions, OneImpliesAnother) {
  EXPECT_TRUE(follows("a IN ('x', 'y')", "a IN ('y', 'z', 'x')"));
  EXPECT_TRUE(follows("a IN ('x', 'y')", "a::text = ANY (ARRAY['x'::character varying, 'y', 'z']::text[])"));
  EXPECT_TRUE(follows("a = 'x'", "a = 'x' OR a = 'y'"));
  EXPECT_TRUE(follows("a = 'x' OR a = 'y'", "a IN ('x', 'y')"));
  EXPECT_TRUE(follows("a > 3", "a > 3"));
  EXPECT_TRUE(follows("a > 3", "a >= 3"));
  EXPECT_TRUE(follows("a > 3", "a > -1.5"));
  EXPECT_TRUE(follows("a BETWEEN 1 AND 5", "a BETWEEN 0 AND 9"));
  EXPECT_TRUE(follows("length(a) < 10", "length(a) < 20"));
  EXPECT_TRUE(follows("a > 3 AND b > 3", "b > 0"));
  EXPECT_TRUE(follows("a > 3", "a > 0 OR b IS NULL"));
  EXPECT_TRUE(follows("f(a)", "f( a )"));
}

TEST(Conditions, OrItCannotBeTold) {
  EXPECT_FALSE(follows("a IN ('x', 'y')", "a IN ('x')"));
  EXPECT_FALSE(follows("a IN ('x', 'y')", "b IN ('x', 'y')"));
  EXPECT_FALSE(follows("a >= 3", "a > 3"));
  EXPECT_FALSE(follows("a > 3", "a < 9"));
  EXPECT_FALSE(follows("length(a) < 20", "length(a) < 10"));
  EXPECT_FALSE(follows("a > 3 OR b > 3", "a > 3"));
  EXPECT_FALSE(follows("a > 0", "a > 0 AND b > 0"));
  EXPECT_FALSE(follows("f(a)", "g(a)"));
  EXPECT_FALSE(implies("", ""));
}

// Beyond a bound the answer is "no", and comes at once.
TEST(Conditions, AreComparedInBoundedTime) {
  std::string many = "a1 > f(1)";
  for (int i = 2; i < 900; ++i)
    many += (i % 2 == 0 ? " AND a" : " OR a") + std::to_string(i) + " > f(" + std::to_string(i) + ")";
  EXPECT_FALSE(follows(many, many + " AND b > 1"));
}

}  // namespace
}  // namespace syzygy::migration
