// The locks that PostgreSQL takes for each kind of action.
#include <algorithm>
#include <array>
#include <set>
#include <string_view>
#include <utility>

#include "migration/effects/parts.h"
#include "migration/sql/visit.h"

namespace syzygy::migration {
namespace {

// Other storage parameters need only SHARE UPDATE EXCLUSIVE.
bool needs_exclusive_lock(std::string_view option) {
  static constexpr auto kOptions = std::to_array<std::string_view>(
      {"buffering", "check_option", "fastupdate", "gin_pending_list_limit", "autosummarize", "pages_per_range",
       "security_barrier", "security_invoker", "user_catalog_table"});
  return std::ranges::find(kOptions, option) != kOptions.end();
}

bool blocks_queries(const op::AlterRelation& change) {
  using Property = op::AlterRelation::Property;
  if (!change.options.empty()) return std::ranges::any_of(change.options, needs_exclusive_lock);
  return change.property != Property::kPlannerHints;
}

// How far a lock reaches down the partitions and children of its table.
enum class Below : std::uint8_t { kNo, kPerhaps, kAlways };

class PostgresLocks {
  using Partners = TableLock::Partners;

 public:
  PostgresLocks(const Situation& situation, Effects& effects)
      : action_(situation.action),
        schema_(situation.schema),
        server_(situation.environment.server),
        runs_(!situation.statement.is_block && !situation.environment.in_routine),
        effects_(effects) {}

  void add() {
    if (!action_.temporary) std::visit(*this, action_.operation);
  }

  // --- creating

  void operator()(const OneOf<op::CreateTable, op::CreateTableLike, op::CreateTableAs, op::SelectInto> auto&) {
    add_references();
  }
  void operator()(const OneOf<op::CreateChildTable> auto&) {
    lock(action_.other, LockMode::kShareUpdateExclusive, Below::kNo, !action_.if_exists);
    add_references();
  }
  void operator()(const OneOf<op::CreatePartition> auto&) {
    lock(action_.other, LockMode::kAccessExclusive, Below::kNo, !action_.if_exists).with_default_one = true;
    add_references();
  }
  void operator()(const OneOf<op::CreateView> auto& view) {
    if (view.or_replace) lock_table(LockMode::kAccessExclusive, Below::kNo);
  }
  void operator()(const OneOf<op::CreateIndex> auto&) {
    lock_table(unless_concurrent(LockMode::kShare), Below::kAlways);
  }
  void operator()(const OneOf<op::CreateTrigger> auto& trigger) {
    lock_table(LockMode::kShareRowExclusive, trigger.for_each_row ? Below::kPerhaps : Below::kNo);
  }

  // --- dropping and renaming

  void operator()(const OneOf<op::Drop> auto&) { drop(); }
  void operator()(const OneOf<op::DropOwned> auto& drop) {
    lock_dependents({ObjectKind::kRole, "", drop.role}, LockMode::kAccessExclusive);
  }
  void operator()(const OneOf<op::ReassignOwned> auto& reassign) {
    for (const std::string& role : reassign.roles)
      lock_dependents({ObjectKind::kRole, "", role}, LockMode::kAccessExclusive);
  }
  void operator()(const OneOf<op::RenameObject> auto&) {
    const ObjectKind kind = action_.object.kind;
    if (kind == ObjectKind::kIndex) return;  // it leaves the table alone
    lock_table(LockMode::kAccessExclusive, kind == ObjectKind::kTrigger ? Below::kPerhaps : Below::kNo);
  }
  void operator()(const OneOf<op::RenameColumn, op::RenameConstraint> auto&) {
    lock_table(LockMode::kAccessExclusive, Below::kPerhaps);
  }

  // --- columns and constraints

  void operator()(const OneOf<op::AddColumn> auto&) {
    const bool exists = action_.if_exists && schema_.column(action_.object, action_.part) != nullptr;
    lock_table(LockMode::kAccessExclusive, exists ? Below::kNo : action_.if_exists ? Below::kPerhaps : Below::kAlways);
    add_references();
  }
  void operator()(const OneOf<op::DropColumn, op::AlterColumnType> auto&) {
    lock_with_partners(Partners::kOfColumn);
    if (action_.cascade) lock_dependents(action_.object, LockMode::kAccessExclusive).part = action_.part;
  }
  void operator()(const OneOf<op::SetNotNull> auto&) {
    const KnownColumn* column = schema_.column(action_.object, action_.part);
    lock_table(LockMode::kAccessExclusive, column != nullptr && column->not_null ? Below::kNo : Below::kAlways);
    check_domain();
  }
  void operator()(const OneOf<op::DropNotNull> auto&) {
    const KnownColumn* column = schema_.column(action_.object, action_.part);
    const bool changes_nothing = server_ >= 18 && column != nullptr && !column->not_null;
    lock_table(LockMode::kAccessExclusive, changes_nothing ? Below::kNo : Below::kAlways);
  }
  void operator()(const OneOf<op::SetDefault, op::SetExpression, op::DropDefault> auto&) {
    lock_table(LockMode::kAccessExclusive, Below::kAlways);
  }
  void operator()(const OneOf<op::AddIdentity> auto&) { lock_table(LockMode::kAccessExclusive, Below::kPerhaps); }
  void operator()(const OneOf<op::AddConstraint> auto& added) { add_constraint(added); }
  void operator()(const OneOf<op::DropConstraint> auto&) {
    lock_with_partners(action_.cascade ? Partners::kAll : Partners::kOfConstraint).certain.partners &= !action_.cascade;
  }
  void operator()(const OneOf<op::ValidateConstraint> auto& validation) {
    if (validation.enforces) return enforce();
    lock_table(LockMode::kShareUpdateExclusive, Below::kPerhaps, false);
    check_domain();
  }

