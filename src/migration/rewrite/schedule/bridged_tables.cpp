#include "migration/rewrite/schedule/bridged_tables.h"

#include <algorithm>
#include <string>
#include <vector>

#include "migration/schema/replay.h"
#include "migration/sql/text/keywords.h"

namespace syzygy::migration {
namespace {

bool changes_bridged_table(const SplitDraft& draft, const Piece& piece, const Piece& bridge) {
  if (!piece.principal() || piece.ends_bridge()) return false;
  return std::ranges::any_of(piece.analysis.actions, [&](const Action& action) {
    if (redefines_trigger_function(draft, action)) return has_any_name(piece.sql, bridge.bridged, kRoutineBodyDepth);
    const bool changes = belongs_to_table(action.object.kind) && !action.is<op::Adjust>();
    return changes && related(action.on, bridge.subject().object);
  });
}

std::unexpected<Error> refuse_during_bridge(const SplitDraft& draft, const Piece& change, const Piece& bridge) {
  return draft.refuse(change.statement, "SPLIT_REFUSED",
                      "this statement would change the triggers or policies of " + describe(bridge.subject().object) +
                          " while triggers keep its column " + bridge.bridged.back() + " current (" +
                          draft.line(bridge.statement) + "), so they could meet an outdated value",
                      {edit_fix("if the statement works without that change to the column, move the statement to an "
                                "earlier migration, and otherwise to a later release"),
                       unsplit_fix()});
}

// A later migration without a stage marker would replace the function before the deployment, while the bridge exists.
Result<void> check_later_functions(const SplitDraft& draft, const Piece& rename) {
  const std::string& name = new_name_of(rename.subject());
  for (const Migration& later : draft.options.later) {
    const auto statements = statements_of(draft.options.dialect, later.up);
    if (later.up.stage || !statements) continue;
    const std::vector<Analysis> analyses =
        analyses_of(draft.options.dialect, *statements, draft.directory, later.schema);
    for (std::size_t i = 0; i < analyses.size(); ++i) {
      const Action& action = analyses[i].actions.front();
      if (!is_trigger_function(action) || !draft.directory.exists(action.object)) continue;
      if (!has_any_name((*statements)[i].text, {&name, 1}, kRoutineBodyDepth)) continue;
      return draft.refuse(
          rename.statement, "SPLIT_REFUSED",
          at(later.up.path, (*statements)[i].place) + " would give " + describe(action.object) + " the name " + name +
              " before the deployment, when a trigger finds an outdated value there",
          {later.repeatable ? edit_fix("copy that statement to the end of this migration, so that the column and the "
                                       "function change together, and add to " +
                                           later.script,
                                       "-- syzygy:stage post_deploy")
                            : edit_fix("move that statement into this migration"),
           edit_fix("if the function serves other tables, give its migration", "-- syzygy:stage pre_deploy")});
    }
  }
  return {};
}

}  // namespace

bool redefines_trigger_function(const SplitDraft& draft, const Action& action) {
  if (!is_trigger_function(action)) return false;
  if (draft.directory.exists(action.object)) return true;
  const auto is_its_trigger = [&](const Analysis& analysis) {
    return std::ranges::any_of(analysis.actions, &Action::is<op::CreateTrigger>) &&
           std::ranges::any_of(analysis.names, [&](const ObjectName& name) { return related(name, action.object); });
  };
  return replaces(action) && std::ranges::none_of(draft.effects, is_its_trigger);
}

Result<void> check_bridged_tables(const SplitDraft& draft) {
  for (std::size_t end = 0; end < draft.pieces.size(); ++end) {
    const Piece& bridge = draft.pieces[end];
    if (!bridge.ends_bridge()) continue;
    // After a rename, the old definitions would fail until they are replaced.
    const bool may_follow = !bridge.subject().is<op::RenameColumn>();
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
