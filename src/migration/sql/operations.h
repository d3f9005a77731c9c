// operations.h - a type for each kind of thing that a statement can do. action.h combines one with its object.
//
// Related kinds share a base: a family such as Create, or a set of fields such as Constraint. To add a kind, list it in
// OperationKinds. effects/ then fails to compile until it says what the kind does. Value types.
#pragma once

#include <cstdint>
#include <optional>
#include <string>
#include <variant>
#include <vector>

#include "migration/sql/lock_mode.h"
#include "migration/sql/object_name.h"

namespace syzygy::migration {

struct Action;

enum class ConstraintKind : std::uint8_t { kNone, kCheck, kForeignKey, kUnique, kPrimaryKey, kExclude, kTrigger };

// How a default's value varies. kStable is computed once per statement (now()), so all existing rows get the same
// value. kFunction calls an unknown function.
enum class DefaultKind : std::uint8_t { kNone, kConstant, kStable, kVolatile, kFunction };

namespace op {

// --- Fields that several kinds share

// What a constraint or an index covers, and requires of each row.
struct Constraint {
  ConstraintKind kind = ConstraintKind::kNone;  // kNone: an index that is not unique
  std::vector<std::string> columns;             // "" for an expression
  std::vector<std::string> included;            // INCLUDE
  std::vector<std::string> computed_from;       // the columns of an index's expressions and WHERE
  std::string check;                            // a CHECK's condition, or an index's WHERE, as implies() reads it
  bool null_passes = false;            // a CHECK passes if all `columns` are NULL; a foreign or unique key if any is
  std::vector<std::string> spared_by;  // a unique index also passes if one of these is NULL: (lower(c)), WHERE c
  // PostgreSQL's text for it: what follows the table in the CREATE INDEX of an index or key, the word CHECK, or a
  // foreign key's referenced columns. Keys and foreign keys that mean the same have the same text. Nullopt for other
  // kinds, and for a key with USING INDEX or storage parameters.
  std::optional<std::string> body;

  bool operator==(const Constraint&) const = default;
};

struct ColumnType {
  std::string type;  // "varchar(20)", "public.mood"
  std::string collation;

  bool operator==(const ColumnType&) const = default;
};

struct Default {
  DefaultKind default_kind = DefaultKind::kNone;
  std::string constant = {};  // of a column's constant default in PostgreSQL, as condition_text() spells it

  bool operator==(const Default&) const = default;
};

struct Overload {
  std::string signature;  // of a routine: "(int4,text)"; empty for other objects, or if the statement omits it

  bool operator==(const Overload&) const = default;
};

struct SequenceOptions {
  std::string increment = {};  // in decimal; empty for other objects, or if the statement leaves it as it is

  bool operator==(const SequenceOptions&) const = default;
};

struct Query {
  bool reads_rows = false;            // it is a query, or writes the result of one, on relations other than its object
  std::vector<std::string> found_by;  // the columns that the WHERE over one table compares with constants
  std::string repeated_column;        // one that it assigns or returns twice, which the server rejects

  bool operator==(const Query&) const = default;
};

// The columns and constraints of a table, column or domain, or the actions of a routine's body.
struct Parts {
  std::vector<Action> parts;

  bool operator==(const Parts&) const;
};

struct ColumnPrivilege {
  std::string privilege;  // empty: ALL
  std::vector<std::string> columns;

  bool operator==(const ColumnPrivilege&) const = default;
};

// What is granted or revoked on Action::on.
struct Rights : Overload {
  std::vector<std::string> roles;       // "" is PUBLIC
  std::vector<std::string> privileges;  // including those that are limited to columns; empty: ALL
  std::vector<ColumnPrivilege> on_columns;

  bool operator==(const Rights&) const = default;
};

// The base of a kind or family without fields.
struct NoFields {
  bool operator==(const NoFields&) const = default;
};

// --- Creating objects

struct Create {
  bool or_replace = false;

  bool operator==(const Create&) const = default;
};

struct CreateTable : Create, Parts {
  bool partitioned = false;
  std::vector<std::string> partition_key;  // the columns that PARTITION BY names
  bool ends_at_commit = false;             // ON COMMIT DROP

