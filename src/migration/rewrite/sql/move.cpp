#include "migration/rewrite/sql/move.h"

#include <fmt/format.h>
#include <fmt/ranges.h>

#include <algorithm>
#include <array>
#include <string_view>
#include <utility>

#include "base/join.h"
#include "migration/rewrite/sql/deparse.h"
#include "migration/rewrite/sql/move_template.h"
#include "migration/rules/common/messages.h"
#include "migration/schema/names.h"
#include "migration/sql/builtins.h"
#include "migration/sql/editing/clause_text.h"
#include "migration/sql/editing/row_expression.h"

namespace syzygy::migration {
namespace {

// Formats SQL that may name the states. A named argument must stay an rvalue, or fmt 12 writes past its array.
template <class... Arguments>
std::string with_states(std::string_view sql, Arguments&&... arguments) {
  using namespace move_template;
  return fmt::format(fmt::runtime(sql), std::forward<Arguments>(arguments)..., fmt::arg("CURRENT", kCurrent),
                     fmt::arg("WRITTEN", kWritten), fmt::arg("OMITTED", kOmitted), fmt::arg("ECHOED", kEchoed),
                     fmt::arg("REVERSE_WANTED", kReverseWanted), fmt::arg("AGREEING", kAgreeing),
                     fmt::arg("REVERSED", kReversed), fmt::arg("REVERSED_ONCE", kReversedOnce),
                     fmt::arg("CONFLICTING", kConflicting));
}

// The function's rows, besides NEW and OLD.
constexpr std::string_view kForwardRow = "syzygy_forward";  // NEW, with the new columns computed
constexpr std::string_view kBeforeRow = "syzygy_before";    // OLD, likewise
constexpr std::string_view kReverseRow = "syzygy_reverse";  // NEW, with the old columns computed

std::string field_of(std::string_view row, const std::string& column) {
  return fmt::format("{}.{}", row, field_name(column));
}

// PL/pgSQL evaluates such an expression without starting the executor.
std::string over_row(std::string_view row, const std::string& expression) {
  return with_columns_replaced(expression, [&](const std::string& column) { return field_of(row, column); });
}

// Unlike IS NULL, it is false for a composite value whose fields are NULL.
std::string lacks_value(const std::string& value) { return value + " IS NOT DISTINCT FROM NULL"; }
std::string holds_value(const std::string& value) { return value + " IS DISTINCT FROM NULL"; }

template <class Columns>
std::vector<std::string> names_of_side(const Columns& columns) {
  std::vector<std::string> names;
  names.reserve(columns.size());
  for (const auto& column : columns) names.push_back(column.name);
  return names;
}

std::string rows_differ(std::string_view left, std::string_view right, const std::vector<std::string>& columns) {
  const auto fields = [&](std::string_view row) {
    return join_text(columns, ", ", [&](const std::string& column) { return field_of(row, column); });
  };
  return differs_sql(fields(left), fields(right));
}

std::string assign_fields(std::string_view from, const std::vector<std::string>& columns) {
  return join_text(columns, " ", [&](const std::string& column) {
    return field_of("NEW", column) + " := " + field_of(from, column) + ";";
  });
}

template <class Columns, class Condition>
std::string holds_for_any(const Columns& columns, Condition condition) {
  const std::string joined = join_text(columns, " OR ", condition);
  return columns.size() > 1 ? "(" + joined + ")" : joined;
}

// A default cannot be told from the same value in the statement. So this is false only if the catalog proves that no
// default has produced the value: there is none, or it is another constant.
std::string may_be_default(const Move::OldColumn& column) {
  const std::string base = type_named(column.type).name;
  const auto is_of = [&](std::initializer_list<std::string_view> types) {
    return !column.type.ends_with("]") && std::ranges::count(types, base) > 0;
  };
  std::string other_constant;
  if (const bool is_number = is_of({"int2", "int4", "int8", "numeric"});
      is_number || column.is_enum || is_of({"text", "varchar", "bool", "uuid", "jsonb"})) {
    other_constant = fmt::format(
        R"re( AND (array_to_string(regexp_match(pg_get_expr(d.adbin, 0),
              '^(?:''([^'']*)''::[[:alnum:]_ ."]+|([0-9.]+|true|false))$'), ''){} <> {}::text COLLATE "C") IS NOT TRUE)re",
        is_number ? "::numeric::" + type_sql(column.type) + "::text" : "", field_of("NEW", column.name));
  }
  return fmt::format(R"(EXISTS (SELECT FROM pg_attribute AS a JOIN pg_type AS t ON t.oid = a.atttypid
            LEFT JOIN pg_attrdef AS d ON d.adrelid = a.attrelid AND d.adnum = a.attnum
          WHERE a.attrelid IN (TG_RELID, pg_partition_root(TG_RELID)) AND a.attname = {}
            AND (a.attidentity <> '' OR t.typdefault IS NOT NULL OR a.atthasdef{})))",
                     as_sql_text(column.name), other_constant);
}

