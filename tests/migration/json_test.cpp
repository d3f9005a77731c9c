// A JSON text as a tree: what is read, and that any bytes give an answer.
#include "migration/sql/postgres/json.h"

#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include <string>
#include <vector>

namespace syzygy::migration {
namespace {

using testing::ElementsAre;

constexpr std::size_t kDepthMax = 100;

TEST(Json, IsReadWhereItStands) {
  auto tree = JsonTree::read(R"( {"a": [1, -2, 2.5, true, null], "b": {"c": "x"}, "d": {}, "e": "last"} )", kDepthMax);
  ASSERT_TRUE(tree);
  const JsonTree moved = std::move(*tree);
  const JsonValue& root = moved.root();
  ASSERT_TRUE(root.is_object());
  EXPECT_EQ(root.size(), 4U);
  std::vector<std::string> keys;
  for (const JsonValue& member : root) keys.emplace_back(member.key());
  EXPECT_THAT(keys, ElementsAre("a", "b", "d", "e"));
  const JsonValue& numbers = *root.find("a");
  EXPECT_EQ(numbers.front().number(), 1);
  EXPECT_EQ((++numbers.begin())->number(), -2);
  EXPECT_EQ((++ ++numbers.begin())->number(), std::nullopt);
  EXPECT_EQ(numbers.back().text(), "null");
  EXPECT_EQ(root.find("b")->find("c")->text(), "x");
  EXPECT_TRUE(root.find("d")->empty());
  EXPECT_EQ(root.back().text(), "last");
  EXPECT_EQ(root.find("f"), nullptr);
  std::vector<std::string> objects;
  root.walk([&](std::string_view key, const JsonValue&) {
    objects.emplace_back(key);
    return true;
  });
  EXPECT_THAT(objects, ElementsAre("b", "d"));
}

TEST(Json, EscapesStandForWhatTheyMean) {
  const auto text = [](std::string_view json) {
    const auto tree = JsonTree::read(json, kDepthMax);
    return tree ? std::string(tree->root().text()) : "refused";
  };
  EXPECT_EQ(text(R"("a\"b\\c\/\n\t\u003c\u00e9\u20ac\ud83d\ude00z")"), "a\"b\\c/\n\t<\u00e9\u20ac\U0001F600z");
  for (const char* broken : {R"("\x")", R"("\u12")", R"("\ud83d")", R"("\ude00")", R"("\ud83dx")", R"("\)", R"("a)"}) {
    EXPECT_EQ(text(broken), "refused") << broken;
  }
}

// PostgreSQL's parser copies the bytes of a literal into its output, whatever their encoding.
TEST(Json, InvalidUtf8IsKept) {
  for (const std::string bytes : {"\xff", "caf\xe9", "\xc3", "\xc0\x80", "\xed\xa0\x80"}) {
    const std::string json = '"' + bytes + '"';
    const auto tree = JsonTree::read(json, kDepthMax);
    ASSERT_TRUE(tree);
    EXPECT_EQ(tree->root().text(), bytes);
  }
}

TEST(Json, AnyBytesGiveAnAnswer) {
  for (const std::string_view broken : {"", " ", "{", "[", "]", "{]", "[1,]", "[,1]", "{\"a\"}", "{\"a\":}",
                                        "{\"a\":1,}", "{a:1}", "[1 2]", "tru", "-", "[1]x", "\"a\"b", "nul"}) {
    EXPECT_FALSE(JsonTree::read(broken, kDepthMax)) << broken;
  }
  EXPECT_FALSE(JsonTree::read(std::string_view("\"a\0b", 4), kDepthMax));
  EXPECT_FALSE(JsonTree::read(std::string_view("[1]\0", 4), kDepthMax));
  EXPECT_TRUE(JsonTree::read(std::string(kDepthMax, '[') + std::string(kDepthMax, ']'), kDepthMax));
  const auto deep = JsonTree::read(std::string(kDepthMax + 1, '['), kDepthMax);
  ASSERT_FALSE(deep);
  EXPECT_EQ(deep.error(), JsonTree::Refusal::kTooDeep);
}

}  // namespace
}  // namespace syzygy::migration