  bool operator==(const CreateTable&) const = default;
};

struct CreateTableLike : CreateTable {};   // like Action::other
struct CreateChildTable : CreateTable {};  // INHERITS from Action::other

// A partition of Action::other.
struct CreatePartition : CreateTable {
  bool is_default = false;

  bool operator==(const CreatePartition&) const = default;
};

// CREATE ... AS stores the result of a query.
struct AsQuery : Query {
  bool no_data = false;

  bool operator==(const AsQuery&) const = default;
};

struct CreateTableAs : CreateTable, AsQuery {
  bool operator==(const CreateTableAs&) const = default;
};

struct SelectInto : CreateTable, Query {
  bool operator==(const SelectInto&) const = default;
};

// The columns of a query's result, in no particular order. Empty if they are not known.
struct Selection {
  std::vector<std::string> named;
  std::vector<ObjectName> all_of;  // the relations that a * stands for

  bool operator==(const Selection&) const = default;
};

struct View : Create {
  std::vector<std::string> columns;  // empty if the text does not list them, or nothing can read them yet
  Selection selection;               // also where the query has a *

  bool operator==(const View&) const = default;
};

struct CreateView : View, Query {
  bool operator==(const CreateView&) const = default;
};

struct CreateMaterializedView : View, AsQuery {
  bool operator==(const CreateMaterializedView&) const = default;
};

struct CreateIndex : Create, Constraint {
  std::string method;                   // with its operator classes
  std::vector<std::string> name_parts;  // if it is unnamed: the server's word for each column and expression

  bool operator==(const CreateIndex&) const = default;
};

struct CreateRoutine : Create, Overload, Parts {
  std::vector<std::string> parameters;  // the names of the input parameters; "" if unnamed
  std::string returns;                  // the result type, with the output parameters
  std::uint16_t arguments_min = 0;      // in a call
  std::uint16_t arguments_max = 0;
  bool stable = false;              // declared STABLE or IMMUTABLE
  bool for_triggers = false;        // RETURNS trigger, so only a trigger can call it
  bool calls_rare_builtin = false;  // see builtins.h
  std::string body;                 // empty unless it is a string

  bool operator==(const CreateRoutine&) const = default;
};

struct CreateTrigger : Create {
  bool is_constraint = false;
  bool for_each_row = false;
  // Set if it fires on UPDATE: the columns of UPDATE OF, or none if every UPDATE fires it.
  std::optional<std::vector<std::string>> fires_on_update;
  bool fires_on_insert = false;
  bool fires_on_delete = false;
  bool is_before = false;
  std::vector<std::string> condition;  // the columns of its WHEN
  ObjectName function;
  std::vector<std::string> arguments;

  bool operator==(const CreateTrigger&) const = default;
};

struct CreatePolicy : Create {};  // a permissive one

struct CreateDomain : Create, Default, Parts {
  std::string base_type;

  bool operator==(const CreateDomain&) const = default;
};

struct CreateEnum : Create {
  std::vector<std::string> values;

  bool operator==(const CreateEnum&) const = default;
};

// A schema, sequence, role, extension ...
struct CreateOther : Create, SequenceOptions {
  bool operator==(const CreateOther&) const = default;
};

// --- Dropping and renaming objects

struct Drop : Overload {
  std::string kind_name;  // for messages, if the kind is ObjectKind::kOther: "event trigger"

  bool operator==(const Drop&) const = default;
};

struct DropOwned : Drop {
  std::string role;  // "" is the current one

  bool operator==(const DropOwned&) const = default;
};

struct Rename {
  std::string new_name;

  bool operator==(const Rename&) const = default;
};

struct RenameObject : Rename {};
struct RenameColumn : Rename {};
struct RenameAttribute : Rename {};  // of a composite type
struct RenameConstraint : Rename {};
struct RenameEnumValue : Rename {};

struct SetSchema {
  std::string schema;

  bool operator==(const SetSchema&) const = default;
};

// --- Changing a part of a table, type or domain. Action::part names it.

struct AddColumn : ColumnType, Default, Parts {
  bool not_null = false;
  bool fills_itself = false;      // it has a DEFAULT or generates values
  bool constant_default = false;  // and its value is the same for every row
  bool generated = false;         // GENERATED ALWAYS AS (...)
  bool is_virtual = false;        // and it is computed when it is read, not stored
  bool identity = false;
  bool serial = false;
  ConstraintKind constraint = ConstraintKind::kNone;  // of its parts: a key if it has one, otherwise the first
  std::string not_null_name;                          // of CONSTRAINT name NOT NULL

