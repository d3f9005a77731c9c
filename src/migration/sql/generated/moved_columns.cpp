#include "migration/sql/generated/moved_columns.h"

#include <algorithm>
#include <iterator>
#include <optional>
#include <set>
#include <utility>

#include "migration/sql/analysis.h"
#include "migration/sql/editing/clause_text.h"
#include "migration/sql/editing/row_expression.h"
#include "migration/sql/editing/update_text.h"
#include "migration/sql/generated/backfill.h"
#include "migration/sql/generated/split_output.h"
#include "migration/sql/generated/validation.h"

namespace syzygy::migration {
namespace {

ObjectName table_spelled(const std::string& sql) {
  return analyze_statement(Dialect::kPostgres, "ALTER TABLE " + sql + " ADD c int").actions.front().object;
}

// Whether the action may make one of the two columns differ from the other, or gives its name to something else.
bool invalidates_move(const Action& action, const MovedColumn& moved) {
  if (action.object.name != moved.table.name) return false;
  const auto is_moved = [&](const std::string& column) { return column == moved.from || column == moved.into; };
  if (const auto* const update = action.as<op::Update>()) return std::ranges::any_of(update->assigned, is_moved);
  return action.is<op::RenameObject, op::SetSchema, op::Drop>() ||
         (action.is<op::DropColumn, op::RenameColumn, op::AlterColumnType>() && is_moved(action.part));
}

class MoveReader {
 public:
  explicit MoveReader(std::vector<Reverse> recorded) : reverses_(std::move(recorded)) {}

  void read(const Statement& statement) {
    if (const auto backfill = read_backfill(statement.text)) {
      const std::string update = "UPDATE " + backfill->table + " SET " + backfill->set;
      invalidate(update);
      fill(table_spelled(backfill->table), update);
    } else if (const auto validation = read_validation(statement.text)) {
      verify(*validation);
    } else {
      if (!is_recorded_ && is_split_block(statement.text))
        std::ranges::move(reverses_in_block(statement.text), std::back_inserter(reverses_));
      if (!verified_.empty()) invalidate(statement.text);
    }
  }

  std::vector<MovedColumn> verified() && { return std::move(verified_); }

 private:
  void invalidate(std::string_view statement) {
    const Analysis analysis = analyze_statement(Dialect::kPostgres, statement);
    for (const Action& action : analysis.actions)
      std::erase_if(verified_, [&](const MovedColumn& moved) { return invalidates_move(action, moved); });
  }

  void fill(const ObjectName& table, const std::string& statement) {
    const auto update = read_update_text(statement);
    if (!update) return;
    for (const UpdateText::Assignment& assignment : update->assignments) {
      const auto copied = copied_column(assignment.value);
      for (const std::string& name : references_in(assignment.value).names) {
        MovedColumn& moved = filled_.emplace_back(MovedColumn{table, name, assignment.column, assignment.value});
        for (const Reverse& one : reverses_) {
          if (one.table == table.name && one.column == name) moved.reverse = one.value;
        }
        moved.is_cast = copied && copied->name == name;
        if (moved.is_cast) moved.casts = copied->casts;
      }
    }
  }

  void verify(const Validation& validation) {
    if (!validation.name.contains("_verify")) return;
    const ObjectName table = table_spelled(validation.table);
    const std::set<std::string> names = references_in(validation.check).names;
    std::erase_if(filled_, [&](MovedColumn moved) {
      if (moved.table.name != table.name || moved.table.schema != table.schema) return false;
      const bool has_state = names.contains(moved.into + "_syzygy_state");
      if (!has_state && !names.contains(moved.into)) return false;
      moved.is_cast = moved.is_cast && validation.check.contains("(" + moved.value + ")");
      // A rename keeps both columns equal, and ends by dropping the new one.
      if (moved.is_cast && moved.casts.empty() && validation.check.starts_with("(" + sql_name(moved.into) + "::"))
        verified_.push_back({table, moved.into, moved.from, sql_name(moved.into), "", true});
      verified_.push_back(std::move(moved));
      return true;
    });
  }

  std::vector<Reverse> reverses_;
  bool is_recorded_ = !reverses_.empty();
  std::vector<MovedColumn> filled_;
  std::vector<MovedColumn> verified_;
};

}  // namespace

std::vector<MovedColumn> moved_columns(std::span<const Statement> statements, std::vector<Reverse> recorded) {
  MoveReader reader(std::move(recorded));
  for (const Statement& statement : statements) reader.read(statement);
  return std::move(reader).verified();
}

// The function has a line "syzygy_reverse.price := NEW.total / 100.0;" for each, several times.
std::vector<Reverse> reverses_in_block(std::string_view block) {
  constexpr std::string_view kRow = "  syzygy_reverse.";
  constexpr std::string_view kAssign = " := ";
  std::vector<Reverse> reverses;
  const std::vector<ObjectName> tables = lookups_of(block).relations;
  if (tables.empty()) return reverses;
  for (std::size_t at = block.find(kRow); at != std::string_view::npos; at = block.find(kRow, at + 1)) {
    const std::string_view line = block.substr(at + kRow.size(), block.find(";\n", at) - at - kRow.size());
    const std::size_t assign = line.find(kAssign);
    const auto column = assign == std::string_view::npos ? std::nullopt : copied_column(line.substr(0, assign));
    if (!column || std::ranges::count(reverses, column->name, &Reverse::column) > 0) continue;
    reverses.push_back({tables.front().name, column->name,
                        with_columns_replaced(line.substr(assign + kAssign.size()),
                                              [](const std::string& name) { return sql_name(name); })});
  }
  return reverses;
}

}  // namespace syzygy::migration
