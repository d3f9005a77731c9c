// What `regions` implies for the settings, and which of two conflicting settings wins.
#include <gmock/gmock.h>
#include <gtest/gtest.h>
#include <unistd.h>

#include <filesystem>
#include <fstream>
#include <map>

#include "client/cli/config/command_line.h"
#include "workflow/daemon/convert.h"
#include "workflow/text/messages.h"
#include "workflow/text/region_terms.h"

namespace syzygy::cli {
namespace {

class DeploymentSettings : public testing::Test {
 protected:
  static constexpr const char* kRegions = "regions = [\"eu\", \"us\"]\n";

  void TearDown() override { std::filesystem::remove(file_); }

  std::variant<Invocation, Ends> parse(const std::string& file, std::vector<const char*> words) {
    std::ofstream(file_) << file;
    words.insert(words.begin(), {"syzygy", "--config", file_.c_str()});
    return parse_command_line(static_cast<int>(words.size()), words.data(), [this](const std::string& name) {
      return environment_.contains(name) ? environment_.at(name).c_str() : nullptr;
    });
  }
  Settings settings(const std::string& file, const std::vector<const char*>& words) {
    return std::get<Invocation>(parse(file, words)).settings;
  }
  // "1", or "0 eu us" for a list of names.
  std::string quorum(const std::string& file, const std::vector<const char*>& words) {
    const v1::Quorum asked = quorum_of(settings(file, words)).value_or(v1::Quorum{});
    std::string text = std::to_string(asked.parties());
    for (const std::string& name : asked.roster()) text += " " + name;
    return text;
  }

