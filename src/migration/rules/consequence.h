// consequence.h - what a rule's finding means for a release. Each rule declares it once, and verdict.h applies it for
// every command.
#pragma once

#include <cstdint>
#include <optional>
#include <string>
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

// How an objection is put to the author. An ignore comment answers every objection. Each answer must make sense
// without the question; tests/questions shows them all as they are printed.
struct Ruling {
  // What only the author can know; empty if the harm is certain. It may name {object} or {column}.
  std::string_view question = {};
  std::string_view instead = {};  // the fix, where split has no recipe; if neither, the finding's safe form
  std::optional<std::string_view> split_flags = {};  // set if it has one
  AnsweringSetting setting = AnsweringSetting::kNone;
  bool only_before_deployment = false;  // lint reports it in both stages, for the rows that exist
  bool needs_own_answer =
      false;  // no recipe of split asks this, so the --stage that answers a recipe does not settle it
  // No stage or recipe avoids the harm, and the author has asked for the change. `split` and `migrate` only warn.
  bool only_check_stops = false;
  bool changes_model = false;  // `instead` does
  // When to choose the fix.
  std::string_view if_no = "if running code may be affected";
  // When to accept the harm, and what happens then.
  std::string_view if_yes = "if no running code is affected, run the statement as written";
};

inline constexpr std::string_view kMoveLater =
    "move the statement to a post_deploy migration, which runs once old code has stopped";
inline constexpr std::string_view kCleanAndMoveLater =
    "move the statement to a post_deploy migration, which runs once old code has stopped, and correct the violating "
    "rows first";
inline constexpr std::string_view kKeepBothNames =
    "keep the name, or add the new one now and drop the old one in a post_deploy migration";
inline constexpr std::string_view kUseNewColumn =
    "add a column of the new type under a new name, fill that column with an UPDATE, and drop the old one; split then "
    "keeps both columns until old code has stopped";
inline constexpr std::string_view kIfOldCodeViolates = "if old code may violate the constraint";
inline constexpr std::string_view kIfOldCodeObeys =
    "if old code never violates the constraint, enforce the constraint while old code still runs";
inline constexpr std::string_view kToKeepValues = "to keep the values";
inline constexpr std::string_view kIfValuesMayBeLost = "if the values may be lost, let the release discard them";
inline constexpr std::string_view kToKeepWrites = "to keep every write";
inline constexpr std::string_view kIfWritesMayBeLost =
    "if the copy misses nothing, or writes may be lost, keep only the copy";

// The ruling's question about, for example, "table orders" and "column orders.total".
std::string question_about(const Ruling& ruling, std::string_view object, std::string_view column = {});

// "data is lost or exposed"
std::string_view to_string(Consequence consequence);

}  // namespace syzygy::migration