bool is_built_in(const std::string& sql) {
  static constexpr auto kWords = std::to_array<std::string_view>(
      {"bigint",  "bool",     "boolean", "cast",      "coalesce",    "date",  "greatest", "int",
       "int2",    "int4",     "int8",    "integer",   "json",        "jsonb", "least",    "nullif",
       "numeric", "smallint", "text",    "timestamp", "timestamptz", "uuid",  "varchar"});
  const ExpressionNames used = references_in(sql);
  return !used.is_opaque && !used.names.contains("collate") &&
         std::ranges::all_of(used.code, [](const std::string& name) {
           return std::ranges::count(kWords, name) > 0 || volatility_of(name).has_value();
         });
}

// The operators of an extension's type are found through the search_path too, and so are those of an unknown one.
bool needs_search_path(const Move& move) {
  const auto is_plain_new = [](const Move::NewColumn& column) {
    return column.conversion.functions.empty() && is_built_in("NULL::" + column.type) && is_built_in(column.forward) &&
           is_built_in(column.initial) && is_built_in(column.final_default);
  };
  const auto is_plain_old = [](const Move::OldColumn& column) {
    return !column.type.empty() && is_built_in("NULL::" + column.type) && is_built_in(column.reverse);
  };
  return !move.shared.empty() || !std::ranges::all_of(move.to, is_plain_new) ||
         !std::ranges::all_of(move.from, is_plain_old);
}

// Fills in move_template::kBody.
class MoveBody {
 public:
  MoveBody(const Move& move, const Bridge& bridge)
      : move_(move),
        bridge_(bridge),
        new_(names_of_side(move.to)),
        old_(names_of_side(move.from)),
        staying_(move.follows_shared ? move.shared : std::vector<std::string>{}),
        state_("NEW." + bridge.column),
        old_state_("OLD." + bridge.column) {
    if (move.source_stays) staying_.insert(staying_.end(), old_.begin(), old_.end());
  }

  // Whether both releases may write an input that is followed.
  [[nodiscard]] bool has_staying_input() const { return !staying_.empty(); }

  [[nodiscard]] std::string declarations() const {
    return fmt::format("  syzygy_is_new boolean;\n  syzygy_agrees boolean;\n  {} record;\n  {} record;\n{}",
                       kForwardRow, kReverseRow, has_staying_input() ? fmt::format("  {} record;\n", kBeforeRow) : "");
  }

  [[nodiscard]] std::string text() const {
    std::vector<std::string> inputs = old_;
    inputs.insert(inputs.end(), move_.shared.begin(), move_.shared.end());
    const std::string new_omitted = join_text(move_.to, " AND ", [&](const auto& one) { return is_omitted(one); });
    return fill(
        move_template::kBody, fmt::arg("reject_conflicting", reject_conflict("TG_WHEN = 'AFTER'", "  ")),
        fmt::arg("note_echo", has_staying_input() ? fill(move_template::kNoteEcho) : ""),
        fmt::arg("new_changed", changed(new_)), fmt::arg("is_unconverted", is_unconverted()),
        fmt::arg("new_omitted", new_omitted), fmt::arg("or_lacks_required", or_lacks_required()),
        fmt::arg("apply_final_defaults", apply_final_defaults()), fmt::arg("restore_new", assign_fields("OLD", new_)),
        fmt::arg("or_names_new", or_names_new()), fmt::arg("reset_signals", reset_signals()),
        fmt::arg("test_agreement", test_agreement()), fmt::arg("compute_reverse", compute_reverse("        ")),
        fmt::arg("find_insert_conflict", insert_conflict()), fmt::arg("new_null", all_null(new_)),
        fmt::arg("reject_update_conflict", update_conflict()), fmt::arg("reject_misfits", reject_misfits("          ")),
        fmt::arg("assign_old", assign_fields(kReverseRow, old_)), fmt::arg("note_reversed_once", note_reversed_once()),
        fmt::arg("recompute_reverse", compute_reverse("    ")),
        fmt::arg("old_differs", rows_differ("NEW", kReverseRow, old_)),
        fmt::arg("keep_reversed_once", edits_source() ? fill(move_template::kKeepReversedOnce) : ""),
        fmt::arg("outlast_shared", outlast_shared()), fmt::arg("inputs_changed", changed(inputs)),
        fmt::arg("compute_forward", copy_forward()), fmt::arg("assign_new", assign_fields(kForwardRow, new_)));
  }

