#include "workflow/edit/schema_before.h"

#include <algorithm>
#include <set>
#include <span>
#include <utility>

#include "migration/schema/replay.h"
#include "migration/source/order.h"
#include "migration/source/steps.h"
#include "migration/sql/analysis/sqlite_replay.h"
#include "workflow/check/working_catalog.h"
#include "workflow/database_access.h"
#include "workflow/edit/obstacles.h"
#include "workflow/project.h"

namespace syzygy::workflow {
namespace {

// Replays the files to get SQLite's tables before the migration, and the migration's net effects.
migration::Schema sqlite_before(const std::vector<migration::Migration>& migrations,
                                const migration::Migration& migration, std::vector<migration::Analysis>& effects) {
  migration::SqliteReplay replay;
  migration::Schema schema;
  for (const migration::Migration* one = migrations.data(); one <= &migration; ++one) {
    if (one == &migration) {
      for (const migration::SqliteReplay::Table& table : replay.tables()) {
        migration::KnownTable known;
        known.name = {migration::ObjectKind::kTable, "", table.name};
        for (const migration::SqliteReplay::Column& column : table.columns) {
          known.add(migration::KnownColumn{.name = column.name,
                                           .type = column.type,
                                           .not_null = column.not_null,
                                           .has_default = column.fallback.has_value()});
        }
        schema.add(std::move(known));
      }
    }
    const auto statements = migration::statements_of(migration::Dialect::kSqlite, one->up);
    if (!statements) continue;  // reported when that migration is applied
    std::vector<migration::Analysis> analyses;
    for (const migration::Statement& statement : *statements)
      analyses.push_back(migration::analyze_statement(migration::Dialect::kSqlite, statement.text));
    effects = replay.effect(*statements, std::move(analyses));
  }
  return schema;
}

void add_repeatables(const std::vector<migration::Migration>& migrations,
                     const std::optional<EarlierRepeatables>& repeatables, migration::Schema& schema) {
  constexpr auto kDialect = migration::Dialect::kPostgres;
  for (const migration::Migration& one : repeatables ? repeatables->texts : migrations) {
    if (!one.repeatable) continue;
    const auto statements = migration::statements_of(kDialect, one.up).value_or(std::vector<migration::Statement>{});
    const auto analyses = migration::analyses_of(kDialect, statements, schema, one.schema);
    schema.begin_migration();
    for (std::size_t i = 0; i < analyses.size(); ++i) {
      if (repeatables) {
        schema.apply(statements[i].text, analyses[i]);
      } else {
        schema.apply(analyses[i]);
      }
    }
  }
}

}  // namespace

Result<std::set<std::string>> files_in_history(const Context& context, std::vector<migration::Migration> migrations,
                                               DatabaseAccess::Applied where) {
  const auto history = SYZYGY_TRY(context.database.history(context, where));
  migration::match_history(migrations, history);
  migrations = migration::as_written(std::move(migrations));
  const migration::DirectoryOrder order(migrations);
  std::set<std::string> paths;
  for (const migration::AppliedStep& step : history) {
    if (const migration::Migration* found = order.find(step.id)) paths.insert(found->up.path);
  }
  return paths;
}

Result<SchemaBefore> schema_before(const Context& context, const std::vector<migration::Migration>& migrations,
                                   const migration::Migration& migration,
                                   migration::Checkpoints<migration::Schema>& checkpoints,
                                   const std::optional<EarlierRepeatables>& repeatables) {
  const Config& config = context.config;
  const migration::Dialect dialect = dialect_of(config);
  SchemaBefore before;
  std::set<std::string> applied;  // the files
  if (!config.database.empty()) {
    applied = SYZYGY_TRY(files_in_history(context, migrations, DatabaseAccess::Applied::kAnywhere));
    if (dialect == migration::Dialect::kPostgres) {
      std::vector<bool> pending;
      for (const migration::Migration& one : std::span(migrations.data(), &migration + 1))
        pending.push_back(!applied.contains(one.up.path));
      auto live = SYZYGY_TRY(working_catalog(context, config.database, migrations, pending));
      before.database = std::move(live.schema);
      for (const std::string& definition : live.definitions)
        before.database->add_definition(migration::analyze_statement(dialect, definition).actions.front());
    }
  }
  const auto is_applied = [&](const migration::Migration& one) { return applied.contains(one.up.path); };
  if (is_applied(migration)) {
    return failure(ErrorCode::kFailedPrecondition, "SPLIT_REFUSED",
                   migration.up.path + ": migration " + migration.id.value +
                       " is already applied in that database, so the split files would never run there; make the "
                       "change in a new migration",
                   {{"file", migration.up.path}});
  }
  if (dialect == migration::Dialect::kSqlite) {
    before.directory = sqlite_before(migrations, migration, before.effects);
    return before;
  }
  const auto replay = [&](const migration::Migration& one, migration::Schema& schema) {
    return migration::replay_with_attachments(migration::statements_of(dialect, one.up), schema, one.schema);
  };
  // From here on, the database's schema must follow.
  const migration::Migration* first_lacking =
      before.database ? std::find_if_not(migrations.data(), &migration, is_applied) : &migration;
  const migration::Migration* first_of_branch =
      repeatables && !repeatables->texts.empty() ? migrations.data() + repeatables->position : &migration;
  const std::span common(migrations.data(), std::min(first_lacking, first_of_branch));
  before.directory = checkpoints.after(common, [&](migration::Schema& schema, std::size_t from) {
    for (const migration::Migration& one : common.subspan(from)) replay(one, schema);
  });
  for (const migration::Migration& one : std::span(migrations).subspan(common.size())) {
    if (&one == first_of_branch) add_repeatables(migrations, repeatables, before.directory);
    if (&one == &migration) break;
    const std::vector<migration::Analysis> analyses = replay(one, before.directory);
    if (!before.database || is_applied(one)) continue;
    before.is_settled = before.is_settled && leaves_obstacles(analyses);
    before.database->begin_migration();
    for (const migration::Analysis& analysis : analyses) before.database->apply(analysis);
  }
  if (before.database) before.database->prefer_definitions_of(before.directory);
  return before;
}

}  // namespace syzygy::workflow
