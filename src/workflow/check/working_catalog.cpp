#include "workflow/check/working_catalog.h"

#include <algorithm>

#include "migration/sql/analysis.h"

namespace syzygy::workflow {
namespace {

// Whether the migration tells the working schema from `public`, which an unqualified name stands for otherwise.
bool distinguishes_schemas(const migration::Migration& migration, const LiveSchema& live) {
  constexpr auto kDialect = migration::Dialect::kPostgres;
  if (!migration.schema.empty()) return true;
  const auto is_explicit = [&](const migration::ObjectName& name) {
    return name.schema == live.working_schema ||
           (name.schema == "public" && live.schema.exists({name.kind, live.working_schema, name.name}));
  };
  const auto names_schema = [&](const migration::Action& action) {
    return is_explicit(action.object) || is_explicit(action.on) || is_explicit(action.other) ||
           migration::sets(action, "search_path");
  };
  const auto statements = migration::statements_of(kDialect, migration.up);
  return statements && std::ranges::any_of(*statements, [&](const migration::Statement& statement) {
           const migration::Analysis analysis = migration::analyze_statement(kDialect, statement.text);
           return std::ranges::any_of(analysis.actions, names_schema);
         });
}

}  // namespace

Result<LiveSchema> working_catalog(const Context& context, const std::string& url,
                                   const std::vector<migration::Migration>& migrations,
                                   const std::vector<bool>& pending) {
  auto live = SYZYGY_TRY(context.database.catalog(context, url, CatalogNames::kQualified));
  if (live.working_schema.empty() || live.working_schema == "public" || !context.config.tenants.empty()) return live;
  for (std::size_t i = 0; i < pending.size(); ++i) {
    if (pending[i] && distinguishes_schemas(migrations[i], live)) return live;
  }
  return context.database.catalog(context, url, CatalogNames::kUnqualified);
}

}  // namespace syzygy::workflow