  bool operator==(const AddColumn&) const = default;
};

struct DropColumn {
  // Only for SQLite, whose tables the Schema does not know column by column.
  bool not_null = false;
  bool omittable = false;
  std::optional<std::string> type = {};  // as declared

  bool operator==(const DropColumn&) const = default;
};

struct AlterColumnType : ColumnType {
  bool converts = false;           // USING does more than cast
  std::vector<std::string> casts;  // the intermediate types of a USING that only casts

  bool operator==(const AlterColumnType&) const = default;
};

// Also ADD CONSTRAINT ... NOT NULL on a table or domain.
struct SetNotNull {
  std::string constraint_name = {};  // on a table, if the statement gives one

  bool operator==(const SetNotNull&) const = default;
};

struct DropNotNull : NoFields {};
struct SetDefault : Default {};
struct AddIdentity : SetDefault {};
struct SetExpression : SetDefault {};  // changes how a generated column is computed
struct DropDefault : NoFields {};      // also SET DEFAULT NULL, DROP IDENTITY, DROP EXPRESSION

// A foreign key refers to Action::other.
struct AddConstraint : Constraint {
  bool not_valid = false;
  bool deferrable = false;
  bool deferred = false;  // INITIALLY DEFERRED
  bool temporal = false;  // WITHOUT OVERLAPS, PERIOD
  std::string using_index;
  std::string only_not_null;            // the column c, if the whole constraint is CHECK (c IS NOT NULL)
  bool has_action = false;              // a foreign key that changes the referencing rows on a DELETE or UPDATE
  std::string on_delete;                // CASCADE, SET NULL or SET DEFAULT; empty if it only rejects
  std::vector<std::string> referenced;  // by a foreign key, if it lists them

  bool operator==(const AddConstraint&) const = default;
};

struct DropConstraint {
  // Only for a rebuilt SQLite table, whose constraints have no names.
  ConstraintKind kind = ConstraintKind::kNone;
  std::vector<std::string> columns;

  bool operator==(const DropConstraint&) const = default;
};

struct ValidateConstraint {
  bool enforces = false;  // ALTER CONSTRAINT ... ENFORCED, which checks the rows under a stronger lock

  bool operator==(const ValidateConstraint&) const = default;
};

struct AddEnumValue : NoFields {};

struct Attach : NoFields {};

// The partition is Action::other.
struct AttachPartition : Attach {
  bool is_default = false;

  bool operator==(const AttachPartition&) const = default;
};

struct Inherit : Attach {};  // from Action::other
struct Detach : NoFields {};

struct DetachPartition : Detach {
  bool finalize = false;

  bool operator==(const DetachPartition&) const = default;
};

struct NoInherit : Detach {};

// --- Changes that application code cannot see

struct Adjust : NoFields {};

struct AlterRelation : Adjust, SequenceOptions {
  enum class Property : std::uint8_t {
    kTablespace,
    kLogged,
    kUnlogged,
    kAccessMethod,
    kOptions,  // SET (...)
    kResetOptions,
    kPlannerHints,  // statistics, a column's options, the index to cluster on
    kOwner,
    kConstraint,       // ALTER CONSTRAINT
    kEnforcement,      // ALTER CONSTRAINT ... ENFORCED, together with its deferrability
    kUnenforcedCheck,  // ADD ... NOT ENFORCED, which restricts nothing
    kUnenforcedKey,    // the same for a foreign key to Action::other
    kIdentity,         // SET GENERATED, RESTART
    kColumnStorage,    // or its compression
    kOther,
  };
  Property property = Property::kOther;
  std::vector<std::string> options;  // the names of those that it sets or resets

  bool operator==(const AlterRelation&) const = default;
};

struct AlterRoutine : Adjust, Overload {
  std::optional<bool> stable;  // if it declares a volatility
  bool security_definer = false;

