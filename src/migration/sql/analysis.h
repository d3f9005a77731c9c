// analysis.h - the effects of a statement, independent of the dialect: which actions, on which objects.
//
// Stage inference and the lint rules work on these; neither sees a parse tree. PostgreSQL statements are read from
// libpg_query's tree (postgres/), and SQLite's from tokens (sqlite_analysis.cpp). A statement that cannot be read is
// kUnknown, with the reason in `detail`; its effects are never guessed.
#pragma once

#include <cstddef>
#include <cstdint>
#include <string>
#include <string_view>
#include <vector>

#include <optional>
#include "migration/sql/dialect.h"

namespace syzygy::migration {

enum class ObjectKind : std::uint8_t {
  kNone,
  kTable,
  kView,
  kMaterializedView,
  kIndex,
  kSequence,
  kSchema,
  kType,  // enum, composite, range, base
  kDomain,
  kFunction,  // or procedure, aggregate
  kTrigger,
  kPolicy,
  kRule,
  kExtension,
  kDatabase,
  kRole,
  kOther,  // operator, cast, publication, statistics, foreign server ...
};

enum class ActionKind : std::uint8_t {
  // objects
  kCreate,
  kReplace,  // CREATE OR REPLACE of a view, function, trigger
  kDrop,
  kRename,     // of the object or, if `part` is set, of its column, constraint, enum value or attribute
  kSetSchema,  // a rename, for code that qualifies the name
  // parts of a table, type or domain
  kAddColumn,
  kDropColumn,
  kAlterColumnType,
  kSetNotNull,
  kDropNotNull,
  kSetDefault,
  kDropDefault,  // also SET DEFAULT NULL, DROP IDENTITY, DROP EXPRESSION
  kAddConstraint,
  kDropConstraint,
  kValidateConstraint,
  kAddEnumValue,
  kAttachPartition,
  kDetachPartition,
  kAlterOther,  // owner, storage, options, comments: invisible to application code
  // privileges
  kGrant,
  kRestrict,  // REVOKE, row security
  // data
  kInsert,
  kUpdate,
  kDelete,
  kTruncate,
  kSelect,
  // other
  kReindex,
  kMaintenance,  // VACUUM, ANALYZE, CLUSTER, REFRESH ...
  kSession,      // SET, LOCK, PRAGMA, NOTIFY ...: nothing that outlives the session
  kBegin,
  kCommit,
  kRollback,
  kSavepoint,  // SAVEPOINT, RELEASE, ROLLBACK TO: none of them can end the transaction
  kOpaque,     // DO, CALL, user functions, rules, enabling and disabling triggers: effects unknown
  kUnknown,    // not understood
};

// Refines an ActionKind. describe_detail() has the text for messages.
enum class ActionDetail : std::uint8_t {
  kNone,
  // kCreate
  kAsQuery,  // CREATE TABLE ... AS, CREATE MATERIALIZED VIEW
  kLike,
  kInherits,
  kPartitionOf,
  kOnOnly,           // CREATE INDEX ... ON ONLY
  kTriggerFunction,  // RETURNS trigger, so only a trigger can call it
  // kDrop of ObjectKind::kOther
  kOtherObject,  // detail_text is its kind: "event trigger"
  kOwnedBy,      // DROP OWNED BY
  // kRename: what `part` is
  kColumn,
  kConstraint,
  kAttribute,
  kEnumValue,
  // kSetDefault
  kSetExpression,  // changes how a generated column is computed
  // kAttachPartition, kDetachPartition
  kInherit,
  kNoInherit,
  kFinalize,
  // kAlterOther
  kSetTablespace,
  kSetLogged,
  kSetUnlogged,
  kSetAccessMethod,
  kSetOptions,
  kSetStorage,
  kSetCompression,
  kReplicaIdentity,
  kChangeOwner,
  kAlterConstraint,
  kSecurityDefiner,
  kDefaultPrivileges,
  kColumnComment,  // the table is `other`, and the column is in `columns`
  // kRestrict
  kRevoke,
  kRevokeGrantOption,
  kEnableRowSecurity,  // or FORCE
  kRestrictivePolicy,
  // kInsert, kSelect
  kInsertsFromItself,  // INSERT ... SELECT from the same table
  kInsertsValues,      // only adds literal rows
  kMovesSequence,      // calls nextval() or setval()
  kReadInBody,         // one per relation that a body reads, with the query's words in `columns`
  // kMaintenance
  kVacuumFull,
  kCluster,
  kRefresh,
  // kSession
  kLock,  // the mode is in new_name
  kResetAll,
  // kBegin, kCommit, kRollback
  kTransactionControl,  // detail_text is the keyword
  kTwoPhaseCommit,
  // Any kind, for SQLite
  kRebuild,  // a net effect of a table rebuild, or one of its statements, which have none of their own
  // kOpaque: why the effects are unknown
  kCallsFunction,
  kCallsProcedure,
  kRunsBlock,
  kDynamicSql,
  kUnparsedBody,
  kUnparsedStatementInBody,
  kBodyTooDeep,
  kOtherLanguage,
  kTogglesTriggers,
  kChangesEventTrigger,
  kAddsRule,
  kAltersPolicy,
  kWritableSchema,
  // kUnknown: why the statement was not read
  kEmptyStatement,
  kUnclassified,
  kNotParsed,    // too large, too deep or invalid bytes; detail_text is the parser's message
  kSyntaxError,  // detail_text is the parser's message
  kNewerSyntax,  // likewise; `type` names the feature, and new_name the version that added it
  kMysqlSyntax,  // detail_text is the evidence
  kSqliteSyntax,
};

enum class ConstraintKind : std::uint8_t { kNone, kCheck, kForeignKey, kUnique, kPrimaryKey, kExclude, kTrigger };

// How a default's value varies. kStable is computed once per statement (now()), so all existing rows get the same
// value. kFunction calls an unknown function.
enum class DefaultKind : std::uint8_t { kNone, kConstant, kStable, kVolatile, kFunction };

struct ObjectName {
  ObjectKind kind = ObjectKind::kNone;
  std::string schema;  // empty if unqualified
  std::string name;

