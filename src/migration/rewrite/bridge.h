// bridge.h - a helper column, and the triggers that maintain it while old and new code run side by side.
//
// Type changes, renames and computed columns all have the same life cycle: install the bridge, backfill, let the
// database verify every row, then remove the bridge. This file writes the SQL that they share. Pure.
#pragma once

#include <string>
#include <string_view>

#include "migration/sql/generated/validation.h"

namespace syzygy {

// All names as SQL spells them.
struct Bridge {
  std::string table;
  std::string column;
  std::string type;
  std::string function;
  std::string body;  // of the function, without RETURN
  // PostgreSQL fires triggers in the order of their names. The first one, if any, runs before the table's own triggers
  // and passes an argument to the function. The last one sees what those triggers leave in the row.
  std::string first_trigger;
  std::string first_event;
  std::string last_trigger;
  std::string backfill;    // the SET clause
  std::string condition;   // holds for each row that the bridge has handled
  std::string repair;      // corrects the rows that fail verification; empty: the backfill does
  std::string caveat;      // what the operator must know before running the repair
  std::string constraint;  // the name of the CHECK that verifies the rows

  // Scripts of several statements, without the last semicolon.
  [[nodiscard]] std::string install() const;
  [[nodiscard]] std::string drop_triggers() const;
  [[nodiscard]] std::string remove() const;

  // Verifies `condition` and, if given, `also` for every row.
  [[nodiscard]] Validation verification(std::string_view also = {}) const;
};

// Tells the operator how to remove a bridge. `function` includes its parentheses.
std::string abandon_advice(std::string_view table, std::string_view column, std::string_view function);

// How to reconcile the two columns of a rename, both of which the application may have written.
std::string rename_repair(std::string_view table, std::string_view original, std::string_view copy);
std::string rename_caveat(std::string_view original, std::string_view copy);

// A type as Action::type spells it, as SQL for a column without a sequence.
std::string type_sql(std::string_view spelled);

// PL/pgSQL that evaluates `expression` over the trigger's row, in which the table is called `table`.
std::string over_new_row(std::string_view expression, std::string_view table);

// PL/pgSQL that repeats privileges on another object. `source` is a FROM clause in which `acl` is the result of
// aclexplode(); `object` is an expression for what follows the privilege in GRANT. REQUIRES: a variable `given record`.
std::string copy_privileges(std::string_view source, std::string_view object);

// A DO statement that runs `guard` and then `statements`. As one statement it is atomic, and stops at the guard, even
// where a tool uses no transaction or ignores errors. It declares `problem text` and `given record`.
std::string guarded_block(std::string_view guard, std::string_view statements);

// Each line as an SQL comment.
std::string as_comment(std::string_view text);

}  // namespace syzygy
