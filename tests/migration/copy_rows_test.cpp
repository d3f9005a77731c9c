#include "migration/sql/text/copy_rows.h"

#include <gtest/gtest.h>

#include "migration/sql/text/statements.h"

namespace syzygy::migration {
namespace {

Result<std::vector<Statement>> split_dump(std::string_view text) {
  return split_statements(Dialect::kPostgres, text, "f.sql");
}

TEST(CopyRows, BecomeOneInsert) {
  const auto statements = split_dump(
      "\\restrict k3\nCOPY s.\"T\" (a, b) FROM stdin;\n1\t\\N\nx');--\\v\\u\t\\\\N\n\t\n\\.\nSELECT 1;\n\\unrestrict "
      "k3\n");
  ASSERT_TRUE(statements) << statements.error().message;
  ASSERT_EQ(statements->size(), 2U);
  EXPECT_EQ(statements->front().text, "COPY s.\"T\" (a, b) FROM stdin");
  EXPECT_EQ(statements->front().sql(),
            "INSERT INTO s.\"T\" (a,b) OVERRIDING SYSTEM VALUE VALUES\n(E'1',NULL),\n"
            "(E'x'');--\\013\\165',E'\\\\N'),\n(E'',E'')");
  EXPECT_EQ(statements->back().place.line, 7U);
  EXPECT_TRUE(statements->back().comments.empty());
}

TEST(CopyRows, OtherFormsAreRefused) {
  const std::string too_many = "COPY t (a) FROM stdin;\n" + std::string(kCopyRowsBytesMax, 'x') + "\n\\.\n";
  for (const std::string_view text : std::initializer_list<std::string_view>{
           "COPY t (a) FROM stdin;\n1\n", "COPY t FROM stdin;\n1\n\\.\n", "COPY t (a) FROM stdin; SELECT 1;\n1\n\\.\n",
           "COPY BINARY t (a) FROM stdin;\n1\n\\.\n", "SELECT 1\nCOPY t (a) FROM stdin;\n1\n\\.\n", too_many}) {
    const auto statements = split_dump(text);
    ASSERT_FALSE(statements) << text.substr(0, 60);
    EXPECT_EQ(statements.error().reason, "SQL_COPY_STDIN") << text.substr(0, 60);
  }
}

TEST(CopyRows, RestrictHidesNothingElseOnItsLine) {
  const auto statements = split_dump("\\restrict k3 \\i other.sql\n");
  ASSERT_FALSE(statements);
  EXPECT_EQ(statements.error().reason, "SQL_SHELL_COMMAND");
}

}  // namespace
}  // namespace syzygy::migration
