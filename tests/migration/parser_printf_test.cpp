// What stands in for libpg_query's printf writes what that one would.
#include <gtest/gtest.h>

#include <array>
#include <climits>
#include <string>

extern "C" {
// As PostgreSQL's stringinfo.h has them.
struct StringInfoData {
  char* data;
  int len, maxlen, cursor;
};
void appendStringInfo(StringInfoData* to, const char* format, ...);
}

namespace syzygy {
namespace {

TEST(ParserPrintf, WritesTheSameAtAnyLengthAndWithAnyConversion) {
  for (std::size_t size = 0; size < 300; ++size) {
    const std::string text(size, '%');
    std::array<char, 1024> room{};
    StringInfoData to{room.data(), 0, static_cast<int>(room.size()), 0};
    appendStringInfo(&to, "<%s,%d>", text.c_str(), INT_MIN);
    appendStringInfo(&to, "%d%%%c%04x", 0, 'c', 255);
    EXPECT_EQ(room.data(), "<" + text + ",-2147483648>0%c00ff");
  }
}

}  // namespace
}  // namespace syzygy
