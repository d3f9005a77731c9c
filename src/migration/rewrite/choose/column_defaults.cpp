#include "migration/rewrite/choose/column_defaults.h"

#include <optional>
#include <ranges>
#include <vector>

#include "base/text.h"
#include "migration/schema/builtin_types.h"
#include "migration/schema/replay.h"
#include "migration/source/formats.h"
#include "migration/sql/editing/clause_text.h"
#include "migration/sql/text/keywords.h"

namespace syzygy::migration {
namespace {

// Nullopt if the action leaves the column's default alone; otherwise as earlier_default().
std::optional<std::string> default_after(const std::string& statement, const Action& action, const ObjectName& table,
                                         const std::string& column) {
  // Unlike runs_unknown_code(), this omits a call. Calls beside a table's name are common, and rarely change a default.
  if (action.is<op::HiddenCode, op::Unknown>()) return "";
  if (action.is<op::RenameObject, op::SetSchema>() && related(name_after(action), table)) return "";
  if (!related(action.object, table)) return std::nullopt;
  if (action.is<op::RenameColumn>() && new_name_of(action) == column) return "";
  if (action.is<op::CreateTable>()) {
    for (const Action& part : parts_of(action)) {
      if (part.is<op::AddColumn>() && part.part == column && !action.if_exists) return written_default(statement, part);
    }
    return "";
  }
  if (action.part == column && action.is<op::AlterColumnType>()) return "";  // the default keeps its former type
  if (action.part != column || !action.is<op::AddColumn, op::SetDefault, op::DropDefault>()) return std::nullopt;
  return action.if_exists ? "" : written_default(statement, action);
}

}  // namespace

std::string written_default(std::string_view statement, const Action& action) {
  constexpr std::string_view kKeyword = "DEFAULT";
  const std::size_t begin = offset_of(Dialect::kPostgres, statement, action);
  const std::string_view clause = statement.substr(begin, clause_end(Dialect::kPostgres, statement, begin) - begin);
  if (action.is<op::AddColumn>()) return read_new_column(clause).default_value;
  const std::size_t keyword = find_keyword(Dialect::kPostgres, clause, kKeyword);
  if (keyword == std::string_view::npos || action.is<op::AddIdentity>()) return {};
  return std::string(from_first_token(Dialect::kPostgres, clause.substr(keyword + kKeyword.size())));
}

std::string earlier_default(const SplitOptions& options, const Schema& directory, const ObjectName& table,
                            const std::string& column) {
  if (options.is_later_part || options.drop_defaults) return {};
  const std::string name = to_lower(table.name);
  for (const Migration& migration : std::views::reverse(options.earlier)) {
    if (!to_lower(migration.up.text).contains(name)) continue;
    const auto statements = statements_of(Dialect::kPostgres, migration.up);
    if (!statements) return {};
    const std::vector<Analysis> analyses = analyses_of(Dialect::kPostgres, *statements, directory, migration.schema);
    std::optional<std::string> latest;
    for (std::size_t i = 0; i < analyses.size(); ++i) {
      for (const Action* action : in_order(analyses[i])) {
        if (const auto value = default_after((*statements)[i].text, *action, table, column))
          latest = analyses[i].is_block ? "" : *value;
      }
    }
    if (latest) return *latest;
  }
  return {};
}

bool defaults_to_null(const Schema& schema, std::string_view type) {
  const ObjectName name = type_named(type);
  const bool is_enum = schema.parts_of(name) != nullptr;
  return type.ends_with("[]") || is_enum || (name.schema.empty() && is_servers_own(name.name));
}

}  // namespace syzygy::migration
