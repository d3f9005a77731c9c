// meaning.h - what a statement does, in words that both dialects share: which action, on which object.
//
// This is what the stage engine and the hazard rules judge; none of them sees a parse tree. PostgreSQL's statements are
// read from libpg_query's tree (postgres/), SQLite's from their tokens (sqlite_meaning.cpp). What could not
// be read is kUnknown with the reason in `note`: never a guess.
#pragma once

#include <cstddef>
#include <cstdint>
#include <string>
#include <string_view>
#include <vector>

#include <optional>
#include "migration/sql/dialect.h"

namespace syzygy {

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
  // what exists
  kCreate,
  kReplace,  // CREATE OR REPLACE of a view, function, trigger
  kDrop,
  kRename,     // of the object; where `part` is set, of its column, constraint, enum value or attribute
  kSetSchema,  // moves it, which renames it for who qualifies the name
  // what a table, type or domain is made of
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
  kAlterOther,  // owner, storage, options, comments: nothing that code could notice
  // who may do what
  kGrant,
  kRestrict,  // REVOKE, row security
  // data
  kInsert,
  kUpdate,
  kDelete,
  kTruncate,
  kSelect,
  // neither
  kReindex,
  kMaintenance,  // VACUUM, ANALYZE, CLUSTER, REFRESH ...
  kSession,      // SET, LOCK, PRAGMA, NOTIFY ...: nothing that outlives the session
  kBegin,
  kCommit,
  kRollback,
  kSavepoint,  // SAVEPOINT, RELEASE, ROLLBACK TO: none of them can end the transaction
  kOpaque,     // DO, CALL, a function of the user's, rules, enabling and disabling triggers: anything may follow
  kUnknown,    // not understood
};

enum class ConstraintKind : std::uint8_t { kNone, kCheck, kForeignKey, kUnique, kPrimaryKey, kExclude, kTrigger };

// What a default's value depends on. kStable is computed once for a statement (now()), so that it is one value for all
// rows that are there; kFunction calls something that is not known from here.
enum class DefaultKind : std::uint8_t { kNone, kConstant, kStable, kVolatile, kFunction };

struct ObjectName {
  ObjectKind kind = ObjectKind::kNone;
  std::string schema;  // empty where none is written
  std::string name;

  friend bool operator==(const ObjectName&, const ObjectName&) = default;
};

struct Action {
  ActionKind kind = ActionKind::kUnknown;
  ObjectName object;
  ObjectName on;     // the table of an index, trigger, policy or rule
  std::string part;  // the column, constraint or enum value of the object
  std::string new_name;
  std::string
      type;  // of an added or altered column: "varchar(20)", "public.mood"; what a domain is made of; of a
             // function: "(int4,text)", or empty where DROP does not say; an index's method and operator classes
  ConstraintKind constraint = ConstraintKind::kNone;  // added; of a column or an index: kUnique, kPrimaryKey ...
  bool not_null = false;                              // the added column takes no NULL
  bool fills_itself = false;  // the added column has a value without being named: DEFAULT, identity, serial, generated
  bool constant_default = false;  // and it is the same one for every row
  bool converts = false;          // ALTER TYPE ... USING
  std::string collation;          // of an added or altered column: COLLATE
  bool not_valid = false;
  bool deferrable = false;
  bool deferred = false;           // INITIALLY
  bool default_partition = false;  // the one that is created or attached
  bool concurrently = false;
  bool temporary = false;
  bool if_exists = false;    // IF EXISTS, IF NOT EXISTS
  bool cascade = false;      // CASCADE; of a foreign key: its rows follow the rows that they refer to
  bool whole_table = false;  // UPDATE, DELETE without WHERE
  DefaultKind default_kind =
      DefaultKind::kNone;                  // of an added column, or the one that is set; what a routine says of itself
  bool generated = false;                  // the added column is GENERATED ALWAYS AS (...) STORED
  bool identity = false;                   // the added column, or what is set, is an identity
  bool serial = false;                     // the added column's type is serial, bigserial, smallserial
  std::vector<std::string> columns;        // of a constraint or an index; "" stands for an expression; of a
                                           // CHECK those that it names; a view's, where they are known; an
                                           // enum's values; the schemas of SET search_path
  bool null_passes = false;                // a CHECK: holds where all of `columns` are NULL; a foreign key or a
                                           // uniqueness: where one of them is
  std::vector<std::string> spared_by;      // a unique index holds, too, where one of these is NULL: (lower(c)), WHERE c
  std::string only_not_null;               // the column c of CHECK (c IS NOT NULL), where that is all of it
  std::string check;                       // a CHECK's condition, or an index's WHERE, as implies() reads it
  std::vector<std::string> found_by;       // the columns that the WHERE over one table compares with constants
  std::vector<std::string> computed_from;  // the columns that PARTITION BY names, or an index's expressions and WHERE
  std::vector<std::string> casts;          // the types through which USING takes a column to its new one
  std::vector<std::string> roles;          // who gets or loses rights; "": PUBLIC
  bool reads_rows = false;    // it is a query, or writes what one gives: that of other relations than `object`
  ObjectName other;           // what a foreign key references; the partition; LIKE's, parent's table
  std::string using_index;    // ADD CONSTRAINT ... USING INDEX this
  std::vector<Action> parts;  // of a new table or column, its pieces; columns only named; what a body does
  // Of a trigger that fires on UPDATE: the columns of UPDATE OF, or none if every UPDATE fires it.
  std::optional<std::vector<std::string>> fires_on_update;
  std::size_t position = 0;  // which it is of the commands or objects that the statement lists, from 0; see offset_of()
  std::string note;  // kUnknown, kOpaque: why; else what exactly, where `kind` alone does not say ("SET TABLESPACE");
                     // kSession: the setting ("lock_timeout", its value in new_name), or the mode of LOCK

