// schema.h - a model of the database, built from the migrations in directory order or from the catalog.
//
// Stages, plans, rules and split all use this model, so they cannot contradict each other. An unknown table is normal
// (another tool created it): lookups return null, and callers assume the worst. Names are resolved as in search_path.h.
// The cost of a query or update does not grow with the schema. A value type; not thread-safe.
#pragma once

#include <cstddef>
#include <cstdint>
#include <functional>
#include <map>
#include <optional>
#include <set>
#include <string>
#include <string_view>
#include <unordered_map>
#include <utility>
#include <vector>

#include "base/plan.h"
#include "migration/schema/attachments.h"
#include "migration/schema/known_table.h"
#include "migration/schema/names.h"
#include "migration/schema/privileges.h"
#include "migration/schema/routine.h"
#include "migration/schema/shared_map.h"
#include "migration/schema/triggers.h"
#include "migration/sql/analysis.h"

namespace syzygy::migration {

// Whether running code may use an object, from the current migration's point of view.
enum class Use : std::uint8_t {
  kInUse,
  kPerhapsNew,  // first seen in IF NOT EXISTS or OR REPLACE, so it may have existed
  kNew,         // this migration created it
  kTemporary,   // visible only to this session
};

// The columns in which a view differs from the previous one of its name, sorted.
struct ViewChange {
  std::vector<std::string> gained;
  std::vector<std::string> lost;
};

class Schema {
 public:
  // Starts a migration. Its objects count as new until a migration of another plan or stage starts. Migrations with the
  // same `plan` are applied together; `stage` is nullopt if ambiguous.
  void begin_migration(std::size_t plan = 0, std::optional<Stage> stage = std::nullopt);
  void apply(const Analysis& analysis);
  // The same for a PostgreSQL statement, which also updates attachments(). That is slower, and only `split` needs it.
  void apply(const std::string& statement, const Analysis& analysis);
  // Call apply() for each action in_order(), then note_readers() for the statement.
  void apply(const Action& action);
  void note_readers(const Analysis& analysis);
  // Visits the actions in_order(), with those of a known routine in place of its call, which is then `outer`.
  void for_each_effect(const Analysis& analysis,
                       const std::function<void(const Action& action, const Action& outer)>& visit) const;

  // Makes later copies cheap (shared_map.h). Linear in the size of the schema, and invalidates pointers into it.
  void share();

  // Adds objects from the catalog. Never replaces what apply() recorded.
  void add(KnownTable table);
  void add(KnownIndex index);
  void add(KnownTrigger trigger) { triggers_.add(std::move(trigger)); }
  void add_domain(const ObjectName& domain, std::string type, bool constrained);
  // Completes one of those indexes or constraints from the statement that would create it.
  void add_definition(const Action& action);
  // Takes the migrations' text and order for the indexes and constraints that both schemas have, since the catalog's
  // text has casts for the present types. Linear in the size of the schema.
  void prefer_definitions_of(const Schema& directory);
  // Declares which objects may exist without a migration creating them. By default, none do.
  void assume_anything() {
    others_ = Others::kAnything;
    revoked_.clear();
  }
  [[nodiscard]] bool assumes_anything() const { return others_ == Others::kAnything; }
  void assume_all_tables_known() { others_ = Others::kNoTables; }