  bool operator==(const AlterRoutine&) const = default;
};

// The sequence is Action::other.
struct AlterSequence : Adjust, SequenceOptions {
  bool operator==(const AlterSequence&) const = default;
};

struct CommentOnColumn : Adjust {
  std::string column;  // of Action::other

  bool operator==(const CommentOnColumn&) const = default;
};

// Its rights are empty unless it grants privileges on tables and views.
struct DefaultPrivileges : Adjust, Rights {
  bool operator==(const DefaultPrivileges&) const = default;
};

struct ReassignOwned : Adjust {
  std::vector<std::string> roles;  // "" is the current role

  bool operator==(const ReassignOwned&) const = default;
};

struct MoveAllRelations : Adjust {};  // ALTER TABLE ALL IN TABLESPACE
struct UpdateExtension : Adjust {};   // runs the scripts of the extension
struct AlterOther : Adjust {};

// --- Privileges

struct Permit : NoFields {};
struct Restrict : NoFields {};

struct Grant : Permit, Rights {
  bool operator==(const Grant&) const = default;
};

struct Revoke : Restrict, Rights {
  bool only_grant_option = false;

  bool operator==(const Revoke&) const = default;
};

struct RowSecurity {
  bool force = false;  // FORCE or NO FORCE, rather than ENABLE or DISABLE

  bool operator==(const RowSecurity&) const = default;
};

struct EnableRowSecurity : Restrict, RowSecurity {
  bool operator==(const EnableRowSecurity&) const = default;
};

struct DisableRowSecurity : Permit, RowSecurity {
  bool operator==(const DisableRowSecurity&) const = default;
};

struct CreateRestrictivePolicy : Restrict {};

// --- Rows

struct Write : Query {};

struct Insert : Write {
  bool from_itself = false;     // INSERT ... SELECT from the same table
  bool only_values = false;     // it only adds literal rows
  bool adds_constants = false;  // the same in any spelling, such as SELECT ... FROM (VALUES ...)
  bool skips_existing = false;  // by ON CONFLICT DO NOTHING, or by NOT EXISTS on its own table

  bool operator==(const Insert&) const = default;
};

struct ChangeRows : Write {
  bool whole_table = false;              // without WHERE
  std::vector<std::string> filtered_by;  // the columns by which it selects its rows

  bool operator==(const ChangeRows&) const = default;
};

// Also MERGE.
struct Update : ChangeRows {
  std::vector<std::string> assigned;
  std::vector<std::string> inputs;  // the columns that it reads, and "" for another relation or an unknown function
  std::string fills_nulls;          // the column c of WHERE c IS NULL, if nothing bounds the rows

  bool operator==(const Update&) const = default;
};

struct Delete : ChangeRows {};
struct Truncate : NoFields {};

struct Select : Query {
  bool moves_sequence = false;  // it calls nextval() or setval()

  bool operator==(const Select&) const = default;
};

// One for each relation that a query in a DO block or routine reads.
struct ReadInBody : Select {
  std::vector<std::string> words;  // of the query; any of them may be a column

  bool operator==(const ReadInBody&) const = default;
};

// --- Maintenance

struct Reindex {
  bool of_system = false;

  bool operator==(const Reindex&) const = default;
};

struct Maintenance : NoFields {};
struct VacuumFull : Maintenance {};
struct Cluster : Maintenance {};

struct Refresh : Maintenance {
  bool no_data = false;

  bool operator==(const Refresh&) const = default;
};

struct OtherMaintenance : Maintenance {};  // VACUUM, ANALYZE, CHECKPOINT

// --- What does not outlive the session

struct Session : NoFields {};

struct Set : Session {
  std::string name;                      // "lock_timeout"
  std::string value;                     // the last one, if it is a list; empty for RESET
  std::vector<std::string> search_path;  // the schemas, if that is what it sets
  bool local = false;                    // until the transaction ends

  bool operator==(const Set&) const = default;
};

struct ResetAll : Session {};

struct Lock : Session {
  LockMode mode = LockMode::kNone;

  bool operator==(const Lock&) const = default;
};

struct OtherSession : Session {};  // PRAGMA, NOTIFY, PREPARE ...

struct Begin : NoFields {};

struct Commit {
  std::string keyword = "COMMIT";  // for messages; that of any transaction control that could not be parsed
  bool two_phase = false;