  // --- partitions and inheritance

  void operator()(const OneOf<op::AttachPartition> auto&) {
    if (action_.object.kind == ObjectKind::kIndex) {
      lock(action_.other, LockMode::kAccessExclusive, Below::kNo, false);  // the partition's index
      return;
    }
    lock_table(server_ >= 12 ? LockMode::kShareUpdateExclusive : LockMode::kAccessExclusive, Below::kNo, false)
        .with_default_one = true;
    lock(action_.other, LockMode::kAccessExclusive, Below::kPerhaps, !action_.if_exists);
  }
  void operator()(const OneOf<op::DetachPartition> auto&) {
    lock_table(unless_concurrent(LockMode::kAccessExclusive), Below::kNo).with_default_one = true;
    if (!action_.concurrently) lock(action_.other, LockMode::kAccessExclusive, Below::kPerhaps, !action_.if_exists);
  }

  // --- other changes of one relation

  void operator()(const OneOf<op::SetSchema> auto&) { lock_table(LockMode::kAccessExclusive, Below::kNo); }
  void operator()(const OneOf<op::Inherit, op::NoInherit, op::CreatePolicy, op::CreateRestrictivePolicy,
                              op::AlterPolicy, op::CreateRule, op::EnableRowSecurity, op::DisableRowSecurity> auto&) {
    lock_table(LockMode::kAccessExclusive, Below::kNo, action_.is<op::CreatePolicy, op::NoInherit>());
  }
  void operator()(const OneOf<op::AlterRelation> auto& change) { alter(change); }
  void operator()(const OneOf<op::AlterSequence> auto&) {
    lock(action_.other, LockMode::kShareRowExclusive, Below::kNo, false);
  }
  void operator()(const OneOf<op::ToggleTriggers> auto& toggle) {
    lock_table(toggle.of_rule ? LockMode::kAccessExclusive : LockMode::kShareRowExclusive,
               toggle.of_rule ? Below::kNo : Below::kPerhaps, false);
  }

  // --- rows and maintenance

  void operator()(const OneOf<op::Truncate> auto&) {
    lock_table(LockMode::kAccessExclusive, Below::kAlways).partners =
        action_.cascade ? Partners::kReferencing : Partners::kNone;
  }
  void operator()(const OneOf<op::Reindex> auto&) {
    lock_table(unless_concurrent(LockMode::kShare), Below::kPerhaps, false).with_indexes = !action_.concurrently;
  }
  void operator()(const OneOf<op::VacuumFull, op::Cluster> auto&) {
    lock_table(LockMode::kAccessExclusive, Below::kPerhaps, false);
  }
  void operator()(const OneOf<op::Refresh> auto&) {
    lock_table(action_.concurrently ? LockMode::kExclusive : LockMode::kAccessExclusive, Below::kNo, false);
  }
  void operator()(const OneOf<op::Lock> auto& requested) {
    if (!is_blocking(requested.mode)) return;
    lock_table(requested.mode, Below::kPerhaps, false);
    lock_below_view(requested.mode);
  }

  // These block no query, or add_objects() reports them as unknown.
  void operator()(
      const OneOf<op::CreateMaterializedView, op::CreateRoutine, op::CreateDomain, op::CreateEnum, op::CreateOther,
                  op::RenameAttribute, op::RenameEnumValue, op::AddEnumValue, op::AlterRoutine, op::CommentOnColumn,
                  op::DefaultPrivileges, op::AlterOther, op::Grant, op::Revoke, op::Insert, op::Update, op::Delete,
                  op::Select, op::ReadInBody, op::OtherMaintenance, op::Set, op::ResetAll, op::OtherSession, op::Begin,
                  op::Commit, op::Rollback, op::Savepoint, op::ChangeEventTrigger, op::MoveAllRelations,
                  op::UpdateExtension, op::Call, op::HiddenCode, op::Unknown> auto&) {}

 private:
  [[nodiscard]] LockMode unless_concurrent(LockMode mode) const {
    return action_.concurrently ? LockMode::kShareUpdateExclusive : mode;
  }

