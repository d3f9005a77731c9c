// What others wrote, made fit for a line of ours.
#include "base/escaping.h"

#include <gtest/gtest.h>

#include "base/name.h"

namespace syzygy {
namespace {

TEST(Shown, LeavesLettersAsTheyAre) {
  EXPECT_EQ(sanitize_line(""), "");
  EXPECT_EQ(sanitize_line("drops table \"a b\""), "drops table \"a b\"");
  EXPECT_EQ(sanitize_line("Z\u00fcrich \u6771\u4eac \U0001f30d"), "Z\u00fcrich \u6771\u4eac \U0001f30d");
}

TEST(Shown, ControlCharactersAreSpaces) {
  EXPECT_EQ(sanitize_line("a\nb\x1b[31m\x7f"), "a b [31m ");
  EXPECT_EQ(sanitize_line(std::string_view("a\0b", 3)), "a b");
  EXPECT_EQ(sanitize_line("a\u0085b\u2028c\u00a0d"), "a b c\u00a0d");
}

TEST(Shown, BytesThatAreNoUtf8AreQuestionMarks) {
  EXPECT_EQ(sanitize_line("caf\xe9"), "caf?");
  EXPECT_EQ(sanitize_line("\xc3"), "?");
  EXPECT_EQ(sanitize_line("\xed\xa0\x80!"),
            "??"
            "?!");  // a surrogate
  EXPECT_EQ(sanitize_line("\xff\u00e9\xc0\xaf"), "?\u00e9??");
  EXPECT_TRUE(is_utf8(sanitize_line("\xf0\x9f\x8c")));
}

TEST(Utf8, IsSeenWhereverItStands) {
  for (std::size_t size = 0; size < 40; ++size) {
    const std::string ascii(size, 'a');
    EXPECT_TRUE(is_utf8(ascii));
    for (std::size_t at = 0; at <= size; ++at) {
      for (const auto& [bytes, valid] :
           {std::pair{"\xc3\xa9", true}, {"\xf0\x9f\x8c\x8d", true}, {"\xe9", false}, {"\xc3", false}}) {
        std::string text = ascii;
        text.insert(at, bytes);
        EXPECT_EQ(is_utf8(text), valid) << at << " of " << size;
      }
    }
  }
}

TEST(Shown, LinesStayLines) {
  EXPECT_EQ(sanitize_text(""), "");
  EXPECT_EQ(sanitize_text("a\n\tb\x1b[2J\r\n"), "a\n\tb [2J \n");
  EXPECT_EQ(sanitize_text("\n\n"), "\n\n");
  EXPECT_EQ(sanitize_text("caf\xe9\n\u009b"), "caf?\n ");
}

}  // namespace
}  // namespace syzygy
