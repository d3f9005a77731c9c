// Release sets: what the catalog says a release contains, whether a release fits the schema, and the limits.
#include "round/releases.h"

#include <gtest/gtest.h>

#include <string>
#include <vector>

#include "base/sha256.h"
#include "round/codec.h"
#include "round/compatibility.h"
#include "round/gate.h"
#include "round/step.h"
#include "round/view.h"

namespace syzygy::round {
namespace {

using Kind = Compatibility::Kind;

constexpr Instant kStart{1'800'000'000'000};
constexpr Instant kLater = kStart + Duration{1'000};

ListedStep expand(const std::string& id, const std::string& text = "") {
  return {StepId{id}, sha256_hex(text), Stage::kPreDeploy};
}
ListedStep drop(const std::string& id, const std::string& text = "") {
  return {StepId{id}, sha256_hex(text), Stage::kPostDeploy};
}
StepKey key(const ListedStep& step) { return {step.id, step.checksum.substr(0, kChecksumDigits)}; }
Step planned(const ListedStep& step, Direction direction = Direction::kUp) {
  return {step.id, direction, step.stage, step.checksum, true};
}
Manifest shipping(std::vector<ListedStep> steps, const std::string& floor = "") {
  return {std::move(steps), StepId{floor}};
}

TEST(ReleaseCatalog, ContainsAStepByIdAndChecksum) {
  ReleaseCatalog catalog;
  const StepSet set = catalog.add(shipping({expand("0001"), drop("0002", "fax")}), kStart);
  EXPECT_TRUE(catalog.contains(set, key(drop("0002", "fax"))));
  EXPECT_TRUE(catalog.contains(set, key(drop("2", "fax")))) << "IDs are compared by value";
  EXPECT_FALSE(catalog.contains(set, key(drop("0002", "telex"))));
  EXPECT_FALSE(catalog.contains(set, key(drop("0003", "fax"))));
}

TEST(ReleaseCatalog, AnEmptyChecksumMatchesAny) {
  ReleaseCatalog catalog;
  const StepSet set = catalog.add(shipping({{StepId{"2"}, "", Stage::kUnknown}}), kStart);
  EXPECT_TRUE(catalog.contains(set, key(drop("2", "fax"))));
  EXPECT_FALSE(catalog.contains(set, key(drop("3", "fax"))));
}

TEST(ReleaseCatalog, ContainsWhatIsBelowTheFloorUnlessItListsAnotherChecksum) {
  ReleaseCatalog catalog;
  const StepSet set = catalog.add(shipping({drop("5", "fax"), expand("10")}, "10"), kStart);
  EXPECT_TRUE(catalog.contains(set, key(drop("9"))));
  EXPECT_FALSE(catalog.contains(set, key(drop("5", "telex"))));
  EXPECT_FALSE(catalog.contains(set, key(drop("11"))));
}

TEST(ReleaseCatalog, AcceptedChecksumsAreEqualUntilTheStepIsReverted) {
  const ListedStep original = drop("2", "original");
  const ListedStep edited = drop("2", "edited");
  ReleaseCatalog catalog;
  const StepSet set = catalog.add(shipping({original}), kStart);
  catalog.set_history(std::vector{original}, 1, kStart);
  EXPECT_FALSE(catalog.contains(set, key(edited)));
  catalog.set_history(std::vector{edited}, 2, kStart);
  EXPECT_TRUE(catalog.contains(set, key(edited)));
  catalog.record(planned(edited, Direction::kDown), 3, kStart);
  EXPECT_FALSE(catalog.is_applied(edited.id));
  EXPECT_FALSE(catalog.contains(set, key(edited)));
}

TEST(ReleaseCatalog, RedefinesANameOnlyIfItsSetChanges) {
  struct Case {
    const char* name;
    std::vector<ListedStep> first;
    bool first_exact;
    std::vector<ListedStep> second;
    bool second_exact;
    bool redefined;
    std::vector<ListedStep> result;
  };
  const ListedStep a = drop("1");
  const ListedStep b = drop("2");
  for (const Case& c : std::vector<Case>{
           {"the same directory", {a, b}, true, {a, b}, true, false, {a, b}},
           {"a plan within the directory", {a, b}, true, {b}, false, false, {a, b}},
           {"two plans", {a}, false, {b}, false, false, {a, b}},
           {"a directory that has the plan", {b}, false, {a, b}, true, false, {a, b}},
           {"a larger directory", {a}, true, {a, b}, true, true, {a, b}},
           {"a smaller directory", {a, b}, true, {a}, true, true, {a}},
           {"a plan outside the directory", {a}, true, {b}, false, true, {b}},
           {"a directory that lacks the plan", {b}, false, {a}, true, true, {a}},
       }) {
    const ReleaseName name{"latest"};
    ReleaseCatalog catalog;
    catalog.define(name, catalog.add(shipping(c.first), kStart), c.first_exact, kStart);
    catalog.define(name, catalog.add(shipping(c.second), kLater), c.second_exact, kLater);
    EXPECT_EQ(catalog.find(name)->redefined_at, c.redefined ? kLater : Instant{}) << c.name;
    EXPECT_EQ(catalog.find(name)->steps, catalog.add(shipping(c.result), kLater)) << c.name;
  }
}

TEST(ReleaseCatalog, PruningKeepsWhatIsAppliedInUseOrVotedFor) {
  ReleaseCatalog catalog;
  catalog.set_history(std::vector{expand("1")}, 1, kStart);
  catalog.define(ReleaseName{"running"}, catalog.add(shipping({drop("2")}), kStart), true, kStart);
  catalog.define(ReleaseName{"abandoned"}, catalog.add(shipping({drop("3")}), kStart), true, kStart);
  const StepSet vote = catalog.add(shipping({drop("4")}), kStart);
  for (std::size_t i = 0; i < kReleasesMax; ++i) catalog.define(ReleaseName{"v" + std::to_string(i)}, {}, true, kLater);

  catalog.prune({ReleaseName{"running"}}, std::vector{&vote});

  EXPECT_EQ(catalog.releases.size(), kReleasesMax + 1);
  EXPECT_NE(catalog.find(ReleaseName{"running"}), nullptr);
  EXPECT_EQ(catalog.find(ReleaseName{"abandoned"}), nullptr);
  for (const char* id : {"1", "2", "4"}) EXPECT_NE(catalog.find(key(drop(id))), nullptr) << id;
  EXPECT_EQ(catalog.find(key(drop("3"))), nullptr);
}

class Releases : public testing::Test {
 protected:
  Releases() { record_.target = TargetName{"orders"}; }

  Reply send(const Command& command) {
    now_ = now_ + Duration{1};
    Decision decision = step(record_, std::vector{command}, now_, {});
    EXPECT_EQ(decision.broken, "");
    record_ = std::move(decision.record);
    return decision.replies.front();
  }

  Join visit() {
    Join join;
    join.request = {IncarnationId{"eu1"}, ++sequence_};
    join.party = PartyName{"eu"};
    return join;
  }

  void report_history(std::vector<ListedStep> applied) {
    Join join = visit();
    join.snapshot.emplace().applied = std::move(applied);
    ASSERT_EQ(send(join).verdict, Verdict::kNothingPending);
  }

  Reply declare_compatible(const std::string& release, CompatibleScope scope) {
    SetGate set;
    set.request = {IncarnationId{"op"}, ++sequence_};
    set.compatible = release;
    set.compatible_scope = scope;
    return send(set);
  }

  // The answer must be the same by name and by directory.
  std::pair<Kind, std::string> check(const Manifest& manifest) {
    const Compatibility by_directory = compatibility(record_, manifest);
    const ReleaseName name{"v" + std::to_string(++sequence_)};
    send(RegisterRelease{name, manifest});
    const Compatibility by_name = compatibility(record_, name);
    EXPECT_EQ(by_name.kind, by_directory.kind);
    EXPECT_EQ(by_name.step, by_directory.step);
    return {by_name.kind, by_name.step.value};
  }
  static std::pair<Kind, std::string> is(Kind kind, const std::string& step = "") { return {kind, step}; }

  Record record_;
  Instant now_ = kStart;
  std::uint64_t sequence_ = 0;
};

TEST_F(Releases, CompatibilityNeedsTheHistoryAndAnExactSet) {
  send(visit());
  EXPECT_EQ(check(shipping({expand("1")})), is(Kind::kUnknownHistory));
  report_history({expand("1")});
  EXPECT_EQ(compatibility(record_, ReleaseName{"unheard"}).kind, Kind::kUnknownRelease);

  Join released_client = visit();
  released_client.release = ReleaseName{"partial"};
  released_client.plan = Plan{record_.target, PlanStage::kAll, false, OnApplierLost::kStop, {planned(drop("2"))}};
  released_client.quorum = Quorum{2, {}};
  released_client.fresh_round = RoundId{"r1"};
  ASSERT_EQ(send(released_client).verdict, Verdict::kWait);
  EXPECT_EQ(compatibility(record_, released_client.release).kind, Kind::kUnknownRelease);
}

TEST_F(Releases, CompatibilityNamesTheStepThatSaysNo) {
  report_history({expand("1"), drop("2"), expand("3")});
  EXPECT_EQ(check(shipping({expand("1"), drop("2"), expand("3")})), is(Kind::kCompatible));
  EXPECT_EQ(check(shipping({expand("1"), drop("2")})), is(Kind::kCompatible)) << "a rollback past a pre-deploy step";
  EXPECT_EQ(check(shipping({expand("1"), drop("2"), expand("3"), drop("4")})), is(Kind::kCompatible));
  EXPECT_EQ(check(shipping({expand("1")})), is(Kind::kLacksApplied, "2"));
  EXPECT_EQ(check(shipping({expand("1"), drop("2"), expand("3"), expand("5")})), is(Kind::kNeedsPending, "5"));
  EXPECT_EQ(check(shipping({expand("1"), drop("2"), expand("3", "other")})), is(Kind::kChecksumDiffers, "3"));
  EXPECT_EQ(check(shipping({expand("1"), expand("3", "other")})), is(Kind::kChecksumDiffers, "3"));
}

TEST_F(Releases, AFloorCoversSquashedMigrations) {
  report_history({expand("1"), drop("2"), expand("3")});
  EXPECT_EQ(check(shipping({expand("3")}, "3")), is(Kind::kCompatible));
}

TEST_F(Releases, ADatabaseThatStartedFromABaselineNeedsNoEarlierFile) {
  report_history({expand("3")});
  EXPECT_EQ(check(shipping({expand("1"), expand("2"), expand("3")}, "3")), is(Kind::kCompatible));
}

TEST_F(Releases, AStepThatIsBeingAppliedCountsAsApplied) {
  report_history({expand("1")});
  EXPECT_EQ(check(shipping({expand("1")})), is(Kind::kCompatible));
  Join join = visit();
  join.plan = Plan{record_.target, PlanStage::kAll, false, OnApplierLost::kStop, {planned(drop("2"))}};
  join.quorum = Quorum{1, {}};
  join.fresh_round = RoundId{"r1"};
  send(join);
  ASSERT_NE(holder(record_), nullptr);
  EXPECT_EQ(check(shipping({expand("1")})), is(Kind::kLacksApplied, "2"));
}

TEST_F(Releases, AnAbortClearsTheStepsOfAnExpiredVote) {
  for (const auto& [party, lasts] : {std::pair{"eu", Duration{1}}, std::pair{"us", Duration{60'000}}}) {
    Join join = visit();
    join.request.incarnation = IncarnationId{party};
    join.party = PartyName{party};
    join.plan = Plan{record_.target, PlanStage::kAll, false, OnApplierLost::kStop, {planned(drop("2"))}};
    join.quorum = Quorum{3, {}};
    join.vote_for = lasts;
    join.fresh_round = RoundId{party};
    ASSERT_EQ(send(join).verdict, Verdict::kDone);
  }
  const PartyName expired{"eu"};
  ASSERT_FALSE(record_.ballots.at(expired).is_current(now_));
  ASSERT_NE(record_.ballots.at(expired).steps, StepSet{});
  send(SeverRound{{IncarnationId{"op"}, 1}, {}, "ann", "abandoned"});
  EXPECT_EQ(record_.ballots.at(expired).steps, StepSet{});
}

TEST_F(Releases, ADeletedFileIsExcusedInLaterReleasesOnly) {
  report_history({expand("1"), drop("2"), expand("3")});
  send(RegisterRelease{ReleaseName{"tidied"}, shipping({expand("1"), expand("3")})});
  EXPECT_EQ(compatibility(record_, ReleaseName{"tidied"}).kind, Kind::kLacksApplied);
  declare_compatible("tidied", CompatibleScope::kKnownSteps);
  EXPECT_EQ(compatibility(record_, ReleaseName{"tidied"}).kind, Kind::kCompatible);
  EXPECT_EQ(check(shipping({expand("1"), expand("3"), drop("4")})), is(Kind::kCompatible));
  EXPECT_EQ(check(shipping({expand("1")})), is(Kind::kLacksApplied, "2"));
}

TEST_F(Releases, DeclaringAnOldReleaseCompatibleCoversNoOther) {
  report_history({expand("1"), expand("2"), drop("3")});
  const Manifest v41 = shipping({expand("1"), expand("2")});
  send(RegisterRelease{ReleaseName{"v41"}, v41});
  declare_compatible("v41", CompatibleScope::kKnownSteps);
  EXPECT_EQ(compatibility(record_, ReleaseName{"v41"}).kind, Kind::kCompatible);
  EXPECT_EQ(compatibility(record_, v41).kind, Kind::kCompatible);
  EXPECT_EQ(check(shipping({expand("1")})), is(Kind::kLacksApplied, "3"));
}

TEST_F(Releases, ASecondServiceIsCompatibleOnlyByItsOwnDeclaration) {
  report_history({expand("1"), drop("2"), expand("3")});
  const ReleaseName report{"report-7"};
  send(RegisterRelease{report, shipping({drop("9")})});
  declare_compatible(report.value, CompatibleScope::kKnownSteps);
  EXPECT_EQ(check(shipping({expand("1"), expand("3")})), is(Kind::kLacksApplied, "2"));
  declare_compatible("report-*", CompatibleScope::kAllSteps);
  EXPECT_EQ(compatibility(record_, report).kind, Kind::kCompatible);
}

TEST_F(Releases, AHistoryWithoutChecksumsAddsNothingToABallot) {
  report_history({{StepId{"1"}, "", Stage::kUnknown}});
  for (int i = 0; i < 2; ++i) {
    Join join = visit();
    join.manifest = shipping({drop("1"), drop("2")});
    join.vote_for = Duration{60'000};
    send(join);
  }
  EXPECT_EQ(record_.ballots.at(PartyName{"eu"}).since.size(), 1u);
}

TEST_F(Releases, ADeclarationThatIsSpentMakesRoomAtTheLimit) {
  for (int i = 0; i < 64; ++i) declare_compatible("report-" + std::to_string(i), CompatibleScope::kAllSteps);
  Waiver& spent = record_.gate.compatible.at("report-7");
  spent.all_steps = false;
  spent.steps = {tag_of(planned(drop("1")))};
  EXPECT_EQ(declare_compatible("one-more", CompatibleScope::kAllSteps).verdict, Verdict::kDone);
  EXPECT_FALSE(record_.gate.compatible.contains("report-7"));
  EXPECT_EQ(record_.gate.compatible.size(), 64U);
}

TEST_F(Releases, CompatibleDeclarationsAreLimited) {
  for (int i = 0; i < 64; ++i) {
    ASSERT_EQ(declare_compatible("report-" + std::to_string(i), CompatibleScope::kAllSteps).verdict, Verdict::kDone);
  }
  const Reply refusal = declare_compatible("one-more", CompatibleScope::kAllSteps);
  ASSERT_TRUE(refusal.error);
  EXPECT_EQ(refusal.error->code, ErrorCode::kResourceExhausted);
  EXPECT_EQ(refusal.error->reason, "COMPATIBLE_LIMIT");
  EXPECT_EQ(declare_compatible("report-0", CompatibleScope::kAllSteps).verdict, Verdict::kDone);
  EXPECT_EQ(declare_compatible("report-0", CompatibleScope::kNone).verdict, Verdict::kDone);
  EXPECT_EQ(declare_compatible("one-more", CompatibleScope::kAllSteps).verdict, Verdict::kDone);
}

TEST_F(Releases, AReleaseThatDoesNotFitStaysUnknown) {
  report_history({expand("1")});
  const std::string padding(190, 'x');
  Manifest huge;
  const ListedStep any = expand("");
  for (std::size_t i = 0; i < kCatalogBytesMax / padding.size(); ++i) {
    huge.steps.push_back({StepId{std::to_string(i) + padding}, any.checksum, any.stage});
  }
  send(RegisterRelease{ReleaseName{"huge"}, huge});
  EXPECT_EQ(compatibility(record_, ReleaseName{"huge"}).kind, Kind::kUnknownRelease);
  EXPECT_EQ(record_.catalog->steps.size(), 1u);
}

// A month of 50 releases a day on 5,000 migrations. Every tenth release has a migration that is abandoned.
TEST_F(Releases, TheRecordStaysBelow300KiBAndStopsGrowing) {
  constexpr std::size_t kBytesMax = 300 << 10;
  constexpr std::int64_t kFirstId = 20'260'101'000'000;
  std::vector<ListedStep> history;
  for (int i = 0; i < 5'000; ++i) history.push_back(drop(std::to_string(kFirstId + i), std::to_string(i)));
  report_history(history);

  ReleaseCatalog catalog = *record_.catalog;
  const StepSet applied = catalog.add(shipping(history), now_);
  std::vector<std::size_t> sizes;
  for (int i = 1; i <= 1'500; ++i) {
    now_ = now_ + std::chrono::minutes{29};
    StepSet set = applied;
    if (i % 10 == 0) {
      set.ranges.push_back(catalog.add(shipping({drop(std::to_string(kFirstId + 5'000 + i))}), now_).ranges.front());
    }
    catalog.define(ReleaseName{"build-" + std::to_string(10'000 + i)}, std::move(set), true, now_);
    catalog.prune({}, {});
    if (i % 500 != 0) continue;
    record_.catalog.assign(catalog);
    sizes.push_back(encode(record_).size());
  }
  EXPECT_EQ(sizes[2], sizes[1]);

  // step() prunes by itself, and keeps the oldest release while an instance of it runs.
  Attend attend;
  attend.instance = "i1";
  attend.party = PartyName{"eu"};
  attend.release = catalog.releases.begin()->first;
  send(attend);
  for (int i = 0; i < 5; ++i) send(RegisterRelease{ReleaseName{"next-" + std::to_string(i)}, shipping(history)});
  EXPECT_EQ(record_.catalog->releases.size(), kReleasesMax + 2) << "the limit, the running one and the newest";
  EXPECT_NE(record_.catalog->find(attend.release), nullptr);
  const std::string bytes = encode(record_);
  EXPECT_LT(bytes.size(), kBytesMax);
  EXPECT_LE(bytes.size(), weight(record_));
  EXPECT_TRUE(decode(bytes) == record_);
}

}  // namespace
}  // namespace syzygy::round
