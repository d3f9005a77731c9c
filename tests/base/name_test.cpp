#include "base/name.h"

#include <gtest/gtest.h>

#include <string>

#include "base/hex.h"

namespace syzygy {
namespace {

TEST(Hex, DecodesOnlyWhatItEncodes) {
  std::string bytes;
  for (int value = 0; value < 256; ++value) bytes.push_back(static_cast<char>(value));
  EXPECT_EQ(from_hex(in_hex(bytes)), bytes);
  for (const char* other : {"0", "0g", "g0", "-1", "AB"}) EXPECT_FALSE(from_hex(other)) << other;
}

TEST(Name, PrintableUtf8IsAName) {
  for (const char* good : {"eu-west", "a", "Zürich 1", "東京", "a/b:c"}) EXPECT_TRUE(check_name("party", good)) << good;
  EXPECT_TRUE(check_name("party", std::string(kNameBytesMax, 'x')));
}

TEST(Name, WhatWouldBreakALogLineOrAKeyIsRefusedAndNamed) {
  for (const std::string& bad :
       {std::string(), std::string("a\nb"), std::string("a\0b", 3), std::string(" a"), std::string("a "),
        std::string("\x7f"), std::string("\xc2\x85"), std::string("\xe2\x80\xa8"), std::string("\xc0\x80"),
        std::string("\xed\xa0\x80"), std::string("\xf4\x90\x80\x80"), std::string("\xff"), std::string("\xe2\x82"),
        std::string(kNameBytesMax + 1, 'x')}) {
    const auto result = check_name("party", bad);
    ASSERT_FALSE(result) << ascii_excerpt(bad);
    EXPECT_EQ(result.error().reason, "NAME_INVALID");
    EXPECT_EQ(result.error().message.find('\n'), std::string::npos);
    EXPECT_LT(result.error().message.size(), 400u);
  }
}

TEST(Name, PrintableEscapesAndCuts) {
  EXPECT_EQ(ascii_excerpt("a\nb\\"), "a\\x0ab\\x5c");
  EXPECT_EQ(ascii_excerpt("abcdef", 3), "abc...");
}

}  // namespace
}  // namespace syzygy
