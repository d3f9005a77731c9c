// repeatable_texts.h - whether a release's text of a repeatable migration may replace the one that is applied.
//
// A rollback and a `git revert` can have identical files, and so can a hotfix and the next release. The history and the
// recorded deployments tell most of them apart, and the operator decides the rest. The rules are in SEMANTICS.md,
// "Repeatable migrations". Pure.
#pragma once

#include <cstddef>
#include <cstdint>
#include <map>
#include <set>
#include <string>
#include <vector>

#include "base/ids.h"
#include "migration/source/source.h"

namespace syzygy::migration {

// The values are stored.
enum class TextUse : char {
  kShipped = '=',  // it was applied, or pending like any other migration
  kChosen = '+',   // the operator chose to run it
  kSkipped = '-',
};

// A successful `migrate` ahead of a rollout.
struct TextDeployment {
  std::string release;  // empty: it had no name
  std::string region;
  std::size_t position = 0;  // the number of rows that the history had afterwards
  StepId lacks = {};         // the versioned migration, last in the history, that the release lacked; empty: none
  std::map<StepId, TextUse> texts = {};

  friend bool operator==(const TextDeployment&, const TextDeployment&) = default;
};

struct TextHistory {
  struct Row {
    StepId id;
    bool applied = true;  // false: a down migration, or since reverted or replaced
    bool post_deploy = false;
  };
  std::vector<Row> rows;                    // all, oldest first
  std::vector<TextDeployment> deployments;  // the newest ones, oldest first
  std::set<StepId> replaced_by_flyway;      // texts of the directory that Flyway's own table shows as replaced
};

struct TextRequest {
  std::string release;
  std::string region;
  // Whether to run the text, by file: "R__views". The empty name answers every question, but overrides no decision.
  std::map<std::string, bool> answers = {};
};

struct TextDecision {
  enum class Kind : std::uint8_t { kRun, kSkip, kAsk };
  enum class Why : std::uint8_t {
    kNewText,
    kAnswered,
    kLacksMigration,  // `subject` is its ID
    kDeployedBefore,
    kSuperseded,
    kOtherSuperseded,  // `subject` is the other file
    kRegionBehind,     // `subject` is a region that has deployed the applied text
  };
  Kind kind = Kind::kRun;
  Why why = Why::kNewText;
  std::string subject = {};
};
using TextDecisions = std::map<StepId, TextDecision>;

// For a staged `migrate`: a decision about each text of the directory whose file is applied with another text.
TextDecisions decide_texts(const std::vector<Migration>& directory, const TextHistory& history,
                           const TextRequest& request);

// What to record once those decisions have been carried out. `history` is read afterwards.
TextDeployment text_deployment(const std::vector<Migration>& directory, const TextHistory& history,
                               const TextRequest& request, const TextDecisions& decisions);

// The texts that no instance waits for, because they were replaced or skipped; the most recent last.
std::vector<StepId> superseded_texts(const TextHistory& history);

}  // namespace syzygy::migration
