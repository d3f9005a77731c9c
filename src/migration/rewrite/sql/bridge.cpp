#include "migration/rewrite/sql/bridge.h"

#include <fmt/format.h>

#include <algorithm>
#include <array>

#include "base/escaping.h"
#include "migration/rewrite/sql/deparse.h"
#include "migration/source/formats.h"
#include "migration/sql/text/keywords.h"

namespace syzygy::migration {
namespace {

constexpr std::string_view kBackfillSignal = "'backfill'";

}  // namespace

std::string Bridge::install() const {
  std::string sql = fmt::format(R"(ALTER TABLE {} ADD COLUMN {} {};
CREATE OR REPLACE FUNCTION {}() RETURNS trigger LANGUAGE plpgsql{} AS $syzygy_function$
#variable_conflict use_column
{}BEGIN
{}  RETURN NEW;
END
$syzygy_function$)",
                                table, column, type, function, sets_search_path ? " SET search_path FROM CURRENT" : "",
                                declarations.empty() ? "" : "DECLARE\n" + declarations, body);
  if (!column_default.empty()) {
    sql += fmt::format(";\nALTER TABLE {} ALTER COLUMN {} SET DEFAULT {}", table, column, column_default);
  }
  // ALWAYS: sessions with session_replication_role = replica skip ordinary triggers.
  // WHEN reads no column of the application. It therefore cannot fail on a value or overlook a change, and does not
  // keep later migrations from altering the columns that the function reads.
  for (const Trigger& trigger : triggers) {
    const bool is_before = trigger.after_if.empty();
    const std::string when =
        is_before ? fmt::format("{} IS DISTINCT FROM {}", read_signal(), kBackfillSignal) : trigger.after_if;
    sql += fmt::format(R"(;
CREATE TRIGGER {0} {6} {1} ON {2} FOR EACH {7}
  WHEN ({5}) EXECUTE FUNCTION {3}({4});
ALTER TABLE {2} ENABLE ALWAYS TRIGGER {0})",
                       trigger.name, trigger.event, table, function,
                       trigger.argument.empty() ? "" : as_sql_text(trigger.argument),
                       trigger.clears_mark ? is_marked() : when, is_before ? "BEFORE" : "AFTER",
                       trigger.clears_mark ? "STATEMENT" : "ROW");
  }
  return sql;
}

std::string Bridge::drop_triggers() const {
  std::string sql;
  for (const Trigger& trigger : triggers) sql += "DROP TRIGGER " + trigger.name + " ON " + table + ";\n";
  return sql + "DROP FUNCTION " + function + "()";
}

std::string Bridge::remove() const { return drop_triggers() + ";\nALTER TABLE " + table + " DROP COLUMN " + column; }

// As a subquery, it is evaluated once per statement.
std::string Bridge::bypass() const { return "(SELECT " + set_signal(kBackfillSignal) + ") <> ''"; }

Validation Bridge::verification(std::string_view also) const {
  const std::string update = fmt::format("UPDATE {} SET {} WHERE NOT ({});", table, backfill, condition);
  return {.table = table,
          .name = constraint,
          .check = "(" + condition + (also.empty() ? "" : " AND ") + std::string(also) + ")",
          .hint = fmt::format(
              "No data was lost: column {0} and trigger function {1} remain, and the application can still write. "
              "{2}Correct any values that the migration rejects, run the following, then rerun the migration.\n"
              "{3}\n{4}",
              column, function, caveat, repair.empty() ? update : repair, advice_to_abandon())};
}

std::string Bridge::advice_to_abandon() const {
  if (in_steps_file && !has_undo)
    return "To abandon the change, undo its steps by hand, and then run syzygy abandon --by-hand with its ID.";
  if (in_steps_file) return "To abandon the change, run syzygy abandon with the ID of this migration.";
  const std::string advice = abandon_advice(table, column, function + "()");
  return on_abandon.empty() ? advice : advice + " " + on_abandon;
}

std::string Bridge::marked_default(std::string_view value, std::string_view of_type) const {
  return fmt::format("CASE WHEN {} <> '' THEN ({})::{} END", set_signal("'omitted'"), value, of_type);
}

