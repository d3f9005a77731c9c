// early_key_drops.h - drops a key before the deployment if new code would notice it until the post-deploy stage.
//
// rules/keys/key_gaps.h decides whether it would. A foreign key that only rejects moves without a question, because
// every statement of old code still works without it. Any other key moves if the author gives the stage pre_deploy for
// the statement that removes it. Pure; PostgreSQL only.
#pragma once

#include <cstddef>
#include <vector>

#include "migration/rewrite/draft.h"
#include "migration/rules/keys/key_gaps.h"

namespace syzygy::migration {

struct EarlyKeyDrop {
  std::size_t statement = 0;
  std::size_t action = 0;  // that removes the key
  LeavingKey key;
};

// Changes SplitDraft::classified and SplitDraft::movable_keys. Call it before the draft is cut into pieces.
std::vector<EarlyKeyDrop> choose_early_key_drops(SplitDraft& draft);

// Moves the pieces that drop these keys by name, and adds one for each other key.
void place_early_key_drops(SplitDraft& draft, const std::vector<EarlyKeyDrop>& drops);

}  // namespace syzygy::migration
