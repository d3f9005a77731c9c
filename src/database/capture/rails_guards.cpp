#include "capture/rails_guards.h"

#include <algorithm>
#include <array>
#include <ranges>

#include "migration/sql/analysis.h"
#include "migration/sql/editing/existence_tests.h"

namespace syzygy::capture {
namespace {

using migration::Action;

// Rails puts the guard of these methods into its SQL.
constexpr auto kGuardedInSql =
    std::to_array<std::string_view>({"create_table", "create_join_table", "drop_table", "drop_join_table", "add_index",
                                     "t.index", "create_schema", "drop_schema", "drop_enum", "add_enum_value"});

constexpr auto kExistenceTests = std::to_array<std::string_view>(
    {"column_exists?", "table_exists?", "view_exists?", "data_source_exists?", "index_exists?", "index_name_exists?",
     "foreign_key_exists?", "check_constraint_exists?", "column_names.include?", "columns_hash", "tables.include?"});

struct GuardedMethod {
  std::string_view name;
  bool (*sends)(const Action&);
  bool is_reference = false;  // `:user` stands for user_id and user_type
};

template <class Kind>
bool is_of_kind(const Action& action) {
  return action.is<Kind>();
}

bool drops_index(const Action& action) {
  return action.is<migration::op::Drop>() && action.object.kind == migration::ObjectKind::kIndex;
}

constexpr auto kGuardedInRuby = std::to_array<GuardedMethod>({
    {"add_column", is_of_kind<migration::op::AddColumn>},
    {"add_reference", is_of_kind<migration::op::AddColumn>, true},
    {"remove_column", is_of_kind<migration::op::DropColumn>},
    {"remove_reference", is_of_kind<migration::op::DropColumn>, true},
    {"remove_index", drops_index},
    {"remove_foreign_key", is_of_kind<migration::op::DropConstraint>},
    {"remove_check_constraint", is_of_kind<migration::op::DropConstraint>},
});

// Empty if the call has none.
std::string guard_option_of(const std::string& call) {
  for (const char* option : {"if_not_exists", "if_exists"}) {
    if (has_identifier(call, option) && !call.contains(std::string(option) + ": false")) return option;
  }
  return {};
}

bool call_names(const std::string& call, const GuardedMethod& method, const Action& action) {
  const std::string part = method.is_reference ? action.part.substr(0, action.part.rfind('_')) : action.part;
  return has_identifier(call, action.object.name) && (part.empty() || has_identifier(call, part));
}

// The statements that the call has sent; none if that is not certain.
std::vector<std::string*> statements_of_call(const std::string& call, const GuardedMethod& method,
                                             const std::vector<std::string>& calls, RecordedMigration& recorded) {
  std::vector<std::string*> alike;
  std::vector<std::string*> named;
  for (std::string& sql : recorded.transactions | std::views::join) {
    const migration::Analysis analysis = analyze_statement(migration::Dialect::kPostgres, sql);
    if (analysis.is_block || analysis.actions.size() != 1 || !method.sends(analysis.actions.front())) continue;
    alike.push_back(&sql);
    if (call_names(call, method, analysis.actions.front())) named.push_back(&sql);
  }
  if (!named.empty()) return named;
  // Rails has generated the name. That is still unambiguous if each call is guarded, and has sent one statement.
  std::size_t guarded = 0;
  for (const std::string& other : calls) {
    if (!has_identifier(other, method.name)) continue;
    if (guard_option_of(other).empty()) return {};
    ++guarded;
  }
  return guarded == alike.size() ? alike : named;
}

// Returns the guard of the call if it could not be kept; otherwise nothing.
std::string keep_guard(const std::string& call, const std::vector<std::string>& calls, RecordedMigration& recorded) {
  const auto is_called = [&](std::string_view name) { return has_identifier(call, name); };
  if (const auto* test = std::ranges::find_if(kExistenceTests, is_called); test != kExistenceTests.end())
    return std::string(*test);
  std::string option = guard_option_of(call);
  if (option.empty() || std::ranges::any_of(kGuardedInSql, is_called)) return {};
  const auto* method = std::ranges::find_if(kGuardedInRuby, is_called, &GuardedMethod::name);
  if (method == kGuardedInRuby.end() || (is_called("foreign_key") && !call.contains("foreign_key: false")))
    return option;
  const std::vector<std::string*> statements = statements_of_call(call, *method, calls, recorded);
  for (std::string* sql : statements) *sql = migration::with_existence_test(*sql);
  return statements.empty() ? option : "";
}

}  // namespace

RecordedMigration with_rails_guards(RecordedMigration migration) {
  if (!migration.program.empty() || !migration.source || !migration.source->name.ends_with(".rb")) return migration;
  const std::vector<std::string> calls = ruby_statements(without_down_code(migration.source->text));
  RecordedMigration guarded = migration;
  for (const std::string& call : calls) {
    const std::string lost = keep_guard(call, calls, guarded);
    if (lost.empty()) continue;
    migration.program = "Rails evaluates its " + lost + " in Ruby";
    return migration;
  }
  return guarded;
}

}  // namespace syzygy::capture
