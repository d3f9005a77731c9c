#include "applier/history/writer.h"

#include "history/undo_record.h"

namespace syzygy::applier {

db::Sql<void> HistoryWriter::write_done(const history::RunInfo& run, const Step& step, bool last, Duration took,
                                        const db::RunOptions& waits, CurrentRecords current) {
  auto done = db_.reset_session();
  if (done) done = write_applied(run, step, took, waits);
  if (done && !current.schema) done = ledger_.write_schema(run.who);
  if (done && last) done = ledger_.write_tables(run.who);
  if (done && run.first_deployment && !current.first_deployment) done = ledger_.mark_first_deployment(run);
  if (done && last) done = ledger_.write_outcome(run, history::Outcome::kSucceeded);
  return done;
}

db::Sql<void> HistoryWriter::write_done(const StepContext& context, Duration took, const db::RunOptions& waits) {
  return write_done(context.run, context.step.step, context.options.last, took, waits, build_records_.advance(context));
}

db::Sql<void> HistoryWriter::write_applied(const history::RunInfo& run, const Step& step, Duration took,
                                           const db::RunOptions& waits) {
  auto done = tool_history_.require_current();
  if (done) done = ledger_.forget_begun(step.id);
  if (done) done = ledger_.write_history(run, step, took);
  if (const auto undo = done ? history::undo_entry(run, step) : std::nullopt) done = ledger_.write_audit(*undo);
  return done ? tool_history_.write_row(run, step, took, waits) : done;
}

}  // namespace syzygy::applier
