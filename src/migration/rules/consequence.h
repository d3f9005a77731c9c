// consequence.h - what a rule's finding means for a release. Each rule declares it once, and verdict.h applies it for
// every command.
#pragma once

#include <cstdint>
#include <optional>
#include <string_view>

namespace syzygy::migration {

enum class Consequence : std::uint8_t {
  kAdvice,        // stops nothing
  kBlocksTable,   // fails `check` with steps files or --strict
  kFailsRelease,  // statements of the old or the new release fail, or do something else
  kCannotRun,     // the server rejects the migration
  kLosesData,     // or exposes it; a stage never accepts that
};

// The setting that answers a rule for the whole project.
enum class AnsweringSetting : std::uint8_t {
  kNone,
  kData,           // [stages] data
  kNewConstraint,  // [stages] new_constraint
  kSeverity,       // "off" or "note" in [lint.severity]; also for every rule with Consequence::kBlocksTable
};

// How an objection is put to the author. An ignore comment answers every objection.
struct Ruling {
  std::string_view question = {};  // what only the author can know; empty if the harm is certain
  std::string_view instead = {};   // the fix, where split has no recipe; if neither, the finding's safe form
  std::optional<std::string_view> split_flags = {};  // set if it has one
  AnsweringSetting setting = AnsweringSetting::kNone;
  bool only_before_deployment = false;  // lint reports it in both stages, for the rows that exist
  bool needs_own_answer =
      false;  // no recipe of split asks this, so the --stage that answers a recipe does not settle it
  // No stage or recipe avoids the harm, and the author has asked for the change. `split` and `migrate` only warn.
  bool only_check_stops = false;
  bool changes_model = false;  // `instead` does
  // When to choose the fix, and when to accept the harm that the question is about.
  std::string_view if_no = "if not";
  std::string_view if_yes = "if so";
};

inline constexpr std::string_view kMoveLater = "move the statement to a post_deploy migration";
inline constexpr std::string_view kKeepBothNames =
    "keep the name, or add the new one now and drop the old one in a post_deploy migration";
inline constexpr std::string_view kUseNewColumn = "add a column of the new type under a new name";
inline constexpr std::string_view kOldCodeObeys = "Does everything that old code writes satisfy it?";
inline constexpr std::string_view kNewCodeObeys = "Does new code work while it is still enforced?";
inline constexpr std::string_view kMayMissWrites = "May those writes be missed?";
inline constexpr std::string_view kMayLoseWrites = "May those writes be lost?";

// "data is lost or exposed"
std::string_view to_string(Consequence consequence);

}  // namespace syzygy::migration
