// description.h - a copy of dropped data, as its table's comment describes it. Plain values.
//
// "description" in client/python/syzygy_client/shared_sql/description.sql writes the comment, and this is a stored
// format. Types, roles, expressions and definitions are SQL with qualified names. OIDs are text, and are only compared.
#pragma once

#include <cstdint>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "base/time.h"

namespace syzygy::dropped {

inline constexpr std::string_view kDescriptionPrefix = "syzygy:copy 1 ";

struct KeptGrant {
  std::string privilege;
  std::string role;
  bool grantable = false;
};

// The sequence of a serial or identity column.
struct KeptSequence {
  std::string oid;
  std::string name;
  std::string storage;  // its file node, which RESTART changes
  std::string type;
  std::string options;
  std::string last_value;  // empty: it was never used, or could not be read
  bool ascends = true;
  std::vector<KeptGrant> grants;
};

struct KeptColumn {
  std::string name;
  int number = 0;
  std::string type;
  std::string create_type;  // the statement for an enum or a domain
  std::string collation;
  std::string default_value;
  std::string generated;  // the expression
  std::string identity;   // ALWAYS or BY DEFAULT
  std::string comment;
  bool is_lost = false;  // the copy was taken for this column
  bool is_text = false;  // the copy has its values as text
  bool not_null = false;
  std::vector<KeptGrant> grants;
  std::optional<KeptSequence> sequence;
};

struct KeptKey {
  std::vector<int> columns;  // by number
  std::string index;
  std::string constraint;
  std::string primary;  // the constraint's name, if it is the primary key
};

// A policy, constraint, index, function or place in a publication.
struct KeptDefinition {
  std::string name;
  std::string text;   // what follows the name and the table in the statement that creates it
  std::string table;  // of a foreign key or policy that refers to the original from another table
  bool is_unique = false;
  std::string tree = {};  // a digest of a policy that does not depend on the names of columns
};

struct KeptView {
  std::string name;
  std::string bare_name;  // without schema and quotes
  std::string kind;       // VIEW or MATERIALIZED VIEW
  std::string text;       // what follows the name in the statement that creates it
  std::string owner;
  std::vector<KeptGrant> grants;
};

// The column `into` has taken over the values of the dropped column `from`.
struct KeptMove {
  std::string from;
  std::string into;
  std::string value;            // of `into`
  std::string reverse;          // the value of `from`; empty if it is not known
  bool is_only_source = false;  // no other dropped column went into it
};

// How far a restore has come.
struct RestoreMark {
  std::string column;  // of the copy; empty for all rows
  std::string name;    // of the destination
  bool into_existing = false;
  std::string storage;  // the copy's file node, in which `next_page` counts; see also Filler::is_filled()
  std::uint64_t next_page = 0;

  friend bool operator==(const RestoreMark&, const RestoreMark&) = default;
};

// A restore of a table or column that has ended well.
struct CompletedRestore {
  std::string column;  // as in RestoreMark
  std::string name;
  bool overwrote = false;

  friend bool operator==(const CompletedRestore&, const CompletedRestore&) = default;
};

// Changes of a step that its change log lacks.
struct Gap {
  std::string table;   // empty: any
  std::string reason;  // a clause
};

struct Copy {
  enum class State : std::uint8_t {
    kKept,
    kUnused,  // the step has not run, so the original is untouched
    kLost,    // the copy is unlogged, and a crash or failover has emptied it
    kRestoring,
    kRestored,
  };

  // From the catalog.
  std::string name;  // of its table
  std::uint64_t bytes = 0;
  std::string storage;
  State state = State::kKept;
  bool has_original_oids = false;  // it has not been through a dump, so the OIDs below still apply

  std::string application;
  std::string migration;  // the ID of the step
  bool by_revert = false;
  std::string loss;  // drop, truncate, convert, change, overwrite, or replace for new storage of an unknown cause
  std::uint64_t rows = 0;
  Instant copied_at;
  Instant expires_at;
  std::optional<RestoreMark> restore;

  // Of a change log (shared_sql/change_log.sql), which has none of the fields after these but missing_rows.
  std::vector<std::string> changed_tables;
  std::vector<Gap> gaps;
  bool is_finished = false;

  // The original table.
  std::string relation;
  std::string schema;
  std::string table;
  std::string owner;
  std::string comment;
  std::string parent;
  std::string partition_bound;
  std::string partition_key;
  bool row_security = false;
  bool forces_row_security = false;
  std::vector<KeptGrant> grants;
  std::vector<KeptColumn> columns;  // those of the copy
  std::optional<KeptKey> key;
  std::vector<KeptDefinition> policies;  // like the next three: all, or those that used the lost column
  std::vector<KeptDefinition> constraints;
  std::vector<KeptDefinition> indexes;
  std::vector<std::string> triggers;
  bool is_fully_described = false;  // false for a copy of 0.3.0, which lacks the fields below
  std::vector<KeptDefinition> other_policies;
  std::string replica_identity;           // empty: the default
  std::vector<KeptDefinition> functions;  // of the triggers, each with its whole statement
  std::vector<KeptView> views;            // each after those that it reads
  std::vector<KeptDefinition> publications;
  std::vector<KeptMove> moves;
  std::vector<std::string> casts;  // the types that the lost column was converted through, if that was all
  std::vector<KeptDefinition> dependent_policies;  // of other tables; 0.4.0 did not record them either
  bool is_awaited = false;                         // a Django release has taken back what it holds
  std::vector<CompletedRestore> completed;         // 0.5.0 did not record them
  std::uint64_t missing_rows = 0;  // of a change log: those that its last restore left deleted, or behind an obstacle

  [[nodiscard]] bool is_change_log() const { return loss == "change"; }
  // It has the values that `restore --overwrite` has replaced, and is chosen only by its own name.
  [[nodiscard]] bool is_of_overwrite() const { return loss == "overwrite"; }
  [[nodiscard]] const KeptColumn* column(std::string_view column_name) const;
  [[nodiscard]] std::vector<const KeptColumn*> key_columns() const;
  // The one column whose values it has by key; nullptr if it has whole rows.
  [[nodiscard]] const KeptColumn* only_column() const;
  [[nodiscard]] bool has_lost_columns() const;
  [[nodiscard]] bool is_of_dropped_table() const { return loss == "drop" && !has_lost_columns(); }
  // "users", "archive.users.fax": the table, or one of its columns.
  [[nodiscard]] std::string name_of(std::string_view column_name) const;
  // The names of what was lost.
  [[nodiscard]] std::vector<std::string> objects() const;
  // As SQL.
  [[nodiscard]] std::string sql() const;
  [[nodiscard]] std::string original_sql() const;
};

// `oid` is that of the copy's table. Sets `state` only to kRestoring or kRestored. nullopt: it is no description.
std::optional<Copy> read_description(std::string_view json, std::string_view oid);
// As the description holds it.
std::string to_json(const RestoreMark& mark);
std::string to_json(const CompletedRestore& completed);

std::string_view to_string(Copy::State state);

}  // namespace syzygy::dropped
