// The C++ client decides its votes as the Django client does: both run client/python/tests/vote_vectors.txt.
#include <gmock/gmock.h>
#include <google/protobuf/util/json_util.h>
#include <gtest/gtest.h>

#include <fstream>
#include <sstream>

#include "tests/paths.h"
#include "workflow/run/region_vote.h"

namespace syzygy::workflow {
namespace {

// Without comments, and with each continuation appended to its line.
std::vector<std::string> vote_vector_lines() {
  std::ifstream file(test::source_path("client/python/tests/vote_vectors.txt"));
  std::vector<std::string> lines;
  for (std::string line; std::getline(file, line);) {
    if (line.starts_with(' ')) {
      lines.back() += line;
    } else if (!line.empty() && !line.starts_with('#')) {
      lines.push_back(line);
    }
  }
  return lines;
}

std::string ready_text(const Config& config, const v1::Target& target, std::istream& files) {
  std::vector<migration::Migration> directory;
  for (std::string file; files >> file;) {
    const std::size_t equals = file.find('=');
    directory.emplace_back().id = StepId{file.substr(0, equals)};
    directory.back().up.content = equals == std::string::npos ? "a" : file.substr(equals + 1);
  }
  const auto ready = ready_migrations(config, target, directory);
  if (!ready) return "nothing";
  std::string text;
  for (const auto& [id, content] : ready->contents) text += id.value + " ";
  text += "with";
  for (const std::string& region : config_without_vote(config, target, *ready, ready->last).expect)
    text += " " + region;
  return text;
}

std::string vote_decision(const v1::Target& target, const std::string& question) {
  Config config;
  config.party = "eu";
  config.regions = {"eu", "us", "ap"};
  std::istringstream words(question);
  std::string verb;
  words >> verb;
  if (verb == "ready") return ready_text(config, target, words);
  words >> config.release;
  if (verb == "rollback") return may_be_unseen_rollback(config, target) ? "yes" : "no";
  EXPECT_EQ(verb, "votes");
  const std::string obstacle = rollout_of(config, question.ends_with(" deployed"), target).obstacle;
  return obstacle.empty() ? "yes" : "no: " + obstacle;
}

TEST(VoteVectors, EachDecision) {
  const std::vector<std::string> lines = vote_vector_lines();
  ASSERT_FALSE(lines.empty());
  v1::Target target;
  for (const std::string& line : lines) {
    SCOPED_TRACE(line);
    if (line.starts_with("target ")) {
      target.Clear();
      ASSERT_TRUE(google::protobuf::util::JsonStringToMessage(line.substr(line.find(' ')), &target).ok());
      continue;
    }
    const std::size_t arrow = line.find(" -> ");
    const std::string decision = vote_decision(target, line.substr(0, arrow));
    const std::string expected = line.substr(arrow + 4);
    if (expected.starts_with("no: ")) {
      EXPECT_THAT(decision, testing::HasSubstr(expected.substr(4)));
    } else {
      EXPECT_EQ(decision, expected);
    }
  }
}

}  // namespace
}  // namespace syzygy::workflow
