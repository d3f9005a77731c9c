#include "story.h"

#include <algorithm>
#include <map>
#include <sstream>

#include "commands.h"
#include "oracle.h"
#include "round/codec.h"
#include "round/step.h"
#include "round/view.h"

namespace syzygy::round {
namespace {

std::string first_difference_of(const std::string& real, const std::string& oracle) {
  std::istringstream a(real);
  std::istringstream b(oracle);
  std::string x;
  std::string y;
  do {
    x = y = "(nothing more)";
    std::getline(a, x);
    std::getline(b, y);
  } while (x == y && (a || b));
  return "  step():     " + x + "\n  the oracle: " + y;
}

void count_features(const Decision& decision, std::map<std::string, int>& features) {
  const Record& record = decision.record;
  const auto count = [&](const char* feature, bool seen) { features[feature] += seen ? 1 : 0; };
  const auto is_lent = [](const Member& member) { return member.incarnation.value.ends_with("/lent"); };
  for (const Event& event : decision.events) {
    const auto round = std::ranges::find(record.rounds, event.round, &Round::id);
    if (event.kind != EventKind::kRoundMoved || event.from != State::kGathering || round == record.rounds.end())
      continue;
    count("a prefix", round->prefix > 0);
    count("an election with a lent ballot",
          event.to == State::kElected && std::ranges::any_of(round->members, is_lent));
    count("an election under an override", !round->gate_opened.empty());
  }
  count("a hold", std::ranges::any_of(record.rounds, [](const Round& round) { return round.hold_until != Instant{}; }));
  count("a redefined release", std::ranges::any_of(record.catalog->releases, [&](const auto& release) {
          return release.second.redefined_at == record.now;
        }));
  count("a compatible release", !record.gate.compatible.empty());
  count("a pause", record.gate.paused.has_value());
  count("a rejection", !record.gate.rejected.empty());
  count("an archived target", record.archived);
}

}  // namespace

std::string tell(std::uint64_t seed, Reached& reached) {
  Chaos chaos(seed);
  const Settings settings = chaos.settings();
  Oracle oracle(settings);
  Record record;
  record.target = TargetName{"orders"};
  record.epoch = "a life";
  oracle.hear({}, {}, record.epoch);
  std::pair<Record, Oracle> backup{record, oracle};
  Instant now{1'000'000};
  std::optional<Instant> wake;
  std::ostringstream story;
  for (int i = 0; i < kStorySteps; ++i) {
    if (!chaos.forgetful() && i == static_cast<int>(10 + seed % 13)) backup = {record, oracle};
    if (!chaos.forgetful() && i == static_cast<int>(30 + seed % 11)) {
      story << (seed % 2 == 0 ? "the store goes back\n" : "the store begins anew\n");
      if (seed % 2 == 1) {
        backup = {Record{}, Oracle(settings)};
        backup.first.target = record.target;
        backup.first.epoch = "another life";
        backup.second.hear({}, {}, backup.first.epoch);
      }
      record = backup.first;
      oracle = backup.second;
    }
    now = chaos.later(now, wake);
    const std::vector<Command> commands = chaos.batch(record);
    story << "at " << now.ms << "\n";
    for (const Command& command : commands) story << "  " << describe_all(command) << "\n";
    Decision decision = step(record, commands, now, settings);
    std::string wrong;
    if (!decision.broken.empty()) wrong = "a broken invariant: " + decision.broken;
    const std::vector<Reply> expected = oracle.step(commands, now);
    for (std::size_t c = 0; c < commands.size() && wrong.empty(); ++c) {
      const std::string theirs = picture(decision.replies[c]);
      if (theirs != picture(expected[c])) {
        wrong =
            "another answer to: " + describe(commands[c]) + "\n" + first_difference_of(theirs, picture(expected[c]));
      }
    }
    const std::string theirs = picture(decision.record);
    if (wrong.empty() && theirs != oracle.picture()) {
      wrong = "another picture\n" + first_difference_of(theirs, oracle.picture());
    }
    if (wrong.empty() && !decision.changed && decision.record.revision != record.revision) wrong = "changed is false";
    if (wrong.empty() && decision.wake_at && *decision.wake_at <= decision.record.now) {
      wrong = "it asks to be woken at " + std::to_string(decision.wake_at->ms) + ", which has passed";
    }
    if (wrong.empty()) {
      const auto again = decode(encode(decision.record));
      if (!again || *again != decision.record) wrong = "the record does not survive its codec";
    }
    if (wrong.empty() && encode(decision.record).size() > weight(decision.record))
      wrong = "it weighs more than it says";
    if (!wrong.empty()) {
      return "seed " + std::to_string(seed) + ", step " + std::to_string(i) + ": " + wrong + "\n" + story.str() +
             "replay: SYZYGY_SEED=" + std::to_string(seed) + " oracle_test";
    }
    std::map<RoundId, Revision> outcomes;
    for (const Round& round : decision.record.rounds) {
      if (round.outcome) outcomes[round.id] = round.outcome->revision;
    }
    for (const Event& event : decision.events) {
      if (event.kind == EventKind::kRoundMoved) reached.moves.emplace(event.from, event.to);
    }
    count_features(decision, reached.features);
    oracle.hear(decision.record.revision, outcomes, decision.record.epoch);
    record = std::move(decision.record);
    wake = decision.wake_at;
  }
  return {};
}

}  // namespace syzygy::round
