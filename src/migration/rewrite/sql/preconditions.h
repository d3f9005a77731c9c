// preconditions.h - the tables on which the recipes with a backfill are known to preserve the data.
//
// Each condition is checked twice. `split` checks what the migrations (or --database) reveal and refuses. A guard in
// the generated SQL checks the live table, which may differ, before it changes anything. Pure.
#pragma once

#include <cstdint>
#include <optional>
#include <span>
#include <string>
#include <string_view>
#include <vector>

#include "migration/rewrite/sql/conversion.h"
#include "migration/schema/schema.h"
#include "migration/sql/uses/positional_use.h"

namespace syzygy::migration {

struct Preconditions {
  enum class Recipe : std::uint8_t {
    kDefault,  // a new column is filled with its default; no trigger
    kDerive,   // a new column is computed from others
    kRename,
    kConvert,
    kExport,  // to another table
  };

  Recipe recipe = Recipe::kDefault;
  ObjectName table;
  std::string table_sql;
  std::string column;
  Conversion conversion = {};  // of kDerive and kConvert
  bool not_null = false;       // of kConvert: the column is expected to be NOT NULL
  // The indexes and constraints on the column that the migration moves to the copy, or drops. Any other one stops it.
  std::vector<std::string> handled = {};
  bool moves_sequence = false;
  std::vector<std::string> recreated_views = {};  // dropped before the swap, and created again after it
  std::string helper = {};                        // the column that the bridge adds; for a rename, the new name
  std::vector<std::string> synchronized = {};     // both sides, if the bridge copies in both directions
  bool updates_rows = true;  // false: the applier inserts into another table instead; see child_fill.h
};

// What the guard lets pass.
struct Tolerated {
  std::vector<std::string> triggers;  // that the backfill may fire
  bool skipped_triggers = false;      // all that it skips, provided that the role can
  bool publications = false;
  bool any_trigger = false;  // also those that no migration creates
};

// The feature that rules the recipe out, as in "table pings_may inherits from it"; empty if none is known.
std::string unsupported_feature(const Schema& schema, const Preconditions& preconditions);

// How the recipe changes the table's columns, beyond what the original statement does; nullopt if it does not.
std::optional<LayoutChange> layout_change(const Preconditions& preconditions);

// The known triggers of the table and its partitions that every UPDATE fires, sorted.
std::vector<std::string> update_triggers(const Schema& schema, const ObjectName& table);

// The NOT VALID checks that a backfill of these columns cannot repair. PostgreSQL enforces them on every updated row,
// so an old row that violates one stops the backfill.
std::vector<const KnownConstraint*> checks_in_the_way(const KnownTable& table, std::span<const std::string> filled);

// PL/pgSQL statements that raise an error unless the live table meets the preconditions. For guarded_block().
std::string guard_sql(const Preconditions& preconditions, const Tolerated& tolerated);
// The part of them that demands the privilege to skip triggers.
std::string skipping_triggers_guard(const Preconditions& preconditions);

// PL/pgSQL statements that raise an error unless `constraint` is validated and nothing else would be lost with the
// column `dropped`. `further` is another query that describes a loss. For guarded_block().
std::string drop_guard_sql(const Preconditions& preconditions, const std::string& dropped,
                           const std::string& constraint, const std::string& further = {});

// Watches the privileges of a stand-in: the column or view that a rename adds for one release, and then drops. A GRANT
// or REVOKE on it would be lost, so once it has had one, its privileges must equal the original's. Until then, a change
// to the original alone needs nothing, because that object stays.
//
// A GRANT and its REVOKE leave the same privileges, but a new version of the stand-in's catalog row. A restored dump
// can hide that, so a comment also records its first privileges.
class PrivilegeWatch {
 public:
  // The comment goes on `function`, the bridge's trigger function. That and the tables are as SQL spells them.
  static PrivilegeWatch of_column(const std::string& table, const std::string& original, const std::string& copy,
                                  const std::string& function);
  static PrivilegeWatch of_view(const std::string& table, const std::string& view);

  // PL/pgSQL for the step that gives the stand-in its privileges.
  [[nodiscard]] std::string record() const;
  // How record() begins, whichever privileges it covers.
  [[nodiscard]] std::string record_prefix() const;
  // Selects a description of the changes that would be lost, with the statements that make either object's privileges
  // those of both; no row if there is none.
  [[nodiscard]] std::string lost_changes() const;

 private:
  struct Side {
    std::string name;    // "view users"
    std::string object;  // how GRANT names it, as in "ON users" or "(name) ON users"
  };

  std::string commented_;  // what follows COMMENT ON
  std::string address_;    // the same, as a condition on pg_description
  std::string held_;       // a FROM clause with a row for each privilege of either object
  std::string is_edited_;  // a condition on a row of held_: the stand-in has had a GRANT or REVOKE, and has that column
  Side original_;
  Side stand_in_;
};

// A WITH clause that defines part (id), the table and its partitions, and col, their pg_attribute rows for `column`.
std::string with_column_sql(const std::string& table_sql, const std::string& column);

}  // namespace syzygy::migration
