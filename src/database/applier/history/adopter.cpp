#include "applier/history/adopter.h"

#include <algorithm>
#include <iterator>
#include <utility>

#include "applier/history/errors.h"
#include "base/kill_point.h"
#include "base/name.h"
#include "history/captured_table.h"
#include "history/foreign.h"
#include "migration/source/step_identity.h"

namespace syzygy::applier {
namespace {

// Names the table that was read. Without a `source`, it will not be kept in sync.
std::string source_name(const history::ForeignHistory* source, const std::vector<history::ForeignHistory>& foreign) {
  if (source != nullptr) return source->tool + "'s " + source->table;
  const auto is_read = [](const history::ForeignHistory& theirs) { return theirs.readable && theirs.refuses; };
  if (std::ranges::count_if(foreign, is_read) != 1) return "another tool's table";
  const history::ForeignHistory& theirs = *std::ranges::find_if(foreign, is_read);
  return theirs.tool + "'s " + theirs.table;
}

// Records `steps` in the table of the directory's own tool if that is empty, as in a schema-only copy, and returns the
// histories as they then are. A table that refuses a row stays empty. REQUIRES: a transaction; `steps` is not empty.
db::Sql<std::vector<history::ForeignHistory>> fill_empty_table(db::Driver& db, const db::TargetOptions& options,
                                                               const std::vector<history::ForeignHistory>& foreign,
                                                               const std::vector<history::KnownStep>& directory,
                                                               const std::vector<history::KnownStep>& steps,
                                                               const std::string& who) {
  if (!options.new_table) return foreign;
  const db::NewTable& own = *options.new_table;
  const auto of_tool = [&](const history::ForeignHistory& one) { return one.refuses && one.tool == own.tool; };
  if (std::ranges::count_if(foreign, of_tool) != 1) return foreign;
  const history::ForeignHistory& theirs = *std::ranges::find_if(foreign, of_tool);
  if (!history::records_nothing(theirs) || !theirs.table.contains(own.name)) return foreign;
  const auto exists = SYZYGY_TRY(db.has_table(own.spelled));
  if (!exists) return foreign;

  db::ForeignWrite rows;
  rows.warning = "could not fill " + theirs.table;
  // goose and tern create their tables with a first row.
  if (!own.create.empty() && own.create.back().starts_with("insert ")) {
    const auto any = SYZYGY_TRY(db.query("select 1 from " + theirs.table + " limit 1"));
    if (any.empty()) rows.queries.push_back({own.create.back()});
  }
  const history::KeptTable kept{theirs.tool, theirs.table};
  std::vector<StepId> applied;
  for (const history::KnownStep& one : steps) {
    applied.push_back(one.id);
    if (theirs.cumulative && applied.size() < steps.size()) continue;
    const Step step{one.id, Direction::kUp, Stage::kPreDeploy, one.content, true};
    for (db::Query& query : history::queries_to_keep(db, kept, step, directory, applied, Duration{0}, who)) {
      rows.queries.push_back(std::move(query));
    }
  }
  if (rows.queries.empty()) return foreign;
  const db::RunOptions waits{};  // must outlive the deferred write
  SYZYGY_TRY(db.write_foreign(rows, waits));
  const auto candidates = SYZYGY_TRY(db.query_all({history::foreign_candidates(db)}));
  return history::read_foreign(db, candidates.front(), options.schemas);
}

// As fill_empty_table(), for a captured directory.
db::Sql<void> fill_captured_table(db::Driver& db, const history::CapturedTable& table,
                                  const std::vector<history::KnownStep>& directory,
                                  const std::vector<history::KnownStep>& steps) {
  if (!table.exists || !table.ids.empty()) return {};
  std::vector<const history::KnownStep*> added;
  for (const history::KnownStep& step : steps) added.push_back(&step);
  for (const db::Query& query : history::queries_to_list(table, directory, added)) SYZYGY_TRY(db.write(query));
  return {};
}

}  // namespace

Result<Adoption> HistoryAdopter::adopt(const std::vector<history::KnownStep>& directory,
                                       const std::optional<StepId>& at, std::string_view who) {
  auto outcome = session_.with_retries<Result<Adoption>>("adopt the history", [&]() -> db::Sql<Result<Adoption>> {
    SYZYGY_TRY(db_.begin_write());
    SYZYGY_TRY(ledger_.lock_fence(false));
    auto snap = SYZYGY_TRY(reader_.read_snapshot({}));
    if (!snap.begun.empty()) {
      // A non-transactional step holds no row lock. Only its session lock shows that it is running.
      auto free = SYZYGY_TRY(db_.step_lock_free(db::StepLock::kExclusive));
      if (!free) {
        db_.rollback();
        return Result<Adoption>{std::unexpected(step_runs(db_.describe(), "adopt"))};
      }
    }
    // A new tenant may have the name of a deleted one.
    const bool starts_anew =
        snap.other_schema && !snap.other_schema->surviving_history.empty() && at && at->value == "zero";
    if (starts_anew || (snap.other_schema && snap.other_schema->restored))
      return adopt_restored(snap, directory, at, who);
    if (!snap.applied.empty()) {
      const auto matches = [&](const auto& one) { return at && same_id(one.id, *at); };
      const auto mark = std::ranges::find_if(snap.begun, matches);
      const auto step = std::ranges::find_if(directory, matches);
      if (mark == snap.begun.end() || step == directory.end()) return adopt_more(snap, directory, at, who);
      return adopt_begun(snap, *step, mark->direction, who);
    }
    return adopt_first(snap, directory, at, who);
  });
  return SYZYGY_TRY(std::move(outcome));
}

// Fills an empty history. REQUIRES: the transaction that holds the fence row; ends it.
db::Sql<Result<Adoption>> HistoryAdopter::adopt_first(history::Snapshot& snap,
                                                      const std::vector<history::KnownStep>& directory,
                                                      const std::optional<StepId>& at, std::string_view who) {
  // The records of a captured directory say how to keep its table, which is therefore none of the known ones.
  if (snap.captured) snap.foreign.clear();
  auto steps = snap.captured && !at ? history::plan_captured_adoption(*snap.captured, directory, options_.command_flags)
                                    : history::plan_adoption(snap.foreign, directory, at, options_.command_flags);
  if (!steps) {
    db_.rollback();
    return Result<Adoption>{std::unexpected(steps.error())};
  }
  Adoption adoption;
  for (const history::KnownStep& step : *steps) {
    SYZYGY_TRY(ledger_.write_adopted(step, who));
    adoption.adopted.push_back(step.id);
  }
  if (snap.captured) {
    SYZYGY_TRY(fill_captured_table(db_, *snap.captured, directory, *steps));
  } else if (at && !steps->empty()) {
    snap.foreign = SYZYGY_TRY(fill_empty_table(db_, options_, snap.foreign, directory, *steps, std::string(who)));
  }
  // A table that disagrees with --at is wrong or belongs to another directory, so it is not updated.
  const history::ForeignHistory* source =
      steps->empty() && at ? nullptr : history::matching_history(snap.foreign, directory, adoption.adopted);
  adoption.from = at              ? "--at " + at->value
                  : snap.captured ? to_string(snap.captured->table)
                                  : source_name(source, snap.foreign);
  adoption.kept = source != nullptr || snap.captured;
  auto written = ledger_.write_adoption(
      source != nullptr ? history::to_text(history::KeptTable{source->tool, source->table}) : "");
  if (written && source != nullptr) written = ledger_.write_records_ahead_by_default();
  if (written) written = ledger_.write_schema(who);
  if (written) written = ledger_.write_tables(who);
  if (!written) return std::unexpected(written.error());
  SYZYGY_TRY(ledger_.write_audit({"adopt", steps->empty() ? StepId{} : steps->back().id,
                                  std::to_string(steps->size()) + " steps from " + adoption.from, std::string(who), "",
                                  Instant{}, snap.claim.token}));
  SYZYGY_KILL_POINT("target_adopt_before_commit");
  SYZYGY_TRY(db_.commit());
  SYZYGY_KILL_POINT("target_adopt_after_commit");
  return Result<Adoption>{std::move(adoption)};
}

// Records an interrupted non-transactional step that an operator has verified as complete. REQUIRES: the transaction
// that holds the fence row; ends it.
db::Sql<Result<Adoption>> HistoryAdopter::adopt_begun(const history::Snapshot& snap, const history::KnownStep& step,
                                                      Direction direction, std::string_view who) {
  const bool up = direction == Direction::kUp;
  SYZYGY_TRY(up ? ledger_.write_adopted(step, who) : ledger_.write_adopted_revert(step.id, who));
  SYZYGY_TRY(ledger_.write_audit({"adopt", step.id, "interrupted outside a transaction; verified as complete",
                                  std::string(who), "", Instant{}, snap.claim.token}));
  SYZYGY_TRY(db_.commit());
  Adoption adoption;
  adoption.from = "--at " + step.id.value;
  (up ? adoption.adopted : adoption.reverted).push_back(step.id);
  return Result<Adoption>{std::move(adoption)};
}

db::Sql<void> HistoryAdopter::write_revert(const history::Snapshot& snap, const StepId& id, std::string_view who) {
  SYZYGY_TRY(ledger_.write_adopted_revert(id, who));
  if (std::ranges::none_of(snap.recorded_ahead, [&](const StepId& one) { return same_id(one, id); })) return {};
  return ledger_.write_audit({std::string(history::kRecordRemoved), id, "reverted outside Syzygy", std::string(who), "",
                              Instant{}, snap.claim.token});
}

// Returns the history to the time of a dump. REQUIRES: the transaction that holds the fence row; ends it.
db::Sql<Result<Adoption>> HistoryAdopter::adopt_restored(const history::Snapshot& snap,
                                                         const std::vector<history::KnownStep>& directory,
                                                         const std::optional<StepId>& at, std::string_view who) {
  const auto count = at ? history::rows_up_to(snap, *at) : std::nullopt;
  if (!at || !count) {
    db_.rollback();
    Error error = refuses_other_schema(db_.describe(), options_, snap).value_or(Error{});
    if (at) error.message.insert(0, "--at " + escape_controls(at->value) + " is not in the history. ");
    return Result<Adoption>{std::unexpected(std::move(error))};
  }
  Adoption adoption;
  adoption.from = "--at " + at->value;
  std::vector<StepId> applied;
  for (const history::AppliedRow& row : snap.applied) applied.push_back(row.step.id);
  // The tool's table may be in a schema that was not restored.
  const auto kept = std::ranges::find_if(snap.foreign, &history::ForeignHistory::kept);
  db::ForeignWrite rows;
  while (applied.size() > *count) {
    const StepId& id = adoption.reverted.emplace_back(std::move(applied.back()));
    applied.pop_back();
    SYZYGY_TRY(write_revert(snap, id, who));
    if (kept == snap.foreign.end() || migration::is_later_step(id)) continue;
    std::ranges::move(
        history::queries_to_keep(db_, {kept->tool, kept->table}, {id, Direction::kDown, Stage::kUnknown, "", true},
                                 directory, applied, Duration{0}, std::string(who)),
        std::back_inserter(rows.queries));
  }
  const db::RunOptions waits{};  // must outlive the deferred write
  if (!rows.queries.empty()) SYZYGY_TRY(db_.write_foreign(rows, waits));
  // The position of a step that has begun describes the tables that are gone.
  for (const history::BegunStep& mark : snap.begun) SYZYGY_TRY(ledger_.forget_begun(mark.id));
  SYZYGY_TRY(ledger_.write_tables(who));
  SYZYGY_TRY(ledger_.write_audit(
      {"adopt", *at, "the schema was restored, and lacks " + std::to_string(adoption.reverted.size()) + " steps",
       std::string(who), "", Instant{}, snap.claim.token}));
  SYZYGY_TRY(db_.commit());
  return Result<Adoption>{std::move(adoption)};
}

// Adopts what the other tool has done since its table was adopted. REQUIRES: the transaction that holds the fence row;
// ends it.
db::Sql<Result<Adoption>> HistoryAdopter::adopt_more(const history::Snapshot& snap,
                                                     const std::vector<history::KnownStep>& directory,
                                                     const std::optional<StepId>& at, std::string_view who) {
  const auto refuse = [&](Error error) {
    db_.rollback();
    return Result<Adoption>{std::unexpected(std::move(error))};
  };
  const auto kept = std::ranges::find_if(snap.foreign, [](const history::ForeignHistory& one) { return one.kept; });
  const auto found = at ? std::nullopt : history::tool_drift(snap, directory);
  if (!found) {
    return refuse(history_error(
        "HISTORY_NOT_EMPTY", db_.describe() + " already has a Syzygy history (" + std::to_string(snap.applied.size()) +
                                 " steps, the latest " + snap.applied.back().step.id.value +
                                 "): there is nothing to adopt. To list the applied migrations, run: " +
                                 migration::suggest(migration::suggested::kHistory, options_.command_flags)));
  }
  if (kept != snap.foreign.end() && kept->dirty)
    return refuse(history_error("FOREIGN_DIRTY", history::dirty_history_message(*kept) + ", then rerun this command."));
  Adoption adoption;
  adoption.from = snap.captured ? found->table : found->tool + "'s " + found->table;
  const history::Drift& drift = found->drift;
  adoption.kept = true;
  adoption.reverted = drift.reverted;
  for (const StepId& id : drift.reverted) SYZYGY_TRY(write_revert(snap, id, who));
  for (const history::KnownStep& step : drift.applied) {
    SYZYGY_TRY(ledger_.write_adopted(step, who));
    adoption.adopted.push_back(step.id);
  }
  SYZYGY_TRY(ledger_.write_audit(
      {"adopt", adoption.adopted.empty() ? adoption.reverted.back() : adoption.adopted.back(),
       std::to_string(adoption.adopted.size()) + " steps applied and " + std::to_string(adoption.reverted.size()) +
           " reverted by " + (snap.captured ? "the tool" : found->tool),
       std::string(who), "", Instant{}, snap.claim.token}));
  SYZYGY_TRY(db_.commit());
  return Result<Adoption>{std::move(adoption)};
}

}  // namespace syzygy::applier
