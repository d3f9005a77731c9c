// The service over a real engine: who may ask, what gets through, and what lists and events answer.
#include "api/service.h"

#include <gtest/gtest.h>

#include <algorithm>
#include <mutex>
#include <set>

#include "round/codec.h"
#include "round/gate.h"
#include "tests/engine/observed_store.h"
#include "tests/engine/world.h"

namespace syzygy::api {
namespace {

using engine::inbox;
using namespace std::chrono_literals;

const Caller kFriend{"127.0.0.1:1", true};
const Caller kStranger{"127.0.0.1:2", false};

struct World {
  store::MemoryStore store;
  std::unique_ptr<engine::Engine> machine = engine::make_engine(store, engine::quick_options());
  Service service;

  explicit World(Auditor* auditor = nullptr) : service(*machine, auditor) { EXPECT_TRUE(machine->start().has_value()); }

  Result<engine::TargetAnswer> submit(const std::string& target, round::Command command,
                                      const Caller& caller = kFriend) {
    auto answers = inbox<std::shared_ptr<Result<engine::TargetAnswer>>>();
    service.submit(caller, target, std::move(command), [answers](Result<engine::TargetAnswer> r) {
      answers->put(std::make_shared<Result<engine::TargetAnswer>>(std::move(r)));
    });
    return *answers->wait_for(1).front();
  }
  Result<engine::TargetStatePtr> get(const std::string& target, Duration wait = Duration{0},
                                     const Caller& caller = kFriend) {
    auto answers = inbox<Result<engine::TargetStatePtr>>();
    service.get(caller, target, "", Revision{}, wait, [answers](auto r) { answers->put(std::move(r)); });
    return answers->wait_for(1).front();
  }
  Result<round::Compatibility> check_release(ReleaseQuery query, const Caller& caller = kFriend) {
    auto answers = inbox<Result<round::Compatibility>>();
    service.check_release(caller, std::move(query), [answers](auto r) { answers->put(std::move(r)); });
    return answers->wait_for(1).front();
  }
  Result<engine::BarrierAnswer> enter(const std::string& name, std::uint32_t quorum, Duration wait,
                                      const Caller& caller = kFriend) {
    auto answers = inbox<Result<engine::BarrierAnswer>>();
    service.barrier(caller, name, barrier::Enter{quorum, PartyName{"eu"}, IncarnationId{"e1"}, Duration{0}}, wait,
                    [answers](auto r) { answers->put(std::move(r)); });
    return answers->wait_for(1).front();
  }
};

TEST(Service, AStrangerIsToldNothingByAnyCall) {
  World w;
  const auto refused = [](const auto& result) {
    return !result && result.error().code == ErrorCode::kUnauthenticated &&
           result.error().reason == "UNAUTHENTICATED" && !result.error().message.empty();
  };
  EXPECT_TRUE(refused(w.submit("orders", engine::join_of("orders", "eu", "e1", 2), kStranger)));
  EXPECT_TRUE(refused(w.get("orders", 0s, kStranger)));
  EXPECT_TRUE(refused(w.get("orders", 1s, kStranger)));
  EXPECT_TRUE(refused(w.enter("orders", 2, 0s, kStranger)));
  EXPECT_TRUE(refused(w.service.watch(kStranger, "orders", "", {}, [](const auto&) {})));
  EXPECT_TRUE(refused(w.service.watch_all(kStranger, "", [](const auto&) {})));
  EXPECT_TRUE(refused(w.service.list(kStranger, "", "", 1)));
  EXPECT_TRUE(refused(w.service.events(kStranger, "orders", {}, 1)));
  EXPECT_EQ(w.service.stats().commands, 0u);
}

// Keeps what is recorded, in this process.
class Notebook final : public Auditor {
 public:
  void record(access::AuditEntry deed, Recorded done) override {
    const std::lock_guard lock(mutex_);
    deeds_.push_back(std::move(deed));
    const std::uint64_t sequence = deeds_.back().sequence = deeds_.size();
    if (done) done(sequence);
  }
  Result<Page> read(std::uint64_t /*after*/, std::size_t /*limit*/) override {
    const std::lock_guard lock(mutex_);
    return Page{deeds_, deeds_.size(), ""};
  }

