#include "migration/rewrite/dependents.h"

#include <algorithm>
#include <iterator>
#include <utility>

#include "migration/rewrite/block_definitions.h"
#include "migration/rewrite/column_substitution.h"
#include "migration/rewrite/deparse.h"
#include "migration/schema/replay.h"
#include "migration/sql/generated/validation.h"
#include "migration/sql/lexer.h"

namespace syzygy::migration {
namespace {

Statement statement_from(std::string_view text) { return {std::string(text), 0, {}, {}}; }

// The statements that may define something, or change what a name means.
std::vector<Statement> definitions_among(std::span<const Statement> statements) {
  std::vector<Statement> found;
  for (const Statement& statement : statements) {
    Lexer lexer(Dialect::kPostgres, statement.text);
    const Lexeme first = lexer.next_visible().value_or(Lexeme{});
    if (begins_definition(first) || first.is("SET") || first.is("RESET")) found.push_back(statement);
    if (!first.is("DO")) continue;
    if (const auto validation = read_validation(statement.text)) {
      found.push_back(statement_from(validation->add()));
      continue;
    }
    for (const std::string& definition : definitions_in_block(statement.text))
      found.push_back(statement_from(definition));
  }
  return found;
}

// What follows the table in a CREATE INDEX.
std::string index_body(std::string_view statement, const std::string& table) {
  Lexer lexer(Dialect::kPostgres, statement);
  while (const auto token = lexer.next_visible()) {
    if (token->is("USING") || token->kind == LexemeKind::kOpen)
      return without_table_name(statement.substr(token->offset), table);
  }
  return {};
}

Dependent dependent_for(const ObjectName& table, std::string name, const op::Constraint& definition) {
  Dependent made;
  made.table = table;
  made.name = std::move(name);
  made.kind = definition.kind;
  made.key = definition.columns;
  for (const auto* columns : {&definition.columns, &definition.included, &definition.computed_from})
    std::ranges::copy_if(*columns, std::back_inserter(made.columns), [](const auto& one) { return !one.empty(); });
  return made;
}

bool is_index_named(const Dependent& one, const ObjectName& index) {
  return one.is_index() && same_object({ObjectKind::kIndex, one.table.schema, one.name}, index);
}

}  // namespace

bool Dependent::uses(const ObjectName& of, const std::string& column) const {
  return (same_object(table, of) && std::ranges::count(columns, column) > 0) ||
         (same_object(other, of) && std::ranges::count(referenced, column) > 0);
}

bool Dependent::is_called(const ObjectName& of, std::string_view wanted) const {
  return name == wanted && same_object(table, of);
}

std::string Dependent::description() const {
  return (kind == ConstraintKind::kForeignKey ? "foreign key " : is_constraint ? "constraint " : "index ") + name;
}

Dependent Dependent::with_column(const ObjectName& of, const std::string& from, const std::string& to) const {
  Dependent renamed = *this;
  if (same_object(other, of)) std::ranges::replace(renamed.referenced, from, to);
  if (!same_object(table, of)) return renamed;
  std::ranges::replace(renamed.key, from, to);
  std::ranges::replace(renamed.columns, from, to);
  if (!body || kind == ConstraintKind::kForeignKey || renamed.columns == columns) return renamed;
  const std::string head = is_index() ? "CREATE INDEX ON t " : "ALTER TABLE t ADD CHECK ";
  renamed.body = substitute_column(head + *body, from, to);
  if (renamed.body) renamed.body->erase(0, head.size());
  return renamed;
}

Dependents Dependents::before(const SplitOptions& options, const Schema& directory) {
  Dependents found;
  for (const Migration& migration : options.earlier) {
    if (const auto statements = statements_of(Dialect::kPostgres, migration.up))
      found.apply(*statements, directory, migration.schema);
  }
  if (options.catalogue == nullptr) return found;
  for (const std::string& definition : options.definitions)
    found.apply(definition, analyze_statement(Dialect::kPostgres, definition));
  std::erase_if(found.all_, [&](const Dependent& one) {
    return one.is_constraint ? options.catalogue->constraint(one.table, one.name) == nullptr
                             : options.catalogue->index({ObjectKind::kIndex, one.table.schema, one.name}) == nullptr;
  });
  return found;
}

void Dependents::apply(std::span<const Statement> statements, const Schema& directory, std::string_view own) {
  const std::vector<Statement> definitions = definitions_among(statements);
  const std::vector<Analysis> analyses = analyses_of(Dialect::kPostgres, definitions, directory, own);
  for (std::size_t i = 0; i < analyses.size(); ++i) apply(definitions[i].text, analyses[i]);
}

void Dependents::apply(std::string_view statement, const Analysis& analysis) {
  for (const Action* action : in_order(analysis)) {
    if (action->is<op::CreateIndex>()) add_index(statement, *action);
    if (action->is<op::Drop, op::DropColumn, op::DropConstraint>()) drop(*action);
    if (action->is<op::Rename, op::SetSchema>()) rename(*action);
    const bool has_constraints =
        action->is<op::CreateTable, op::AddConstraint>() || (action->is<op::AddColumn>() && !parts_of(*action).empty());
    if (!has_constraints || action->object.kind != ObjectKind::kTable) continue;
    for (const ConstraintText& text : constraints_in(statement, action->position)) add_constraint(text, *action);
  }
  // A foreign key may precede the primary key of its own table.
  for (Dependent& key : all_) {
    if (key.kind == ConstraintKind::kForeignKey && key.referenced.empty()) key.referenced = primary_key_of(key.other);
  }
}

void Dependents::add_index(std::string_view statement, const Action& action) {
  const auto is_taken = [&](const std::string& name) { return find(action.on, name) != nullptr; };
  const std::string name = action.object.name.empty() ? index_name_of(statement, is_taken) : action.object.name;
  if (name.empty() || is_taken(name)) return;
  all_.push_back(dependent_for(action.on, name, action.get<op::CreateIndex>()));
  all_.back().body = index_body(statement, action.on.name);
}

void Dependents::add_constraint(const ConstraintText& text, const Action& owner) {
  Action action = analyze_statement(Dialect::kPostgres, "ALTER TABLE t ADD " + text.clause).actions.front();
  const auto* const definition = action.as<op::AddConstraint>();
  if (definition == nullptr) return;
  action.object = owner.object;
  if (!definition->using_index.empty()) {
    const auto index = std::ranges::find_if(
        all_, [&](const Dependent& one) { return one.is_called(owner.object, definition->using_index); });
    if (index == all_.end()) return;
    if (!action.part.empty()) index->name = action.part;
    index->kind = definition->kind;
    index->is_constraint = true;
    index->deferrable = definition->deferrable;
    return;
  }
  Dependent added = dependent_for(owner.object, action.part, *definition);
  if (added.name.empty()) {
    added.name = servers_name(action);
    for (int i = 1; !owner.if_exists && find(added.table, added.name) != nullptr; ++i)
      added.name = servers_name(action) + std::to_string(i);
  }
  if (find(added.table, added.name) != nullptr) return;
  added.is_constraint = true;
  added.deferrable = definition->deferrable;
  added.body = text.body;
  added.referenced = text.referenced;
  added.other = action.other;
  // The owner's names have been resolved with the migration's search_path.
  const auto resolve = [&](const Action& resolved) {
    if (added.other.schema.empty() && resolved.other.name == added.other.name) added.other = resolved.other;
    for (const Action& part : parts_of(resolved)) {
      if (added.other.schema.empty() && part.other.name == added.other.name) added.other = part.other;
    }
  };
  resolve(owner);
  std::ranges::for_each(parts_of(owner), resolve);
  all_.push_back(std::move(added));
}

void Dependents::drop(const Action& action) {
  if (!is_relation(action.object.kind)) return;
  std::erase_if(all_, [&](const Dependent& one) {
    if (action.is<op::DropColumn>()) return one.uses(action.object, action.part);
    if (action.is<op::DropConstraint>()) return one.is_constraint && one.is_called(action.object, action.part);
    return is_index_named(one, action.object) || same_object(one.table, action.object) ||
           same_object(one.other, action.object);
  });
}

void Dependents::rename(const Action& action) {
  if (!is_relation(action.object.kind)) return;
  for (Dependent& one : all_) {
    if (action.is<op::RenameColumn>()) {
      if (one.uses(action.object, action.part)) one = one.with_column(action.object, action.part, new_name_of(action));
    } else if (action.is<op::RenameConstraint>() ? one.is_called(action.object, action.part)
                                                 : is_index_named(one, action.object)) {
      one.name = new_name_of(action);
    } else {
      if (same_object(one.table, action.object)) one.table = name_after(action);
      if (same_object(one.other, action.object)) one.other = name_after(action);
    }
  }
}

std::vector<std::string> Dependents::primary_key_of(const ObjectName& table) const {
  const auto key = std::ranges::find_if(all_, [&](const Dependent& one) {
    return one.kind == ConstraintKind::kPrimaryKey && same_object(one.table, table);
  });
  return key == all_.end() ? std::vector<std::string>() : key->key;
}

std::vector<Dependent> Dependents::on(const ObjectName& table, const std::string& column) const {
  std::vector<Dependent> found;
  std::ranges::copy_if(all_, std::back_inserter(found), [&](const Dependent& one) { return one.uses(table, column); });
  return found;
}

const Dependent* Dependents::find(const ObjectName& table, std::string_view name) const {
  const auto found = std::ranges::find_if(all_, [&](const Dependent& one) { return one.is_called(table, name); });
  return found == all_.end() ? nullptr : &*found;
}

}  // namespace syzygy::migration