  // Nullptr if the table's creation is unknown. column() and constraint() still know about later changes.
  [[nodiscard]] const KnownTable* table(const ObjectName& name) const;
  // Like table(), but also returns a table that is only partly known.
  [[nodiscard]] const KnownTable* find_table(const ObjectName& name) const;
  // Like find_table(), but valid only until the next change. After share(), it is cheaper.
  [[nodiscard]] const KnownTable* peek_table(const ObjectName& name) const;
  [[nodiscard]] const KnownColumn* column(const ObjectName& table, std::string_view column) const;
  [[nodiscard]] const KnownConstraint* constraint(const ObjectName& table, std::string_view name) const;
  [[nodiscard]] const KnownIndex* index(const ObjectName& name) const;
  // The indexes and constraints that use the column, with the foreign keys that refer to it, in the order of their
  // creation. Like dependent(), it omits EXCLUDE constraints.
  [[nodiscard]] std::vector<Dependent> dependents_of(const ObjectName& table, const std::string& column) const;
  [[nodiscard]] std::optional<Dependent> dependent(const ObjectName& table, const std::string& name) const;
  // Whether it is the index of a primary key or unique constraint, which index() and exists() do not know.
  [[nodiscard]] bool is_index_of_key(const ObjectName& index) const;
  // The index of ADD CONSTRAINT ... USING INDEX; nullptr for other actions, or if it is not known.
  [[nodiscard]] const KnownIndex* index_taken_by(const Action& action) const;
  // An index of that name that was dropped with its table or column.
  [[nodiscard]] const KnownIndex* former_index(const ObjectName& name) const;
  // The partitions that migrations attached. Linear in their number.
  [[nodiscard]] std::vector<const KnownTable*> partitions_of(const ObjectName& table) const;
  [[nodiscard]] const KnownConstraint* primary_key_of(const ObjectName& table) const;  // nullptr if none is known
  // The foreign keys that refer to the table, with their own tables, sorted. Linear in the size of the schema.
  [[nodiscard]] std::vector<std::pair<const KnownTable*, const KnownConstraint*>> foreign_keys_to(
      const ObjectName& table) const;
  [[nodiscard]] std::vector<std::pair<const KnownTable*, const KnownConstraint*>> foreign_keys_to_any(
      const std::vector<ObjectName>& tables) const;
  // The columns of this type or of an array of it, with their tables. Linear in the size of the schema.
  [[nodiscard]] std::vector<std::pair<const KnownTable*, const KnownColumn*>> columns_of_type(
      const ObjectName& type) const;
  [[nodiscard]] const KnownTable* default_partition_of(const ObjectName& table) const;
  // How many of those partitions have each kind of index or CHECK on the column.
  [[nodiscard]] KnownTable::ColumnUse use_in_partitions(const ObjectName& table, std::string_view column) const;
  // Whether the table has an index with the same columns, predicate and uniqueness as the one being created.
  [[nodiscard]] bool has_index_like(const KnownTable& table, const op::CreateIndex& created) const;
  // Whether a known index or key uses the column, directly or in an expression.
  [[nodiscard]] bool is_indexed(const ObjectName& table, std::string_view column) const;
  // Whether a known constraint or unique index uses it.
  [[nodiscard]] bool is_constrained(const ObjectName& table, std::string_view column) const;
  // Whether the column has an expression or partial index, which any type change rebuilds.
  [[nodiscard]] bool is_computed_with(const ObjectName& table, std::string_view column) const;
  // Whether constants for these columns match at most one row.
  [[nodiscard]] bool finds_one(const ObjectName& table, const std::vector<std::string>& by) const;
  // A valid CHECK that uses the column; nullptr if none is known.
  [[nodiscard]] const KnownConstraint* check_on(const ObjectName& table, std::string_view column) const;
  // The type's storage type: for a domain, its base type.
  [[nodiscard]] std::string stored_as(std::string_view type) const;
  // Whether the type is a domain with constraints. False for unknown types.
  [[nodiscard]] bool is_constrained_domain(std::string_view type) const;
  // Whether it is a domain that is NOT NULL or has a CHECK that NULL may fail, or is based on one.
  [[nodiscard]] bool may_reject_null(std::string_view type) const;
  // A valid CHECK (column IS NOT NULL).
  [[nodiscard]] bool is_proved_not_null(const ObjectName& table, std::string_view column) const;
  // The column whose NOT NULL has the constraint name in Action::part, as it has from PostgreSQL 18; otherwise nullptr.
  [[nodiscard]] const KnownColumn* column_required_by(const Action& action) const;
  // Whether an INSERT may omit the column; nullopt if that is not known.
  [[nodiscard]] std::optional<bool> is_omittable(const ObjectName& table, std::string_view column) const;
  // Whether the catalog reports the table as too small for a scan or rewrite to matter.
  [[nodiscard]] bool is_small(const ObjectName& table) const;
  // The actions of a routine's body, or a domain's default; nullptr if no migration defines it.
  [[nodiscard]] const std::vector<Action>* body_of(const ObjectName& routine) const;
  [[nodiscard]] bool has_rare_builtin(const ObjectName& routine) const;  // in its body; see sql/builtins.h
  // The overloads that migrations have defined, by signature.
  [[nodiscard]] const std::map<std::string, Routine>& overloads_of(const ObjectName& routine) const;
  // The one that an action such as DROP FUNCTION names; nullptr if it is not known.
  [[nodiscard]] const Routine* routine(const Action& action) const;
  // Whether the routine has no overloads and is declared STABLE or IMMUTABLE.
  [[nodiscard]] bool is_stable(const ObjectName& routine) const;
  // Whether the action revokes EXECUTE on a trigger function, which only CREATE TRIGGER needs.
  [[nodiscard]] bool revokes_trigger_function(const Action& action) const;
  // Whether earlier migrations already revoked everything that this REVOKE on a routine does.
  [[nodiscard]] bool is_revoked(const Action& revoke) const;
  // The columns of a view, the values of an enum; nullptr: not known.
  [[nodiscard]] const std::vector<std::string>* parts_of(const ObjectName& object) const;
  [[nodiscard]] std::string increment_of(const ObjectName& sequence) const;  // empty if it is not known
  // For an action that creates a view under the name of a dropped one; nullopt if the columns of either are not known.
  [[nodiscard]] std::optional<ViewChange> view_change(const Action& created) const;

