#include "migration/rules/common/table_move.h"

#include <algorithm>
#include <ranges>
#include <set>
#include <utility>

#include "base/join.h"
#include "migration/effects/operation_traits.h"
#include "migration/rules/common/messages.h"
#include "migration/schema/unique_keys.h"
#include "migration/sql/uses/table_copy.h"

namespace syzygy::migration {
namespace {

using MoveCheck = std::expected<void, Fix>;

std::unexpected<Fix> to_move(const std::string& advice, std::string code = {}) {
  return std::unexpected(edit_fix("for split to keep both current, " + advice, std::move(code)));
}

bool is_among(const std::vector<std::string>& names, const std::string& name) {
  return std::ranges::count(names, name) > 0;
}

bool names_object(const Analysis& analysis, const ObjectName& object) {
  return std::ranges::any_of(analysis.names, [&](const ObjectName& name) { return same_object(name, object); });
}

class TableMoveReader {
 public:
  TableMoveReader(std::span<const Statement> statements, std::span<const Analysis> analyses, std::size_t index,
                  const Schema& before)
      : statements_(statements), analyses_(analyses), index_(index), schema_(before) {
    move_.child = analyses[index].actions.front().object;
    for (std::size_t i = index + 1; i < analyses.size(); ++i) {
      if (!completes_child(i)) continue;
      move_.late_definitions.push_back(i);
      schema_.apply(analyses[i]);
    }
  }

  // The parent is a table that the copy reads, and that loses a column or is referred to.
  bool find_parent() {
    for (const ObjectName& name : analyses_[index_].names) {
      if (schema_.table(name) == nullptr || schema_.use_of(name) != Use::kInUse) continue;
      move_.parent = name;
      if (!keys_to_parent().empty() || is_dropped("")) return true;
    }
    return false;
  }

  std::expected<TableMove, Fix> read() {
    for (const auto step : {&TableMoveReader::read_statement, &TableMoveReader::read_key, &TableMoveReader::read_copy,
                            &TableMoveReader::check_tables, &TableMoveReader::check_columns,
                            &TableMoveReader::check_privileges, &TableMoveReader::check_other_statements})
      SYZYGY_TRY((this->*step)());
    return move_;
  }

 private:
  [[nodiscard]] const KnownTable& parent() const { return *schema_.table(move_.parent); }
  [[nodiscard]] const KnownTable& child() const { return *schema_.table(move_.child); }

  // Whether the statement defines more of the child, and could also stand above the copy.
  [[nodiscard]] bool completes_child(std::size_t statement) const {
    const auto defines = [&](const Action& action) {
      return action.is<op::CreateIndex, op::AddConstraint, op::Grant, op::Revoke, op::AlterRelation,
                       op::EnableRowSecurity>() &&
             same_object(action.table(), move_.child) && (action.other.name.empty() || schema_.exists(action.other));
    };
    return !analyses_[statement].is_block && std::ranges::all_of(analyses_[statement].actions, defines);
  }

  // An empty name stands for any column of the parent.
  [[nodiscard]] bool is_dropped(const std::string& column) const {
    return std::ranges::any_of(analyses_.subspan(index_), [&](const Analysis& one) {
      return !one.is_block && std::ranges::any_of(one.actions, [&](const Action& action) {
        return action.is<op::DropColumn>() && same_object(action.object, move_.parent) &&
               (column.empty() || action.part == column);
      });
    });
  }

  [[nodiscard]] std::vector<const KnownConstraint*> keys_to_parent() const {
    std::vector<const KnownConstraint*> keys;
    for (const KnownConstraint& one : child().constraints | std::views::values) {
      if (one.kind == ConstraintKind::kForeignKey && same_object(one.other, move_.parent)) keys.push_back(&one);
    }
    return keys;
  }

  MoveCheck read_statement() {
    auto copy = read_table_copy(statements_[index_].text);
    if (!copy) return std::unexpected(move_over_releases("another table with a join, an expression or a filter"));
    copy_ = std::move(*copy);
    if (copy_.targets.empty()) copy_.targets = child_columns_in_order();
    copy_.targets.resize(copy_.columns.size());
    return {};
  }

