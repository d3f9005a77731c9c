#include "migration/rewrite/schedule/opened_rows.h"

#include <algorithm>
#include <optional>
#include <utility>

#include "migration/rules/common/messages.h"
#include "migration/rules/loses_data/opened_before_drop.h"

namespace syzygy::migration {
namespace {

bool may_open_rows(const Action& action, const ClassifiedAction& classified) {
  const bool is_restored =
      action.is<op::DisableRowSecurity>() && classified.classification.verdict == Verdict::kNeutral;
  return !is_restored && !opening_of_rows(action).empty();
}

bool drop_takes(const Action& drop, const ObjectName& table, const Schema& schema) {
  if (!drop.is<op::Drop>() || table.name.empty() || !is_relation(table.kind)) return false;
  if (drop.object.kind == ObjectKind::kSchema) return same_object(table, {table.kind, drop.object.name, table.name});
  if (drop.object.kind == ObjectKind::kIndex || drop.object.kind == ObjectKind::kSequence) return false;
  const auto partitions = schema.partitions_of(drop.object);
  return same_object(drop.object, table) ||
         std::ranges::any_of(partitions, [&](const KnownTable* one) { return same_object(one->name, table); });
}

// The first later statement that drops the table, if that is in use. A view that is created again does not count.
std::optional<std::size_t> drop_after(const SplitDraft& draft, std::size_t statement, const ObjectName& table) {
  for (std::size_t i = statement + 1; i < draft.up.last; ++i) {
    for (std::size_t k = 0; k < draft.effects[i].actions.size(); ++k) {
      const Action& drop = draft.effects[i].actions[k];
      const ClassifiedAction& classified = draft.classified[i].actions[k];
      if (!drop_takes(drop, table, draft.schema)) continue;
      const bool ends = classified.use == Use::kInUse && classified.classification.verdict != Verdict::kNeutral &&
                        (!classified.recreated || drop.object.kind == ObjectKind::kTable);
      return ends ? std::optional(i) : std::nullopt;
    }
  }
  return std::nullopt;
}

struct Opening {
  const Action* action = nullptr;
  std::size_t drop = 0;  // a statement
};

std::vector<Opening> openings_in(const SplitDraft& draft, std::size_t statement) {
  std::vector<Opening> openings;
  for (std::size_t k = 0; k < draft.effects[statement].actions.size(); ++k) {
    const Action& action = draft.effects[statement].actions[k];
    if (!may_open_rows(action, draft.classified[statement].actions[k])) continue;
    if (const auto drop = drop_after(draft, statement, action.table())) openings.push_back({&action, *drop});
  }
  return openings;
}

// The file of the last piece that has the statement's main effect.
std::optional<std::size_t> file_of_statement(const SplitDraft& draft, std::size_t statement) {
  for (std::size_t i = draft.pieces.size(); i-- > 0;) {
    if (draft.pieces[i].statement == statement && draft.pieces[i].principal()) return draft.file_of(i);
  }
  return std::nullopt;
}

// Forced row-level security would hide rows from a statement that no longer follows the opening.
Result<void> check_readers(const SplitDraft& draft, std::size_t statement, const Opening& opening) {
  const ObjectName& table = opening.action->table();
  const KnownTable* known = draft.schema.find_table(table);
  if (known == nullptr || !known->row_security || !known->forces_row_security || opening.action->is<op::Grant>())
    return {};
  const auto uses_rows = [](const Action& action) { return action.is<op::Write>() || reads_rows(action); };
  const auto is_it = [&](const ObjectName& name) { return related(name, table); };
  for (std::size_t i = statement + 1; i < opening.drop; ++i) {
    const Analysis& reader = draft.effects[i];
    if (std::ranges::none_of(reader.actions, uses_rows) || std::ranges::none_of(reader.names, is_it)) continue;
    if (file_of_statement(draft, i) >= file_of_statement(draft, statement)) continue;
    return draft.refuse(i, "SPLIT_ORDER",
                        "this statement would not see every row of " + describe(table) + ", because " +
                            draft.line(statement) + " must wait for the drop",
                        {edit_fix("restore row-level security after this statement"),
                         edit_fix("move the three statements to a migration with", "-- syzygy:stage post_deploy")});
  }
  return {};
}

}  // namespace

void keep_openings_with_drops(SplitDraft& draft) {
  for (std::size_t i = draft.up.first; i < draft.up.last; ++i) {
    const std::vector<Opening> openings = openings_in(draft, i);
    const auto can_wait = [&](const Action& action) {
      return action.is<op::Select>() || drop_after(draft, i, action.table()).has_value();
    };
    if (openings.empty() || !std::ranges::all_of(draft.effects[i].actions, can_wait)) continue;
    const std::size_t drop = std::ranges::max(openings, {}, &Opening::drop).drop;
    const Verdict own = draft.classified[i].whole.verdict;
    const Verdict of_drop = draft.classified[drop].whole.verdict;
    Piece piece;
    piece.stage =
        of_drop == Verdict::kAmbiguous ? draft.answer_for(drop).value_or(Stage::kPostDeploy) : Stage::kPostDeploy;
    if (own != Verdict::kNeutral && own != of_drop && draft.migration.up.stage != piece.stage)
      piece.staging = Piece::Staging::kMarked;
    piece.opens_until = drop;
    draft.up.prepared.try_emplace(i, std::move(piece));
  }
}

Result<void> check_openings(const SplitDraft& draft) {
  for (std::size_t i = draft.up.first; i < draft.up.last; ++i) {
    for (const Opening& opening : openings_in(draft, i)) {
      const auto is_early = [&](const Piece& piece) {
        return piece.statement == i && piece.principal() &&
               draft.file_of(static_cast<std::size_t>(&piece - draft.pieces.data())) <
                   file_of_statement(draft, opening.drop);
      };
      if (std::ranges::any_of(draft.pieces, is_early)) {
        return draft.refuse(i, "SPLIT_REFUSED",
                            "this statement could open the rows of " + describe(opening.action->table()) + " before " +
                                draft.line(opening.drop) + " drops it",
                            {edit_fix("remove what concerns that table, or write that part as a statement of its own, "
                                      "directly above the drop")});
      }
      SYZYGY_TRY(check_readers(draft, i, opening));
    }
  }
  return {};
}

}  // namespace syzygy::migration