 private:
  template <class... Arguments>
  [[nodiscard]] std::string fill(std::string_view sql, Arguments&&... arguments) const {
    return with_states(sql, std::forward<Arguments>(arguments)..., fmt::arg("state", state_),
                       fmt::arg("old_state", old_state_));
  }

  static std::string changed(const std::vector<std::string>& columns) { return rows_differ("NEW", "OLD", columns); }

  static std::string all_null(const std::vector<std::string>& columns) {
    return join_text(columns, " AND ", [](const std::string& name) { return lacks_value(field_of("NEW", name)); });
  }

  [[nodiscard]] Bridge marker_of(const Move::NewColumn& column) const {
    Bridge marker = bridge_;
    marker.signal = column.signal;
    return marker;
  }

  [[nodiscard]] std::string is_omitted(const Move::NewColumn& column) const {
    const std::string value = field_of("NEW", column.name);
    return column.signal.empty() ? lacks_value(value)
                                 : marker_of(column).read_signal() + " IS NOT DISTINCT FROM 'omitted'";
  }

  // The new columns are as in a row that is not converted.
  [[nodiscard]] std::string is_unconverted() const {
    return join_text(move_.to, " AND ", [](const Move::NewColumn& column) {
      const std::string value = field_of("NEW", column.name);
      if (column.initial.empty()) return lacks_value(value);
      return fmt::format("({} OR {})", lacks_value(value),
                         same_value(value, "(" + column.initial + ")::" + column.type));
    });
  }

  [[nodiscard]] std::string reject_conflict(std::string_view condition, std::string_view indent) const {
    return reject_write_sql(
        condition,
        fmt::format("columns {} and {} were given different values", fmt::join(old_, ", "), fmt::join(new_, ", ")),
        "They are the old and the new form of one value. Write only one of them.", indent);
  }

  // ---- which side was written

  // Old code cannot omit a required column.
  [[nodiscard]] std::string or_lacks_required() const {
    std::string sql;
    for (const Move::OldColumn& column : move_.from) {
      if (!move_.source_stays && column.not_null && !column.has_default)
        sql += " OR " + lacks_value(field_of("NEW", column.name));
    }
    return sql;
  }

  [[nodiscard]] std::string apply_final_defaults() const {
    std::string sql;
    for (const Move::NewColumn& column : move_.to) {
      if (column.final_default.empty()) continue;
      sql += fill("      IF syzygy_is_new AND {state} = {OMITTED} AND {0} THEN {1} := {2}; END IF;\n",
                  is_omitted(column), field_of("NEW", column.name), column.final_default);
    }
    return sql;
  }

  // Only new code names a new column without the helper. The inputs that it saves with it may be out of date, as a
  // document is that it read before the reverse set the key.
  [[nodiscard]] std::string or_names_new() const {
    if (!has_staying_input()) return {};
    return fill("\n        OR ({state} = {old_state}) IS TRUE AND {0}{1}", changed(staying_),
                move_.source_stays ? "" : " AND NOT " + changed(old_));
  }

  [[nodiscard]] std::string reset_signals() const {
    std::string sql;
    for (const Move::NewColumn& column : move_.to) {
      if (column.signal.empty()) continue;
      const Bridge marker = marker_of(column);
      // An assignment is faster than PERFORM.
      sql += fmt::format("    IF {} = 'omitted' THEN syzygy_agrees := {} = ''; END IF;\n", marker.read_signal(),
                         marker.set_signal("''"));
    }
    return sql;
  }

  // ---- the expressions

