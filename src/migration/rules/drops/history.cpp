#include "migration/rules/drops/history.h"

#include <algorithm>
#include <span>
#include <utility>

#include "migration/rules/drops/programs.h"
#include "migration/rules/linter/lint_checkpoints.h"
#include "migration/schema/search_path.h"
#include "migration/source/steps.h"
#include "migration/source/steps_file.h"
#include "migration/sql/analysis/deduplication.h"

namespace syzygy::migration::drop_rule {
namespace {

void replay_run(const Migration& migration, const Run& run, const VerdictOptions& options, History& history,
                SqliteReplay* sqlite, Tracer& tracer) {
  Schema& schema = history.schema;
  const Script& script = *run.script;
  auto statements = statements_of(options.dialect, script);
  if (!statements) {
    tracer.begin_run(run, {}, {});
    tracer.note_unread();
    return schema.assume_anything();
  }
  ReadStatements read = read_statements(options.dialect, std::move(*statements));
  if (sqlite != nullptr) read.analyses = sqlite->effect(read.statements, std::move(read.analyses));
  qualify(options.dialect, read.analyses, schema, migration.schema);
  tracer.begin_run(run, read.statements, read.analyses);
  if (script.captured.tool_reason) {
    tracer.note_unread();
    trace_program(read.statements, read.analyses, options, history);
  }
  const Witness witness = [&](const Action& action, const Action& outer, std::size_t index, const ClassifiedAction&) {
    tracer.see(action, index, &action != &outer);
  };
  const auto classified =
      classify(read.analyses, script.no_transaction, options.stages.new_constraint, schema, witness);
  const StageDecision decision =
      decide_stage(migration, script, read.statements, read.analyses, classified, options.stages);
  tracer.end_run(decision.question ? std::nullopt : std::optional(decision.stage));
}

// `split` reads the directory as it is written, but the steps of the other migrations are what runs.
bool has_steps_to_run(const Migration& migration) {
  return migration.step == 0 && migration.steps_file && !migration.steps_file->refusal &&
         !migration.steps_file->steps.empty();
}

void replay_migration(const Migration& migration, Run run, bool is_judged, const VerdictOptions& options,
                      History& history, SqliteReplay* sqlite, Tracer& tracer) {
  const bool as_steps = !is_judged && has_steps_to_run(migration);
  if (migration.step <= 1) tracer.begin_migration(original_of(migration).up, migration.step == 1 || as_steps);
  for (std::size_t i = 0; i < (as_steps ? migration.steps_file->steps.size() : 1); ++i) {
    run.script = as_steps ? &migration.steps_file->steps[i].up : &migration.up;
    replay_run(migration, run, options, history, sqlite, tracer);
  }
}

// The number of whole migrations before the release.
std::size_t length_of_base(const std::vector<Migration>& migrations, const std::vector<bool>& release) {
  auto count = static_cast<std::size_t>(std::ranges::find(release, true) - release.begin());
  while (count > 0 && count < migrations.size() && migrations[count].step > 1) --count;
  return count;
}

// REQUIRES: options.checkpoints, and PostgreSQL.
History resumed_history(std::span<const Migration> base, const VerdictOptions& options) {
  History history = options.checkpoints->traced.after(base, [&](History& state, std::size_t from) {
    const auto tracer = make_tracer(state.schema, nullptr, state.trace, state.tracer);
    for (std::size_t i = from; i < base.size(); ++i)
      replay_migration(base[i], {.migration = i}, false, options, state, nullptr, *tracer);
  });
  // A checkpoint refers to an earlier copy of the migrations. Their steps files are shared.
  for (Run& run : history.trace.runs) {
    const Migration& migration = base[run.migration];
    run.original = &original_of(migration).up;
    if (!has_steps_to_run(migration)) run.script = &migration.up;
  }
  return history;
}

}  // namespace

History history_of(const std::vector<Migration>& migrations, const std::vector<bool>& release,
                   const std::vector<bool>& judged, const VerdictOptions& options) {
  const auto sqlite = options.dialect == Dialect::kSqlite ? std::make_unique<SqliteReplay>() : nullptr;
  const std::size_t first = options.checkpoints != nullptr && !sqlite ? length_of_base(migrations, release) : 0;
  History history = first > 0 ? resumed_history(std::span(migrations).first(first), options) : History{};
  const auto tracer = make_tracer(history.schema, sqlite.get(), history.trace, history.tracer);
  bool has_release_begun = false;
  for (std::size_t i = first; i < migrations.size() && !options.quit.stop_requested(); ++i) {
    const Run run{.migration = i, .in_release = release[i] && !migrations[i].baseline};
    if (run.in_release && !std::exchange(has_release_begun, true)) tracer->note_tables();
    replay_migration(migrations[i], run, judged[i], options, history, sqlite.get(), *tracer);
  }
  tracer->note_tables();
  return history;
}

}  // namespace syzygy::migration::drop_rule