  MoveCheck read_key() {
    const std::vector<const KnownConstraint*> keys = keys_to_parent();
    if (keys.empty())
      return to_move("give " + describe(move_.child) + " a unique foreign key to " + describe(move_.parent));
    const auto found = std::ranges::find_if(keys, [&](const KnownConstraint* key) {
      return std::ranges::any_of(unique_keys_of(schema_, move_.child), [&](const KnownIndex& unique) {
        return unique.check.empty() && std::ranges::is_permutation(unique.columns, key->columns);
      });
    });
    if (found == keys.end())
      return std::unexpected(move_over_releases("a link table, whose foreign key is not unique,"));
    const KnownConstraint& key = **found;
    if (key.on_delete != "CASCADE") return to_move("let old code's deletes pass the foreign key", "ON DELETE CASCADE");
    move_.key = {key.definition.target_columns, key.columns};
    const auto is_required = [&](const std::string& name) {
      return parent().column(name) != nullptr && parent().column(name)->not_null && !is_dropped(name);
    };
    if (move_.key.of_parent.size() != key.columns.size() || !std::ranges::all_of(move_.key.of_parent, is_required))
      return to_move("let the foreign key name NOT NULL columns that stay");
    return {};
  }

  [[nodiscard]] std::vector<std::string> child_columns_in_order() const {
    std::vector<std::string> names;
    for (const Analysis& one : analyses_.first(index_)) {
      const Action& create = one.actions.front();
      if (!create.is<op::CreateTable>() || !same_object(create.object, move_.child)) continue;
      for (const Action& part : parts_of(create)) {
        if (part.is<op::AddColumn>()) names.push_back(part.part);
      }
    }
    return names;
  }

  MoveCheck read_copy() {
    const auto as_plain_copy = [] { return to_move("copy only the key and the dropped columns, each once"); };
    for (std::size_t i = 0; i < copy_.columns.size(); ++i) {
      const std::string& from = copy_.columns[i];
      const std::string& to = copy_.targets[i];
      if (parent().column(from) == nullptr || child().column(to) == nullptr || is_among(move_.values.of_parent, from))
        return as_plain_copy();
      const auto in_key = std::ranges::find(move_.key.of_child, to) - move_.key.of_child.begin();
      if (in_key != std::ranges::find(move_.key.of_parent, from) - move_.key.of_parent.begin()) return as_plain_copy();
      if (is_among(move_.key.of_child, to)) continue;
      if (!is_dropped(from)) return to_move("drop column " + from + " in this migration, or do not copy it");
      move_.values.of_parent.push_back(from);
      move_.values.of_child.push_back(to);
    }
    const std::vector<std::string>& moved = move_.values.of_parent;
    if (moved.empty() || moved.size() + move_.key.of_child.size() != copy_.columns.size()) return as_plain_copy();
    move_.has_every_row = copy_.any_not_null.empty();
    if (move_.has_every_row || std::ranges::is_permutation(copy_.any_not_null, moved)) return {};
    return to_move("copy every value", "WHERE " + join_text(moved, " OR ", [](const std::string& name) {
                                         return sql_name(name) + " IS NOT NULL";
                                       }));
  }

  MoveCheck check_tables() {
    if (parent().row_security || child().row_security)
      return std::unexpected(move_over_releases("another table, with row-level security on either,"));
    if (parent().partitioned || child().partitioned)
      return std::unexpected(move_over_releases("another table, if either is partitioned,"));
    if (schema_.use_of(move_.child) != Use::kNew)
      return to_move("create " + describe(move_.child) + " without IF NOT EXISTS");
    return {};
  }

  // Old code has never had to satisfy a constraint that only the new column has.
  [[nodiscard]] MoveCheck check_constraints(const std::string& from, const std::string& to) const {
    for (const Dependent& added : schema_.dependents_of(move_.child, to)) {
      const auto is_same = [&](const Dependent& old) {
        return old.kind == added.kind && same_object(old.other, added.other) && old.body &&
               old.body_with(from, to) == added.body_with(to, to);
      };
      if (added.kind != ConstraintKind::kNone &&
          std::ranges::none_of(schema_.dependents_of(move_.parent, from), is_same))
        return to_move("add " + added.description() + ", which old code may violate, in a later release");
    }
    return {};
  }