  friend bool operator==(const ObjectName&, const ObjectName&) = default;
};

struct Action {
  ActionKind kind = ActionKind::kUnknown;
  ObjectName object;
  ObjectName on;     // the table of an index, trigger, policy or rule
  std::string part;  // the column, constraint or enum value of the object
  std::string new_name;
  std::string type;  // a column's type ("varchar(20)", "public.mood"); a domain's base type; a function's signature
                     // ("(int4,text)", or empty if DROP omits it); an index's method and operator classes
  ConstraintKind constraint = ConstraintKind::kNone;  // added; of a column or an index: kUnique, kPrimaryKey ...
  bool not_null = false;                              // the added (in SQLite, or dropped) column is NOT NULL
  bool fills_itself = false;      // the added column has a DEFAULT or generates values; a dropped one is optional
  bool constant_default = false;  // and its value is the same for every row
  bool converts = false;          // ALTER TYPE ... USING
  std::string collation;          // of an added or altered column: COLLATE
  bool not_valid = false;
  bool deferrable = false;
  bool deferred = false;           // INITIALLY DEFERRED
  bool default_partition = false;  // the created or attached partition is DEFAULT
  bool concurrently = false;
  bool temporary = false;
  bool if_exists = false;    // IF EXISTS, IF NOT EXISTS
  bool cascade = false;      // CASCADE; for a foreign key, any action that changes the referencing rows
  bool whole_table = false;  // UPDATE, DELETE without WHERE
  DefaultKind default_kind = DefaultKind::kNone;  // of an added column or new default; a routine's volatility
  bool generated = false;                         // the added column is GENERATED ALWAYS AS (...) STORED
  bool identity = false;                          // the added column, or what is set, is an identity
  bool serial = false;                            // the added column's type is serial, bigserial, smallserial
  std::vector<std::string> columns;  // of a constraint, index ("" for an expression), CHECK or view; an enum's values;
                                     // the schemas of SET search_path; a routine's input parameters
  bool null_passes = false;          // a CHECK passes if all `columns` are NULL; a foreign or unique key if any is
  std::vector<std::string> spared_by;      // a unique index also passes if one of these is NULL: (lower(c)), WHERE c
  std::string only_not_null;               // the column c, if the whole constraint is CHECK (c IS NOT NULL)
  std::string check;                       // a CHECK's condition, or an index's WHERE, as implies() reads it
  std::vector<std::string> found_by;       // the columns that the WHERE over one table compares with constants
  std::vector<std::string> computed_from;  // the columns that PARTITION BY names, or an index's expressions and WHERE
  std::vector<std::string> filtered_by;    // the columns by which an UPDATE or DELETE selects its rows
  std::string fills_nulls;                 // the column c of UPDATE ... WHERE c IS NULL, if nothing bounds the rows
  std::string returns;                     // a routine's result type, with its output parameters
  std::uint16_t arguments_min = 0;         // in a call of the routine
  std::uint16_t arguments_max = 0;
  std::vector<std::string> casts;  // the intermediate types of a USING that only casts
  std::vector<std::string> roles;  // the roles that gain or lose privileges; "" is PUBLIC
  bool reads_rows = false;         // it is a query, or writes the result of one, on relations other than `object`
  ObjectName other;                // the referenced table, the partition, or the LIKE or parent table
  std::string using_index;         // ADD CONSTRAINT ... USING INDEX
  std::vector<Action> parts;       // a new table's or column's elements; column lists; a body's actions
  // Of a trigger that fires on UPDATE: the columns of UPDATE OF, or none if every UPDATE fires it.
  std::optional<std::vector<std::string>> fires_on_update;
  std::size_t position = 0;  // its index among the statement's subcommands or objects; see offset_of()
  ActionDetail detail = ActionDetail::kNone;
  std::string detail_text;  // quoted by describe_detail(); never compared
  std::string setting;      // kSession: the parameter that is set ("lock_timeout"); its value is in new_name
  std::string on_delete;    // of a foreign key: CASCADE, SET NULL or SET DEFAULT; empty if it only rejects

