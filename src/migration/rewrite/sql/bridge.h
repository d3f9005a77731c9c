// bridge.h - a helper column, and the triggers that maintain it while old and new code run side by side.
//
// Type changes, renames and computed columns all have the same life cycle: install the bridge, backfill, let the
// database verify every row, then remove the bridge. This file writes the SQL that they share. Pure.
#pragma once

#include <string>
#include <string_view>
#include <vector>

#include "migration/rewrite/sql/conversion.h"
#include "migration/sql/generated/validation.h"

namespace syzygy::migration {

// All names as SQL spells them.
struct Bridge {
  struct Trigger {
    std::string name;
    std::string event;
    std::string argument;
    std::string after_if = {};  // if given, it fires after the write, for the rows that meet this condition
    bool clears_mark = false;   // it fires once before a statement, if an earlier one has left the mark of an omission
  };

  std::string table;
  std::string column;
  std::string type;
  std::string column_default;  // set after the column is added, so that it may be volatile
  std::string function;
  std::string declarations;  // the function's variables, a line each
  std::string body;          // of the function, without the last RETURN
  // PostgreSQL fires triggers in the order of their names. The last one has no argument, and sees what the table's own
  // triggers leave in the row. The others run before those.
  std::vector<Trigger> triggers;
  std::string signal;      // a transaction-local setting, by which defaults, triggers and the backfill inform triggers
  std::string backfill;    // the SET clause
  std::string condition;   // holds for each row that the bridge has handled
  std::string repair;      // corrects the rows that fail verification; empty: the backfill does
  std::string caveat;      // what the operator must know before running the repair
  std::string constraint;  // the name of the CHECK that verifies the rows
  std::string on_abandon;  // statements that the operator must also run to remove the bridge
  bool in_steps_file = false;
  bool has_undo = true;  // `syzygy abandon` can take its steps back
  // The function runs in the application's sessions, whose search_path may not find the types that it names. Setting
  // the path can take longer than the rest of the function.
  bool sets_search_path = true;

  // Scripts of several statements, without the last semicolon.
  [[nodiscard]] std::string install() const;
  [[nodiscard]] std::string drop_triggers() const;
  [[nodiscard]] std::string remove() const;

  // A condition for the backfill that is always true, and keeps the bridge's triggers from firing for the rest of the
  // transaction. REQUIRES: the backfill fires no trigger of the table's own, which could change the row.
  [[nodiscard]] std::string bypass() const;

  // Verifies `condition` and, if given, `also` for every row.
  [[nodiscard]] Validation verification(std::string_view also = {}) const;
  [[nodiscard]] std::string advice_to_abandon() const;

  // A trigger cannot tell an omitted column from one that was given its default value, unless the default says so.
  // This one evaluates to `value` and sets the signal, which the first trigger must reset.
  [[nodiscard]] std::string marked_default(std::string_view value, std::string_view of_type) const;
  // Expressions for the function's body.
  [[nodiscard]] std::string is_marked() const;
  [[nodiscard]] std::string was_omitted(std::string_view marked_column) const;
  [[nodiscard]] std::string read_signal() const;
  [[nodiscard]] std::string set_signal(std::string_view value) const;
};

// Tells the operator how to remove a bridge. `function` includes its parentheses.
std::string abandon_advice(std::string_view table, std::string_view column, std::string_view function);

// How to reconcile the two columns of a rename, both of which the application may have written.
std::string rename_repair(std::string_view table, std::string_view original, std::string_view copy);
std::string rename_caveat(std::string_view original, std::string_view copy);

// A column's name as SQL that may also follow NEW. in PL/pgSQL, which reserves further words.
std::string field_name(std::string_view column);

// PL/pgSQL that evaluates `expression` over the trigger's row, in which the table is called `table`. `conversion` is
// its analysis.
std::string over_new_row(std::string_view expression, const Conversion& conversion, std::string_view table);

// The statements, with `handler` for any error if the conversion can fail. A handler costs a subtransaction per row.
std::string with_handler(const Conversion& conversion, std::string_view statements, std::string_view handler);

// Whether two values of one type differ. It is never NULL, and needs no equality operator.
std::string differs_sql(std::string_view left, std::string_view right);

// PL/pgSQL that fails the application's statement if `condition` holds.
std::string reject_write_sql(std::string_view condition, std::string_view message, std::string_view hint,
                             std::string_view indent);

// PL/pgSQL that repeats privileges on another object. `source` is a FROM clause in which `acl` is the result of
// aclexplode(); `object` is an expression for what follows the privilege in GRANT. REQUIRES: a variable `given record`.
std::string copy_privileges(std::string_view source, std::string_view object);

// A DO statement that runs `guard` and then `statements`. As one statement it is atomic, and stops at the guard, even
// where a tool uses no transaction or ignores errors. It declares `problem text` and `given record`.
std::string guarded_block(std::string_view guard, std::string_view statements);

// Each line as an SQL comment.
std::string as_comment(std::string_view text);

}  // namespace syzygy::migration
