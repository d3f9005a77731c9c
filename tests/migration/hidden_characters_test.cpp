#include <gtest/gtest.h>

#include <string>

#include "migration/sql/text/hidden_characters.h"

namespace syzygy::migration {
namespace {

std::string found(std::string_view text, Dialect dialect = Dialect::kPostgres) {
  const auto hidden = hidden_character(dialect, text);
  return hidden ? hidden->name + " at " + std::to_string(hidden->offset) : "";
}

TEST(HiddenCharacters, InNamesAndBetweenWords) {
  EXPECT_EQ(found("DROP TABLE loaf\u00a0"), "a no-break space (U+00A0) at 15");
  EXPECT_EQ(found("ALTER TABLE loaf ADD c\u200b int"), "a zero-width character (U+200B) at 22");
  EXPECT_EQ(found("SELECT 5 \u2013 3"), "a typographic dash (U+2013) at 9");
  EXPECT_EQ(found("INSERT INTO loaf VALUES (\u2018rye\u2019)"), "a typographic quote (U+2018) at 25");
  for (const char* text :
       {"SELECT \"loaf\u00a0\"", "CREATE TABLE \u201cloaf\u201d (a int)", "SELECT a\u00adb", "SELECT \ufeff a",
        "SELECT a \u2264 3", "SELECT \u202ea", "DO $$ BEGIN DELETE\u00a0FROM loaf; END $$",
        "CREATE FUNCTION f() RETURNS int LANGUAGE sql AS $x$ SELECT\u200b 1 $x$"}) {
    EXPECT_NE(found(text), "") << text;
  }
  EXPECT_NE(found("SELECT a\u00a0b", Dialect::kSqlite), "");
}

TEST(HiddenCharacters, TextsAndOtherScriptsAreTheAuthors) {
  for (const char* text :
       {"INSERT INTO loaf VALUES ('\u00a0\u201crye\u201d \u2013 5\u202f%\ufeff')", "SELECT 1 -- a\u00a0b \u2026",
        "SELECT /* \u200b */ 1", "COMMENT ON TABLE loaf IS $$so\u00a0it\u2019s$$",
        "ALTER TABLE brot ADD gr\u00f6\u00dfe int", "SELECT \u0645\u06cc\u200c\u062e\u0648\u0627\u0647\u0645",
        "SELECT 1 AS \"baker\u2019s dozen \u2013 net\"",
        "CREATE FUNCTION f() RETURNS int LANGUAGE plpython3u AS $$ x = '\u00a0' $$",
        "DO $$ BEGIN RAISE NOTICE '\u00a0\u2026'; END $$", "SELECT 1"}) {
    EXPECT_EQ(found(text), "") << text;
  }
}

TEST(HiddenCharacters, AnyBytesHaveAnAnswer) {
  EXPECT_EQ(found("SELECT \xc2"), "");
  EXPECT_EQ(found("SELECT \xe2\x80"), "");
  EXPECT_EQ(found("\xff\xfe\xa0"), "");
}

}  // namespace
}  // namespace syzygy::migration
