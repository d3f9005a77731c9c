#include "base/text.h"

#include <gtest/gtest.h>

namespace syzygy {
namespace {

TEST(Text, TrimRemovesOnlyTheEnds) {
  EXPECT_EQ(trim(" \t a b\r\n"), "a b");
  EXPECT_EQ(trim(" \n"), "");
  EXPECT_EQ(trim(""), "");
  EXPECT_EQ(trim("\r a \r", "\r"), " a ");
}

TEST(Text, CaseAppliesOnlyToAscii) {
  EXPECT_EQ(to_lower("@AZ[É"), "@az[É");
  EXPECT_EQ(to_upper("`az{é"), "`AZ{é");
  EXPECT_TRUE(equals_ignoring_case("Bearer", "bEARER"));
  EXPECT_FALSE(equals_ignoring_case("É", "é"));
  EXPECT_TRUE(starts_with_ignoring_case("JDBC:sqlite", "jdbc:"));
  EXPECT_FALSE(starts_with_ignoring_case("jd", "jdbc:"));
}

}  // namespace
}  // namespace syzygy