  friend bool operator==(const Action&, const Action&) = default;
};

// kIgnored: the statement is taken inside a transaction, and does nothing there (SQLite's PRAGMA foreign_keys,
// journal_mode).
enum class InTransaction : std::uint8_t { kAllowed, kRefused, kIgnored };

struct Meaning {
  std::vector<Action> actions;  // in the order written; at least one
  InTransaction in_transaction = InTransaction::kAllowed;
  std::string transaction_note;      // what it is that cannot: "CREATE INDEX CONCURRENTLY"
  bool frees_session_locks = false;  // DISCARD ALL, pg_advisory_unlock_all(): also the lock that guards the step
  std::size_t stopped_at = 0;        // kUnknown: the byte at which the grammar stopped
  bool plain_wrapper = false;        // a BEGIN or COMMIT without options, which a transaction of ours can stand for
  bool alters_table = false;         // its actions are the commands of one ALTER TABLE: see in_order()
  std::vector<ObjectName>
      names;  // the relations, types and functions that it names, once each, as written; not pg_catalog's

  friend bool operator==(const Meaning&, const Meaning&) = default;
};

// `statement` is one statement without its semicolon, as split_statements() cuts it.
Meaning read_meaning(Dialect dialect, std::string_view statement);

// The actions in the order in which the server does them: an ALTER TABLE drops first, and adds its columns before what
// stands on them, however its commands are written.
std::vector<const Action*> in_order(const Meaning& meaning);

// The columns that a query, an UPDATE, a DELETE or a policy of PostgreSQL names, of whichever relation. Nullopt: it may
// look at all of them (*, a whole row, NATURAL JOIN, GROUP BY a key), or it is another statement.
std::optional<std::vector<std::string>> columns_named_by(std::string_view statement);

// The byte of the statement at which the action's own clause begins: the n-th command of an ALTER TABLE, the n-th
// object of a DROP; 0 where it is the whole statement.
std::size_t offset_of(Dialect dialect, std::string_view statement, const Action& action);

// SET, RESET or SELECT set_config(): it holds for the statements that follow.
bool is_setting(Dialect dialect, std::string_view statement, const Meaning& meaning);

// pg_class, information_schema.columns ...
bool is_of_catalogue(const ObjectName& relation);

// "table public.users"; "index users_email"
std::string describe(const ObjectName& object);
std::string_view to_string(ObjectKind kind);

}  // namespace syzygy
