#include "applier/index_steps.h"

#include <algorithm>
#include <optional>
#include <set>
#include <string>
#include <vector>

#include "db/quote.h"
#include "history/index_record.h"

namespace syzygy::applier {
namespace {

namespace op = migration::op;

// The index of a constraint is unique, or that of an exclusion constraint. No row: there is no such relation.
constexpr const char* kIsPlainIndex =
    "select coalesce((select not (indisunique or indisexclusion) from pg_catalog.pg_index where indexrelid = id), "
    "false) "
    "from pg_catalog.to_regclass($1) id where id is not null";

struct TouchedIndexes {
  std::vector<migration::ObjectName> existing;  // that the step drops or renames
  std::set<std::string> created;                // the names that it gives to indexes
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
        touched.existing.push_back(action.object);
        if (action.is<op::RenameObject>()) touched.created.insert(new_name_of(action));
      } else {
        return std::nullopt;
      }
    }
  }
  if (touched.existing.empty() && touched.created.empty()) return std::nullopt;
  return touched;
}

db::Sql<bool> are_plain(db::Driver& db, const TouchedIndexes& touched) {
  for (const migration::ObjectName& index : touched.existing) {
    const std::string schema = index.schema.empty() ? "" : db::quoted_identifier(index.schema) + ".";
    const db::Rows found = SYZYGY_TRY(db.query(kIsPlainIndex, {schema + db::quoted_identifier(index.name)}));
    // An interrupted attempt may have dropped an index that is missing now.
    if (found.empty() ? !touched.created.contains(index.name) : found.front().front() != "t") return false;
  }
  return true;
}

}  // namespace

bool changes_only_plain_indexes(db::Driver& db, const migration::PlannedStep& step) {
  const bool is_gated = step.step.stage != Stage::kPreDeploy && step.step.direction == Direction::kUp;
  if (!is_gated || !step.tool_id.empty() || db.split_support() == nullptr || !db.connected()) return false;
  const auto touched = indexes_of(step);
  if (!touched) return false;
  // Behind a pooler, the address's search_path applies only inside a transaction.
  const bool is_plain = db.begin_read() && are_plain(db, *touched).value_or(false);
  db.rollback();
  return is_plain;
}

void mark_index_step(TargetSession& session, const history::RunInfo& run, const Step& step) {
  db::Driver& db = session.db();
  if (db.begin_write() && session.ledger().write_audit(history::index_entry(run, step)) && db.commit()) return;
  db.rollback();
}

}  // namespace syzygy::applier