  // `then` runs if that succeeds, and `otherwise` if it fails.
  [[nodiscard]] std::string compute_forward(std::string_view into, std::string_view row, std::string_view then,
                                            std::string_view otherwise, const std::string& indent) const {
    const bool can_fail = std::ranges::any_of(move_.to, [](const auto& one) { return !one.conversion.only_copies; });
    const std::string inner = can_fail ? indent + "  " : indent;
    std::string statements;
    for (const Move::NewColumn& column : move_.to)
      statements += fmt::format("{}{} := {};\n", inner, field_of(into, column.name), over_row(row, column.forward));
    if (!then.empty()) statements += fmt::format("{}{}\n", inner, then);
    if (can_fail)
      statements =
          fmt::format("{0}BEGIN\n{1}{0}EXCEPTION WHEN OTHERS THEN\n{0}  {2}\n{0}END;\n", indent, statements, otherwise);
    return fmt::format("{}{} := {};\n{}", indent, into, row, statements);
  }

  [[nodiscard]] std::string compute_reverse(std::string_view indent) const {
    std::string sql = fmt::format("{}{} := NEW;\n", indent, kReverseRow);
    for (const Move::OldColumn& column : move_.from)
      sql += fmt::format("{}{} := {};\n", indent, field_of(kReverseRow, column.name), over_row("NEW", column.reverse));
    return sql;
  }

  [[nodiscard]] bool edits_source() const { return std::ranges::any_of(move_.from, &Move::OldColumn::is_edited); }

  // A strict function such as jsonb_set() turns a whole document into NULL.
  [[nodiscard]] std::string erases_source() const {
    std::string condition;
    for (const Move::OldColumn& column : move_.from) {
      if (!column.is_edited) continue;
      append_item(
          condition, " OR ",
          lacks_value(field_of(kReverseRow, column.name)) + " AND " + holds_value(field_of("NEW", column.name)));
    }
    return condition;
  }

  // Whether the old side of `row` has a value for the column. `computed` is that row after the forward expressions.
  [[nodiscard]] std::string is_present(const Move::NewColumn& column, std::string_view row,
                                       std::string_view computed) const {
    std::string has_result = holds_value(field_of(computed, column.name));
    if (!move_.source_stays || !edits_source()) return column.not_null ? has_result : "true";
    std::string keys;
    for (const std::string& source : old_) {
      for (const std::string& key : json_keys_in(column.forward, source))
        append_item(keys, " OR ", "(" + over_row(row, key) + ") IS NOT NULL");
    }
    if (keys.empty()) return has_result;
    return (column.not_null || column.required ? has_result + " AND (" : "(") + keys + ")";
  }

  // Whether the old side of NEW has a value other than the column's.
  [[nodiscard]] std::string extracts_other(const Move::NewColumn& column) const {
    return holds_value(field_of(kForwardRow, column.name)) + " AND " + is_present(column, "NEW", kForwardRow) +
           " AND " + rows_differ("NEW", kForwardRow, {column.name});
  }

  // Whether the write has changed what the column's expression extracts from the inputs.
  [[nodiscard]] std::string extracts_change(const Move::NewColumn& column) const {
    std::string differs = rows_differ(kForwardRow, kBeforeRow, {column.name});
    const std::string present = is_present(column, "NEW", kForwardRow);
    if (present == "true") return differs;
    return fmt::format("{} AND ({} OR NOT ({}))", present, differs, is_present(column, "OLD", kBeforeRow));
  }

  // ---- a write of the new side

