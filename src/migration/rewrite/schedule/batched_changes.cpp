#include "migration/rewrite/schedule/batched_changes.h"

#include <algorithm>

#include "migration/effects/operation_traits.h"
#include "migration/rewrite/write/draft_text.h"
#include "migration/rules/cannot_run/backfill_obstacle.h"
#include "migration/rules/common/messages.h"
#include "migration/rules/linter/ignore.h"
#include "migration/rules/rules.h"
#include "migration/schema/unique_keys.h"
#include "migration/sql/text/keywords.h"
#include "migration/stage/transaction.h"

namespace syzygy::migration {
namespace {

std::size_t line_of_piece(const SplitDraft& draft, const Piece& piece) {
  return draft.up.statements[piece.statement].place.line;
}

bool is_single_change(const Piece& piece) {
  return !piece.outside() && !piece.analysis.is_block && piece.analysis.actions.size() == 1 &&
         piece.subject().is<op::ChangeRows>();
}

bool is_one_of_two_runs(const SplitDraft& draft, const Piece& piece) {
  return piece.subject().is<op::ChangeRows>() && draft.options.runs_twice(line_of_piece(draft, piece));
}

bool is_answered_and_oversized(const SplitDraft& draft, const Piece& piece) {
  const bool is_answered = draft.answer_for(piece.statement) || draft.options.stages.data;
  const bool is_oversized = draft.options.oversized.contains(line_of_piece(draft, piece)) ||
                            draft.options.batched.contains({piece.stage, key_of(piece.subject().object)});
  return is_answered && piece.principal() && is_oversized;
}

// The table as the piece finds it.
Schema schema_at(const SplitDraft& draft, const Piece& piece) {
  Schema schema = draft.schema;
  for (const Piece& other : draft.pieces) {
    const bool has_run = other.stage == piece.stage ? &other < &piece : other.stage == Stage::kPreDeploy;
    if (has_run && other.principal()) schema.apply(other.analysis);
  }
  return schema;
}

// The author has not asked for batches, so the applier must not refuse them: a doubtful key does not count.
bool has_certain_key(const Schema& schema, const Action& change) {
  const auto is_stable = [&](const std::string& name) {
    const KnownColumn* column = schema.column(change.object, name);
    if (column == nullptr || !column->not_null || column->generated || names_any(change, {&name, 1})) return false;
    const std::string type = schema.stored_as(column->type);
    return !type.starts_with("float") && !type.ends_with("[]") && !type.ends_with("range") && type != "money" &&
           type != "jsonb";
  };
  return std::ranges::any_of(unique_keys_of(schema, change.object), [&](const KnownIndex& key) {
    return key.check.empty() && key.computed_from.empty() && !key.columns.empty() &&
           std::ranges::all_of(key.columns, is_stable);
  });
}

// An obstacle's second sentence is advice for the author of a backfill file.
std::string without_advice(const std::string& obstacle) { return obstacle.substr(0, obstacle.find(". ")); }

std::string obstacle_in_table(const Schema& schema, const Piece& piece) {
  const ObjectName& name = piece.subject().object;
  const auto statement = read_batched(Dialect::kPostgres, piece.sql);
  if (!statement) return without_advice(statement.error());
  if (!has_certain_key(schema, piece.subject()))
    return describe(name) + " has no known key that is NOT NULL and stays unchanged";
  const KnownTable* table = schema.find_table(name);
  if (table != nullptr && !table->children.empty() && !statement->only)
    return "other tables inherit from " + describe(name);
  const BatchCandidate candidate{schema, schema.triggers(), name, *statement};
  const std::string obstacle = backfill_obstacle(candidate);
  return without_advice(obstacle.empty() ? backfill_doubt(candidate) : obstacle);
}

// A write between the last batch and this action would be neither changed by the one nor covered by the other.
bool takes_over_from(const Action& later, const Action& change) {
  if (later.is<op::CreateTrigger>() || is_trigger_function(later)) return true;
  return later.is<op::AlterColumnType>() && same_object(later.object, change.object) &&
         names_any(change, {&later.part, 1});
}

// Whether the author may rely on the two committing together.
bool must_commit_with(const SplitDraft& draft, const Piece& change, const Piece& other) {
  if (&other < &change && other.subject().is<op::DisableRowSecurity>()) return true;
  if (other.statement == change.statement || other.stage != change.stage || other.outside() || !other.principal())
    return false;
  if (change.shares_commit_with(other)) return true;
  if (is_one_of_two_runs(draft, change) && (!change.principal() || is_one_of_two_runs(draft, other))) return false;
  return std::ranges::any_of(other.analysis.actions, [&](const Action& action) {
    if (action.is<op::Begin>()) return true;
    if (draft.migration.up.no_transaction) return false;
    if (action.is<op::Refresh>() && &other > &change) return false;  // it sees every batch
    return may_read_rows(action) || may_change_rows(action) || has_unknown_effects(action) || action.is<op::Lock>() ||
           (&other > &change && takes_over_from(action, change.subject()));
  });
}

// Empty if it can run in batches.
std::string why_whole(const SplitDraft& draft, const Piece& change, const Schema& schema) {
  for (const Piece& other : draft.pieces) {
    if (!other.setting()) {
      if (must_commit_with(draft, change, other))
        return "it shares its transaction with " + draft.line(other.statement);
    } else if (&other < &change && !may_precede_backfill(Dialect::kPostgres, draft.up.statements[other.statement])) {
      return "batches cannot keep the setting on " + draft.line(other.statement);
    }
  }
  return obstacle_in_table(schema, change);
}

// What followed the statement in its transaction, such as a default for the new values, must not overtake the batches.
void make_batches(SplitDraft& draft, Piece& change) {
  change.kind = StepKind::kBatches;
  draft.rewritten = true;
  if (change.scans()) return;  // it had a transaction of its own
  for (Piece& later : draft.pieces) {
    if (&later > &change && later.stage == change.stage && !later.delayed()) later.timing = Piece::Timing::kAfterAll;
  }
}

// A statement that waits for a row keeps its snapshot of the other tables, and would overwrite an increment with an
// outdated count. This mode waits for the table's writers, and still admits the insert of a child row.
void lock_before_second_run(const SplitDraft& draft, Piece& run) {
  if (!run.is(Piece::Role::kRepeats) || !may_read_other_rows(run.subject())) return;
  const ObjectName& table = run.subject().object;
  const ObjectName written{table.kind, table.schema == draft.migration.schema ? "" : table.schema, table.name};
  // `check` asks about such a statement's size in any case.
  const bool is_asked_about =
      run.subject().get<op::Update>().whole_table || accepts_whole_run(draft.up.statements, run.statement);
  run.text = "-- syzygy:ignore lock-table because the UPDATE must see every earlier write\nLOCK TABLE " +
             sql_name(written) + " IN SHARE ROW EXCLUSIVE MODE;\n" +
             (is_asked_about ? "-- syzygy:ignore work-under-lock because the UPDATE locks these rows itself\n" : "") +
             ignores_to_repeat(draft, run) + run.text;
}

}  // namespace

bool is_about_size(const Objection& objection) {
  return objection.rule == kUpdateEverything.id || objection.rule == kUnbatchedUpdate.id ||
         objection.rule == kWorkUnderLock.id;
}

bool accepts_whole_run(std::span<const Statement> statements, std::size_t index) {
  for (std::size_t i = 0; i < statements.size(); ++i) {
    for (const Comment& comment : statements[i].comments) {
      const auto ignore = read_ignore(comment);
      const bool applies = ignore && !ignore->because.empty() && (ignore->file || i == index);
      if (applies && (ignore->covering(kUpdateEverything) || ignore->covering(kUnbatchedUpdate))) return true;
    }
  }
  return false;
}

std::vector<std::string> batch_answered_changes(SplitDraft& draft) {
  std::vector<std::string> notes;
  const auto note = [&](const Piece& piece, const std::string& text) {
    const std::string line = draft.place(piece.statement) + ": this statement " + text;
    if (std::ranges::count(notes, line) == 0) notes.push_back(line);
  };
  for (Piece& piece : draft.pieces) {
    if (!is_single_change(piece) || !(is_one_of_two_runs(draft, piece) || is_answered_and_oversized(draft, piece)))
      continue;
    const Schema schema = schema_at(draft, piece);
    const bool needs_batches = !accepts_whole_run(draft.up.statements, piece.statement) &&
                               !schema.finds_one(piece.subject().object, piece.subject().get<op::Query>().found_by);
    const std::string obstacle = needs_batches ? why_whole(draft, piece, schema) : "";
    if (needs_batches && obstacle.empty()) {
      make_batches(draft, piece);
      note(piece,
           "runs in batches that commit separately, so a failure leaves some rows changed until migrate resumes it");
      continue;
    }
    if (needs_batches) note(piece, "cannot run in batches: " + obstacle);
    lock_before_second_run(draft, piece);
  }
  return notes;
}

}  // namespace syzygy::migration
