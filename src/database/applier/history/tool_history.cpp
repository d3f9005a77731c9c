#include "applier/history/tool_history.h"

#include <algorithm>

#include "applier/repeat.h"
#include "db/quote.h"
#include "history/captured_table.h"
#include "migration/source/step_identity.h"

namespace syzygy::applier {
namespace {

// The directory's size if it lacks the step.
std::size_t position_in(const std::vector<history::KnownStep>& directory, const StepId& id) {
  const auto found =
      std::ranges::find_if(directory, [&](const history::KnownStep& one) { return same_id(one.id, id); });
  return static_cast<std::size_t>(found - directory.begin());
}

}  // namespace

void ToolHistory::cache(const std::string& table, const history::Snapshot& snapshot) {
  Cache& cache = cache_.emplace(Cache{});
  cache.table = table;
  if (!table.empty()) {
    for (const history::AppliedRow& row : snapshot.applied) cache.applied.push_back(row.step.id);
  }
  cache.recorded_ahead = snapshot.recorded_ahead;
  cache.captured = snapshot.captured;
  if (cache.captured) cache.states.emplace(snapshot);
  if (!snapshot.prepared) return;
  cache.adopted = snapshot.adopted;
  const auto takes_its_place = [&](const history::ForeignHistory& one) {
    return one.kept || (one.refuses && one.tool == options_.new_table->tool);
  };
  cache.wants_table =
      options_.new_table && snapshot.applied.empty() && std::ranges::none_of(snapshot.foreign, takes_its_place);
}

void ToolHistory::note_applied(const Step& step, bool warned) {
  if (!cache_) return;
  if (cache_->captured) return invalidate();
  if (!cache_->table.empty() && (history::is_repeatable(step.id) || warned)) return invalidate();
  cache_->wants_table = false;
  cache_->applied = applied_after(step);
}

db::Sql<void> ToolHistory::require_current() {
  return db_.require(ledger_.keeps(cache_->table, cache_->applied.size()));
}

bool ToolHistory::was_run_by_tool(const history::RunInfo& run, const Step& step) const {
  const std::size_t position = position_in(run.directory, step.id);
  if (!cache_->captured || step.direction != Direction::kUp || position == run.directory.size()) return false;
  const history::StepStates& states = *cache_->states;
  return !states.is_applied(step.id) && !states.is_recorded_ahead(step.id) && !states.is_running(step.id) &&
         history::Listed(*cache_->captured, run.directory).has(run.directory[position]);
}

db::Sql<void> ToolHistory::write_row(const history::RunInfo& run, const Step& step, Duration took,
                                     const db::RunOptions& waits) {
  if (!cache_->captured) return write_kept_row(run, step, took, waits);
  history::StepStates states = *cache_->states;
  states.note(step);
  const bool reverts = step.direction == Direction::kDown;
  return write_captured(run, states, {reverts ? position_in(run.directory, step.id) : 0, reverts}, waits);
}

db::Sql<void> ToolHistory::write_begun(const history::RunInfo& run, const Step& step, const db::RunOptions& waits) {
  const std::size_t position = position_in(run.directory, step.id);
  if (!cache_->captured || !cache_->captured->exists || step.direction != Direction::kUp ||
      position == run.directory.size())
    return {};
  return write_captured(run, *cache_->states, {.count = position + 1, .begins = true}, waits);
}

db::Sql<void> ToolHistory::write_captured(const history::RunInfo& run, const history::StepStates& states,
                                          const history::ListingGoal& goal, const db::RunOptions& waits) {
  const history::CapturedTable& table = *cache_->captured;
  const history::ListingChange change = history::plan_listing(table, states, run.directory, goal);
  if (table.exists && !change.empty()) SYZYGY_TRY(db_.require(history::is_unchanged(table)));
  return write_listing(change, run.who, run.token, waits);
}

db::Sql<void> ToolHistory::write_listing(const history::ListingChange& change, const std::string& who, Token token,
                                         const db::RunOptions& waits) {
  db::Sql<void> done;
  if (!change.queries.empty()) {
    db::ForeignWrite rows;
    rows.queries = change.queries;
    done = db_.write_foreign(rows, waits);
  }
  const auto note = [&](std::string_view what, const StepId& id, const std::string& detail) {
    if (done) done = ledger_.write_audit({std::string(what), id, detail, who, "", Instant{}, token});
  };
  for (const StepId& id : change.recorded)
    note(history::kRecordedAhead, id, "listed in " + change.table + ", not applied");
  for (const StepId& id : change.removed) note(history::kRecordRemoved, id, "removed from " + change.table);
  return done;
}

db::Sql<void> ToolHistory::write_kept_row(const history::RunInfo& run, const Step& step, Duration took,
                                          const db::RunOptions& waits) {
  // The other tool never learned of a cancelled backfill, so there is nothing to revert in its table.
  const bool changes = step.direction == Direction::kUp ||
                       std::ranges::any_of(cache_->applied, [&](const StepId& id) { return same_id(id, step.id); });
  const auto kept = table();
  if (!kept || !changes) return {};
  std::vector<StepId> listed = applied_after(step);
  bool is_ahead = false;
  for (const StepId& id : cache_->recorded_ahead) {
    is_ahead = is_ahead || same_id(id, step.id);
    if (std::ranges::none_of(listed, [&](const StepId& one) { return same_id(one, id); })) listed.push_back(id);
  }
  db::ForeignWrite row;
  row.if_exists = kept->table;
  // A row that is recorded ahead is there, and after a revert it stays until Target::record_ahead() removes it.
  if (is_ahead && step.direction == Direction::kDown) return {};
  // Each run of a repeatable file gets a row, because only its last one counts.
  row.queries = is_ahead && !history::is_repeatable(step.id)
                    ? history::queries_to_refresh(db_, *kept, step.id, run.directory)
                    : history::queries_to_keep(db_, *kept, step, run.directory, listed, took, run.who);
  if (!cache_->adopted) {
    // A kept table that lacks a row would say that the other tool has reverted the step.
    row.instead = ledger_.set_kept_table("");
    row.warning = kept->tool + "'s " + kept->table + " refused the row for " + step.id.value +
                  ", so Syzygy no longer updates that table. Do not run " + kept->tool +
                  " on this database, because it would apply migrations again";
  }
  if (row.queries.empty()) return {};
  auto done = db_.write_foreign(row, waits);
  if (!done && !done.error().origin) done.error().origin = db::Origin{db::Origin::Part::kOtherHistory};
  return done;
}

std::vector<StepId> ToolHistory::applied_after(const Step& step) const {
  if (cache_->table.empty()) return {};
  std::vector<StepId> applied = cache_->applied;
  std::erase_if(applied, [&](const StepId& id) { return migration::belongs_to(id, step.id); });
  if (step.direction == Direction::kUp) applied.push_back(step.id);
  return applied;
}

db::Sql<void> ToolHistory::prepare_database(const db::RunOptions& waits) {
  if (db_.visibility() != nullptr) SYZYGY_TRY(db_.visibility()->make_project_schemas());
  return cache_ && cache_->wants_table ? make_new_table(waits) : db::Sql<void>{};
}

db::Sql<void> ToolHistory::make_new_table(const db::RunOptions& waits) {
  const db::NewTable& table = *options_.new_table;
  if (table.create.empty()) {
    if (waits.on_warning) {
      waits.on_warning("a migration creates " + table.tool + "'s table " + table.name +
                       " or its schema, so Syzygy does not record migrations there. Do not run " + table.tool +
                       " on this database, because it would apply them again");
    }
    return {};
  }
  // An earlier attempt at this step may have been rolled back.
  const auto fence = SYZYGY_TRY(ledger_.fence());
  if (!fence.has_value()) return {};  // the claim's check reports that
  cache_->table = fence->kept_table;
  std::string spelled = table.spelled;
  if (options_.is_tenant_schema) {
    // A table in the tool's own schema is the lead's, and so is one further along the search path.
    if (spelled != db::quoted_identifier(table.name)) return {};
    const auto schema = SYZYGY_TRY(db_.query(db_.default_schema().sql));
    spelled.insert(0, db::quoted_identifier(schema.front().front()) + ".");
  }
  const auto exists = SYZYGY_TRY(db_.has_table(spelled));
  if (exists) return {};

  db::ForeignWrite create;
  for (const std::string& statement : table.create) create.queries.push_back({statement});
  create.warning = "could not create " + table.tool + "'s table " + table.name +
                   "; continuing without it. Do not run " + table.tool +
                   " on this database, because it would apply every migration again";
  const auto before = SYZYGY_TRY(db_.query_all({history::foreign_candidates(db_)}));
  SYZYGY_TRY(db_.write_foreign(create, waits));
  const auto after = SYZYGY_TRY(db_.query_all({history::foreign_candidates(db_)}));
  // The fence row needs the name as the catalog spells it.
  const auto made = std::ranges::find_if(after.front(), [&](const db::Row& row) {
    return row[1] == table.name && std::ranges::find(before.front(), row) == before.front().end();
  });
  if (made == after.front().end()) return {};
  cache_->table = history::to_text(history::KeptTable{table.tool, made->front()});
  SYZYGY_TRY(ledger_.write_records_ahead_by_default());
  return db_.write(ledger_.set_kept_table(cache_->table));
}

}  // namespace syzygy::applier
