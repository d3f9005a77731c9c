#include "migration/rewrite/bridged_tables.h"

#include <algorithm>
#include <optional>
#include <utility>

#include "migration/schema/replay.h"
#include "migration/sql/keywords.h"

namespace syzygy::migration {
namespace {

const Action& subject_of(const Piece& piece) { return piece.analysis.actions.front(); }

constexpr int kBodyDepth = 2;  // a function's body, and its dynamic SQL

// The schema does not know which triggers call a function, so any that may exist already counts.
bool redefines_trigger_function(const SplitDraft& draft, const Action& action) {
  if (!is_trigger_function(action)) return false;
  if (draft.directory.exists(action.object)) return true;
  const auto is_its_trigger = [&](const Analysis& analysis) {
    return std::ranges::any_of(analysis.actions, &Action::is<op::CreateTrigger>) &&
           std::ranges::any_of(analysis.names, [&](const ObjectName& name) { return related(name, action.object); });
  };
  return replaces(action) && std::ranges::none_of(draft.effects, is_its_trigger);
}

bool changes_bridged_table(const SplitDraft& draft, const Piece& piece, const Piece& bridge) {
  if (!piece.principal || piece.ends_bridge) return false;
  return std::ranges::any_of(piece.analysis.actions, [&](const Action& action) {
    if (redefines_trigger_function(draft, action)) return has_any_name(piece.sql, bridge.bridged, kBodyDepth);
    const bool changes = belongs_to_table(action.object.kind) && !action.is<op::Adjust>();
    return changes && related(action.on, subject_of(bridge).object);
  });
}

// The piece that ends the last bridged rename whose new name the piece's trigger function uses.
std::optional<std::size_t> rename_needed_by(const SplitDraft& draft, const Piece& piece) {
  if (piece.analysis.actions.size() > 1 || !piece.text.empty() || !replaces(subject_of(piece)) ||
      !redefines_trigger_function(draft, subject_of(piece))) {
    return std::nullopt;
  }
  for (std::size_t i = draft.pieces.size(); i-- > 0;) {
    const Action& rename = subject_of(draft.pieces[i]);
    if (!draft.pieces[i].ends_bridge || !rename.is<op::RenameColumn>()) continue;
    if (has_any_name(piece.sql, {&new_name_of(rename), 1}, kBodyDepth)) return i;
  }
  return std::nullopt;
}

std::unexpected<Error> refuse_during_bridge(const SplitDraft& draft, const Piece& change, const Piece& bridge) {
  return draft.refuse(change.statement, "SPLIT_REFUSED",
                      "\"" + draft.excerpt_of(change.statement) + "\" would change the triggers or policies of " +
                          describe(subject_of(bridge).object) + " while triggers keep its column " +
                          bridge.bridged.back() + " current (" + draft.place(bridge.statement) +
                          "), so they could meet an outdated value. Recipe: if the statement works without that change "
                          "to the column, move it to an earlier migration, and otherwise to a later release; or leave "
                          "the file unsplit and set its stage with -- syzygy:stage");
}

// A later migration without a stage marker would replace the function before the deployment, while the bridge exists.
Result<void> check_later_functions(const SplitDraft& draft, const Piece& rename) {
  const std::string& name = new_name_of(subject_of(rename));
  for (const Migration& later : draft.options.later) {
    const auto statements = statements_of(draft.options.dialect, later.up);
    if (later.up.stage || !statements) continue;
    const std::vector<Analysis> analyses =
        analyses_of(draft.options.dialect, *statements, draft.directory, later.schema);
    for (std::size_t i = 0; i < analyses.size(); ++i) {
      const Action& action = analyses[i].actions.front();
      if (!is_trigger_function(action) || !draft.directory.exists(action.object)) continue;
      if (!has_any_name((*statements)[i].text, {&name, 1}, kBodyDepth)) continue;
      return draft.refuse(rename.statement, "SPLIT_REFUSED",
                          at(later.up.path, (*statements)[i].place) + " would give " + describe(action.object) +
                              " the name " + name +
                              " before the deployment, when a trigger finds an outdated value there. Recipe: move that "
                              "statement into this migration, or, if the function serves other tables, give its "
                              "migration -- syzygy:stage pre_deploy");
    }
  }
  return {};
}

}  // namespace

std::vector<std::string> keep_trigger_functions_with_renames(SplitDraft& draft) {
  std::vector<Piece>& pieces = draft.pieces;
  std::vector<std::vector<Piece>> behind(pieces.size());
  std::vector<std::string> notes;
  std::vector<bool> moved(pieces.size(), false);
  for (std::size_t i = 0; i < pieces.size(); ++i) {
    const auto end = rename_needed_by(draft, pieces[i]);
    if (!end) continue;
    moved[i] = true;
    Piece& function = behind[*end].emplace_back(pieces[i]);
    // As a part of the same step, it shares the rename's transaction.
    function.stage = pieces[*end].stage;
    function.command = pieces[*end].command;
    function.step = pieces[*end].step;
    function.neutral = false;
    notes.push_back(draft.place(function.statement) + ": " + describe(subject_of(function).object) + " uses the name " +
                    new_name_of(subject_of(pieces[*end])) +
                    ", so it is replaced when the rename ends, after the deployment; until then, its current "
                    "definition serves both releases");
  }
  std::vector<Piece> ordered;
  for (std::size_t i = 0; i < pieces.size(); ++i) {
    if (!moved[i]) ordered.push_back(std::move(pieces[i]));
    for (Piece& function : behind[i]) ordered.push_back(std::move(function));
  }
  pieces = std::move(ordered);
  return notes;
}

Result<void> check_bridged_tables(const SplitDraft& draft) {
  for (std::size_t end = 0; end < draft.pieces.size(); ++end) {
    const Piece& bridge = draft.pieces[end];
    if (!bridge.ends_bridge) continue;
    // After a rename, the old definitions would fail until they are replaced.
    const bool may_follow = !subject_of(bridge).is<op::RenameColumn>();
    for (std::size_t i = 0; i < draft.pieces.size(); ++i) {
      if (draft.file_of(i) == draft.file_of(end) || (may_follow && draft.file_of(i) > draft.file_of(end))) continue;
      if (changes_bridged_table(draft, draft.pieces[i], bridge))
        return refuse_during_bridge(draft, draft.pieces[i], bridge);
    }
    if (!may_follow) SYZYGY_TRY(check_later_functions(draft, bridge));
  }
  return {};
}

}  // namespace syzygy::migration