 private:
  std::mutex mutex_;
  std::vector<access::AuditEntry> deeds_;
};

Caller known(access::Role role, std::vector<std::string> targets) {
  return {"ipv4:10.0.0.1:5000", true,
          std::make_shared<const access::Identity>(access::Identity{"alice", role, std::move(targets)})};
}

TEST(Service, AnIdentityDoesWhatItsRoleMayAndSeesItsTargets) {
  World w;
  const Caller party = known(access::Role::kParty, {"orders-*"});
  const Caller viewer = known(access::Role::kViewer, {"orders-*"});
  for (const char* target : {"billing", "orders-a", "orders-b", "payroll"}) {
    EXPECT_TRUE(w.submit(target, engine::join_of(target, "eu", "e1", 2)));
  }
  EXPECT_EQ(w.submit("orders-a", engine::join_of("orders-a", "us", "u1", 2), viewer).error().reason, "ROLE_MISSING");
  EXPECT_EQ(w.submit("billing", engine::join_of("billing", "us", "u1", 2), party).error().reason, "TARGET_FOREIGN");
  EXPECT_TRUE(w.submit("orders-a", engine::join_of("orders-a", "us", "u1", 3), party));
  EXPECT_EQ(w.submit("orders-a", round::SeverRound{{IncarnationId{"o"}, 1}, {}, "me", "why"}, party).error().reason,
            "ROLE_MISSING");
  EXPECT_EQ(
      w.submit("orders-a", round::Leave{{IncarnationId{"e1"}, std::uint64_t{1} << 40}, {}, {}, {}, {}, {}, {}}, party)
          .error()
          .reason,
      "ROLE_MISSING");
  EXPECT_EQ(w.get("billing", 0s, viewer).error().reason, "TARGET_FOREIGN");
  EXPECT_EQ(w.get("billing", 1s, viewer).error().reason, "TARGET_FOREIGN");
  EXPECT_TRUE(w.get("orders-a", 0s, viewer));
  EXPECT_EQ(w.enter("orders-x", 2, 0s, viewer).error().reason, "ROLE_MISSING");
  EXPECT_EQ(w.service.events(viewer, "billing", {}, 1).error().reason, "TARGET_FOREIGN");
  EXPECT_EQ(w.service.watch(viewer, "billing", "", {}, [](const auto&) {}).error().reason, "TARGET_FOREIGN");
  for (const std::size_t limit : {1UL, 2UL, 3UL}) {
    const auto seen = w.service.list(viewer, "", "", limit);
    ASSERT_TRUE(seen);
    ASSERT_EQ(seen->targets.size(), std::min<std::size_t>(limit, 2));
    EXPECT_EQ(seen->targets.front()->name, "orders-a");
    EXPECT_EQ(seen->more, limit == 1);
  }
  auto news = inbox<std::string>();
  const auto watching = w.service.watch_all(
      viewer, "", [news](const engine::Update& update) { news->put(update.state->record.target.value); });
  w.submit("billing", engine::join_of("billing", "ap", "a1", 2));
  w.submit("orders-b", engine::join_of("orders-b", "ap", "a1", 2));
  EXPECT_EQ(news->wait_for(1).front(), "orders-b");
}

TEST(Service, WhatAnOperatorDoesIsWrittenDownBeforeAndAfter) {
  Notebook notebook;
  World w(&notebook);
  const Caller alice = known(access::Role::kOperator, {"*"});
  w.submit("orders", engine::join_of("orders", "eu", "e1", 2));
  const auto severed =
      w.submit("orders", round::SeverRound{{IncarnationId{"o"}, 1}, {}, "root@host", "wrong\nplan"}, alice);
  ASSERT_TRUE(severed);
  const auto refused = w.submit("orders", round::SeverRound{{IncarnationId{"o"}, 2}, RoundId{"none"}, "x", "y"}, alice);
  const auto log = notebook.read(0, 0)->entries;
  ASSERT_EQ(log.size(), 4U);  // a join is no operator's
  EXPECT_EQ(log[0].what, "sever");
  EXPECT_EQ(log[0].identity, "alice");
  EXPECT_EQ(log[0].address, "10.0.0.1:5000");
  EXPECT_EQ(log[0].actor, "root@host");
  EXPECT_EQ(log[0].reason, "wrong plan");
  EXPECT_EQ(log[1].what, "done");
  EXPECT_EQ(log[1].answers, 1U);
  EXPECT_EQ(log[1].revision, severed->state->record.revision.value);
  EXPECT_EQ(log[3].what, "refused");
  EXPECT_EQ(log[3].answers, 3U);
  const auto events = w.service.events(alice, "orders", {}, 100);
  EXPECT_TRUE(std::ranges::any_of(*events, [](const round::Event& e) { return e.text.contains("alice (root@host)"); }));
  EXPECT_EQ(w.service.audit_entries(alice, 0, 0).error().reason, "ROLE_MISSING");
  EXPECT_EQ(w.service.audit_entries(known(access::Role::kAdmin, {"orders"}), 0, 0).error().reason, "TARGET_FOREIGN");
  EXPECT_EQ(w.service.audit_entries(known(access::Role::kAdmin, {"*"}), 0, 0)->entries.size(), 4U);
}

TEST(Service, AVoteIsAuditedOnlyWhenItChanges) {
  Notebook notebook;
  World w(&notebook);
  const Caller alice = known(access::Role::kParty, {"*"});
  const auto vote = [&](const std::string& incarnation, const std::string& release) {
    round::Join command = engine::join_of("orders", "eu", incarnation, 3);
    command.vote_for = 24h;
    command.release = ReleaseName{release};
    EXPECT_EQ(w.submit("orders", command, alice).value().reply.verdict, round::Verdict::kDone);
  };
  vote("e1", "v42");
  vote("e1", "v42");  // a retry of the request
  vote("e2", "v42");  // a scheduled run
  vote("e3", "v43");
  round::Vote withdraw;
  withdraw.request = {IncarnationId{"e4"}, 1};
  withdraw.party = PartyName{"eu"};
  withdraw.withdraw = true;
  EXPECT_FALSE(w.submit("orders", withdraw, alice).value().reply.error);
  withdraw.request.sequence = 2;
  EXPECT_TRUE(w.submit("orders", withdraw, alice).value().reply.error);

  const auto entries = notebook.read(0, 0)->entries;
  ASSERT_EQ(entries.size(), 3U);
  for (const access::AuditEntry& entry : entries) {
    EXPECT_EQ(entry.what, "vote");
    EXPECT_EQ(entry.identity, "alice");
    EXPECT_EQ(entry.target, "orders");
  }
  EXPECT_EQ(entries[0].detail, "eu votes for release v42");
  EXPECT_EQ(entries[1].detail, "eu votes for release v43");
  EXPECT_EQ(entries[2].detail, "eu withdraws its vote");
}

round::ListedStep listed(const std::string& id, Stage stage, const std::string& edit = "") {
  return {StepId{id}, sha256_hex(id + edit), stage};
}

// The history of target "orders" is 0001 (pre-deploy) and 0002 (post-deploy).
void list_history(World& w) {
  round::Join visit = engine::join_of("orders", "eu", "lists", 2);
  visit.plan = std::nullopt;
  visit.snapshot.emplace().applied = std::vector{listed("0001", Stage::kPreDeploy), listed("0002", Stage::kPostDeploy)};
  EXPECT_EQ(w.submit("orders", visit).value().reply.verdict, round::Verdict::kNothingPending);
}

ReleaseQuery query_by_name(const std::string& release) { return {"orders", ReleaseName{release}, std::nullopt, false}; }

ReleaseQuery query_by_steps(std::vector<round::ListedStep> steps) {
  return {"orders", ReleaseName{}, round::Manifest{std::move(steps), StepId{}}, false};
}

TEST(CheckRelease, SaysWhatTheDaemonDoesNotKnow) {
  using Kind = round::Compatibility::Kind;
  World w;
  EXPECT_EQ(w.check_release(query_by_name("v41")).error().reason, "TARGET_UNKNOWN");
  w.submit("orders", engine::join_of("orders", "eu", "e1", 2));
  EXPECT_EQ(w.check_release(query_by_name("v41")).value().kind, Kind::kUnknownHistory);
  EXPECT_EQ(w.check_release(query_by_steps({})).value().kind, Kind::kUnknownHistory);
  list_history(w);
  EXPECT_EQ(w.check_release(query_by_name("v41")).value().kind, Kind::kUnknownRelease);
}

TEST(CheckRelease, NamesTheStepThatDecides) {
  using Kind = round::Compatibility::Kind;
  World w;
  list_history(w);
  const auto expect = [&](std::vector<round::ListedStep> steps, Kind kind, const std::string& id) {
    const round::Compatibility found = w.check_release(query_by_steps(std::move(steps))).value();
    EXPECT_EQ(found.kind, kind) << round::describe(found, "it");
    EXPECT_EQ(found.step.value, id);
  };
  const round::ListedStep first = listed("0001", Stage::kPreDeploy);
  const round::ListedStep second = listed("0002", Stage::kPostDeploy);
  expect({first, second}, Kind::kCompatible, "");
  expect({first, second, listed("0003", Stage::kPostDeploy)}, Kind::kCompatible, "");
  expect({first, second, listed("0003", Stage::kPreDeploy)}, Kind::kNeedsPending, "0003");
  expect({first}, Kind::kLacksApplied, "0002");
  expect({listed("0001", Stage::kPreDeploy, "edited"), second}, Kind::kChecksumDiffers, "0001");
}

TEST(CheckRelease, OnlyACallerThatMayReportRecordsTheRelease) {
  using Kind = round::Compatibility::Kind;
  World w;
  list_history(w);
  const Caller viewer = known(access::Role::kViewer, {"orders"});
  const Caller party = known(access::Role::kParty, {"orders"});
  ReleaseQuery query = query_by_steps({listed("0001", Stage::kPreDeploy)});
  query.release = ReleaseName{"v41"};
  EXPECT_EQ(w.check_release(query, party).value().kind, Kind::kLacksApplied);
  query.record = true;
  EXPECT_EQ(w.check_release(query, viewer).value().kind, Kind::kLacksApplied);
  EXPECT_EQ(w.check_release(query_by_name("v41"), viewer).value().kind, Kind::kUnknownRelease);
  EXPECT_EQ(w.check_release(query, party).value().kind, Kind::kLacksApplied);
  EXPECT_EQ(w.check_release(query_by_name("v41"), viewer).value().kind, Kind::kLacksApplied);
}

TEST(CheckRelease, RefusesOtherCallersAndInvalidQueries) {
  World w;
  EXPECT_EQ(w.check_release(query_by_name("v41"), kStranger).error().reason, "UNAUTHENTICATED");
  EXPECT_EQ(w.check_release(query_by_name("v41"), known(access::Role::kViewer, {"billing"})).error().reason,
            "TARGET_FOREIGN");
  EXPECT_EQ(w.check_release(query_by_name("")).error().metadata.at("field"), "release");
  EXPECT_EQ(w.check_release(query_by_steps({{StepId{"0001"}, "abc", Stage::kUnknown}})).error().metadata.at("field"),
            "manifest.steps");
}

round::Join post_deploy_join(const std::string& party) {
  round::Join command = engine::join_of("orders", party, party + "-1", 2);
  command.plan->steps.front().stage = Stage::kPostDeploy;
  return command;
}

round::Attend instance_report(const std::string& party) {
  round::Attend attend;
  attend.instance = "i-1";
  attend.party = PartyName{party};
  attend.release = ReleaseName{"v41"};
  return attend;
}

TEST(Reporter, ReportsInstancesAndTheirReleaseButTakesNoPart) {
  World w;
  list_history(w);
  const Caller reporter = known(access::Role::kReporter, {"orders"});
  EXPECT_EQ(w.submit("orders", instance_report("eu"), reporter).value().state->record.gate.presences.all().size(), 1U);
  ReleaseQuery query = query_by_steps({listed("0001", Stage::kPreDeploy)});
  query.release = ReleaseName{"v41"};
  query.record = true;
  ASSERT_TRUE(w.check_release(query, reporter));
  EXPECT_EQ(w.check_release(query_by_name("v41"), reporter).value().kind, round::Compatibility::Kind::kLacksApplied);
  EXPECT_EQ(w.submit("orders", post_deploy_join("eu"), reporter).error().reason, "ROLE_MISSING");
  EXPECT_EQ(w.submit("orders", round::Vote{}, reporter).error().reason, "ROLE_MISSING");
  EXPECT_EQ(w.submit("orders", round::SetGate{}, reporter).error().reason, "ROLE_MISSING");
  EXPECT_EQ(w.submit("billing", instance_report("eu"), reporter).error().reason, "TARGET_FOREIGN");
}

TEST(RejectedReport, FromAKnownPartyClosesTheGate) {
  for (const Caller& caller :
       {kStranger, known(access::Role::kViewer, {"*"}), known(access::Role::kParty, {"billing"})}) {
    World w;
    w.submit("orders", post_deploy_join("eu"));
    EXPECT_FALSE(w.submit("orders", instance_report("eu"), caller).has_value());
    const round::Record record = w.submit("orders", post_deploy_join("us")).value().state->record;
    EXPECT_TRUE(record.gate.presences.all().empty());
    ASSERT_EQ(record.rounds.front().state, round::State::kGathering);
    const round::GateView gate = round::look_at_gate(record, record.rounds.front(), record.now);
    EXPECT_TRUE(gate.shut);
    EXPECT_EQ(gate.rejected, std::vector{PartyName{"eu"}});
  }
}

TEST(RejectedReport, FromAnUnknownPartyOrAnEndedInstanceChangesNothing) {
  World w;
  w.submit("orders", post_deploy_join("eu"));
  EXPECT_FALSE(w.submit("orders", instance_report("nosuch"), kStranger).has_value());
  round::Attend ended = instance_report("eu");
  ended.ended = true;
  EXPECT_FALSE(w.submit("orders", ended, kStranger).has_value());
  const round::Record record = w.submit("orders", post_deploy_join("us")).value().state->record;
  EXPECT_TRUE(record.gate.rejected.empty());
  EXPECT_EQ(record.rounds.front().state, round::State::kElected);
}

TEST(RejectedReport, DoesNotCreateATarget) {
  World w;
  EXPECT_FALSE(w.submit("nosuch", instance_report("eu"), kStranger).has_value());
  // Unlike a read, a command is answered only after the earlier commands of its target.
  const auto after = w.submit("nosuch", round::RegisterRelease{ReleaseName{"v41"}, {}});
  EXPECT_EQ(after.value().reply.error.value().reason, "TARGET_UNKNOWN");
  EXPECT_TRUE(w.service.list(kFriend, "", "", 0).value().targets.empty());
}

TEST(Service, BadInputDoesNotReachTheEngine) {
  World w;
  EXPECT_EQ(w.submit("", engine::join_of("", "eu", "e1", 2)).error().reason, "NAME_INVALID");
  EXPECT_EQ(w.submit("orders", engine::join_of("orders", "eu", "e1", 0)).error().reason, "QUORUM_INVALID");
  EXPECT_EQ(w.enter("orders", 0, 0s).error().reason, "QUORUM_INVALID");
  EXPECT_EQ(w.get("a\nb").error().reason, "NAME_INVALID");
  EXPECT_EQ(w.get("orders", -1s).error().reason, "DURATION_INVALID");
  EXPECT_EQ(w.service.watch(kFriend, "", "", {}, [](const auto&) {}).error().reason, "NAME_INVALID");
  EXPECT_EQ(w.service.watch_all(kFriend, std::string(201, 'x'), [](const auto&) {}).error().metadata.at("field"),
            "prefix");
  EXPECT_EQ(w.service.list(kFriend, "", "a\nb", 1).error().metadata.at("field"), "page_token");
  EXPECT_EQ(w.service.events(kFriend, "", {}, 1).error().reason, "NAME_INVALID");
  EXPECT_EQ(w.service.stats().commands, 0u);
}

TEST(Service, EachRoundGetsARandomUuid) {
  World w;
  std::set<std::string> ids;
  for (int i = 0; i < 20; ++i) {
    const std::string target = "t" + std::to_string(i);
    const auto answer = w.submit(target, engine::join_of(target, "eu", "e1", 2));
    const std::string id = answer->state->record.rounds.front().id.value;
    ids.insert(id);
    ASSERT_EQ(id.size(), 36u);
    EXPECT_EQ(id[8], '-');
    EXPECT_EQ(id[14], '4');
    EXPECT_NE(std::string("89ab").find(id[19]), std::string::npos);
  }
  EXPECT_EQ(ids.size(), 20u);
}

TEST(Service, ARetriedJoinIsTheSameRequestThoughItsFreshRoundIsNot) {
  World w;
  const auto first = w.submit("orders", engine::join_of("orders", "eu", "e1", 2));
  const auto again = w.submit("orders", engine::join_of("orders", "eu", "e1", 2));
  EXPECT_EQ(again->reply.verdict, round::Verdict::kWait);
  EXPECT_EQ(again->state->record.revision, first->state->record.revision);
  EXPECT_EQ(again->state->record.rounds.size(), 1u);
}

TEST(Service, WhatTheMachineRefusesComesWithTheState) {
  World w;
  w.submit("orders", engine::join_of("orders", "eu", "e1", 2));
  const auto refused = w.submit("orders", engine::join_of("orders", "us", "u1", 3));
  ASSERT_TRUE(refused.has_value());
  EXPECT_EQ(refused->reply.error->reason, "QUORUM_MISMATCH");
  EXPECT_EQ(refused->state->record.rounds.size(), 1u);
}

TEST(Service, GetsListsAndEvents) {
  World w;
  EXPECT_EQ(w.get("orders").error().reason, "TARGET_UNKNOWN");
  EXPECT_EQ(w.service.events(kFriend, "orders", {}, 0).error().reason, "TARGET_UNKNOWN");
  w.submit("orders-prod", engine::join_of("orders-prod", "eu", "e1", 2));
  EXPECT_EQ(w.service.events(kFriend, "orders", {}, 0).error().reason, "TARGET_UNKNOWN") << "a prefix is no name";
  w.submit("orders", engine::join_of("orders", "eu", "e1", 2));
  EXPECT_EQ(w.get("orders").value()->record.target, TargetName{"orders"});
  EXPECT_EQ(w.get("orders", 1s).value()->record.target, TargetName{"orders"});
  EXPECT_EQ(w.service.list(kFriend, "", "", 0)->targets.size(), 2u);
  EXPECT_EQ(w.service.list(kFriend, "orders", "orders", 0)->targets.size(), 1u);
  EXPECT_EQ(w.service.list(kFriend, "x", "", 0)->targets.size(), 0u);
  const auto events = w.service.events(kFriend, "orders", {}, 0);
  ASSERT_GE(events->size(), 2u);
  EXPECT_EQ(w.service.events(kFriend, "orders", {}, 1)->size(), 1u);
  EXPECT_EQ(w.service.events(kFriend, "orders", events->back().revision, 0)->size(), 0u);
}

TEST(Service, ListsAreLimitedToAPage) {
  World w;
  for (int i = 0; i < 1'002; ++i) {
    round::Record record;
    record.target = TargetName{"t" + std::to_string(i)};
    const store::Change change{.key = "t/" + record.target.value, .bytes = round::encode(record)};
    ASSERT_TRUE(w.store.commit({&change, 1}).has_value());
  }
  EXPECT_EQ(w.service.list(kFriend, "", "", 0)->targets.size(), kPageSize);
  EXPECT_EQ(w.service.list(kFriend, "", "", kPageSizeMax)->targets.size(), kPageSizeMax);
  EXPECT_EQ(w.service.list(kFriend, "", "", kPageSizeMax + 1)->targets.size(), kPageSizeMax);
  EXPECT_TRUE(w.service.list(kFriend, "", "", kPageSizeMax)->more);
}

TEST(Service, AListReadsOnlyTheTargetsThatHaveChangedOnAnyDaemon) {
  World other;
  for (const char* name : {"a", "b", "c"}) other.submit(name, engine::join_of(name, "eu", "e1", 3));
  engine::ObservedStore store(other.store);  // without hints, because the other daemon has the same handle
  engine::Options options = engine::quick_options();
  options.poll = 1h;
  const auto machine = engine::make_engine(store, options);
  Service service(*machine);
  EXPECT_EQ(service.list(kFriend, "", "", 0).error().code, ErrorCode::kUnavailable) << "until it has started";
  ASSERT_TRUE(machine->start([&](const engine::Update& update) { service.see(update); }));
  ASSERT_TRUE(service.list(kFriend, "", "", 0));

  other.submit("b", engine::join_of("b", "us", "u1", 3));
  store.records_read = 0;
  std::string present;
  const TargetPage page = service.list(kFriend, "", "", 0).value();
  for (const TargetSummaryPtr& target : page.targets) present += target->name + std::to_string(target->present);
  EXPECT_EQ(present, "a1b2c1");
  EXPECT_EQ(store.records_read, 1U);
  machine->stop();
}

TEST(Service, ABarrierOfOneAndAWaitThatIsCancelled) {
  World w;
  EXPECT_EQ(engine::told(w.enter("one", 1, 0s)), "1 open 1/1*");
  auto answers = inbox<Result<engine::BarrierAnswer>>();
  const auto id =
      w.service.barrier(kFriend, "two", barrier::Enter{2, PartyName{"eu"}, IncarnationId{"e1"}, Duration{0}}, 10'000s,
                        [answers](auto r) { answers->put(std::move(r)); });
  w.service.cancel(id);
  EXPECT_EQ(engine::told(answers->wait_for(1).front()), "WAIT_CANCELLED");
}

// ---- summary ----

TEST(Summary, TellsWhoIsHereAndWhoIsMissing) {
  World w;
  EXPECT_EQ(summary(round::Record{}), "Idle.");
  w.submit("orders", engine::join_of("orders", "eu-west", "e1", 3));
  w.submit("orders", engine::join_of("orders", "us-east", "u1", 3));
  EXPECT_EQ(summary(w.get("orders").value()->record), "2 of 3 here: eu-west, us-east. Waiting for 1 more region.");

  round::Join roster = engine::join_of("billing", "eu-west", "e1", 2);
  roster.quorum = round::Quorum{2, {PartyName{"eu-west"}, PartyName{"us-east"}}};
  w.submit("billing", roster);
  EXPECT_EQ(summary(w.get("billing").value()->record), "1 of 2 here: eu-west. Waiting for us-east.");
}

TEST(Summary, FollowsARoundToItsEnd) {
  World w;
  w.submit("orders", engine::join_of("orders", "eu-west", "e1", 2));
  const auto elected = w.submit("orders", engine::join_of("orders", "us-east", "u1", 2));
  EXPECT_EQ(summary(elected->state->record), "us-east was elected to apply.");
  const round::Round& round = elected->state->record.rounds.front();
  round::Confirm confirm;
  confirm.request = {IncarnationId{"u1"}, 2};
  confirm.round = round.id;
  confirm.token = round.grant->token;
  confirm.fenced = true;
  confirm.finding.kind = round::Finding::Kind::kWhole;
  EXPECT_EQ(summary(w.submit("orders", confirm)->state->record), "us-east is applying 1 step.");
  const auto progressed =
      w.submit("orders", round::Progressed{round.id, IncarnationId{"u1"}, confirm.token, 0, StepId{"0001"}, ""});
  EXPECT_EQ(summary(progressed->state->record), "us-east is applying 0001 (1 of 1).");
  round::Report report;
  report.request = {IncarnationId{"u1"}, 3};
  report.round = round.id;
  report.token = confirm.token;
  report.message = "column exists";
  report.session_ended = true;
  EXPECT_NE(summary(w.submit("orders", report)->state->record).find("Failed in us-east"), std::string::npos);
}

TEST(Summary, ManyPartiesAreNotAllNamed) {
  World w;
  for (int i = 0; i < 12; ++i) {
    const std::string n = std::to_string(i);
    w.submit("orders", engine::join_of("orders", "p" + n, "i" + n, 20));
  }
  const std::string text = summary(w.get("orders").value()->record);
  EXPECT_EQ(text, "12 of 20 here: p0, p1, p2, p3, p4, p5, p6, p7 and 4 more. Waiting for 8 more regions.");
}

TEST(Summary, AVisitIsNamed) {
  World w;
  round::Join visit = engine::join_of("orders", "ap-south", "a1", 2);
  visit.plan = std::nullopt;
  const auto answer = w.submit("orders", visit);
  EXPECT_EQ(answer->reply.verdict, round::Verdict::kNothingPending);
  EXPECT_EQ(summary(answer->state->record), "Idle; the last call, from ap-south, had nothing pending.");
}

}  // namespace
}  // namespace syzygy::api
