#include "base/percent.h"

#include <gtest/gtest.h>

#include <optional>
#include <string>
#include <string_view>

namespace syzygy {
namespace {

TEST(PercentEncode, LeavesOnlyUnreservedAndKeptCharacters) {
  EXPECT_EQ(percent_encode("aZ09-._~"), "aZ09-._~");
  EXPECT_EQ(percent_encode(std::string("a/b %+@\0\xff", 9)), "a%2Fb%20%25%2B%40%00%FF");
  EXPECT_EQ(percent_encode("a/b c", "/"), "a/b%20c");
}

TEST(PercentDecode, DecodesAnyByteExactlyOnce) {
  EXPECT_EQ(percent_decode(""), "");
  EXPECT_EQ(percent_decode("a%2Fb%2fc%41"), "a/b/cA");
  EXPECT_EQ(percent_decode("%2541"), "%41");
  EXPECT_EQ(percent_decode("%411"), "A1");
  EXPECT_EQ(percent_decode("%00%ff"), std::string("\0\xff", 2));
}

TEST(PercentDecode, ReadsPlusAsASpaceOnlyOnRequest) {
  EXPECT_EQ(percent_decode("a+b%2B"), "a+b+");
  EXPECT_EQ(percent_decode("a+b%2B", true), "a b+");
}

TEST(PercentDecode, RejectsAPercentWithoutTwoHexadecimalDigits) {
  for (const char* text : {"%", "a%", "%4", "%4g", "%g4", "%%41", "%-1", "%+1", "% 1", "%0x"}) {
    EXPECT_EQ(percent_decode(text), std::nullopt) << text;
  }
  EXPECT_EQ(percent_decode(std::string_view("%41", 2)), std::nullopt);
}

}  // namespace
}  // namespace syzygy
