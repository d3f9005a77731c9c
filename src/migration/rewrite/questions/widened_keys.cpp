#include "migration/rewrite/questions/widened_keys.h"

#include <fmt/format.h>
#include <fmt/ranges.h>

#include <algorithm>
#include <string>
#include <utility>
#include <vector>

#include "migration/rules/rules.h"

namespace syzygy::migration {
namespace {

bool widens(const Piece::Replacement& replacement) {
  const Protection& old = replacement.old;
  const Protection& successor = replacement.successor;
  const bool is_key = old.family == Protection::Family::kKey || old.family == Protection::Family::kReference;
  return is_key && successor.family == old.family && successor.columns.size() > old.columns.size() &&
         std::ranges::all_of(old.columns, [&](const std::string& column) { return successor.uses(column); });
}

std::string stage_flags(const std::set<std::size_t>& lines, Stage stage, bool by_line) {
  if (!by_line) return fmt::format("--stage {}", to_string(stage));
  std::vector<std::string> flags;
  flags.reserve(lines.size());
  for (const std::size_t line : lines) flags.push_back(fmt::format("--stage {}={}", line, to_string(stage)));
  return fmt::format("{}", fmt::join(flags, " "));
}

}  // namespace

std::set<std::size_t> statements_of_widened_keys(const SplitDraft& draft) {
  std::set<std::size_t> statements;
  std::set<std::string> keys;
  for (const Piece& removal : draft.pieces) {
    for (const Piece::Replacement& replacement : removal.replacements) {
      if (!widens(replacement)) continue;
      keys.insert(apart_key(replacement.old.table, replacement.old.name));
      statements.insert(removal.statement);
      for (const Piece& successor : draft.pieces) {
        if (successor.adds(replacement)) statements.insert(successor.statement);
      }
    }
  }
  return keys.size() > 1 ? statements : std::set<std::size_t>{};
}

bool is_about_stage_of_key(std::string_view rule) {
  return rule == kLateUnique.id || rule == kLateUniqueDrop.id || rule == kLateKeyAction.id ||
         rule == kLateForeignKeyDrop.id || rule == kChangedKeyAction.id;
}

Diagnostic question_about_widened_keys(Diagnostic first, const std::set<std::size_t>& lines, bool by_line) {
  first.problem = fmt::format(
      "replaces several keys with wider ones (lines {}). They change together, so one release runs with the keys of "
      "the other: its ON CONFLICT fails, and the old keys reject rows that differ only in the new columns",
      fmt::join(lines, ", "));
  first.question = "Which release works with both the old and the new keys?";
  first.fixes = {split_fix("if new code works with the old keys, replace the keys once old code has stopped",
                           stage_flags(lines, Stage::kPostDeploy, by_line)),
                 split_fix("if old code works with the new keys, replace the keys before the deployment",
                           stage_flags(lines, Stage::kPreDeploy, by_line)),
                 edit_fix("if each release needs its own keys, first add the new keys as unique indexes, and replace "
                          "the old keys in the next release")};
  first.notes.clear();
  return first;
}

}  // namespace syzygy::migration
