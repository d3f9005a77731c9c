// role_drops.h - lets DROP ROLE pass the grants that its role has on the copies of dropped and changed data.
#pragma once

#include <algorithm>
#include <cstddef>
#include <string>

#include "applier/target_session.h"
#include "base/text.h"
#include "db/change_log.h"
#include "db/quote.h"
#include "migration/plan/plan.h"

namespace syzygy::applier {

inline bool drops_role(const migration::Analysis& analysis) {
  return std::ranges::any_of(analysis.actions, [](const migration::Action& action) {
    return action.is<migration::op::Drop>() && action.object.kind == migration::ObjectKind::kRole;
  });
}

// Deferred, before that statement and in its transaction. See "review readers" in shared_sql/copy_readers.sql.
inline db::Sql<void> release_roles(TargetSession& session, const migration::PlannedStep& step, std::size_t index) {
  if (session.db().keeping() == nullptr || index >= step.analyses.size()) return {};
  const std::string& text = step.statements[index].text;
  const std::string code = step.analyses[index].is_block ? to_lower(text) : "";  // it may have dynamic SQL
  if (!drops_role(step.analyses[index]) && !code.contains("drop role") && !code.contains("drop user")) return {};
  SYZYGY_TRY(session.db().write({"set local syzygy.role_drop = " + db::quoted_literal(text)}));
  return db::ChangeLog(session.db(), session.options()).review_readers();
}

}  // namespace syzygy::applier