  [[nodiscard]] const KnownTriggers& triggers() const { return triggers_; }
  [[nodiscard]] const Attachments& attachments() const { return attachments_; }
  void forget_attachments() { attachments_ = {}; }
  [[nodiscard]] const Privileges& privileges() const { return privileges_; }
  // Whether a migration has granted privileges on the relation by name, or given it a unique index, since its creation.
  [[nodiscard]] bool is_granted(const ObjectName& relation) const;
  [[nodiscard]] bool is_keyed(const ObjectName& relation) const;
  // The relations that a view reads; nullptr if no migration defines it.
  [[nodiscard]] const std::vector<ObjectName>* read_by(const ObjectName& view) const;

  // Whether a migration created the object and none has dropped it.
  [[nodiscard]] bool exists(const ObjectName& object) const;
  [[nodiscard]] bool was_dropped(const ObjectName& object) const;    // or renamed, and not created since
  [[nodiscard]] ObjectKind kind_of(const ObjectName& object) const;  // the actual kind if it exists; otherwise as given
  // Whether DROP ... IF EXISTS may find the object.
  [[nodiscard]] bool may_exist(const ObjectName& object) const;
  [[nodiscard]] bool may_exist(const Action& dropped) const;  // a policy: on that table
  // Whether a migration created the relation without IF NOT EXISTS, so that the directory has its whole history.
  [[nodiscard]] bool is_own(const ObjectName& relation) const;

  // Whether no code uses the object yet: it is temporary, or was created in the current plan and stage.
  [[nodiscard]] bool is_new(const ObjectName& object) const;
  // The same for the current migration alone. A routine is identified by its signature if `action` has one.
  [[nodiscard]] Use use_of(const ObjectName& object) const;
  [[nodiscard]] Use use_of(const Action& action) const;
  [[nodiscard]] std::size_t current_migration() const { return migration_; }  // as in KnownConstraint::since
  [[nodiscard]] bool is_this_migration(std::size_t since) const { return since == migration_; }
  // Whether this migration renamed an object to that name, or replaced an object in use.
  [[nodiscard]] bool is_renamed(const ObjectName& object) const;
  [[nodiscard]] bool is_replaced(const ObjectName& object) const;
  // Whether this migration added the column.
  [[nodiscard]] Use use_of_column(const ObjectName& table, std::string_view column) const;
  // Whether it is also NULL in the rows that old code inserts.
  [[nodiscard]] bool starts_null(const ObjectName& table, std::string_view column) const;
  // The table's constraints that old code has satisfied so far and that use one of the columns or were dropped by
  // this migration. The result is capped, but always includes the one with that name.
  [[nodiscard]] std::vector<const KnownConstraint*> lived_with(const ObjectName& of, const std::string& constraint,
                                                               const std::vector<std::string>& columns) const;

  static constexpr std::int64_t kSmallBytes = 8 << 20;

 private:
  enum class Others : std::uint8_t { kNothing, kNoTables, kAnything };
  struct Known {
    ObjectKind kind = ObjectKind::kNone;
    std::size_t migration = 0;  // that created it
    std::size_t plan = 0;
    std::optional<Stage> stage = {};
    bool temporary = false;
    bool perhaps = false;
    bool gone = false;
    bool stable = false;
    bool calls_rare_builtin = false;
    bool granted = false;
    bool keyed = false;
    std::size_t renamed_in = 0;
    std::size_t replaced_in = 0;
    std::vector<Action> body = {};
    std::vector<std::string> parts = {};
    std::set<std::string> selected = {};  // a view's columns, with each * expanded; empty if they are not known
    std::string type = {};                // a domain's base type
    std::vector<ObjectName> reads = {};
    std::string increment = {};
  };

