// diagnostic.h - a problem in a migration, with its place and its fixes, and the one printer for such problems.
//
// Objections, the refusals of `split` and lint findings all become a Diagnostic. Keep one to at most 150 words; a
// rule's reasons belong in `syzygy explain`. Pure.
#pragma once

#include <cstddef>
#include <cstdint>
#include <map>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "base/plan.h"
#include "base/result.h"
#include "migration/sql/text/statements.h"

namespace syzygy::migration {

struct Fix {
  enum class Kind : std::uint8_t {
    kSplit,    // run Diagnostic::split_command, with `code` as further flags
    kCommand,  // run `code`
    kEdit,     // change the migration
    kModel,    // change it together with the application's model
    kSetting,  // change syzygy.toml
    kMarker,   // add the comment `code` to the migration, to give it a stage
    kIgnore,   // add the comment `code` above the statement, to accept the problem
  };

  Kind kind = Kind::kEdit;
  std::string words = {};  // when it applies and what to do, as a clause
  std::string code = {};   // what to type, with the placeholders below
};

// The author replaces these in Fix::code.
inline constexpr std::string_view kExpressionPlaceholder = "EXPRESSION";
inline constexpr std::string_view kReasonPlaceholder = "REASON";

Fix edit_fix(std::string words, std::string code = {});
Fix model_fix(std::string words, std::string code = {});
Fix split_fix(std::string words, std::string flags = {});
// For a data change that only one of the releases can work with.
Fix several_releases_fix();
Fix stage_fix(std::string words, Stage stage);  // --stage
// Prefixes the words with a condition, such as "if not".
Fix with_condition(std::string_view condition, Fix fix);

struct Diagnostic {
  std::string file = {};  // empty: the directory as a whole
  std::optional<Place> place = {};
  std::string problem = {};
  std::string rule = {};        // empty if no rule describes it
  std::string statement = {};   // on one line
  std::string underline = {};   // to print below `statement`
  std::string question = {};    // what only the author can know
  std::vector<Fix> fixes = {};  // the safest first
  std::vector<std::string> notes = {};
  std::string split_command = {};  // with the answers so far; empty: syzygy split FILE

  // Fix::code as the author types it.
  [[nodiscard]] std::string code_of(const Fix& fix) const;
};

struct DiagnosticStyle {
  std::string_view severity = "error";  // empty if the caller prints it
  std::size_t columns = 0;              // of the terminal, to wrap all prose; 0: there is none
  bool numbered = false;                // the fixes
  bool wraps_answers = false;  // and the question, also without a terminal; the problem stays one searchable line
};

// Without a final line break. Control characters are removed.
std::string describe(const Diagnostic& diagnostic, const DiagnosticStyle& style = {});

std::string_view to_string(Fix::Kind kind);  // "split", "edit", ...

// An error (kFailedPrecondition) whose message is the printed diagnostic, and whose metadata carries it. That includes
// "file" and "line".
Error error_with(std::string reason, const Diagnostic& diagnostic, std::map<std::string, std::string> metadata = {});
// The reverse. For any other error about a migration, the first line of the message is the problem.
Diagnostic diagnostic_of(const Error& error);

}  // namespace syzygy::migration
