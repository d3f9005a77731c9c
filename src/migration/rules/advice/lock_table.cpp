#include <algorithm>

#include "migration/rules/common/locked_archive.h"
#include "migration/rules/common/messages.h"
#include "migration/rules/rules.h"

namespace syzygy::migration {
namespace {

void check_lock_table(const Action& action, const Subject& subject, Report& report) {
  const auto* const lock = action.as<op::Lock>();
  if (lock == nullptr || !is_blocking(lock->mode) || locks_for_archive(subject, subject.index, action.object)) return;
  report.add("locks " + describe(action.object) + " in " + std::string(to_string(lock->mode)) +
             " mode until the transaction ends");
}

}  // namespace

const Rule kLockTable{
    .id = "lock-table",
    .title = "A table is locked explicitly",
    .group = HazardGroup::kBlocks,
    .severity = Severity::kWarning,
    .consequence = Consequence::kAdvice,
    .triggers = "LOCK TABLE in SHARE mode or a stronger one, except the lock that a post-deploy backup needs.",
    .why = "The lock blocks writes (in ACCESS EXCLUSIVE mode also reads) until the transaction ends.",
    .safe = "Let the statements take the locks they need, and keep the transaction short.",
    .claim = Claim{.lock = LockMode::kAccessExclusive},
    .fires = {{.sql = "LOCK TABLE orders"}},
    .silent = {{.sql = "LOCK TABLE orders IN SHARE UPDATE EXCLUSIVE MODE"}},
    .check = check_lock_table,
};

}  // namespace syzygy::migration
