#include "migration/rewrite/write/draft_text.h"

#include <algorithm>
#include <cstdint>
#include <set>
#include <span>

#include "migration/rewrite/write/step_undo.h"
#include "migration/rules/linter/ignore.h"
#include "migration/schema/unique_keys.h"
#include "migration/source/formats.h"
#include "migration/sql/analysis/readers.h"
#include "migration/stage/transaction.h"

namespace syzygy::migration {
namespace {

std::string_view without_line_end(std::string_view text) { return text.substr(0, text.find_last_not_of('\n') + 1); }

// Whether old code cannot violate this unique index because the migration also adds its column or drops a stricter
// index. Lint cannot see that once the index is in its own file.
bool is_kept_unique(const SplitDraft& draft, const Piece& piece) {
  const Action& index = piece.analysis.actions.front();
  if (!piece.outside() || piece.stage != Stage::kPreDeploy || constraint_kind(index) != ConstraintKind::kUnique)
    return false;
  const Actions& written = draft.effects[piece.statement].actions;
  for (std::size_t i = 0; i < written.size(); ++i) {
    const bool breaks = draft.classified[piece.statement].actions[i].classification.verdict == Verdict::kPostDeploy;
    if (breaks && constraint_kind(written[i]) == ConstraintKind::kUnique)
      return false;  // the header records the --stage that accepts it
  }
  const auto adds_column = [&](const Piece& other) {
    return std::ranges::any_of(other.analysis.actions, [&](const Action& one) {
      return one.is<op::AddColumn>() && related(one.object, index.on) &&
             std::ranges::equal(columns_of(index), columns_of(one));
    });
  };
  if (std::ranges::any_of(draft.pieces, adds_column)) return true;
  Schema before = draft.directory;
  return classify({piece.analysis}, true, draft.options.stages.new_constraint, before).front().whole.verdict ==
         Verdict::kPostDeploy;
}

// Lint accepts a CHECK or a foreign key on new columns only if the same file adds them. Returns the rule that would
// report `constraint` because an earlier file adds them now; empty if there is none.
std::string_view rule_misled_by_split(const SplitDraft& draft, const Action& constraint, const DraftFile& file) {
  const bool check = constraint_kind(constraint) == ConstraintKind::kCheck;
  if (file.stage != Stage::kPreDeploy || !constraint.is<op::AddConstraint>()) return {};
  const auto& added = constraint.get<op::AddConstraint>();
  if (added.columns.empty() || (!check && constraint_kind(constraint) != ConstraintKind::kForeignKey)) return {};
  bool added_elsewhere = false;
  for (const std::string& column : std::span(added.columns).first(check ? added.columns.size() : 1)) {
    const auto adds_column = [&](const Action& one) {
      return one.is<op::AddColumn>() && same_object(one.object, constraint.object) && one.part == column &&
             (!check || added.null_passes || one.get<op::AddColumn>().fills_itself);
    };
    const auto adds = [&](const Piece& piece) { return std::ranges::any_of(piece.analysis.actions, adds_column); };
    const bool is_unreleased = draft.released_with > 0 && added.null_passes &&
                               draft.options.unreleased.distance_to(constraint.object, column) > 0;
    if (!is_unreleased && std::ranges::none_of(draft.pieces, adds)) return {};
    added_elsewhere |= std::ranges::none_of(file.pieces, [&](std::size_t index) { return adds(draft.pieces[index]); });
  }
  if (!added_elsewhere) return {};
  return check ? "new-check" : "new-foreign-key";
}

// Whether the piece drops a unique constraint that its transaction adds again. USING INDEX hides that from lint.
bool drops_restored_key(const SplitDraft& draft, const Piece& piece, const DraftFile& file) {
  if (!draft.options.writes_steps || file.stage != Stage::kPreDeploy || draft.answer_for(piece.statement)) return false;
  const Action& drop = piece.subject();
  const auto old = piece.analysis.actions.size() == 1 ? key_dropped_by(drop, draft.schema) : std::nullopt;
  return std::ranges::any_of(file.pieces, [&](std::size_t index) {
    const Action& add = draft.pieces[index].subject();
    const auto key = draft.pieces[index].acts_as ? key_added_by(add) : std::nullopt;
    return old && key && add.part == drop.part && related(add.object, drop.object) && reject_same_rows(*old, *key);
  });
}

// Adds the settings that precede the file's statements, and the later ones that reset them.
void add_settings(const SplitDraft& draft, const DraftFile& file, std::vector<std::size_t>& to) {
  std::set<std::string> set;
  for (std::size_t i = 0; i < draft.pieces.size(); ++i) {
    if (!draft.pieces[i].setting()) continue;
    const Action& action = draft.pieces[i].analysis.actions.back();
    if (file.part.kind == StepKind::kBatches) {  // each batch applies them to its own transaction
      if (i < file.pieces.back()) to.push_back(i);
      continue;
    }
    if (file.outside && is_set_local(action)) continue;  // SET LOCAL has no effect outside a transaction
    const std::string name = action.is<op::Set>() ? action.get<op::Set>().name : "";
    if (i < file.pieces.back()) set.insert(name);
    if (set.contains(name) || (action.is<op::ResetAll>() && !set.empty())) to.push_back(i);
  }
}

// The findings that lint would report only because the piece is now in a file of its own.
std::string ignores_of_split(const SplitDraft& draft, const Piece& piece, const DraftFile& file) {
  std::string text;
  if (is_kept_unique(draft, piece)) text += "-- syzygy:ignore new-unique because old code cannot violate it\n";
  if (drops_restored_key(draft, piece, file))
    text += "-- syzygy:ignore drop-unique because an equivalent key replaces it\n";
  const auto allows_null = [](const Piece::Replacement& one) {
    return one.old.is_not_null() && !one.successor.is_not_null();
  };
  if (piece.stage == Stage::kPostDeploy && draft.migration.up.stage != piece.stage &&
      std::ranges::any_of(piece.replacements, allows_null))
    text += "-- syzygy:ignore late-addition because NOT NULL stays until its successor exists\n";
  if (piece.is_in_swap && !piece.text_in_transaction.empty())
    text += "-- syzygy:ignore drop-index because the swap must be atomic, and its lock is brief\n";
  for (const Action& action : piece.analysis.actions) {
    const std::string_view rule = rule_misled_by_split(draft, action, file);
    if (!rule.empty()) text += "-- syzygy:ignore " + std::string(rule) + " because the column is new\n";
  }
  return text;
}

// `leads`: the piece gets the comments of its statement.
std::string text_of_piece(const SplitDraft& draft, const Piece& piece, bool leads) {
  const Chunk& chunk = draft.up.chunks.statements[piece.statement];
  if (piece.text.empty()) return ended(chunk.text());
  if (!leads) return ignores_to_repeat(draft, piece) + piece.text + ";\n";
  const Statement& statement = draft.up.statements[piece.statement];
  std::string text = ended(chunk.before);
  for (const Comment& comment : statement.comments) {
    if (comment.place > statement.place && !piece.text.contains(comment.text)) text += comment.text + "\n";
  }
  const std::string after(trimmed(without_line_end(chunk.after)));
  return text + piece.text + ";" + (after.empty() ? "" : "  " + after) + "\n";
}

void write_up(SplitDraft& draft) {
  std::set<std::size_t> led;  // statements whose comments were written
  // Comments stay with the original statement if it is kept, and otherwise go with its first piece.
  std::set<std::size_t> kept;
  for (const Piece& piece : draft.pieces) {
    if (piece.text.empty()) kept.insert(piece.statement);
  }
  for (DraftFile& file : draft.files) {
    std::string& text = file.part.up;
    if (&file == &draft.files.front()) text = draft.up.chunks.header;
    std::vector<std::size_t> in_order = file.pieces;
    add_settings(draft, file, in_order);
    std::ranges::sort(in_order);
    for (const std::size_t index : in_order) {
      const Piece& piece = draft.pieces[index];
      const bool leads = !kept.contains(piece.statement) && led.insert(piece.statement).second;
      text += ignores_of_split(draft, piece, file) + text_of_piece(draft, piece, leads);
    }
    if (text.starts_with('\n') && &file != &draft.files.front()) text.erase(0, text.find_first_not_of('\n'));
    if (file.part.kind == StepKind::kBatches) text.insert(0, "-- syzygy:backfill locked\n");
  }
  if (!draft.files.empty()) draft.files.back().part.up += draft.up.chunks.rest;
}

enum class Match : std::uint8_t { kInverse, kPart, kThing };

template <class One, class Other>
bool are_kinds(const Action& a, const Action& b) {
  return (a.is<One>() && b.is<Other>()) || (a.is<Other>() && b.is<One>());
}

bool inverse_kinds(const Action& undo, const Action& up) {
  if (replaces(undo) || replaces(up)) return false;
  return are_kinds<op::Drop, op::Create>(undo, up) || are_kinds<op::DropColumn, op::AddColumn>(undo, up) ||
         are_kinds<op::DropConstraint, op::AddConstraint>(undo, up) ||
         are_kinds<op::DropNotNull, op::SetNotNull>(undo, up) || are_kinds<op::DropDefault, op::SetDefault>(undo, up) ||
         are_kinds<op::Detach, op::Attach>(undo, up) || are_kinds<op::Rename, op::Rename>(undo, up) ||
         are_kinds<op::AlterColumnType, op::AlterColumnType>(undo, up);
}

bool undoes(const Action& undo, const Action& up, Match match) {
  // ALTER SEQUENCE and COMMENT ON COLUMN name their subject only in `other`.
  const bool by_other = undo.object.name.empty() && up.object.name.empty() && related(undo.other, up.other);
  const bool same =
      by_other || related(undo.object, up.object) || (up.is<op::RenameObject>() && undo.object.name == new_name_of(up));
  const bool belongs = related(undo.on, up.object) || related(undo.object, up.on);
  if (match == Match::kThing) return same || belongs;
  const bool part = same && (undo.part == up.part || (!new_name_of(up).empty() && undo.part == new_name_of(up)));
  return part && (match == Match::kPart || inverse_kinds(undo, up));
}

std::optional<std::size_t> file_undone_by(const SplitDraft& draft, const Analysis& down) {
  if (draft.files.size() == 1) return 0;
  // Prefer the inverse action on the same part, then any action on that part, then any on the same object.
  for (const Match match : {Match::kInverse, Match::kPart, Match::kThing}) {
    for (std::size_t i = draft.pieces.size(); i-- > 0;) {
      const Piece& piece = draft.pieces[i];
      if (!piece.principal() || piece.setting()) continue;
      for (const Action& up : piece.analysis.actions) {
        for (const Action& undo : down.actions) {
          if (undoes(undo, up, match)) return draft.file_of(i);
        }
      }
    }
  }
  const bool nothing = std::ranges::all_of(down.actions, [](const Action& action) { return action.is<op::Session>(); });
  return nothing ? std::optional<std::size_t>(0) : std::nullopt;
}

Result<void> write_down(SplitDraft& draft) {
  auto down = SYZYGY_TRY(read_half(draft.options.dialect, *draft.migration.down));
  std::vector<std::string> texts(draft.files.size());
  for (std::size_t i = down.first; i < down.last; ++i) {
    const auto file = file_undone_by(draft, down.analyses[i]);
    if (!file) {
      return refusal_at(
          draft.options.dialect, draft.migration.down->path, down.statements[i],
          {.reason = "SPLIT_DOWN",
           .problem = "cannot determine which split file this down statement reverts, because no up "
                      "statement uses the same object",
           .fixes = {edit_fix("remove the down migration, and add its statements to the split files afterwards")}});
    }
    texts[*file] += ended(down.chunks.statements[i].text());
    if (down.analyses[i].in_transaction == InTransaction::kRefused) draft.files[*file].part.down_no_transaction = true;
  }
  for (std::size_t f = 0; f < draft.files.size(); ++f) {
    std::string before;
    std::string after;
    for (std::size_t k = draft.files[f].pieces.size(); k-- > 0;) {
      const Piece& piece = draft.pieces[draft.files[f].pieces[k]];
      if (piece.down.sql.empty()) continue;
      (piece.down.order == Piece::Down::Order::kAfterAuthors ? after : before) += piece.down.sql + ";\n";
      if (piece.kind == StepKind::kCreateIndex) draft.files[f].part.down_no_transaction = true;
    }
    draft.files[f].part.down = before + texts[f] + after;
  }
  return {};
}

// Reparses the output, so that a file that cannot be applied is never written.
Result<void> check_parts(const SplitDraft& draft) {
  for (const DraftFile& file : draft.files) {
    const SplitPart& part = file.part;
    Script script;
    script.path = draft.migration.up.path;
    for (const bool down : {false, true}) {
      script.text = down ? part.down : part.up;
      script.no_transaction = down ? part.down_no_transaction : part.no_transaction;
      const auto statements = SYZYGY_TRY(split_statements(draft.options.dialect, script.text, script.path));
      std::vector<Analysis> analyses;
      for (const Statement& statement : statements) {
        analyses.push_back(analyze_statement(draft.options.dialect, statement.text));
      }
      const auto mode = transaction_mode(draft.options.dialect, script, statements, analyses);
      if (!mode && down && mode.error().reason == "NOT_IN_TRANSACTION") continue;  // as its author wrote it
      if (!mode) return std::unexpected(mode.error());
    }
  }
  return {};
}

}  // namespace

std::string ignores_to_repeat(const SplitDraft& draft, const Piece& piece) {
  std::string text;
  const bool runs_twice =
      piece.subject().is<op::ChangeRows>() && draft.options.runs_twice(draft.up.statements[piece.statement].place.line);
  const bool adds_key =
      piece.subject().is<op::CreateIndex>() || piece.kind == StepKind::kVerifyKey || piece.kind == StepKind::kAddKey;
  if (!piece.principal() && !runs_twice && !adds_key) return text;
  for (const Comment& comment : draft.up.statements[piece.statement].comments) {
    const auto ignore = read_ignore(comment);
    if (ignore && !piece.text.contains(comment.text)) text += comment.text + "\n";
  }
  return text;
}

Result<void> write_files(SplitDraft& draft) {
  write_up(draft);
  for (DraftFile& file : draft.files) file.part.undo = undo_of(draft, file);
  if (draft.migration.down) SYZYGY_TRY(write_down(draft));
  return check_parts(draft);
}

}  // namespace syzygy::migration