  friend bool operator==(const Action&, const Action&) = default;
};

// kIgnored: the statement is accepted in a transaction but has no effect there (SQLite's PRAGMA foreign_keys and
// journal_mode).
enum class InTransaction : std::uint8_t { kAllowed, kRefused, kIgnored };

struct Analysis {
  std::vector<Action> actions;  // in the order written; at least one
  InTransaction in_transaction = InTransaction::kAllowed;
  std::string transaction_note;      // for messages: "CREATE INDEX CONCURRENTLY"
  bool frees_session_locks = false;  // DISCARD ALL, pg_advisory_unlock_all(): also releases the step's lock
  std::size_t stopped_at = 0;        // kUnknown: the byte at which the grammar stopped
  bool plain_wrapper = false;        // a BEGIN or COMMIT without options, which our transaction can replace
  bool alters_table = false;         // its actions are the commands of one ALTER TABLE: see in_order()
  std::vector<ObjectName>
      names;  // the relations, types and functions that it names, once each, as written; not pg_catalog's

  friend bool operator==(const Analysis&, const Analysis&) = default;
};

// `statement` is one statement without its semicolon, as split_statements() cuts it.
Analysis analyze_statement(Dialect dialect, std::string_view statement);

// The actions in the server's execution order: ALTER TABLE runs drops first, and adds columns before the objects that
// depend on them, regardless of the written order.
std::vector<const Action*> in_order(const Analysis& analysis);

// The columns, of any relation, that a PostgreSQL query, UPDATE, DELETE or policy names. Nullopt if it may read all
// columns (*, a whole row, NATURAL JOIN, GROUP BY a key), or is another kind of statement.
std::optional<std::vector<std::string>> columns_named_by(std::string_view statement);

// The byte of the statement at which the action's own clause begins: the n-th command of an ALTER TABLE, the n-th
// object of a DROP; 0 where it is the whole statement.
std::size_t offset_of(Dialect dialect, std::string_view statement, const Action& action);

// Whether the statement is SET, RESET or SELECT set_config(), which affect later statements.
bool is_setting(Dialect dialect, std::string_view statement, const Analysis& analysis);

// Whether the action creates an object that ends with the session.
bool is_temporary(const Action& action);

// pg_class, information_schema.columns ...
bool is_of_catalogue(const ObjectName& relation);

// "table public.users"; "index users_email"
std::string describe(const ObjectName& object);
std::string_view to_string(ObjectKind kind);

// The action's detail as part of a message: "column", "revokes privileges", "calls f, whose effects are unknown". Empty
// for a detail that no message shows. Findings quote it: see rules/fingerprint.h before rewording one.
std::string describe_detail(const Action& action);

}  // namespace syzygy::migration
