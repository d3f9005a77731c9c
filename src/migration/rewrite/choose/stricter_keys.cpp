#include "migration/rewrite/choose/stricter_keys.h"

namespace syzygy::migration {

void postpone_stricter_keys(SplitDraft& draft) {
  if (draft.options.stages.new_constraint != Stage::kPostDeploy) return;
  for (ClassifiedStatement& statement : draft.classified) {
    for (ClassifiedAction& action : statement.actions) {
      if (!action.may_be_stricter || action.classification.verdict != Verdict::kPreDeploy) continue;
      action.classification = {Verdict::kPostDeploy, "adds a unique key that may be stricter than the previous one"};
      action.restricts = true;
      statement.whole = combined(statement.actions);
      draft.rewritten = true;  // without steps, `migrate` would infer the other stage
    }
  }
}

}  // namespace syzygy::migration