  // A row that agrees by the forward expressions keeps its old values, so the backfill never runs the reverse. The
  // test costs a subtransaction, which new code's ordinary writes are spared.
  [[nodiscard]] std::string test_agreement() const {
    const std::string agrees = "syzygy_agrees := NOT " + rows_differ("NEW", kForwardRow, new_) + ";";
    const auto test = [&](std::size_t indent) {
      return compute_forward(kForwardRow, "NEW", agrees, "syzygy_agrees := false;", std::string(indent, ' '));
    };
    if (move_.source_stays) return test(6);
    return fill(R"(      IF {state} = {old_state} AND NOT {0} OR TG_OP = 'INSERT' AND {state} = {OMITTED} AND {1} THEN
        syzygy_agrees := false;
      ELSE
{2}      END IF;
)",
                changed(old_), all_null(old_), test(8));
  }

  [[nodiscard]] std::string note_reversed_once() const {
    if (!edits_source()) return {};
    return fill("{0}          IF {1} THEN {state} := {REVERSED_ONCE}; END IF;\n", compute_reverse("          "),
                rows_differ("NEW", kReverseRow, old_));
  }

  // The row is only marked, and rejected once it is inserted. With ON CONFLICT it may become an UPDATE that changes
  // just one side. Some ORMs insert NULL into every column that they do not use.
  [[nodiscard]] std::string insert_conflict() const {
    const std::string disagrees =
        holds_for_any(move_.to, [&](const Move::NewColumn& column) { return extracts_other(column); });
    std::string sql;
    for (const Move::OldColumn& column : move_.from) {
      // The query has a statement of its own, so that the common case does not start the executor.
      sql += fill(
          R"(          IF syzygy_is_new AND {differs} AND ({state} IN ({CURRENT}, {WRITTEN}, {CONFLICTING}) OR {given}){extracts} THEN
            syzygy_is_new := ({state} IN ({CURRENT}, {WRITTEN}, {CONFLICTING})) IS NOT TRUE AND {is_default};
          END IF;
)",
          fmt::arg("differs", rows_differ("NEW", kReverseRow, {column.name})),
          fmt::arg("given", holds_value(field_of("NEW", column.name))),
          fmt::arg("extracts", move_.source_stays ? " AND " + disagrees : ""),
          fmt::arg("is_default", may_be_default(column)));
    }
    return sql;
  }

  [[nodiscard]] std::string update_conflict() const {
    const std::string indent(10, ' ');
    std::string sql;
    if (move_.source_stays) {
      const std::string disagrees = holds_for_any(move_.to, [&](const Move::NewColumn& column) {
        return extracts_other(column) + " AND " + rows_differ(kForwardRow, kBeforeRow, {column.name});
      });
      sql = compute_forward(kBeforeRow, "OLD", "", "NULL;", indent) +
            reject_conflict(changed(new_) + " AND " + rows_differ("NEW", kReverseRow, old_) + " AND " + disagrees,
                            indent);
    } else {
      sql = reject_conflict(holds_for_any(old_,
                                          [](const std::string& name) {
                                            return changed({name}) + " AND " + rows_differ("NEW", kReverseRow, {name});
                                          }),
                            indent);
    }
    if (new_.size() == 1) return sql;
    const std::string all_changed = join_text(new_, " AND ", [](const std::string& name) { return changed({name}); });
    return sql +
           reject_write_sql(
               fill("{old_state} IS NULL AND {state} IS DISTINCT FROM {REVERSE_WANTED} AND NOT ({0})", all_changed),
               fmt::format("cannot change only some of columns {}: the row has not been converted",
                           fmt::join(new_, ", ")),
               fmt::format("Change all of them in one statement, or correct {}.", fmt::join(old_, ", ")), indent);
  }

  // A dropped column loses its NOT NULL before the deployment, so old code may read the NULL that new code writes. It
  // must not read NULL in place of a value.
  [[nodiscard]] std::string reject_misfits(std::string_view indent) const {
    const bool may_be_null =
        std::ranges::none_of(move_.to, [](const auto& one) { return one.not_null || one.required; });
    const std::string written = fmt::format("{}", fmt::join(new_, ", "));
    std::string sql;
    for (const Move::OldColumn& column : move_.from) {
      if (!column.not_null || move_.source_stays) continue;
      sql += reject_write_sql(
          lacks_value(field_of(kReverseRow, column.name)) + (may_be_null ? " AND NOT (" + all_null(new_) + ")" : ""),
          fmt::format("the value of {} would leave NULL in column {}, which the previous release requires", written,
                      column.name),
          "Write this value after the post-deploy migrations.", indent);
    }
    if (!edits_source()) return sql;
    return sql +
           reject_write_sql(erases_source(),
                            fmt::format("the value of {} would erase the rest of {}", written, fmt::join(old_, ", ")),
                            "The expression of split --reverse returns NULL for it. Write this value after the "
                            "post-deploy migrations.",
                            indent);
  }

  // ---- the last trigger

  [[nodiscard]] std::string outlast_shared() const {
    if (move_.follows_shared) return {};
    return fill(move_template::kOutlastShared, fmt::arg("old_changed", changed(old_)),
                fmt::arg("shared_changed", changed(move_.shared)));
  }

  // Old code must not fail on a row that has no new value. Verification finds the row, and the migration stops.
  [[nodiscard]] std::string copy_forward() const {
    std::string give_up;
    std::string lacks_required;
    for (const Move::NewColumn& column : move_.to) {
      give_up += field_of("NEW", column.name) + " := " + (column.not_null ? column.initial : "NULL") + "; ";
      if (column.not_null) append_item(lacks_required, " OR ", lacks_value(field_of(kForwardRow, column.name)));
    }
    give_up += state_ + " := NULL; RETURN NEW;";
    return compute_forward(kForwardRow, "NEW", "", give_up, "  ") + (has_staying_input() ? follow_extracted() : "") +
           (lacks_required.empty() ? "" : fmt::format("  IF {} THEN\n    {}\n  END IF;\n", lacks_required, give_up));
  }

  // Either release may write an input that stays, for reasons that do not concern the new columns.
  [[nodiscard]] std::string follow_extracted() const {
    std::string sql = fill("  IF {state} IN ({CURRENT}, {WRITTEN}){0} THEN\n{1}",
                           move_.source_stays ? "" : " AND NOT " + changed(old_),
                           compute_forward(kBeforeRow, "OLD", "", "NULL;", "    "));
    for (const Move::NewColumn& column : move_.to) {
      sql += fmt::format("    IF {} THEN\n      {}\n    END IF;\n", extracts_change(column),
                         assign_fields(kForwardRow, {column.name}));
    }
    sql += fill("    {state} := CASE WHEN {0} THEN {WRITTEN} ELSE {CURRENT} END;\n",
                rows_differ("NEW", kForwardRow, new_));
    if (move_.source_stays && edits_source()) {
      sql += fill(R"(    IF {state} = {WRITTEN} THEN  -- put a missing key back
      BEGIN
{0}        IF NOT ({1}) THEN {2} END IF;
      EXCEPTION WHEN OTHERS THEN
        NULL;
      END;
    END IF;
)",
                  compute_reverse("        "), erases_source(), assign_fields(kReverseRow, old_));
    }
    return sql + "    RETURN NEW;\n  END IF;\n";
  }

  const Move& move_;
  const Bridge& bridge_;
  std::vector<std::string> new_;
  std::vector<std::string> old_;
  std::vector<std::string> staying_;  // the inputs that are followed, and not dropped
  std::string state_;
  std::string old_state_;
};

}  // namespace