  // The reference is valid until the next lock is added. Only a relation can be locked.
  TableLock& lock(const ObjectName& table, LockMode mode, Below below, bool certain) {
    if (table.name.empty() || !is_relation(table.kind)) return ignored_;
    TableLock& added = effects_.locks.emplace_back(TableLock{.table = table, .mode = mode});
    const bool leaves_them_alone = action_.only && &table == &action_.table();
    added.with_partitions =
        below != Below::kNo && !(leaves_them_alone && action_.is<op::CreateIndex, op::Truncate, op::Lock>());
    added.certain.table = runs_ && certain;
    added.certain.partitions = added.certain.table && below == Below::kAlways && !leaves_them_alone;
    return added;
  }
  TableLock& lock_table(LockMode mode, Below below, bool certain = true) {
    return lock(action_.table(), mode, below, certain);
  }

  TableLock& lock_with_partners(Partners partners) {
    TableLock& added = lock_table(LockMode::kAccessExclusive, Below::kAlways);
    added.partners = partners;
    added.part = action_.part;
    added.certain.partners = added.certain.table;
    return added;
  }

  // Partitions are among the dependents.
  TableLock& lock_dependents(const ObjectName& object, LockMode mode) {
    if (object.name.empty() && object.kind != ObjectKind::kRole) return ignored_;
    return effects_.locks.emplace_back(
        TableLock{.table = object, .mode = mode, .with_partitions = false, .on_dependents = true});
  }

  // LOCK on a view also locks the relations that it reads.
  void lock_below_view(LockMode mode) {
    std::set<ObjectName> seen;
    for (std::vector<ObjectName> views{action_.object}; !views.empty();) {
      const auto* const reads =
          schema_.kind_of(views.back()) == ObjectKind::kView ? schema_.read_by(views.back()) : nullptr;
      views.pop_back();
      if (reads == nullptr) continue;
      for (const ObjectName& name : *reads) {
        if (!seen.insert(name).second) continue;
        lock(name, mode, Below::kPerhaps, false);
        views.push_back(name);
      }
    }
  }

  // The foreign keys of a new table or column lock the tables that they refer to.
  void add_references() {
    for (const Action& part : parts_of(action_)) {
      if (part.is<op::AddConstraint>() && !same_object(part.other, action_.object)) {
        lock(part.other, LockMode::kShareRowExclusive, Below::kPerhaps, !action_.if_exists);
      }
    }
  }

  void add_foreign_key() {
    lock_table(LockMode::kShareRowExclusive, Below::kAlways);
    lock(action_.other, LockMode::kShareRowExclusive, Below::kPerhaps, true);
  }

  void add_constraint(const op::AddConstraint& added) {
    if (added.kind == ConstraintKind::kForeignKey) return add_foreign_key();
    // The index of a key takes a weaker lock on partitions.
    lock_table(LockMode::kAccessExclusive, added.kind == ConstraintKind::kCheck ? Below::kAlways : Below::kPerhaps);
    if (!added.not_valid) check_domain();
  }

  // The foreign key gets triggers on both of its tables.
  void enforce() { lock_with_partners(Partners::kOfConstraint).certain.partners = false; }

  // A domain's new constraint is checked in every table that uses it.
  void check_domain() {
    if (action_.object.kind == ObjectKind::kDomain) lock_dependents(action_.object, LockMode::kShare);
  }

  void drop() {
    const ObjectKind kind = action_.object.kind;
    if (kind == ObjectKind::kTable) {
      lock_with_partners(Partners::kAll);
    } else if (kind == ObjectKind::kIndex) {
      lock_table(unless_concurrent(LockMode::kAccessExclusive), Below::kAlways);
    } else {
      lock_table(LockMode::kAccessExclusive, kind == ObjectKind::kTrigger ? Below::kPerhaps : Below::kNo,
                 !action_.if_exists);
    }
    // A partition is dropped under a lock on its parent.
    if (kind == ObjectKind::kTable || action_.cascade)
      lock_dependents(action_.object, LockMode::kAccessExclusive).with_default_one = true;
  }

  void alter(const op::AlterRelation& change) {
    using Property = op::AlterRelation::Property;
    const bool is_index = action_.object.kind == ObjectKind::kIndex;
    if (!blocks_queries(change)) return;
    if (change.property == Property::kEnforcement) return enforce();
    if (change.property == Property::kUnenforcedKey) return add_foreign_key();
    const bool recurses = change.property == Property::kColumnStorage || change.property == Property::kConstraint ||
                          change.property == Property::kIdentity || change.property == Property::kUnenforcedCheck;
    lock_table(LockMode::kAccessExclusive, recurses ? Below::kPerhaps : Below::kNo, !is_index);
  }

  const Action& action_;
  const Schema& schema_;
  int server_;
  bool runs_;  // the action is not in a routine or behind a condition
  Effects& effects_;
  TableLock ignored_;
};

}  // namespace

void add_postgres_locks(const Situation& situation, Effects& effects) { PostgresLocks(situation, effects).add(); }

}  // namespace syzygy::migration
