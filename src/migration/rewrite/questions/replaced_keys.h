// replaced_keys.h - the advice for a unique key that a migration replaces with another.
//
// ON CONFLICT needs exactly its key. So if both releases upsert, the new key must come before the deployment, and the
// old one must go after it. Any advice that moves only one of the two makes the upserts of one release fail. Pure.
#pragma once

#include <cstddef>
#include <string>

#include "migration/rules/diagnostics/diagnostic.h"

namespace syzygy::migration {

// The arguments are the lines of the two statements.
inline Fix keep_both_keys_fix(std::size_t drop, std::size_t addition) {
  const std::string words =
      "if each release upserts on its own key, and writes only rows that both keys allow, keep both keys until "
      "old code has stopped";
  if (addition == drop)  // --stage has one answer for a line
    return edit_fix(words + ": drop and add the key in two statements on separate lines, and split again");
  return split_fix(
      words, "--stage " + std::to_string(drop) + "=post_deploy --stage " + std::to_string(addition) + "=pre_deploy");
}

inline Fix postpone_duplicates_fix() {
  return edit_fix(
      "if new code writes rows that the old key rejects, keep both keys in this release, and deploy the code "
      "that writes such rows in the next one");
}

}  // namespace syzygy::migration
