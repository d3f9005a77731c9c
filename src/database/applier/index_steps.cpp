#include "applier/index_steps.h"

#include "db/split_support.h"
#include "history/index_record.h"
#include "migration/plan/unnoticed_steps.h"

namespace syzygy::applier {
namespace {

// An earlier attempt may have dropped a unique index, and even built another under its name.
db::Sql<bool> are_plain(TargetSession& session, const StepId& step, const migration::TouchedIndexes& touched) {
  for (const auto& [index, may_be_missing] : touched.taken) {
    const bool is_replaced = touched.created.contains(index.name) && !may_be_missing;
    if (is_replaced) {
      const auto earlier_attempt = SYZYGY_TRY(session.ledger().begun(step));
      if (earlier_attempt) return false;
    }
    const auto state = SYZYGY_TRY(session.db().split_support()->index_state(index));
    if (state ? !state->is_plain || (is_replaced && !state->is_valid) : !may_be_missing) return false;
  }
  return true;
}

}  // namespace

bool is_unnoticed(TargetSession& session, const migration::PlannedStep& step) {
  db::Driver& db = session.db();
  const bool is_gated = step.step.stage != Stage::kPreDeploy && step.step.direction == Direction::kUp;
  if (!is_gated || db.split_support() == nullptr || !db.connected()) return false;
  const auto touched = migration::indexes_if_unnoticed(step);
  if (!touched) return false;
  // Behind a pooler, the address's search_path applies only inside a transaction.
  const bool is_plain = db.begin_read() && are_plain(session, step.step.id, *touched).value_or(false);
  db.rollback();
  return is_plain;
}

void mark_index_step(TargetSession& session, const history::RunInfo& run, const Step& step) {
  db::Driver& db = session.db();
  if (db.begin_write() && session.ledger().write_audit(history::index_entry(run, step)) && db.commit()) return;
  db.rollback();
}

}  // namespace syzygy::applier
