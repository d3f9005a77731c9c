// The actions for which PostgreSQL reads or rewrites a whole table.
#include <algorithm>

#include "migration/effects/parts.h"
#include "migration/schema/types.h"
#include "migration/sql/builtins.h"
#include "migration/sql/visit.h"

namespace syzygy::migration {
namespace {

class PostgresPasses {
  using Cause = FullPass::Cause;

 public:
  PostgresPasses(const Situation& situation, Effects& effects)
      : situation_(situation), action_(situation.action), schema_(situation.schema), effects_(effects) {}

  void add() {
    const ObjectKind kind = schema_.kind_of(action_.table());
    const bool has_rows =
        kind == ObjectKind::kTable || kind == ObjectKind::kMaterializedView || kind == ObjectKind::kIndex;
    const bool checks_domain =
        kind == ObjectKind::kDomain && action_.is<op::AddConstraint, op::SetNotNull, op::ValidateConstraint>();
    if (has_rows || checks_domain) std::visit(*this, action_.operation);
  }

  void operator()(const OneOf<op::CreateIndex> auto& index) { create_index(index); }
  void operator()(const OneOf<op::AddColumn> auto& column) { add_column(column); }
  void operator()(const OneOf<op::AddConstraint> auto& constraint) { add_constraint(constraint); }
  void operator()(const OneOf<op::AlterRelation> auto& change) { alter(change); }
  void operator()(const OneOf<op::SetNotNull> auto&) { require_not_null(action_.part); }
  void operator()(const OneOf<op::SetExpression> auto&) { pass(Cause::kGenerated); }
  void operator()(const OneOf<op::Reindex> auto&) { pass(Cause::kIndex); }
  void operator()(const OneOf<op::VacuumFull, op::Cluster> auto&) { pass(Cause::kStorage); }
  void operator()(const OneOf<op::Refresh> auto&) { pass(action_.concurrently ? Cause::kComparison : Cause::kStorage); }
  void operator()(const OneOf<op::AlterColumnType> auto&) {
    const TypeWork work = type_work(schema_, action_, situation_.environment.utc);
    if (work != TypeWork::kNone) pass(work == TypeWork::kRewrite ? Cause::kType : Cause::kTypeDependents);
  }
  void operator()(const OneOf<op::ValidateConstraint> auto& validation) {
    if (validation.enforces) return pass(Cause::kForeignKey);
    const KnownConstraint* known = schema_.constraint(action_.object, action_.part);
    if (known == nullptr || !known->valid) pass(Cause::kValidation);
  }
  void operator()(const OneOf<op::AttachPartition> auto&) {
    if (action_.object.kind != ObjectKind::kTable) return;
    check_default_partition(action_.object);
    check_bounds(action_.object, action_.other);
  }
  void operator()(const OneOf<op::CreatePartition> auto&) { check_default_partition(action_.other); }

  // These change only the catalog, or touch the rows that they select.
  void operator()(
      const OneOf<
          op::CreateTable, op::CreateTableLike, op::CreateChildTable, op::CreateTableAs, op::SelectInto, op::CreateView,
          op::CreateMaterializedView, op::CreateRoutine, op::CreateTrigger, op::CreatePolicy, op::CreateDomain,
          op::CreateEnum, op::CreateOther, op::Drop, op::DropOwned, op::RenameObject, op::RenameColumn,
          op::RenameAttribute, op::RenameConstraint, op::RenameEnumValue, op::SetSchema, op::DropColumn,
          op::DropNotNull, op::SetDefault, op::AddIdentity, op::DropDefault, op::DropConstraint, op::AddEnumValue,
          op::Inherit, op::DetachPartition, op::NoInherit, op::AlterRoutine, op::AlterSequence, op::CommentOnColumn,
          op::DefaultPrivileges, op::ReassignOwned, op::MoveAllRelations, op::UpdateExtension, op::AlterOther,
          op::Grant, op::Revoke, op::EnableRowSecurity, op::DisableRowSecurity, op::CreateRestrictivePolicy, op::Insert,
          op::Update, op::Delete, op::Truncate, op::Select, op::ReadInBody, op::OtherMaintenance, op::Set, op::ResetAll,
          op::Lock, op::OtherSession, op::Begin, op::Commit, op::Rollback, op::Savepoint, op::Call, op::HiddenCode,
          op::ToggleTriggers, op::CreateRule, op::AlterPolicy, op::ChangeEventTrigger, op::Unknown> auto&) {}

 private:
  void pass(Cause cause) { effects_.passes.push_back({action_.table(), cause}); }

  // A partitioned table has no rows of its own.
  [[nodiscard]] bool is_partitioned() const {
    const KnownTable* table = schema_.table(action_.table());
    return table != nullptr && table->partitioned;
  }
  [[nodiscard]] bool is_only_on_parent() const { return action_.only && is_partitioned(); }

  // The parent adopts the indexes and foreign keys that its partitions already have.
  [[nodiscard]] bool all_partitions(const auto& have_it) const {
    const auto partitions = schema_.partitions_of(action_.table());
    return !partitions.empty() && std::ranges::all_of(partitions, have_it);
  }

  void create_index(const op::CreateIndex& index) {
    if (is_only_on_parent() || (action_.if_exists && schema_.index(action_.object) != nullptr)) return;
    if (!all_partitions([&](const KnownTable* one) { return schema_.has_index_like(*one, index); }))
      pass(Cause::kIndex);
  }

