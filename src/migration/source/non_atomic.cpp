#include "migration/source/non_atomic.h"

#include <algorithm>
#include <initializer_list>
#include <set>
#include <string>
#include <vector>

#include "migration/schema/replay.h"
#include "migration/sql/analysis/script_analysis.h"
#include "migration/sql/text/lexer.h"
#include "migration/sql/uses/typed_literals.h"

namespace syzygy::migration {
namespace {

bool has_any_keyword(std::string_view text, std::initializer_list<std::string_view> keywords) {
  Lexer lexer(Dialect::kPostgres, text);
  while (const auto token = lexer.next_visible()) {
    if (token->is_any(keywords)) return true;
  }
  return false;
}

// Whether the string of an ADD VALUE occurs again. Only then are the earlier migrations replayed.
bool repeats_added_value(const std::vector<Statement>& statements, const std::vector<Analysis>& analyses) {
  std::set<std::string> added;
  const auto is_added = [&](const TypedLiteral& literal) { return added.contains(literal.value); };
  for (std::size_t i = 0; i < analyses.size(); ++i) {
    const Action& action = analyses[i].actions.front();
    if (action.is<op::AddEnumValue>()) {
      added.insert(action.part);
    } else if (!added.empty() && std::ranges::any_of(typed_literals(statements[i].text), is_added)) {
      return true;
    }
  }
  return false;
}

bool has_enum_type(const TypedLiteral& literal, const ObjectName& type, const Schema& schema) {
  const auto is_it = [&](const std::string& spelled) {
    return same_object(type_named(schema.stored_as(spelled)), type);
  };
  if (literal.column.empty()) return is_it(literal.type);
  bool found = false;
  for (const ObjectName& table : literal.tables) {
    const KnownColumn* column = schema.column(table, literal.column);
    if (column != nullptr ? !is_it(column->type) : schema.table(table) == nullptr) return false;
    found = found || column != nullptr;
  }
  return found;
}

// Applies the migration to the schema.
bool uses_added_value(const std::vector<Statement>& statements, Schema& schema) {
  schema.begin_migration();
  const std::vector<Analysis> analyses = analyses_of(Dialect::kPostgres, statements, schema);
  std::vector<const Action*> added;
  bool uses = false;
  for (std::size_t i = 0; i < analyses.size(); ++i) {
    const Action& action = analyses[i].actions.front();
    schema.apply(analyses[i]);
    // The same names then mean something else.
    if (sets(action, "search_path")) added.clear();
    if (action.is<op::Drop, op::Rename>())
      std::erase_if(added, [&](const Action* one) { return same_object(one->object, action.object); });
    // With IF NOT EXISTS, a database may have the value already. PostgreSQL 17 accepts the values of a new type.
    if (action.is<op::AddEnumValue>() && !action.if_exists && !analyses[i].is_block && !schema.is_new(action.object))
      added.push_back(&action);
    for (const TypedLiteral& literal : typed_literals(statements[i].text)) {
      uses = uses || std::ranges::any_of(added, [&](const Action* one) {
               return one->part == literal.value && has_enum_type(literal, one->object, schema);
             });
    }
  }
  return uses;
}

bool controls_transaction(const Analysis& analysis) {
  return analysis.actions.front().is<op::Begin, op::Commit, op::Rollback, op::Savepoint>();
}

}  // namespace

bool may_refuse_transaction(std::string_view text) {
  return has_any_keyword(
      text, {"CONCURRENTLY", "VACUUM", "REINDEX", "CLUSTER", "DATABASE", "TABLESPACE", "SYSTEM", "SUBSCRIPTION"});
}

void mark_non_atomic(std::span<Migration> migrations) {
  constexpr Dialect kDialect = Dialect::kPostgres;
  Schema schema;
  const Migration* replayed = migrations.data();  // `schema` has the migrations before it
  for (Migration& migration : migrations) {
    Script& up = migration.up;
    if (up.no_transaction || up.backfill) continue;
    if (!has_any_keyword(up.text, {"VALUE", "DO"}) && !may_refuse_transaction(up.text)) continue;  // a block may commit
    const auto statements = statements_of(kDialect, up);
    if (!statements) continue;
    const std::vector<Analysis> analyses = analyze_statements(kDialect, *statements);
    if (std::ranges::any_of(analyses, controls_transaction)) continue;
    up.no_transaction = std::ranges::count(analyses, InTransaction::kRefused, &Analysis::in_transaction) > 0;
    if (up.no_transaction || !repeats_added_value(*statements, analyses)) continue;
    for (; replayed != &migration; ++replayed) replay(kDialect, statements_of(kDialect, replayed->up), schema);
    up.no_transaction = uses_added_value(*statements, schema);
    ++replayed;
  }
}

}  // namespace syzygy::migration
