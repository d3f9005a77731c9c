#include "applier/index_steps.h"

#include <algorithm>
#include <optional>
#include <set>
#include <string>
#include <vector>

#include "db/split_support.h"
#include "history/index_record.h"

namespace syzygy::applier {
namespace {

namespace op = migration::op;

struct TakenIndex {
  migration::ObjectName name;
  bool may_be_missing = false;  // an earlier statement of the step creates it
};

struct TouchedIndexes {
  std::vector<TakenIndex> taken;  // that the step drops or renames
  std::set<std::string> created;  // the names that it gives to indexes
};

// Nullopt if the step does anything else.
std::optional<TouchedIndexes> indexes_of(const migration::PlannedStep& step) {
  TouchedIndexes touched;
  for (const migration::Analysis& analysis : step.analyses.distinct()) {
    for (const migration::Action& action : analysis.actions) {
      const auto* const setting = action.as<op::Set>();
      if (setting != nullptr && setting->name.ends_with("_timeout")) continue;
      if (action.object.kind != migration::ObjectKind::kIndex) return std::nullopt;
      if (const auto* const index = action.as<op::CreateIndex>()) {
        if (index->kind != migration::ConstraintKind::kNone) return std::nullopt;
        touched.created.insert(action.object.name);
      } else if (action.is<op::Drop, op::RenameObject>()) {
        touched.taken.push_back({action.object, touched.created.contains(action.object.name)});
        if (action.is<op::RenameObject>()) touched.created.insert(new_name_of(action));
      } else {
        return std::nullopt;
      }
    }
  }
  if (touched.taken.empty() && touched.created.empty()) return std::nullopt;
  return touched;
}

// An earlier attempt may have dropped a unique index, and even built another under its name.
db::Sql<bool> are_plain(TargetSession& session, const StepId& step, const TouchedIndexes& touched) {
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

bool changes_only_plain_indexes(TargetSession& session, const migration::PlannedStep& step) {
  db::Driver& db = session.db();
  const bool is_gated = step.step.stage != Stage::kPreDeploy && step.step.direction == Direction::kUp;
  if (!is_gated || !step.tool_id.empty() || db.split_support() == nullptr || !db.connected()) return false;
  const auto touched = indexes_of(step);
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
