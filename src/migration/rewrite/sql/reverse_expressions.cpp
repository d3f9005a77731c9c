#include "migration/rewrite/sql/reverse_expressions.h"

#include <algorithm>
#include <initializer_list>
#include <utility>

#include "base/escaping.h"
#include "base/name.h"
#include "base/shell.h"
#include "migration/rewrite/piece.h"
#include "migration/rewrite/sql/conversion.h"
#include "migration/rewrite/sql/deparse.h"
#include "migration/schema/types.h"
#include "migration/source/formats.h"
#include "migration/sql/editing/row_expression.h"
#include "migration/sql/editing/update_text.h"
#include "migration/sql/text/keywords.h"

namespace syzygy::migration {
namespace {

std::vector<std::string> columns_read_by(std::string_view expression) {
  return analyze_conversion(Schema(), {}, expression, "").columns;
}

std::optional<Reverse> read_reverse(const std::string& text) {
  std::size_t equals = 0;
  for (bool quoted = false; equals < text.size() && (quoted || text[equals] != '='); ++equals)
    quoted = quoted != (text[equals] == '"');
  const std::string target = text.substr(0, equals);
  const auto copied = copied_column(target);
  const std::vector<std::string> names = names_in(Dialect::kPostgres, target);
  const auto update = read_update_text("UPDATE t SET c " + text.substr(equals));
  if (!copied || !copied->casts.empty() || names.size() > 2 || !update) return std::nullopt;
  if (update->assignments.size() != 1 || !update->tail.empty()) return std::nullopt;
  const std::string& written = update->assignments.front().written;
  const std::string value(trimmed(std::string_view(written).substr(written.find('=') + 1)));
  if (!is_expression(value)) return std::nullopt;
  return Reverse{names.size() == 2 ? names.front() : "", copied->name, value};
}

bool is_type_among(std::string_view type, std::initializer_list<std::string_view> names) {
  return !type.ends_with("]") && std::ranges::count(names, type_named(type).name) > 0;
}

bool is_string_type(std::string_view type) { return is_type_among(type, {"text", "varchar"}); }
bool is_integer_type(std::string_view type) {
  return is_type_among(type, {"int2", "int4", "int8", "smallserial", "serial", "bigserial"});
}

// "(10,2)" has ",2)". A numeric without a scale keeps that of each value.
std::string_view scale_of(std::string_view type) {
  return type.contains(',') ? type.substr(type.find(',')) : type.contains('(') ? ",0)" : "";
}

bool are_alike_numbers(const std::string& from, const std::string& to) {
  if (is_integer_type(from) && is_integer_type(to)) return true;
  return is_type_among(from, {"numeric"}) && is_type_among(to, {"numeric"}) && scale_of(from) == scale_of(to);
}

}  // namespace

Result<std::vector<Reverse>> read_reverses(const std::vector<std::string>& values) {
  std::vector<Reverse> reverses;
  for (const std::string& value : values) {
    const auto wrong = [&](const std::string& why) {
      return failure(ErrorCode::kInvalidArgument, "SPLIT_REFUSED", "--reverse \"" + ascii_excerpt(value) + "\" " + why);
    };
    // The steps file repeats the flag on one line.
    if (sanitize_line(value) != value) return wrong("has a line break or control character; write it on one line");
    if (value.contains(kGeneratedTag))
      return wrong("contains $syzygy, which split uses to quote the SQL that it writes");
    auto reverse = read_reverse(value);
    if (!reverse) {
      return wrong(
          "is not an assignment to one column; write it as in --reverse \"price = total / 100.0\", and repeat the flag "
          "for each old column");
    }
    const auto is_same = [&](const Reverse& other) {
      return other.column == reverse->column &&
             (other.table == reverse->table || other.table.empty() || reverse->table.empty());
    };
    if (std::ranges::any_of(reverses, is_same))
      return wrong("repeats a column; give each one expression, and write TABLE.COLUMN if two tables have it");
    reverses.push_back(std::move(*reverse));
  }
  return reverses;
}

std::string assignment_of(const Reverse& reverse) {
  return (reverse.table.empty() ? "" : sql_name(reverse.table) + ".") + sql_name(reverse.column) + " = " +
         reverse.value;
}

std::string reverse_flag(const Reverse& reverse) {
  const std::string text = assignment_of(reverse);
  const bool needs_single_quotes = text.find_first_of("\"$`\\!") != std::string::npos;
  return "--reverse " + (needs_single_quotes ? for_shell(text) : "\"" + text + "\"");
}

std::vector<Reverse> reverses_in_down(const Migration& migration) {
  std::vector<Reverse> reverses;
  if (!migration.down) return reverses;
  for (const Statement& statement :
       statements_of(Dialect::kPostgres, *migration.down).value_or(std::vector<Statement>{})) {
    const auto update = read_update_text(statement.text);
    if (!update || !update->is_simple || !update->condition.empty()) continue;
    const std::string table = analyze_statement(Dialect::kPostgres, statement.text).actions.front().object.name;
    for (const UpdateText::Assignment& assignment : update->assignments) {
      const std::string value = excerpt(Dialect::kPostgres, assignment.value, 2 * assignment.value.size());
      reverses.push_back({table, assignment.column, value});
    }
  }
  return reverses;
}

std::vector<ColumnFill> column_fills(std::span<const Statement> statements, std::span<const Analysis> analyses) {
  std::vector<ColumnFill> fills;
  std::set<std::pair<std::string, std::string>> added;
  for (std::size_t i = 0; i < statements.size(); ++i) {
    for (const Action& action : analyses[i].actions) {
      if (action.is<op::AddColumn>()) added.emplace(key_of(action.object), action.part);
    }
    const Action& action = analyses[i].actions.front();
    const auto update = action.is<op::Update>() ? read_update_text(statements[i].text) : std::nullopt;
    if (!update) continue;
    for (const UpdateText::Assignment& assignment : update->assignments) {
      if (!added.contains({key_of(action.object), assignment.column})) continue;
      const std::string value = update->condition.empty()
                                    ? assignment.value
                                    : "CASE WHEN " + update->condition + " THEN " + assignment.value + " END";
      fills.push_back({i, action.object, assignment.column, columns_read_by(value)});
    }
  }
  return fills;
}

bool is_reverse_of(const Reverse& reverse, const ColumnFill& fill) {
  return (reverse.table.empty() || reverse.table == fill.table.name) &&
         std::ranges::count(fill.inputs, reverse.column) > 0;
}

std::vector<MoveGroup> move_groups(std::span<const Reverse> reverses, std::span<const ColumnFill> fills) {
  std::vector<MoveGroup> groups;
  for (const Reverse& reverse : reverses) {
    const std::vector<std::string> read = columns_read_by(reverse.value);
    std::set<std::string> tables;
    for (const ColumnFill& first : fills) {
      if (!is_reverse_of(reverse, first) || !tables.insert(key_of(first.table)).second) continue;
      MoveGroup group{first.table, {}, {}};
      for (const ColumnFill& fill : fills) {
        const bool is_bound = is_reverse_of(reverse, fill) || std::ranges::count(read, fill.column) > 0;
        if (is_bound && same_object(fill.table, group.table)) group.columns.insert(fill.column);
      }
      const auto overlapping = std::ranges::partition(groups, [&](const MoveGroup& other) {
        return !same_object(other.table, group.table) ||
               std::ranges::find_first_of(other.columns, group.columns) == other.columns.end();
      });
      for (MoveGroup& other : overlapping) {
        group.columns.merge(other.columns);
        group.reverses.insert(group.reverses.end(), other.reverses.begin(), other.reverses.end());
      }
      groups.erase(overlapping.begin(), overlapping.end());
      group.reverses.push_back(reverse);
      groups.push_back(std::move(group));
    }
  }
  return groups;
}

Result<void> check_reverses(const Migration& migration, const SplitOptions& options) {
  if (options.reverses.empty()) return {};
  const auto refuse = [&](const std::string& why) {
    return failure(ErrorCode::kFailedPrecondition, "SPLIT_REFUSED", migration.up.path + ": " + why,
                   {{"file", migration.up.path}});
  };
  if (options.dialect != Dialect::kPostgres || options.organize)
    return refuse("--reverse needs a trigger, which split writes only for PostgreSQL, and not with --organize");
  const auto statements = SYZYGY_TRY(statements_of(options.dialect, migration.up));
  std::vector<Analysis> analyses;
  analyses.reserve(statements.size());
  for (const Statement& statement : statements) analyses.push_back(analyze_statement(options.dialect, statement.text));
  const std::vector<ColumnFill> fills = column_fills(statements, analyses);
  for (const Reverse& reverse : options.reverses) {
    if (std::ranges::any_of(fills, [&](const ColumnFill& fill) { return is_reverse_of(reverse, fill); })) continue;
    return refuse(reverse_flag(reverse) + " assigns column " + reverse.column +
                  ", from which no UPDATE of this migration fills a new column. Name the old column on the left, and "
                  "the new ones on the right");
  }
  return {};
}

std::optional<ExactCopy> exact_copy(const Schema& schema, const ObjectName& table, const std::string& column,
                                    std::string_view forward) {
  const auto copied = copied_column(forward);
  const KnownColumn* source = copied ? schema.column(table, copied->name) : nullptr;
  const KnownColumn* target = schema.column(table, column);
  if (!copied || source == nullptr || target == nullptr || source->type.empty() || source->type.contains("..."))
    return std::nullopt;
  const std::string from = schema.stored_as(source->type);
  const std::string to = schema.stored_as(target->type);
  const auto is_plain = [&](const std::string& cast) {
    return cast == "text" || cast == target->type || cast == to || cast == to.substr(0, to.find('('));
  };
  if (!std::ranges::all_of(copied->casts, is_plain)) return std::nullopt;

  const auto is_label = [&](const std::string& type) {
    return is_string_type(type) || (!type.ends_with("]") && schema.parts_of(type_named(type)) != nullptr);
  };
  const std::string value = sql_name(column);
  if (from == to || are_alike_numbers(from, to)) return ExactCopy{copied->name, value, true};
  if (is_label(from) && is_label(to)) {
    const bool may_truncate = to.contains('(') && !copied->casts.empty();
    return ExactCopy{copied->name, value + "::text", !may_truncate};
  }
  const bool parses =
      is_string_type(from) && (is_integer_type(to) || is_type_among(to, {"numeric", "uuid", "json", "jsonb"}));
  if (parses || (from == "json" && to == "jsonb")) return ExactCopy{copied->name, value + "::text", false};
  return std::nullopt;
}

bool may_not_fit(const Schema& schema, std::string_view new_type, std::string_view old_type) {
  if (schema.is_constrained_domain(old_type)) return true;
  const std::string stored = schema.stored_as(old_type);
  return stored != "text" && stored != "varchar" && stored != schema.stored_as(new_type) &&
         type_change(schema, new_type, old_type).narrows;
}

}  // namespace syzygy::migration