  MoveCheck check_columns() {
    for (std::size_t i = 0; i < move_.values.of_parent.size(); ++i) {
      const KnownColumn& from = *parent().column(move_.values.of_parent[i]);
      const KnownColumn& to = *child().column(move_.values.of_child[i]);
      if (from.has_default) return to_move("drop the default of column " + from.name + " in an earlier release");
      if (from.type != to.type)
        return to_move("give column " + to.name + " the type of " + from.name + " for this release",
                       type_sql(from.type));
      if (to.not_null && !from.not_null)
        return to_move("let column " + to.name + " be NULL for this release, as " + from.name + " can be");
      SYZYGY_TRY(check_constraints(from.name, to.name));
    }
    for (const auto& [name, column] : child().columns) {
      if (column.not_null && !column.has_default && !is_among(move_.key.of_child, name) &&
          !is_among(move_.values.of_child, name))
        return to_move("give the required column " + name + " a default");
    }
    return {};
  }

  // The triggers run as the application. The first step compares the live privileges too.
  MoveCheck check_privileges() {
    const Privileges& privileges = schema_.privileges();
    std::set<std::string> roles = privileges.roles_of(move_.parent);
    roles.merge(privileges.roles_of(move_.child));
    for (const std::string& role : roles) {
      if (privileges.by_default(role).empty() &&
          privileges.held(move_.parent, role) != privileges.held(move_.child, role))
        return to_move("grant " + (role.empty() ? "PUBLIC" : role) + " the same privileges on both tables");
    }
    return {};
  }

  [[nodiscard]] bool disturbs(const Action& action, std::size_t statement) const {
    const bool is_of_child = same_object(action.table(), move_.child);
    const bool is_of_parent = same_object(action.table(), move_.parent);
    if (has_unknown_effects(action)) return statement > index_;
    if (action.is<op::Write, op::Truncate>())
      return is_of_child || is_of_parent || names_object(analyses_[statement], move_.child);
    if (is_of_child) return action.is<op::CreateTrigger>() || (statement > index_ && !action.is<op::Adjust>());
    const bool is_of_column =
        is_among(move_.values.of_parent, action.part) || is_among(move_.key.of_parent, action.part);
    return is_of_parent && (action.is<op::Rename, op::Permit, op::Restrict>() ||
                            (is_of_column && !action.is<op::DropColumn, op::DropNotNull>()));
  }

  MoveCheck check_other_statements() {
    for (std::size_t i = 0; i < analyses_.size(); ++i) {
      if (i == index_ || std::ranges::count(move_.late_definitions, i) > 0) continue;
      if (std::ranges::any_of(analyses_[i].actions, [&](const Action& action) { return disturbs(action, i); }))
        return to_move("move line " + std::to_string(statements_[i].place.line) + " to another release");
    }
    return {};
  }

  std::span<const Statement> statements_;
  std::span<const Analysis> analyses_;
  std::size_t index_;
  Schema schema_;  // with the complete child
  TableCopy copy_;
  TableMove move_;
};

}  // namespace

std::optional<std::expected<TableMove, Fix>> table_move_at(std::span<const Statement> statements,
                                                           std::span<const Analysis> analyses, std::size_t index,
                                                           const Schema& schema) {
  const Action& copy = analyses[index].actions.front();
  const Use use = schema.use_of(copy.object);
  if (!copy.is<op::Insert>() || !reads_rows(copy) || use == Use::kInUse || use == Use::kTemporary ||
      schema.table(copy.object) == nullptr)
    return std::nullopt;
  TableMoveReader reader(statements, analyses, index, schema);
  if (!reader.find_parent()) return std::nullopt;
  return reader.read();
}

Fix move_over_releases(const std::string& place) {
  return {Fix::Kind::kCommand,
          "move the values yourself, because a move into " + place + " takes several releases; the steps are in",
          "syzygy explain copy-loses-writes"};
}

}  // namespace syzygy::migration