  // What distinguishes objects of the same name, if the statement has it: a routine's signature or a trigger's table.
  static std::string detail_of(const Action& action);
  [[nodiscard]] const Known* find(const std::string& key) const;
  [[nodiscard]] Use use_of(const std::string& key) const;
  [[nodiscard]] std::set<std::string> expand(const op::Selection& selection) const;  // empty if that is not possible
  KnownTable& touch(const ObjectName& name);  // registers the table as at least partly known
  void change(const Action& action);
  void create(const Action& action);
  void redefine(Known& old, const Action& action);
  void create_unnamed_index(const Action& action);
  void create_domain(const Action& action, Known& known);
  void create_table(const Action& action);
  void create_index(const Action& action, bool guessed = false);
  void enter(KnownIndex index);
  // Removes and returns the indexes that use the column. enter() restores them.
  std::vector<KnownIndex> take_indexes(KnownTable& table, const std::string& column);
  std::vector<KnownIndex> take_indexes(KnownTable& table);
  void lose(std::vector<KnownIndex> indexes);
  void drop(const ObjectName& object);
  void rename(const Action& action);
  void rename_part(const Action& action);
  void rename_constraint(KnownTable& table, const Action& action);
  void alter(const Action& action);
  void alter_table(const Action& action);
  void alter_column(const Action& action);
  void add_column(const Action& action, const op::AddColumn& column);
  void add_constraint(const Action& action, const op::AddConstraint& constraint);
  void drop_constraint(const Action& action);
  void drop_object(const Action& action);
  void inherit(const Action& action);
  void disinherit(const Action& action);
  void alter_domain(const Action& action);
  void note_rights(const Action& action);
  void note_routine(const Action& action);
  // Replaces the partition's share of its parent's KnownTable::in_partitions.
  void set_share(KnownTable& partition, KnownTable::ColumnUses share);
  void recount(const ObjectName& table);
  void attach(const ObjectName& partition, const ObjectName& parent, bool as_default);
  bool detach(KnownTable& partition);  // returns whether it was the default partition
  void retype(const ObjectName& was, const ObjectName& is);
  void note_type(const std::string& key, const KnownColumn& column);
  // definitions.cpp
  void define(KnownTable& table, KnownConstraint& constraint, const Action& action, std::string name);
  void enlist(KnownTable& table, const KnownConstraint& constraint);  // call after a name in its definition changes
  // Changes the definitions that have this target, and that column of it if one is given.
  void change_referrers(const ObjectName& target, const std::optional<std::string>& column,
                        const std::function<void(KnownConstraint&)>& change);
  void drop_referrers(const ObjectName& target, const std::optional<std::string>& column);
  void drop_foreign_keys_to(const ObjectName& table, const KnownConstraint& key);  // as its CASCADE does
  void rename_definition(KnownTable& table, const std::string& from, const std::string& to);
  void rename_in_definitions(const ObjectName& from, const ObjectName& to);

  SharedMap<Known> objects_;      // by key_of(); routines also by signature
  SharedMap<KnownTable> tables_;  // and domains, for their constraints
  SharedMap<KnownIndex> indexes_;
  SharedMap<KnownIndex> former_indexes_;
  // These two lead to definitions, and may have outdated entries. All names but those of columns are by key_of().
  SharedMap<std::string> key_tables_;  // a key's index -> its table
  // A definition's target -> its column, or "" if none is known -> the tables that have such a definition.
  SharedMap<std::map<std::string, std::set<std::string>, std::less<>>> referrers_;
  std::size_t definitions_ = 0;  // the highest order
  // Columns of user-defined types: type name -> table key and column.
  SharedMap<std::vector<std::pair<std::string, std::string>>> typed_;
  std::set<std::string, std::less<>> domains_;  // those with constraints
  // By routine: the signatures and roles whose EXECUTE was revoked.
  std::map<std::string, std::set<std::pair<std::string, std::string>>> revoked_;
  SharedMap<std::map<std::string, Routine>> routines_;  // by key_of() and signature
  Privileges privileges_;
  KnownTriggers triggers_;
  Attachments attachments_;
  bool any_partition_ = false;
  bool unnamed_indexes_ = false;  // some indexes may have generated names that were not guessed
  Others others_ = Others::kNothing;
  std::size_t migration_ = 1;
  std::size_t plan_ = 0;
  std::optional<Stage> stage_;
};

// Whether the action removes or changes something that users of the object rely on.
bool takes_away(const Action& action);

// The columns of a new view, or the values of a new enum; nullptr for other actions.
const std::vector<std::string>* members_of(const Action& created);

// Whether an added column is NULL unless a statement sets it.
bool starts_null(const Action& added);
// Whether old code, which omits the new columns, always satisfies this constraint or unique index. `is_null` identifies
// the new columns that it leaves NULL.
bool holds_for_old_code(const op::Constraint& constraint, const std::function<bool(const std::string&)>& is_null);

}  // namespace syzygy::migration
