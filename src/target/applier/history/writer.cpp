#include "applier/history/writer.h"

namespace syzygy::migration {

Sql<void> HistoryWriter::write_done(const RunInfo& run, const Step& step, bool last, Duration took,
                                    const RunOptions& waits) {
  auto done = db_.reset_session();
  if (done) done = write_applied(run, step, took, waits);
  if (done) done = ledger_.write_schema(run.who);
  if (done && run.first_deployment) done = ledger_.mark_first_deployment(run);
  if (done && last) done = ledger_.write_outcome(run, Outcome::kSucceeded);
  return done;
}

Sql<void> HistoryWriter::write_applied(const RunInfo& run, const Step& step, Duration took, const RunOptions& waits) {
  auto done = tool_history_.require_current();
  if (done) done = ledger_.forget_begun(step.id);
  if (done) done = ledger_.write_history(run, step, took);
  return done ? tool_history_.write_row(run, step, took, waits) : done;
}

}  // namespace syzygy::migration
