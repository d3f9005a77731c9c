#include "migration/rewrite/choose/rerunnable_indexes.h"

#include "migration/rules/common/messages.h"

namespace syzygy::migration {

bool only_builds_new_indexes(const SplitDraft& draft) {
  bool is_unknown = false;
  for (std::size_t i = draft.up.first; i < draft.up.last; ++i) {
    if (draft.effects[i].actions.size() > 1) return false;
    const Action& action = draft.effects[i].actions.front();
    const ClassifiedAction& classified = draft.classified[i].actions.front();
    const bool builds = action.is<op::CreateIndex>() && constraint_kind(action) == ConstraintKind::kNone &&
                        draft.directory.exists(action.on);
    const bool clears = drops(action, ObjectKind::kIndex) && action.if_exists && classified.recreated &&
                        !draft.directory.may_exist(action) && !draft.schema.exists(action.object);
    if (!action.is<op::Session>() && !(action.concurrently && (builds || clears))) return false;
    is_unknown = is_unknown || classified.classification.verdict == Verdict::kAmbiguous;
  }
  return is_unknown;
}

}  // namespace syzygy::migration
