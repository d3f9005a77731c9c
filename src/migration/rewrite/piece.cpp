#include "migration/rewrite/piece.h"

#include <algorithm>
#include <utility>

#include "migration/schema/schema.h"

namespace syzygy::migration {

bool Piece::succeeds(const Piece& removal) const {
  return std::ranges::any_of(removal.replacements, [&](const Replacement& replacement) { return adds(replacement); });
}

void commit_together(Pieces& pieces, const std::vector<Piece*>& members) {
  if (members.size() < 2) return;
  const std::size_t group = std::ranges::max_element(pieces, {}, &Piece::commit_group)->commit_group + 1;
  for (Piece* member : members) {
    const std::size_t earlier = member->commit_group;
    for (Piece& piece : pieces) {
      if (&piece == member || (earlier != 0 && piece.commit_group == earlier)) piece.commit_group = group;
    }
  }
}

Piece principal_piece(Stage stage, std::size_t step, std::string text) {
  Piece made;
  made.stage = stage;
  made.step = step;
  made.text = std::move(text);
  return made;
}

Piece auxiliary_piece(Stage stage, std::size_t step, std::string text, Undo undo, std::string down) {
  Piece made = principal_piece(stage, step, std::move(text));
  made.rank = Piece::Rank::kAuxiliary;
  made.undo = std::move(undo);
  made.down.sql = std::move(down);
  return made;
}

Piece scaffolding_piece(StepKind kind, Stage stage, std::size_t step, std::string text, Undo undo, std::string down) {
  Piece made = auxiliary_piece(stage, step, std::move(text), std::move(undo), std::move(down));
  made.kind = kind;
  made.rank = Piece::Rank::kScaffolding;
  return made;
}

std::string described(const Action& action) { return "column " + action.part + " of " + describe(action.object); }

bool names_any(const Action& action, std::span<const std::string> columns) {
  const std::span<const std::string> named = action.is<op::Update>() ? columns_of(action) : std::span(&action.part, 1);
  return std::ranges::find_first_of(named, columns) != named.end();
}

bool may_read_other_rows(const Action& action) {
  const auto* const update = action.as<op::Update>();
  return update != nullptr && (update->reads_rows || std::ranges::count(update->inputs, "") > 0);
}

Action action_on(Operation operation, const ObjectName& table, std::string part) {
  Action action(std::move(operation), table);
  action.part = std::move(part);
  return action;
}

std::string apart_key(const ObjectName& object, const std::string& column) { return key_of(object) + '\n' + column; }

}  // namespace syzygy::migration
