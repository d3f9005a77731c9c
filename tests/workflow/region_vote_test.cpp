// Whether a region may vote for its release, and what it may apply on an earlier vote.
#include "workflow/run/region_vote.h"

#include <gmock/gmock.h>
#include <gtest/gtest.h>

namespace syzygy::workflow {
namespace {

class RegionVote : public testing::Test {
 protected:
  RegionVote() : region(*target.add_regions()) {
    config.party = "eu";
    config.release = "v2";
    config.regions = {"eu", "us"};
    target.mutable_now()->set_seconds(100);
    region.set_party("eu");
  }

  void runs(const std::string& release) {
    region.set_has_reported(true);
    v1::Running& running = *target.add_running();
    running.set_party("eu");
    running.set_release(release);
    running.set_live(1);
  }

  // Both regions have voted for two post-deploy migrations, which the directory has.
  v1::Round& has_votes() {
    region.set_vote_release("v1");
    region.mutable_voted_at()->set_seconds(50);
    region.mutable_vote_until()->set_seconds(200);
    v1::Round& round = *target.add_rounds();
    round.set_state(v1::ROUND_STATE_GATHERING);
    round.set_voted_steps(2);
    round.mutable_plan()->set_stage(v1::STAGE_POST_DEPLOY);
    for (const char* party : {"eu", "us"}) round.mutable_quorum()->add_roster(party);
    for (const char* id : {"0001", "0002"}) {
      v1::Step& step = *round.mutable_plan()->add_steps();
      step.set_id(id);
      step.set_content("checksum");
      directory.emplace_back().id = StepId{id};
      directory.back().up.content = step.content();
    }
    return round;
  }

  [[nodiscard]] std::string obstacle(bool deployed = false) const {
    return rollout_of(config, deployed, target).obstacle;
  }
  [[nodiscard]] std::string last_ready() const {
    const auto ready = ready_migrations(config, target, directory);
    return ready ? ready->last.value : "none";
  }

  Config config;
  v1::Target target;
  v1::Region& region;
  std::vector<migration::Migration> directory;
};

TEST_F(RegionVote, NeedsARunningInstanceOnceAnyHasReported) {
  EXPECT_EQ(obstacle(), "");
  runs("v1");
  EXPECT_THAT(obstacle(), testing::StartsWith("eu is running v1, not v2"));
  runs("v2");
  EXPECT_EQ(obstacle(), "");
}

TEST_F(RegionVote, DeployedCountsOnlyInTheLatestPipeline) {
  runs("v1");
  region.set_release("v2");
  EXPECT_EQ(obstacle(true), "");
  region.set_release("v3");
  EXPECT_THAT(obstacle(true), testing::StartsWith("the latest pipeline in eu was for v3"));
}

TEST_F(RegionVote, ReadyMigrationsEndAtTheGateAndAtAnEditedFile) {
  v1::Round& round = has_votes();
  EXPECT_EQ(last_ready(), "0002");
  round.mutable_gate()->set_shut(true);
  round.mutable_gate()->set_step("0002");
  EXPECT_EQ(last_ready(), "0001");
  directory.front().up.content = "edited";
  EXPECT_EQ(last_ready(), "none");
}

TEST_F(RegionVote, NothingIsReadyOnAnExpiredVote) {
  has_votes();
  region.mutable_vote_until()->set_seconds(99);
  EXPECT_EQ(last_ready(), "none");
}

TEST_F(RegionVote, ARunOnAnEarlierVoteUsesItsReleaseAndQuorum) {
  has_votes();
  config.vote = true;
  config.regions.emplace_back("ap");
  const auto ready = ready_migrations(config, target, directory);
  ASSERT_TRUE(ready);
  const Config unvoted = config_without_vote(config, target, *ready, StepId{"0001"});
  EXPECT_FALSE(unvoted.vote);
  EXPECT_EQ(unvoted.release, "v1");
  EXPECT_EQ(unvoted.to, "0001");
  EXPECT_THAT(unvoted.expect, testing::ElementsAre("eu", "us"));
}

}  // namespace
}  // namespace syzygy::workflow