Bridge two_way_bridge(Bridge bridge, const Move& move, const std::string& table_name) {
  const MoveBody body(move, bridge);
  bridge.declarations = body.declarations();
  bridge.body = body.text();
  bridge.column_default = move_template::kOmitted;
  bridge.has_undo = false;
  bridge.sets_search_path = needs_search_path(move);

  // The purpose comes first in a name, so that it decides the order even if the rest is truncated.
  const auto named = [&](std::string_view prefix) {
    return sql_name(made_name({prefix, table_name, move.to.front().name, "sync"}));
  };
  const std::string columns =
      join_text(move.to, ", ", [](const Move::NewColumn& column) { return sql_name(column.name); });
  std::vector<Bridge::Trigger> triggers;
  if (body.has_staying_input()) triggers.push_back({named("!syzygy_echo"), "UPDATE OF " + bridge.column, "echo"});
  triggers.push_back({named("!syzygy_reverse"), "INSERT OR UPDATE OF " + columns + ", " + bridge.column, "reverse"});
  triggers.push_back(
      {named("!syzygy_reject"), "INSERT", "reject", with_states("NEW.{0} = {CONFLICTING}", bridge.column)});
  bridge.triggers.insert(bridge.triggers.begin(), triggers.begin(), triggers.end());

  std::string assignments;
  std::string is_current;
  for (const Move::NewColumn& column : move.to) {
    assignments += ", " + field_name(column.name) + " = " + column.forward;
    if (column.conversion.varies) continue;  // the clock has moved on
    append_item(is_current, " AND ", same_value(field_name(column.name), "(" + column.forward + ")::" + column.type));
  }
  // A CHECK also sees the row that an upsert only proposes.
  bridge.condition = with_states("{0} IS NOT NULL AND ({0} IN ({WRITTEN}, {CONFLICTING}) OR {1})", bridge.column,
                                 is_current.empty() ? "true" : is_current);
  bridge.backfill = with_states("{0} = {CURRENT}{1}", bridge.column, assignments);
  bridge.repair = with_states("UPDATE {0} SET {1} = {AGREEING}{2} WHERE NOT ({3});", bridge.table, bridge.column,
                              assignments, bridge.condition);
  return bridge;
}

std::string plan_reverses_sql(const Move& move, const std::string& table) {
  const std::string values =
      join_text(move.from, ", ", [](const Move::OldColumn& column) { return over_row("syzygy_row", column.reverse); });
  return fmt::format("  PERFORM {} FROM {} AS syzygy_row WHERE false;\n", values, table);
}

std::string copy_back_sql(const Bridge& bridge) {
  return with_states("UPDATE {0} SET {1} = {REVERSE_WANTED}", bridge.table, bridge.column);
}

}  // namespace syzygy::migration