  bool operator==(const Commit&) const = default;
};

struct Rollback : NoFields {};
struct Savepoint : NoFields {};  // also RELEASE and ROLLBACK TO; none can end the transaction

// --- Statements whose effect on running code is not known

struct Opaque : NoFields {};

struct Call : Opaque {
  bool is_procedure = false;

  bool operator==(const Call&) const = default;
};

struct HiddenCode : Opaque {
  enum class Reason : std::uint8_t {
    kRunsBlock,
    kDynamicSql,
    kUnparsedBody,
    kUnparsedStatement,
    kTooDeep,
    kOtherLanguage,
    kWritableSchema,  // SQLite's PRAGMA
  };
  Reason reason = Reason::kRunsBlock;

  bool operator==(const HiddenCode&) const = default;
};

// ENABLE or DISABLE of the trigger or rule in Action::part, which may be ALL or USER.
struct ToggleTriggers : Opaque {
  bool enable = false;
  bool of_rule = false;
  bool always = false;   // ENABLE ALWAYS
  bool replica = false;  // ENABLE REPLICA

  bool operator==(const ToggleTriggers&) const = default;
};

struct CreateRule : Opaque {};
struct AlterPolicy : Opaque {};
struct ChangeEventTrigger : Opaque {};

// A statement that was not understood. Its effects are never guessed.
struct Unknown {
  enum class Reason : std::uint8_t {
    kEmpty,
    kUnclassified,
    kNotParsed,  // too large, too deep or invalid bytes
    kSyntaxError,
    kNewerSyntax,
    kMysqlSyntax,
    kSqliteSyntax,
  };
  Reason reason = Reason::kUnclassified;
  std::string evidence = {};  // the parser's message, or the sign of MySQL
  std::string feature = {};   // of newer syntax
  int since = 0;              // the major version that added it

  bool operator==(const Unknown&) const = default;
};

}  // namespace op

using OperationKinds = std::variant<
    op::Unknown, op::CreateTable, op::CreateTableLike, op::CreateChildTable, op::CreatePartition, op::CreateTableAs,
    op::SelectInto, op::CreateView, op::CreateMaterializedView, op::CreateIndex, op::CreateRoutine, op::CreateTrigger,
    op::CreatePolicy, op::CreateDomain, op::CreateEnum, op::CreateOther, op::Drop, op::DropOwned, op::RenameObject,
    op::RenameColumn, op::RenameAttribute, op::RenameConstraint, op::RenameEnumValue, op::SetSchema, op::AddColumn,
    op::DropColumn, op::AlterColumnType, op::SetNotNull, op::DropNotNull, op::SetDefault, op::AddIdentity,
    op::SetExpression, op::DropDefault, op::AddConstraint, op::DropConstraint, op::ValidateConstraint, op::AddEnumValue,
    op::AttachPartition, op::Inherit, op::DetachPartition, op::NoInherit, op::AlterRelation, op::AlterRoutine,
    op::AlterSequence, op::CommentOnColumn, op::DefaultPrivileges, op::ReassignOwned, op::MoveAllRelations,
    op::UpdateExtension, op::AlterOther, op::Grant, op::Revoke, op::EnableRowSecurity, op::DisableRowSecurity,
    op::CreateRestrictivePolicy, op::Insert, op::Update, op::Delete, op::Truncate, op::Select, op::ReadInBody,
    op::Reindex, op::VacuumFull, op::Cluster, op::Refresh, op::OtherMaintenance, op::Set, op::ResetAll, op::Lock,
    op::OtherSession, op::Begin, op::Commit, op::Rollback, op::Savepoint, op::Call, op::HiddenCode, op::ToggleTriggers,
    op::CreateRule, op::AlterPolicy, op::ChangeEventTrigger>;

// Its special members are in action.cpp, because those of so large a variant are slow to compile.
struct Operation : OperationKinds {
  using OperationKinds::OperationKinds;
  Operation();
  Operation(const Operation&);
  Operation(Operation&&) noexcept;
  Operation& operator=(const Operation&);
  Operation& operator=(Operation&&) noexcept;
  ~Operation();
};

}  // namespace syzygy::migration