std::string Bridge::is_marked() const { return read_signal() + " = 'omitted'"; }

// A partition that was attached later may lack the marked default.
std::string Bridge::was_omitted(std::string_view marked_column) const {
  return fmt::format(
      "({0} IS NOT DISTINCT FROM 'omitted' OR NEW.{1} IS NOT DISTINCT FROM NULL\n"
      "        AND NOT (SELECT atthasdef FROM pg_attribute WHERE attrelid = TG_RELID AND attname = {2}))",
      read_signal(), marked_column, as_sql_text(names_in(Dialect::kPostgres, marked_column).at(0)));
}

std::string Bridge::read_signal() const { return "current_setting('" + signal + "', true)"; }

std::string Bridge::set_signal(std::string_view value) const {
  return fmt::format("set_config('{}', {}, true)", signal, value);
}

std::string abandon_advice(std::string_view table, std::string_view column, std::string_view function) {
  return fmt::format(
      "To abandon the change of this column, replace its remaining statements in the split with:\n"
      "DROP FUNCTION {} CASCADE; ALTER TABLE {} DROP COLUMN {};",
      function, table, column);
}

std::string rename_repair(std::string_view table, std::string_view original, std::string_view copy) {
  return fmt::format("UPDATE {0} SET {1} = coalesce({1}, {2}), {2} = coalesce({1}, {2}) WHERE NOT ({3});", table,
                     original, copy, same_value(copy, original));
}

std::string rename_caveat(std::string_view original, std::string_view copy) {
  return fmt::format(
      "Review the rows that differ first: the statement keeps the value of {0} unless it is NULL, which discards what "
      "new code may have written to {1} only. ",
      original, copy);
}

std::string field_name(std::string_view column) {
  static constexpr auto kReserved = std::to_array<std::string_view>(
      {"begin", "by", "declare", "execute", "foreach", "if", "loop", "strict", "while"});
  return std::ranges::count(kReserved, column) > 0 ? fmt::format("\"{}\"", column) : sql_name(column);
}

std::string over_new_row(std::string_view expression, const Conversion& conversion, std::string_view table) {
  if (conversion.only_copies) return "NEW." + field_name(conversion.columns.front());
  return fmt::format("(SELECT {} FROM (SELECT NEW.*) AS {})", expression, table);
}

std::string with_handler(const Conversion& conversion, std::string_view statements, std::string_view handler) {
  if (conversion.only_copies) return std::string(statements);
  return fmt::format("  BEGIN\n{}  EXCEPTION WHEN OTHERS THEN\n{}  END;\n", statements, handler);
}

std::string differs_sql(std::string_view left, std::string_view right) {
  return fmt::format("record_image_ne(ROW({}), ROW({}))", left, right);
}

std::string reject_write_sql(std::string_view condition, std::string_view message, std::string_view hint,
                             std::string_view indent) {
  return fmt::format(
      "{0}IF {1} THEN\n{0}  RAISE check_violation USING MESSAGE = {2},\n{0}    HINT = {3};\n{0}END IF;\n", indent,
      condition, as_sql_text(message), as_sql_text(hint));
}

std::string copy_privileges(std::string_view source, std::string_view object) {
  return fmt::format(R"(  FOR given IN
    SELECT acl.privilege_type AS privilege, {} AS object,
        CASE WHEN acl.grantee = 0 THEN 'PUBLIC' ELSE acl.grantee::regrole::text END AS grantee,
        CASE WHEN acl.is_grantable THEN ' WITH GRANT OPTION' ELSE '' END AS grant_option
      FROM {}
  LOOP
    EXECUTE format('GRANT %s %s TO %s%s', given.privilege, given.object, given.grantee, given.grant_option);
  END LOOP;
)",
                     object, source);
}

std::string guarded_block(std::string_view guard, std::string_view statements) {
  return fmt::format("DO $syzygy$\nDECLARE\n  problem text;\n  given record;\nBEGIN\n{}\n{};\nEND\n$syzygy$", guard,
                     statements);
}

std::string as_comment(std::string_view text) {
  std::string comment;
  for (const Line& line : lines_of(text)) comment += "-- " + sanitize_line(line.text) + "\n";
  return comment;
}

}  // namespace syzygy::migration
