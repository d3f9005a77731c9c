// The printer of diagnostics, and the forms of SQL text that commit hooks do not change.
#include "migration/rules/diagnostics/diagnostic.h"

#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include <random>

#include "migration/sql/text/white_space.h"

namespace syzygy::migration {
namespace {

using testing::HasSubstr;

Diagnostic sample_question() {
  return {.file = "my migrations/2.sql",
          .place = Place{12, 3},
          .problem = "changes the type of column price of table items from numeric to int4",
          .rule = "change-type",
          .statement = "ALTER TABLE items ALTER price TYPE int",
          .question = "Does new code work with the old type?",
          .fixes = {stage_fix("if so", Stage::kPostDeploy), edit_fix("write instead", "SELECT 1;\nSELECT 2;")},
          .notes = {"A note."}};
}

TEST(Diagnostic, PrintsItsPartsInOrder) {
  EXPECT_EQ(describe(sample_question()),
            "my migrations/2.sql:12:3: error: changes the type of column price of table items from numeric to int4 "
            "[change-type]\n"
            "  12 | ALTER TABLE items ALTER price TYPE int\n"
            "  Does new code work with the old type?\n"
            "  fix: if so:\n      syzygy split 'my migrations/2.sql' --stage post_deploy\n"
            "  or: write instead:\n      SELECT 1;\n      SELECT 2;\n"
            "  A note.");
}

TEST(Diagnostic, WrapsProseButNoCommand) {
  const std::string text = describe(sample_question(), {.columns = 40, .numbered = true});
  EXPECT_LE(text.find('\n'), 40U);
  EXPECT_THAT(text, HasSubstr("\n  1) if so:\n      syzygy split 'my migrations/2.sql' --stage post_deploy\n  2) "));
}

TEST(Diagnostic, SurvivesInAnError) {
  EXPECT_EQ(describe(diagnostic_of(error_with("SPLIT_REFUSED", sample_question()))), describe(sample_question()));
}

TEST(Diagnostic, PrintsNoControlCharacter) {
  const std::string escape = "\x1b[2J";
  const Diagnostic hostile{escape, Place{}, escape, escape, escape, "", escape, {edit_fix(escape, escape)}, {escape}};
  EXPECT_EQ(describe(hostile).find('\x1b'), std::string::npos);
}

TEST(WhiteSpace, KeepsBlanksInLiterals) {
  EXPECT_EQ(without_trailing_blanks(Dialect::kPostgres, "SELECT 'a \n', \t\n$$b \n$$; -- c  \n\n\n"),
            "SELECT 'a \n',\n$$b \n$$; -- c\n");
}

TEST(WhiteSpace, NeverChangesAToken) {
  const std::vector<std::string> words{" ",        " ",        "\n",      "\t",        "a,", "'x \n'",
                                       "\"y \n\"", "$$z \n$$", "-- c \n", "/* d \n*/", ";"};
  std::mt19937 random(1);
  for (int round = 0; round < 500; ++round) {
    std::string text;
    for (int i = 0; i < 12; ++i) text += words[random() % words.size()];
    const std::string trimmed = without_trailing_blanks(Dialect::kPostgres, text);
    EXPECT_EQ(token_text(Dialect::kPostgres, trimmed), token_text(Dialect::kPostgres, text)) << text;
    EXPECT_EQ(without_trailing_blanks(Dialect::kPostgres, trimmed), trimmed) << text;
  }
}

}  // namespace
}  // namespace syzygy::migration
