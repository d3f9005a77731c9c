// Which lock PostgreSQL takes for an action.
#include "migration/rules/linter.h"

namespace syzygy {

LockMode lock_of(const Action& action, int server) {
  const ObjectKind kind = action.object.kind;
  const bool table = kind == ObjectKind::kTable || kind == ObjectKind::kMaterializedView;
  switch (action.kind) {
    case ActionKind::kCreate:
    case ActionKind::kReplace:
      if (kind == ObjectKind::kIndex) return action.concurrently ? LockMode::kShareUpdateExclusive : LockMode::kShare;
      if (kind == ObjectKind::kTrigger) return LockMode::kShareRowExclusive;
      if (kind == ObjectKind::kPolicy || kind == ObjectKind::kRule) return LockMode::kAccessExclusive;
      return LockMode::kNone;
    case ActionKind::kDrop:
      if (action.concurrently) return LockMode::kShareUpdateExclusive;
      return table || kind == ObjectKind::kIndex || kind == ObjectKind::kTrigger || kind == ObjectKind::kPolicy ||
                     kind == ObjectKind::kRule
                 ? LockMode::kAccessExclusive
                 : LockMode::kNone;
    case ActionKind::kRename:
      return table ? LockMode::kAccessExclusive : LockMode::kNone;
    case ActionKind::kAddConstraint:
      if (!table) return LockMode::kNone;
      return action.constraint == ConstraintKind::kForeignKey ? LockMode::kShareRowExclusive
                                                              : LockMode::kAccessExclusive;
    case ActionKind::kValidateConstraint:
      return table ? LockMode::kShareUpdateExclusive : LockMode::kNone;
    case ActionKind::kSetSchema:
    case ActionKind::kAddColumn:
    case ActionKind::kDropColumn:
    case ActionKind::kAlterColumnType:
    case ActionKind::kSetNotNull:
    case ActionKind::kDropNotNull:
    case ActionKind::kSetDefault:
    case ActionKind::kDropDefault:
    case ActionKind::kDropConstraint:
      return table ? LockMode::kAccessExclusive : LockMode::kNone;
    case ActionKind::kAttachPartition:
      return server >= 12 ? LockMode::kShareUpdateExclusive : LockMode::kAccessExclusive;
    case ActionKind::kDetachPartition:
      return action.concurrently ? LockMode::kShareUpdateExclusive : LockMode::kAccessExclusive;
    case ActionKind::kTruncate:
      return LockMode::kAccessExclusive;
    case ActionKind::kOpaque:  // a rule or a policy; triggers that are turned off or on
      if (!action.on.name.empty()) return LockMode::kAccessExclusive;
      return table ? LockMode::kShareRowExclusive : LockMode::kNone;
    case ActionKind::kGrant:
    case ActionKind::kRestrict:
      return action.object.name.empty() ? LockMode::kNone : LockMode::kAccessExclusive;
    case ActionKind::kReindex:
      return action.concurrently ? LockMode::kShareUpdateExclusive : LockMode::kShare;
    case ActionKind::kMaintenance:
      return action.detail == ActionDetail::kNone || action.concurrently ? LockMode::kNone : LockMode::kAccessExclusive;
    case ActionKind::kAlterOther:
      return table && (action.detail == ActionDetail::kSetTablespace || action.detail == ActionDetail::kSetLogged ||
                       action.detail == ActionDetail::kSetUnlogged || action.detail == ActionDetail::kSetAccessMethod ||
                       action.detail == ActionDetail::kReplicaIdentity || action.detail == ActionDetail::kChangeOwner ||
                       action.detail == ActionDetail::kSetStorage || action.detail == ActionDetail::kSetCompression ||
                       action.detail == ActionDetail::kAlterConstraint)
                 ? LockMode::kAccessExclusive
                 : LockMode::kNone;
    case ActionKind::kSession:
      for (const LockMode mode :
           {LockMode::kShare, LockMode::kShareRowExclusive, LockMode::kExclusive, LockMode::kAccessExclusive}) {
        if (action.detail == ActionDetail::kLock && action.new_name == to_string(mode)) return mode;
      }
      return LockMode::kNone;
    default:
      return LockMode::kNone;
  }
}

}  // namespace syzygy