  void add_column(const op::AddColumn& column) {
    if (action_.if_exists && schema_.column(action_.object, action_.part) != nullptr) return;
    if (column.generated && !column.is_virtual) pass(Cause::kGenerated);
    if (column.is_virtual && column.not_null) pass(Cause::kNotNull);
    if (column.identity) pass(Cause::kIdentity);
    if (column.serial) pass(Cause::kSerial);
    if (schema_.is_constrained_domain(column.type)) pass(Cause::kDomain);
    if (is_computed_for_each_row(column)) pass(Cause::kDefault);
    for (const Action& part : column.parts) {
      const ConstraintKind kind = constraint_kind(part);
      if (kind == ConstraintKind::kCheck) pass(Cause::kCheck);
      if (kind == ConstraintKind::kUnique || kind == ConstraintKind::kPrimaryKey) pass(Cause::kIndex);
      // Even under DEFAULT NULL.
      if (kind == ConstraintKind::kForeignKey && has_own_default(column)) pass(Cause::kForeignKey);
    }
  }

  static bool has_own_default(const op::AddColumn& column) {
    return column.fills_itself || column.default_kind != DefaultKind::kNone;
  }

  [[nodiscard]] bool is_computed_for_each_row(const op::AddColumn& column) const {
    const bool own = has_own_default(column);
    const DefaultKind kind = own ? column.default_kind : default_of_domain(schema_, column.type);
    if (kind == DefaultKind::kNone || (own && !column.fills_itself)) return false;
    if (kind == DefaultKind::kVolatile || situation_.environment.server < 11) return true;
    return kind == DefaultKind::kFunction && !(own && calls_only_stable());
  }

  // Whether every function in the statement is stable or immutable, according to pg_proc or its own definition.
  [[nodiscard]] bool calls_only_stable() const {
    bool own = false;
    for (const ObjectName& name : situation_.statement.names) {
      if (name.kind != ObjectKind::kFunction) continue;
      const bool stable = schema_.is_stable(name);
      if (!stable && volatility_of(name.name).value_or(Volatility::kVolatile) == Volatility::kVolatile) return false;
      own = own || stable;
    }
    return own && !situation_.environment.in_routine;
  }

  void add_constraint(const op::AddConstraint& added) {
    if (added.not_valid) return;
    if (added.kind == ConstraintKind::kCheck) return pass(Cause::kCheck);
    if (added.kind == ConstraintKind::kForeignKey) return add_foreign_key(added);
    if (added.using_index.empty() && !is_only_on_parent()) return pass(Cause::kIndex);
    const KnownIndex* index = added.kind == ConstraintKind::kPrimaryKey ? schema_.index_taken_by(action_) : nullptr;
    if (index == nullptr) return;
    for (const std::string& column : index->columns) require_not_null(column);
  }

  void add_foreign_key(const op::AddConstraint& key) {
    const auto is_it = [&](const auto& entry) {
      const KnownConstraint& one = entry.second;
      return one.valid && one.columns == key.columns && same_object(one.other, action_.other) &&
             one.cascade == key.has_action && one.deferrable == key.deferrable;
    };
    if (!all_partitions([&](const KnownTable* one) { return std::ranges::any_of(one->constraints, is_it); }))
      pass(Cause::kForeignKey);
  }

  void require_not_null(const std::string& name) {
    const KnownColumn* column = schema_.column(action_.object, name);
    if (column != nullptr && column->not_null) return;
    if (situation_.environment.server < 12 || !schema_.is_proved_not_null(action_.object, name)) pass(Cause::kNotNull);
  }

  void alter(const op::AlterRelation& change) {
    using Property = op::AlterRelation::Property;
    const Property property = change.property;
    if (property == Property::kEnforcement) return pass(Cause::kForeignKey);
    if (is_partitioned()) return;
    if (property == Property::kTablespace || property == Property::kLogged || property == Property::kUnlogged ||
        property == Property::kAccessMethod)
      pass(Cause::kStorage);
  }

  void check_default_partition(const ObjectName& parent) {
    if (const KnownTable* rest = schema_.default_partition_of(parent)) check_bounds(parent, rest->name);
  }

  // The bounds are not compared: any valid CHECK on the partition key is assumed to imply them.
  void check_bounds(const ObjectName& parent_name, const ObjectName& partition) {
    const KnownTable* parent = schema_.table(parent_name);
    const KnownTable* table = schema_.table(partition);
    const auto is_valid_check = [](const auto& one) {
      return one.second.kind == ConstraintKind::kCheck && one.second.valid;
    };
    const bool is_proved = parent != nullptr && !parent->placed_by.empty()
                               ? schema_.check_on(partition, parent->placed_by.front()) != nullptr
                               : table != nullptr && std::ranges::any_of(table->constraints, is_valid_check);
    if (!is_proved) effects_.passes.push_back({partition, Cause::kPartitionBounds});
  }

  const Situation& situation_;
  const Action& action_;
  const Schema& schema_;
  Effects& effects_;
};

}  // namespace

void add_postgres_passes(const Situation& situation, Effects& effects) { PostgresPasses(situation, effects).add(); }

}  // namespace syzygy::migration
