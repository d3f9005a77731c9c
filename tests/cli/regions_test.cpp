// What `syzygy wait`, `vote` and `sidecar` decide, and how they say it.
#include <gmock/gmock.h>
#include <gtest/gtest.h>
#include <sys/socket.h>
#include <sys/wait.h>
#include <unistd.h>

#include <netinet/in.h>

#include <cstdlib>
#include <filesystem>
#include <fstream>

#include "client/cli/run/sidecar_machine.h"
#include "workflow/release/awaited.h"
#include "workflow/text/messages.h"

namespace syzygy::cli {
namespace {

using testing::ElementsAre;
using testing::IsEmpty;
using workflow::awaited_of;
using workflow::Outstanding;
using workflow::round_applying;
using workflow::steps_in;
using workflow::votes_text;

migration::Migration migration(const std::string& id, const std::string& sql) {
  migration::Migration one;
  one.id = StepId{id};
  one.up.path = id + ".sql";
  one.up.text = sql;
  one.up.content = std::string(64 - id.size(), '0') + id;
  return one;
}

std::vector<migration::Migration> directory() {
  return {migration("0001", "CREATE TABLE users (id int, email text);"),
          migration("0002", "ALTER TABLE users ADD COLUMN phone text;"),
          migration("0003", "ALTER TABLE users DROP COLUMN email;")};
}

migration::PlanRequest request(PlanStage stage) {
  migration::PlanRequest request;
  request.target = TargetName{"orders"};
  request.stage = stage;
  return request;
}

v1::Target target(const std::vector<std::string>& standing, bool all) {
  v1::Target target;
  for (const std::string& id : standing) target.add_standing(id);
  target.set_standing_all(all);
  return target;
}

TEST(Awaited, OnlyTheStepsOfTheStage) {
  const auto before = awaited_of(directory(), request(PlanStage::kPreDeploy));
  EXPECT_THAT(before->outstanding(target({"0001"}, true))->steps, ElementsAre("0002"));
  EXPECT_THAT(before->outstanding(target({"0001", "0002"}, true))->steps, IsEmpty());
  const auto after = awaited_of(directory(), request(PlanStage::kPostDeploy));
  EXPECT_THAT(after->outstanding(target({"0001", "0002"}, true))->steps, ElementsAre("0003"));
  EXPECT_THAT(after->outstanding(target({"0001", "0002", "0003"}, true))->steps, IsEmpty());
}

TEST(Awaited, WhatIsOlderThanAllThatTheDaemonKeepsWasAppliedBefore) {
  const auto all = awaited_of(directory(), request(PlanStage::kAll));
  EXPECT_THAT(all->outstanding(target({"0002"}, false))->steps, ElementsAre("0003"));
  EXPECT_THAT(all->outstanding(target({"0002"}, true))->steps, ElementsAre("0001", "0003"));
  EXPECT_THAT(all->outstanding(target({"2"}, false))->steps, ElementsAre("0003"))
      << "numbers, however they are written";
}

TEST(Awaited, ADaemonThatNobodyToldKnowsNothing) {
  const auto all = awaited_of(directory(), request(PlanStage::kAll));
  EXPECT_TRUE(all->outstanding(target({}, false))->unknown);
  EXPECT_FALSE(all->outstanding(target({}, true))->unknown) << "an empty database";
  EXPECT_EQ(all->outstanding(target({}, true))->steps.size(), 3U);
}

TEST(Awaited, AnOldImageIsToldOfANewerSchema) {
  auto old = directory();
  old.pop_back();
  const auto awaited = awaited_of(old, request(PlanStage::kPreDeploy));
  const auto lack = awaited->outstanding(target({"0001", "0002", "0003", "R__views@5d41402abc4b"}, true));
  ASSERT_TRUE(lack) << lack.error().message;
  EXPECT_THAT(lack->steps, IsEmpty());
  EXPECT_EQ(lack->newer, "0003");
}

TEST(Awaited, AStepOfNoClearStageIsWaitedForOnceItIsApplied) {
  auto files = directory();
  files.push_back(migration("0004", "DO $$ BEGIN PERFORM something(); END $$;"));
  const auto awaited = awaited_of(files, request(PlanStage::kPreDeploy));
  const auto lack = awaited->outstanding(target({"0001", "0002"}, true));
  ASSERT_TRUE(lack) << lack.error().message;
  EXPECT_THAT(lack->steps, ElementsAre("0004"));
}

TEST(Awaited, ARunOfAnotherToolByItsHash) {
  const TargetName orders{"orders"};
  const auto run = awaited_of(orders, PlanStage::kPreDeploy, "build-7");
  v1::Target seen;
  EXPECT_THAT(run->outstanding(seen)->steps, ElementsAre("build-7"));
  const Plan plan = opaque_plan(orders, PlanStage::kPreDeploy, "build-7", OnApplierLost::kRetry);
  auto& last = *seen.add_opaque_applied();
  last.set_plan_hash(plan_hash(plan).value);
  last.set_stage(v1::STAGE_POST_DEPLOY);
  EXPECT_FALSE(run->outstanding(seen)->steps.empty()) << "of another stage";
  last.set_stage(v1::STAGE_PRE_DEPLOY);
  EXPECT_TRUE(run->outstanding(seen)->steps.empty());
}

TEST(Awaited, AnOlderRunOfAnotherToolByTheEventsThatTellOfIt) {
  const TargetName orders{"orders"};
  v1::Target seen;
  const Plan newer = opaque_plan(orders, PlanStage::kPreDeploy, "build-8", OnApplierLost::kStop);
  auto& last = *seen.add_opaque_applied();
  last.set_plan_hash(plan_hash(newer).value);
  last.set_stage(v1::STAGE_PRE_DEPLOY);
  auto& round = *seen.mutable_last_round();
  round.set_state(v1::ROUND_STATE_SUCCEEDED);
  round.mutable_plan()->set_opaque(true);
  round.mutable_plan()->set_stage(v1::STAGE_PRE_DEPLOY);
  round.mutable_plan()->add_steps()->set_id("build-8");

  const auto opened = [&](const std::string& given) {
    v1::Event event;
    event.set_kind(v1::EVENT_KIND_ROUND_OPENED);
    event.set_round_id("r-" + given);
    event.set_plan_hash(plan_hash(opaque_plan(orders, PlanStage::kPreDeploy, given, OnApplierLost::kStop)).value);
    return event;
  };
  const auto moved = [](const std::string& given, v1::RoundState to) {
    v1::Event event;
    event.set_kind(v1::EVENT_KIND_ROUND_MOVED);
    event.set_round_id("r-" + given);
    event.set_state_to(to);
    return event;
  };
  const auto run = awaited_of(orders, PlanStage::kPreDeploy, "build-7");
  ASSERT_TRUE(run->learns());
  run->learn(opened("build-6"));
  run->learn(moved("build-6", v1::ROUND_STATE_SUCCEEDED));
  run->learn(opened("build-7"));
  run->learn(moved("build-7", v1::ROUND_STATE_APPLYING));
  EXPECT_FALSE(run->outstanding(seen)->steps.empty());
  run->learn(moved("build-7", v1::ROUND_STATE_SUCCEEDED));
  EXPECT_THAT(run->outstanding(seen)->steps, IsEmpty());
  EXPECT_EQ(run->outstanding(seen)->newer, "build-8");
  v1::Event bound;
  bound.set_kind(v1::EVENT_KIND_BOUND);
  run->learn(bound);
  EXPECT_FALSE(run->outstanding(seen)->steps.empty()) << "in another database, perhaps";
}

TEST(Steps, AsDjangoPrintsThem) {
  EXPECT_THAT(
      *steps_in("Planned operations:\nshop.0007_phone\n    Add field phone to order\nauth.0002_x\n    Raw SQL\n"),
      ElementsAre("shop.0007_phone", "auth.0002_x"));
  EXPECT_THAT(*steps_in("[X]  auth.0001_initial\r\n[ ]  shop.0007_phone ... (shop.0006_x)\r\n"),
              ElementsAre("shop.0007_phone"));
  EXPECT_THAT(*steps_in("Planned operations:\n  No planned migration operations.\n"), IsEmpty());
  EXPECT_THAT(*steps_in("# mine\n0001\n\n0002"), ElementsAre("0001", "0002"));
  EXPECT_EQ(steps_in("0001\nTraceback (most recent call last):\n").error().reason, "STEPS_FILE");
}

TEST(Steps, AFirstDeploymentOfMoreThanTheDaemonKeeps) {
  std::vector<std::string> steps;
  std::vector<std::string> newest;
  for (int i = 0; i < 300; ++i) steps.push_back("app" + std::to_string(i % 7) + "." + std::to_string(1'000 + i));
  newest.assign(steps.end() - 256, steps.end());
  const auto awaited = awaited_of(steps);
  EXPECT_EQ(awaited->outstanding(target({}, true))->steps.size(), 300U);
  EXPECT_THAT(awaited->outstanding(target(newest, false))->steps, IsEmpty());
  newest.pop_back();
  EXPECT_THAT(awaited->outstanding(target(newest, false))->steps, ElementsAre(steps.back()));
}

TEST(Bringing, TheRoundThatIsUnderWayElseTheNewestThatFailed) {
  v1::Target seen;
  const auto add = [&](const std::string& id, v1::RoundState state, const std::string& step) {
    auto& round = *seen.add_rounds();
    round.set_id(id);
    round.set_state(state);
    round.mutable_plan()->add_steps()->set_id(step);
  };
  const Outstanding lack{{"0002"}, {}, false};
  add("other", v1::ROUND_STATE_APPLYING, "0009");
  EXPECT_EQ(round_applying(seen, lack), nullptr);
  add("newer", v1::ROUND_STATE_FAILED, "0002");
  add("older", v1::ROUND_STATE_FAILED, "0002");
  EXPECT_EQ(round_applying(seen, lack)->id(), "newer");
  add("gathers", v1::ROUND_STATE_GATHERING, "2");
  EXPECT_EQ(round_applying(seen, lack)->id(), "gathers");
}

v1::Round voted(const std::vector<std::string>& here, unsigned needed) {
  v1::Round round;
  round.set_present(static_cast<unsigned>(here.size()));
  round.mutable_quorum()->set_parties(needed);
  for (const std::string& party : here) {
    auto& member = *round.add_members();
    member.set_party(party);
    member.set_standing(v1::Member::STANDING_COUNTED);
  }
  return round;
}

TEST(Votes, SayWhoIsThroughAndWhoIsMissing) {
  v1::Round round = voted({"eu-west", "us-east"}, 3);
  EXPECT_EQ(votes_text(round), "2 of 3: eu-west and us-east have voted, 1 is missing");
  round.mutable_cause()->add_missing("ap-south");
  EXPECT_EQ(votes_text(round), "2 of 3: eu-west and us-east have voted, ap-south is missing");
  round = voted({"eu-west"}, 4);
  for (const char* party : {"us-east", "ap-south", "sa-east"}) round.add_missing(party);
  EXPECT_EQ(votes_text(round), "1 of 4: eu-west has voted, us-east, ap-south and sa-east are missing");
  round = voted({"a", "b"}, 2);
  round.set_waits_for("the release gate is shut");
  EXPECT_EQ(votes_text(round), "2 of 2: a and b have voted; the release gate is shut");
}

class Sidecars : public testing::Test {
 protected:
  Sidecars() {
    std::string name = (std::filesystem::temp_directory_path() / "syzygy-sidecar-XXXXXX").string();
    folder = ::mkdtemp(name.data());
  }
  ~Sidecars() override { std::filesystem::remove_all(folder); }

  std::filesystem::path folder;
};

TEST_F(Sidecars, AnInstanceLeavesItsNameForTheNext) {
  const std::string file = folder / "instance";
  EXPECT_THAT(read_instances(file), IsEmpty());
  ASSERT_TRUE(write_instances(file, {"new", "old"}));
  EXPECT_THAT(read_instances(file), ElementsAre("new", "old"));
  std::ofstream(file) << "good\r\n\nno name\n" << std::string(65, 'x') << "\ngood\n\x1b[2J\nlast";
  EXPECT_THAT(read_instances(file), ElementsAre("good", "last"));
  ASSERT_TRUE(write_instances(file, {}));
  EXPECT_FALSE(std::filesystem::exists(file));
  EXPECT_EQ(write_instances(folder / "not" / "there", {"a"}).error().reason, "INSTANCE_FILE");
}

TEST_F(Sidecars, AProcessRunsUntilItHasEnded) {
  const std::filesystem::path program = folder / "orders-server";
  std::filesystem::create_symlink("/bin/sleep", program);
  EXPECT_FALSE(runs_by_name("orders-server"));
  const pid_t child = ::fork();
  if (child == 0) {
    ::execl(program.c_str(), program.c_str(), "1000", nullptr);
    ::_exit(127);
  }
  const std::string file = folder / "pid";
  std::ofstream(file) << child << "\n";
  for (int i = 0; i < 2'000 && !runs_by_name("orders-server"); ++i) ::usleep(5'000);
  EXPECT_TRUE(runs_by_name("orders-server"));
  EXPECT_TRUE(PidFileWatch(file, "orders").is_running());
  ::kill(child, SIGKILL);
  siginfo_t ended{};
  ASSERT_EQ(::waitid(P_PID, static_cast<id_t>(child), &ended, WEXITED | WNOWAIT), 0);
  EXPECT_FALSE(runs_by_name("orders-server")) << "it waits for its parent, and does not run";
  EXPECT_FALSE(PidFileWatch(file, "orders").is_running());
  ::waitpid(child, nullptr, 0);
  EXPECT_FALSE(PidFileWatch(file, "orders").is_running());
  EXPECT_FALSE(PidFileWatch(folder / "none", "orders").is_running());
}

TEST_F(Sidecars, ANumberThatWasGivenToAnotherProcessIsNotIt) {
  const std::string file = folder / "pid";
  std::ofstream(file) << ::getpid() << "\n";
  EXPECT_TRUE(PidFileWatch(file, "orders").is_running());
  std::filesystem::last_write_time(file, std::filesystem::file_time_type::clock::now() - std::chrono::hours{24 * 400});
  EXPECT_FALSE(PidFileWatch(file, "orders").is_running());
}

TEST_F(Sidecars, AProcessBelongsToOneSidecarOfATarget) {
  const std::string file = folder / "pid";
  std::ofstream(file) << ::getpid() << "\n";
  PidFileWatch next(file, "orders");
  {
    PidFileWatch first(file, "orders");
    EXPECT_TRUE(first.is_running());
    EXPECT_FALSE(next.is_running());
    EXPECT_TRUE(PidFileWatch(file, "billing").is_running());
  }
  EXPECT_TRUE(next.is_running());
  std::filesystem::remove(file);
  EXPECT_TRUE(next.is_running()) << "the process counts, not the file";
}

std::string ask(std::uint16_t port, const std::string& words) {
  const int caller = ::socket(AF_INET, SOCK_STREAM | SOCK_CLOEXEC, 0);
  sockaddr_in there{};
  there.sin_family = AF_INET;
  there.sin_port = htons(port);
  there.sin_addr.s_addr = htonl(INADDR_LOOPBACK);
  std::string answer;
  if (::connect(caller, reinterpret_cast<const sockaddr*>(&there), sizeof there) == 0) {
    static_cast<void>(::send(caller, words.data(), words.size(), MSG_NOSIGNAL));
    char buffer[512];
    for (ssize_t got = 0; (got = ::recv(caller, buffer, sizeof buffer, 0)) > 0;)
      answer.append(buffer, static_cast<std::size_t>(got));
  } else {
    answer = "refused";
  }
  ::close(caller);
  return answer;
}

TEST_F(Sidecars, TheProbeIsRefusedUntilTheApplicationMayStart) {
  ProbePort port;
  ASSERT_TRUE(port.take(0));
  EXPECT_EQ(ask(port.port(), "GET / HTTP/1.1\r\n\r\n"), "refused");
  port.open();
  EXPECT_TRUE(ask(port.port(), "GET / HTTP/1.1\r\n\r\n").starts_with("HTTP/1.1 200 OK\r\n"));
  EXPECT_TRUE(ask(port.port(), "GET / HTTP/1.1\r\n\r\n").ends_with("\r\n\r\nthe application may start\n"));
  ProbePort second;
  EXPECT_EQ(second.take(port.port()).error().reason, "PROBE_PORT");
}

}  // namespace
}  // namespace syzygy::cli