  const std::string file_ = testing::TempDir() + "syzygy-" + std::to_string(::getpid()) + ".toml";
  std::map<std::string, std::string> environment_;
};

TEST_F(DeploymentSettings, RegionsAreTheQuorumUnlessAStrongerSourceGivesOne) {
  const std::string file = std::string(kRegions) + "quorum = 5\n";
  EXPECT_EQ(quorum(file, {"migrate", "--pre-deploy"}), "1");
  EXPECT_EQ(quorum(file, {"migrate", "--post-deploy"}), "0 eu us");
  EXPECT_EQ(quorum(file, {"migrate"}), "0 eu us");
  EXPECT_EQ(quorum(file, {"migrate", "--pre-deploy", "--quorum", "3"}), "3");
  environment_["SYZYGY_EXPECT"] = "ap";
  EXPECT_EQ(quorum(file, {"migrate", "--post-deploy"}), "0 ap");
}

TEST_F(DeploymentSettings, TheFileMayAddApproversToTheRegions) {
  const std::string file = std::string(kRegions) + "expect = [\"eu\", \"us\", \"dba\"]\n";
  EXPECT_EQ(quorum(file, {"migrate", "--pre-deploy"}), "1");
  EXPECT_EQ(quorum(file, {"migrate", "--post-deploy"}), "0 eu us dba");
  EXPECT_EQ(quorum(std::string(kRegions) + "expect = [\"eu\"]", {"migrate", "--post-deploy"}), "0 eu us");
}

TEST_F(DeploymentSettings, AFlagOverridesTheKeyThatItConflictsWith) {
  EXPECT_EQ(quorum(R"(expect = ["eu", "us"])", {"migrate", "--quorum", "1"}), "1");
  EXPECT_EQ(quorum(R"(expect = ["eu", "us"])", {"migrate", "--quorum", "2"}), "2 eu us") << "they do not conflict";
  EXPECT_EQ(quorum("quorum = 3", {"migrate", "--expect", "eu"}), "0 eu");
  EXPECT_FALSE(settings("pre_deploy = true", {"wait", "--post-deploy"}).pre_deploy);
  EXPECT_EQ(settings(R"(to = "7")", {"migrate", "--revert-to", "3"}).to, "");
}

TEST_F(DeploymentSettings, PostDeployVotesAndWaitsOnlyWhenAsked) {
  EXPECT_TRUE(settings(kRegions, {"migrate", "--post-deploy"}).exits_when_pending);
  const Settings waiting = settings(kRegions, {"migrate", "--post-deploy", "--timeout", "1h"});
  EXPECT_TRUE(waiting.vote && !waiting.exits_when_pending);
  EXPECT_FALSE(settings(kRegions, {"migrate", "--post-deploy", "--vote=false"}).exits_when_pending);
  EXPECT_FALSE(settings(kRegions, {"migrate"}).vote);
  EXPECT_FALSE(settings("", {"migrate", "--post-deploy"}).vote);
}

TEST_F(DeploymentSettings, RegionIsAnotherNameForParty) {
  EXPECT_EQ(settings(R"(region = "key")", {"sidecar"}).party, "key");
  environment_["SYZYGY_REGION"] = "region";
  EXPECT_EQ(settings(R"(party = "key")", {"sidecar"}).party, "region");
  environment_["SYZYGY_PARTY"] = "party";
  EXPECT_EQ(settings("", {"sidecar"}).party, "party");
  EXPECT_EQ(settings("", {"sidecar", "--region", "flag"}).party, "flag");
}

TEST_F(DeploymentSettings, OnlyDeploymentsWithRegionsReadDatabaseUrl) {
  environment_["DATABASE_URL"] = "sqlite:app.db";
  EXPECT_EQ(settings(kRegions, {"migrate"}).database, "sqlite:app.db");
  EXPECT_EQ(settings("", {"migrate"}).database, "");
  EXPECT_EQ(settings("", {"run", "--", "true"}).database, "");
  EXPECT_EQ(settings(kRegions, {"wait", "--database", ""}).database, "");
  for (const char* command : {"check", "lint", "plan"}) EXPECT_EQ(settings(kRegions, {command}).database, "");
}

TEST_F(DeploymentSettings, WithAQuorumOnlyMigrateReadsDatabaseUrl) {
  environment_["DATABASE_URL"] = "sqlite:app.db";
  EXPECT_EQ(settings("", {"migrate", "--quorum", "3"}).database, "sqlite:app.db");
  EXPECT_EQ(settings("", {"migrate", "--expect", "eu,us"}).database, "sqlite:app.db");
  EXPECT_EQ(settings("", {"migrate", "--quorum", "3", "--database", "sqlite:own.db"}).database, "sqlite:own.db");
  environment_["SYZYGY_QUORUM"] = "3";
  EXPECT_EQ(settings("", {"migrate"}).database, "sqlite:app.db");
  for (const char* command : {"wait", "can-deploy", "doctor"}) EXPECT_EQ(settings("", {command}).database, "");
  for (const char* command : {"run", "exec"}) EXPECT_EQ(settings("", {command, "--", "true"}).database, "");
}

TEST_F(DeploymentSettings, EveryCommandReadsAndChecksTheRegions) {
  EXPECT_THAT(settings(kRegions, {"status"}).regions, testing::ElementsAre("eu", "us"));
  for (const char* wrong : {"regions = 3", "regions = []", R"(regions = ["eu", "eu"])", R"(regions = ["eu", ""])"}) {
    const auto parsed = parse(wrong, {"status"});
    ASSERT_TRUE(std::holds_alternative<Ends>(parsed)) << wrong;
    EXPECT_THAT(std::get<Ends>(parsed).text, testing::HasSubstr("regions"));
  }
}

TEST_F(DeploymentSettings, MessagesSayRegionButKeepNamesAndFlags) {
  const std::string text = "Waiting for 2 parties (party-1, a.party); pass --party to the party.";
  EXPECT_EQ(in_region_terms(settings("", {"status"}), text),
            "Waiting for 2 regions (party-1, a.party); pass --party to the region.");
  EXPECT_EQ(in_region_terms(settings(kRegions, {"status", "--target", "party"}), "target party"), "target party");
}

TEST(GatheringLine, DoesNotCallARegionMissingThatStoppedWaiting) {
  v1::Round round;
  round.set_state(v1::ROUND_STATE_GATHERING);
  round.set_present(1);
  round.mutable_quorum()->set_parties(3);
  round.mutable_cause()->add_missing("ap");
  round.mutable_cause()->add_departed("eu");
  EXPECT_EQ(workflow::round_line({}, round), "1 of 3 here; missing ap; eu stopped waiting");
  for (const char* of_roster : {"ap", "eu"}) round.add_missing(of_roster);
  EXPECT_EQ(workflow::round_line({}, round), "1 of 3 here; missing ap; eu stopped waiting");
}

TEST(GatheringLine, DoesNotCountPastTheQuorum) {
  v1::Round round;
  round.set_state(v1::ROUND_STATE_GATHERING);
  round.set_present(2);
  round.mutable_quorum()->set_parties(1);
  EXPECT_EQ(workflow::round_line({}, round), "2 here, 1 needed");
}

}  // namespace
}  // namespace syzygy::cli
