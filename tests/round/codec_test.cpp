// Bytes that a store, a disk or a newer program may hand to the codec: what is accepted is exactly what encode()
// writes, and everything else is an error that names what is wrong.
#include "round/codec.h"

#include <gtest/gtest.h>

#include <functional>
#include <random>
#include <set>

#include "base/encoding.h"
#include "commands.h"
#include "round/barrier.h"
#include "round/command.h"
#include "round/effect.h"
#include "round/fields.h"
#include "round/step.h"

namespace syzygy::round {
namespace {

// One kind of bytes: decoded and encoded again, or nothing where they are refused. A refusal is always DATA_LOSS, with
// a reason and words.
struct Kind {
  const char* name;
  std::function<std::optional<std::string>(std::string_view)> through;
  std::vector<std::string> examples;
};

template <class T>
std::optional<std::string> again(const Result<T>& decoded) {
  if (decoded) return encode(*decoded);
  EXPECT_EQ(decoded.error().code, ErrorCode::kDataLoss);
  EXPECT_TRUE(decoded.error().reason == "RECORD_CORRUPT" || decoded.error().reason == "RECORD_NEWER" ||
              decoded.error().reason == "RECORD_OLDER");
  EXPECT_FALSE(decoded.error().message.empty());
  return std::nullopt;
}

// Records, events and commands as random stories make them, the largest of each first seeds.
std::vector<Kind> kinds() {
  std::set<std::string> records;
  std::set<std::string> events;
  std::set<std::string> commands;
  std::set<std::size_t> seen_commands;
  std::set<EventKind> seen_events;
  std::set<std::pair<std::size_t, char>> seen_versions;  // of each kind of command
  std::string with_releases;
  const auto incomplete = [&] { return seen_commands.size() < std::variant_size_v<Command> || with_releases.empty(); };
  for (std::uint64_t seed = 1; seed <= 12 || (incomplete() && seed <= 200); ++seed) {
    Chaos chaos(seed);
    Record record;
    record.target = TargetName{"orders"};
    Instant now{1'000'000};
    for (int i = 0; i < 60; ++i) {
      const std::vector<Command> batch = chaos.batch(record);
      Decision decision = step(record, batch, now, chaos.settings());
      now = chaos.later(now, decision.wake_at);
      for (const Command& command : batch) {
        const std::string bytes = encode(command);
        seen_commands.insert(command.index());
        if (seen_versions.emplace(command.index(), bytes.front()).second) commands.insert(bytes);
      }
      for (const Event& event : decision.events) {
        if (seen_events.insert(event.kind).second) events.insert(encode(event));
      }
      record = std::move(decision.record);
      if (seed <= 4 && i == 30) records.insert(encode(record));
      if (with_releases.empty() && !record.ballots.empty() && record.catalog->has_history && record.gate.opened) {
        with_releases = encode(record);
      }
    }
  }
  barrier::Record waiting;
  waiting.name = "release-7";
  std::vector<barrier::Command> barriers;
  for (const char* party : {"a", "b", "c"}) {
    barriers.emplace_back(barrier::Enter{3, PartyName{party}, IncarnationId{party}, Duration{0}});
  }
  barriers.emplace_back(barrier::Enter{2, PartyName{"a"}, IncarnationId{"a2"}, Duration{0}});
  barriers.emplace_back(barrier::Sever{2, PartyName{"b"}, IncarnationId{"b2"}, "wrong image"});
  barriers.emplace_back(barrier::Await{Generation{1}, IncarnationId{"a"}});
  const auto folded = barrier::step(waiting, barriers, Instant{1'000'000}, {});
  EXPECT_GE(folded.record.past.size(), 1u);
  std::vector<std::string> barrier_commands;
  for (const barrier::Command& command : barriers) barrier_commands.push_back(barrier::encode(command));
  const auto listed = [](const std::set<std::string>& all) { return std::vector<std::string>(all.begin(), all.end()); };
  EXPECT_EQ(records.size(), 4u);
  EXPECT_FALSE(with_releases.empty());
  records.insert(with_releases);
  EXPECT_EQ(seen_commands.size(), std::variant_size_v<Command>);
  return {
      {"record", [](std::string_view bytes) { return again(decode(bytes)); }, listed(records)},
      {"event", [](std::string_view bytes) { return again(decode_event(bytes)); }, listed(events)},
      {"command", [](std::string_view bytes) { return again(decode_command(bytes)); }, listed(commands)},
      {"barrier",
       [](std::string_view bytes) { return again(barrier::decode(bytes)); },
       {barrier::encode(folded.record)}},
      {"barrier command", [](std::string_view bytes) { return again(barrier::decode_command(bytes)); },
       barrier_commands},
  };
}

TEST(Codec, WhatItWritesItReads) {
  for (const Kind& kind : kinds()) {
    for (const std::string& bytes : kind.examples) EXPECT_EQ(kind.through(bytes), bytes) << kind.name;
  }
}

TEST(Codec, RefusesEveryTruncation) {
  for (const Kind& kind : kinds()) {
    for (const std::string& bytes : kind.examples) {
      for (std::size_t size = 0; size < bytes.size(); ++size) {
        ASSERT_EQ(kind.through(std::string_view(bytes).substr(0, size)), std::nullopt)
            << kind.name << " cut to " << size << " of " << bytes.size() << " bytes";
      }
      EXPECT_EQ(kind.through(bytes + '\0'), std::nullopt) << kind.name << " with a byte too many";
    }
  }
}

// A flipped bit may turn one valid value into another; what it may not is be read as a value that is written otherwise.
TEST(Codec, AcceptsOnlyWhatItWouldWriteItself) {
  for (const Kind& kind : kinds()) {
    std::size_t refused = 0;
    std::size_t tried = 0;
    for (const std::string& bytes : kind.examples) {
      for (std::size_t at = 0; at < bytes.size(); ++at) {
        for (int bit = 0; bit < 8; ++bit) {
          std::string flipped = bytes;
          flipped[at] = static_cast<char>(flipped[at] ^ (1 << bit));
          const auto through = kind.through(flipped);
          ++tried;
          if (!through) {
            ++refused;
          } else {
            ASSERT_EQ(*through, flipped) << kind.name << ", bit " << bit << " of byte " << at;
          }
        }
      }
    }
    std::printf("%-16s %zu of %zu flipped bits refused\n", kind.name, refused, tried);
    EXPECT_GT(refused, 0u);
  }
}

TEST(Codec, SurvivesAnyBytes) {
  std::mt19937_64 random(20'261'121);
  for (const Kind& kind : kinds()) {
    for (int i = 0; i < 20'000; ++i) {
      std::string bytes(random() % 200, '\0');
      for (char& byte : bytes) byte = static_cast<char>(random());
      // Half of them begin as the real thing does, so that they come further than the version.
      if (i % 2 == 0 && !bytes.empty()) bytes.front() = kind.examples.front().front();
      if (i % 4 == 0 && !bytes.empty()) {  // a piece of the real thing, and then anything
        const std::string& real = kind.examples[random() % kind.examples.size()];
        bytes = real.substr(0, random() % real.size()) + bytes;
      }
      const auto through = kind.through(bytes);
      if (through) ASSERT_EQ(*through, bytes) << kind.name;
    }
  }
}

TEST(Codec, RefusesANewerVersionAndNamesBoth) {
  for (const Kind& kind : kinds()) {
    std::string newer = kind.examples.front();
    for (const char version : {'\x09', '\x7f'}) {
      newer.front() = version;
      EXPECT_EQ(kind.through(newer), std::nullopt) << kind.name;
    }
  }
  std::string newer = encode(Record{});
  newer.front() = '\x7f';
  const auto refused = decode(newer);
  ASSERT_FALSE(refused);
  EXPECT_EQ(refused.error().reason, "RECORD_NEWER");
  EXPECT_NE(refused.error().message.find("version 127"), std::string::npos) << refused.error().message;
  EXPECT_NE(refused.error().message.find("up to " + std::to_string(kRecordVersion)), std::string::npos);
}

// What a daemon of the version before wrote: it knew nothing of lives.
TEST(Codec, ReadsVersionOne) {
  Record record;
  record.target = TargetName{"orders"};
  Join visit;
  visit.request = {IncarnationId{"a1"}, 1};
  visit.party = PartyName{"a"};
  record = step(record, std::vector<Command>{visit}, Instant{1'000'000}, {}).record;
  ASSERT_EQ(record.visits.size(), 1u);
  record.annex = {};
  Writer old;
  old.number(1);
  write_fields(old, record, 1);
  const auto read = decode(std::move(old).bytes());
  ASSERT_TRUE(read) << read.error().message;
  EXPECT_EQ(*read, record);
  EXPECT_EQ(encode(*read).front(), '\x02');
}

// A record is written in the lowest version that holds it, because 0.8.0 calls any other corrupt.
TEST(Codec, OnlyAStepOfUnknownStageNeedsVersionThree) {
  Record record;
  record.target = TargetName{"orders"};
  Round& round = record.rounds.emplace_back();
  round.plan.steps.push_back(Step{StepId{"0001"}, Direction::kUp, Stage::kPostDeploy, "", true});
  EXPECT_EQ(encode(record).front(), '\x02');

  round.plan.steps.push_back(Step{StepId{"0002"}, Direction::kUp, Stage::kUnknown, "", true});
  std::string bytes = encode(record);
  EXPECT_EQ(bytes.front(), '\x03');
  EXPECT_EQ(decode(bytes), record);
  bytes.front() = '\x02';
  EXPECT_FALSE(decode(bytes)) << "version 2 has no such stage";
}

// A field that version_of() overlooks is written in an older version and lost.
TEST(Codec, EachFieldOfTheReleaseGateNeedsVersionSix) {
  const std::vector<void (*)(Record&)> changes = {
      [](Record& r) { r.catalog.assign(ReleaseCatalog{{}, {}, 0, true}); },
      [](Record& r) { r.ballots[PartyName{"a"}].since[1] = Instant{1}; },
      [](Record& r) { r.archived = true; },
      [](Record& r) { r.gate.opened = Override{}; },
      [](Record& r) { r.gate.unreported = Waiver{}; },
      [](Record& r) { r.gate.paused = Waiver{}; },
      [](Record& r) { r.gate.compatible["report-*"].all_steps = true; },
      [](Record& r) { r.gate.rejected[PartyName{"a"}].until = Instant{1}; },
      [](Record& r) { r.gate.rejections_ended = Instant{1}; },
      [](Record& r) { r.gate.expire_after = Duration{1}; },
      [](Record& r) { r.gate.expiry_from = Instant{1}; },
      [](Record& r) { r.gate.presences.change()["i1"].silent_since = Instant{1}; },
      [](Record& r) { r.rounds.emplace_back().hold_until = Instant{1}; },
      [](Record& r) { r.rounds.emplace_back().prefix = 1; },
      [](Record& r) { r.rounds.emplace_back().members.emplace_back().accepts_prefix = true; },
      [](Record& r) { r.guests.emplace_back().unattended = true; },
  };
  for (std::size_t i = 0; i < changes.size(); ++i) {
    Record record;
    changes[i](record);
    const std::string bytes = encode(record);
    EXPECT_EQ(bytes.front(), '\x06') << "change " << i;
    EXPECT_TRUE(decode(bytes) == record) << "change " << i;
  }
}

// A round that gathers for one post-deploy step with a quorum of 2, and has party a as a member.
struct StoredRecord {
  char version;
  const char* hex;
};
constexpr StoredRecord kStoredRecords[] = {
    {2,
     "02066f72646572730200010180897a000000000102723101066f7264657273010000010132000140323232323232323232323232323232323"
     "23232323232323232323232323232323232323232323232323232323232323232323232323232323232323232323232014035613530343033"
     "62653138623032346537303531376164376439643636306637386231383133356663353832393635656563366633613034363832653763343"
     "400020002000101610261310000027632010000010080897ab0ea01b0f37b00c0b2810100000000000000000000000080897a000000000000"
     "00000265310000"},  // of 0.1.0
    {4,
     "04066f72646572730200010180897a000000000102723101066f7264657273010000010132000140323232323232323232323232323232323"
     "23232323232323232323232323232323232323232323232323232323232323232323232323232323232323232323232014035613530343033"
     "62653138623032346537303531376164376439643636306637386231383133356663353832393635656563366633613034363832653763343"
     "400020002000101610261310000027632010000010080897ab0ea01b0f37b00c0b28101000080a8c30180897a010000000000000000000000"
     "0080897a000000000000000000000000000000000000000265310000"},  // the member is a vote without a ballot
};

TEST(Codec, ARoundThatAnOlderDaemonStoredGoesOn) {
  for (const StoredRecord& stored : kStoredRecords) {
    std::string bytes;
    for (const char* at = stored.hex; *at != '\0'; at += 2)
      bytes += static_cast<char>(std::stoi(std::string(at, 2), nullptr, 16));
    ASSERT_EQ(bytes.front(), stored.version);
    const auto record = decode(bytes);
    ASSERT_TRUE(record) << record.error().message;
    EXPECT_EQ(encode(*record), bytes);

    Join join;
    join.request = {IncarnationId{"b1"}, 1};
    join.party = PartyName{"b"};
    join.plan = record->rounds.at(0).plan;
    join.quorum = Quorum{2, {}};
    join.release = ReleaseName{"v2"};
    join.manifest = manifest_of(*join.plan);
    join.vote_for = Duration{60'000};
    const Decision decision = step(*record, std::vector<Command>{join}, record->now, {});
    EXPECT_EQ(decision.broken, "");
    EXPECT_EQ(decision.record.rounds.at(0).state, State::kElected);
    EXPECT_EQ(encode(decision.record).front(), '\x06');
  }
}

// The encoding itself: one value, one way to write it.
TEST(Encoding, RefusesNumbersThatAreWrittenLongerThanNeeded) {
  for (const std::string& bytes : {std::string("\x80\x00", 2), std::string("\xff\x80\x00", 3)}) {
    Reader reader(bytes);
    reader.number();
    EXPECT_FALSE(reader.ok());
  }
  Reader zero(std::string_view("\x00", 1));
  EXPECT_EQ(zero.number(), 0u);
  EXPECT_TRUE(zero.ok() && zero.at_end());
}

}  // namespace
}  // namespace syzygy::round
