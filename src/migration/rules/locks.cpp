// Which lock PostgreSQL takes on the relation that an action names. tests/migration/target/lock_oracle_test.cpp
// compares this with pg_locks.
#include "migration/rules/linter.h"

namespace syzygy::migration {
namespace {

bool is_lockable(ObjectKind kind) {
  return kind == ObjectKind::kTable || kind == ObjectKind::kView || kind == ObjectKind::kMaterializedView ||
         kind == ObjectKind::kSequence;
}

bool is_part_of_table(ObjectKind kind) {
  return kind == ObjectKind::kTrigger || kind == ObjectKind::kPolicy || kind == ObjectKind::kRule;
}

LockMode exclusive_if(bool condition) { return condition ? LockMode::kAccessExclusive : LockMode::kNone; }

LockMode unless_concurrent(const Action& action, LockMode mode) {
  return action.concurrently ? LockMode::kShareUpdateExclusive : mode;
}

LockMode lock_of_definition(const Action& action) {
  const ObjectKind kind = action.object.kind;
  if (kind == ObjectKind::kIndex) return unless_concurrent(action, LockMode::kShare);
  if (kind == ObjectKind::kTrigger) return LockMode::kShareRowExclusive;
  return exclusive_if(is_part_of_table(kind) || (kind == ObjectKind::kView && action.kind == ActionKind::kReplace));
}

LockMode lock_of_other_change(const Action& action) {
  using enum ActionDetail;
  const ActionDetail detail = action.detail;
  if (action.object.kind == ObjectKind::kView) return LockMode::kAccessExclusive;
  return exclusive_if(is_lockable(action.object.kind) &&
                      (action.identity || detail == kSetTablespace || detail == kSetLogged || detail == kSetUnlogged ||
                       detail == kSetAccessMethod || detail == kReplicaIdentity || detail == kChangeOwner ||
                       detail == kSetStorage || detail == kSetCompression || detail == kAlterConstraint));
}

LockMode lock_of_maintenance(const Action& action) {
  if (action.detail == ActionDetail::kRefresh && action.concurrently) return LockMode::kExclusive;
  return exclusive_if(action.detail != ActionDetail::kNone);
}

LockMode requested_lock(const Action& action) {
  for (const LockMode mode :
       {LockMode::kShare, LockMode::kShareRowExclusive, LockMode::kExclusive, LockMode::kAccessExclusive}) {
    if (action.detail == ActionDetail::kLock && action.new_name == to_string(mode)) return mode;
  }
  return LockMode::kNone;
}

}  // namespace

// Every kind is listed, so that a new one must be judged.
LockMode lock_of(const Action& action, int server) {
  const ObjectKind kind = action.object.kind;
  switch (action.kind) {
    case ActionKind::kCreate:
    case ActionKind::kReplace:
      return lock_of_definition(action);
    case ActionKind::kDrop:
      return unless_concurrent(action,
                               exclusive_if(is_lockable(kind) || is_part_of_table(kind) || kind == ObjectKind::kIndex));
    case ActionKind::kRename:
      return exclusive_if(is_lockable(kind) || is_part_of_table(kind));
    case ActionKind::kAddConstraint:
      if (action.constraint == ConstraintKind::kForeignKey) return LockMode::kShareRowExclusive;
      return exclusive_if(is_lockable(kind));
    case ActionKind::kValidateConstraint:
      return is_lockable(kind) ? LockMode::kShareUpdateExclusive : LockMode::kNone;
    case ActionKind::kSetSchema:
    case ActionKind::kAddColumn:
    case ActionKind::kDropColumn:
    case ActionKind::kAlterColumnType:
    case ActionKind::kSetNotNull:
    case ActionKind::kDropNotNull:
    case ActionKind::kSetDefault:
    case ActionKind::kDropDefault:
    case ActionKind::kDropConstraint:
      return exclusive_if(is_lockable(kind));
    case ActionKind::kAttachPartition:
      if (action.detail == ActionDetail::kInherit) return LockMode::kAccessExclusive;
      return server >= 12 ? LockMode::kShareUpdateExclusive : LockMode::kAccessExclusive;
    case ActionKind::kDetachPartition:
      return unless_concurrent(action, LockMode::kAccessExclusive);
    case ActionKind::kTruncate:
      return LockMode::kAccessExclusive;
    case ActionKind::kOpaque:  // a rule or a policy; triggers that are turned off or on
      if (!action.on.name.empty()) return LockMode::kAccessExclusive;
      return is_lockable(kind) ? LockMode::kShareRowExclusive : LockMode::kNone;
    case ActionKind::kGrant:
    case ActionKind::kRestrict:
      return exclusive_if(!action.object.name.empty());
    case ActionKind::kReindex:
      return unless_concurrent(action, LockMode::kShare);
    case ActionKind::kMaintenance:
      return lock_of_maintenance(action);
    case ActionKind::kAlterOther:
      return lock_of_other_change(action);
    case ActionKind::kSession:
      return requested_lock(action);
    case ActionKind::kAddEnumValue:
    case ActionKind::kInsert:
    case ActionKind::kUpdate:
    case ActionKind::kDelete:
    case ActionKind::kSelect:
    case ActionKind::kBegin:
    case ActionKind::kCommit:
    case ActionKind::kRollback:
    case ActionKind::kSavepoint:
    case ActionKind::kUnknown:
      break;
  }
  return LockMode::kNone;
}

}  // namespace syzygy::migration
