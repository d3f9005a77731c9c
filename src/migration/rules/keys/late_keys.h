// late_keys.h - gives the rules the keys that a statement removes, and the words that they share. Pure.
#pragma once

#include <string_view>
#include <vector>

#include "migration/rules/keys/key_gaps.h"
#include "migration/rules/rule.h"
#include "migration/sql/generated/split_output.h"

namespace syzygy::migration {

inline constexpr std::string_view kDropKeyEarlier =
    "drop the key in an earlier migration with -- syzygy:stage pre_deploy";

// Split may have moved a key's replacement to an earlier file.
inline std::vector<LeavingKey> keys_leaving_with(const Action& action, const Subject& subject) {
  std::vector<LeavingKey> keys = keys_leaving_with(action, subject.schema, subject.release_since);
  if (keys.empty() || origin_of(subject.dialect, subject.script.text) == FileOrigin::kAuthor) return keys;
  for (LeavingKey& key : keys) key.replaced_since = key.constraint.since + 1;
  return keys;
}

}  // namespace syzygy::migration
