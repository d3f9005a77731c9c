#include "migration/rules/drops/history.h"

#include <utility>

#include "migration/rules/drops/tracer.h"
#include "migration/schema/search_path.h"
#include "migration/source/steps.h"
#include "migration/source/steps_file.h"
#include "migration/sql/deduplication.h"

namespace syzygy::migration::drop_rule {
namespace {

void replay_run(const Migration& migration, const Run& run, const VerdictOptions& options, Schema& schema,
                SqliteReplay* sqlite, Tracer& tracer) {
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
  if (script.captured.tool_reason) tracer.note_unread();
  const Witness witness = [&](const Action& action, const Action& outer, std::size_t index, const ClassifiedAction&) {
    tracer.see(action, index, &action != &outer);
  };
  const auto classified =
      classify(read.analyses, script.no_transaction, options.stages.new_constraint, schema, witness);
  const StageDecision decision =
      decide_stage(migration, script, read.statements, read.analyses, classified, options.stages);
  tracer.end_run(decision.question ? std::nullopt : std::optional(decision.stage));
}

}  // namespace

History history_of(const std::vector<Migration>& migrations, const std::vector<bool>& release,
                   const std::vector<bool>& judged, const VerdictOptions& options) {
  History history;
  const auto sqlite = options.dialect == Dialect::kSqlite ? std::make_unique<SqliteReplay>() : nullptr;
  const auto tracer = make_tracer(history.schema, sqlite.get(), history.trace);
  bool has_release_begun = false;
  for (std::size_t i = 0; i < migrations.size() && !options.quit.stop_requested(); ++i) {
    const Migration& migration = migrations[i];
    const bool in_release = release[i] && !migration.baseline;
    if (in_release && !std::exchange(has_release_begun, true)) tracer->note_tables();
    // `split` reads the directory as it is written, but the steps of the other migrations are what runs.
    const bool as_steps = !judged[i] && migration.step == 0 && migration.steps_file && !migration.steps_file->refusal &&
                          !migration.steps_file->steps.empty();
    if (migration.step <= 1) tracer->begin_migration(original_of(migration).up, migration.step == 1 || as_steps);
    const auto run = [&](const Script& script) {
      replay_run(migration, {&script, i, in_release}, options, history.schema, sqlite.get(), *tracer);
    };
    if (as_steps) {
      for (const GeneratedStep& step : migration.steps_file->steps) run(step.up);
    } else {
      run(migration.up);
    }
  }
  tracer->note_tables();
  return history;
}

}  // namespace syzygy::migration::drop_rule
