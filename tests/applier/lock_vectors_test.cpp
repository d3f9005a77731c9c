// The applier decides as the Django client does: both run client/python/tests/lock_vectors.txt.
#include <gtest/gtest.h>

#include <fstream>
#include <iterator>
#include <optional>
#include <sstream>
#include <string>
#include <vector>

#include "db/table_locks.h"
#include "tests/paths.h"

namespace syzygy::applier {
namespace {

TEST(LockVectors, AllDecisionsAgree) {
  std::ifstream file(test::source_path("client/python/tests/lock_vectors.txt"));
  db::Approach approach(Duration{1});
  int decisions = 0;
  for (std::string line; std::getline(file, line);) {
    std::istringstream text(line);
    const std::vector<std::string> words(std::istream_iterator<std::string>{text}, {});
    if (words.empty() || words[0] == "#") continue;
    if (words[0] == "timeout") {
      approach = db::Approach(Duration{std::stoi(words.at(1))});
    } else if (words[0] == "refused") {
      approach.refused();
    } else {
      ASSERT_GE(words.size(), 5U) << line;
      const auto wait = approach.observe(Duration{std::stoi(words[1])}, {words.begin() + 2, words.end() - 3});
      EXPECT_EQ(wait ? "wait" : "pause", words[words.size() - 2]) << line;
      EXPECT_EQ(wait.value_or(approach.pause()).count(), std::stoi(words.back())) << line;
      ++decisions;
    }
  }
  EXPECT_GT(decisions, 20);
}

}  // namespace
}  // namespace syzygy::applier
