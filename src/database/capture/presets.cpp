#include "capture/presets.h"

#include <initializer_list>
#include <string_view>

#include "base/join.h"
#include "capture/rails_databases.h"
#include "migration/source/text.h"

namespace syzygy::capture {
namespace {

// Empty if none of them exists.
std::string first_existing(const std::filesystem::path& root, std::initializer_list<std::string_view> names) {
  for (const std::string_view name : names) {
    if (std::error_code error; std::filesystem::exists(root / name, error)) return std::string(name);
  }
  return {};
}

std::optional<Preset> alembic_preset(const std::filesystem::path& root) {
  const std::string settings = first_existing(root, {"alembic.ini", "migrations/alembic.ini", "alembic/alembic.ini"});
  if (settings.empty()) return std::nullopt;
  const bool nested = settings.contains('/');
  // Flask-Migrate's env.py works only inside the application.
  const bool flask =
      nested && migration::read_bytes((root / settings).replace_filename("env.py")).value_or("").contains("from flask");
  const std::string alembic = flask ? "flask db" : nested ? "alembic -c " + settings : "alembic";
  return Preset{flask ? "Flask-Migrate" : "Alembic",
                settings,
                {.status = alembic + " current",
                 .run = alembic + " upgrade heads",
                 .run_to = alembic + " upgrade {id}",
                 .history = {"", "alembic_version", "version_num"}}};
}

// DATABASE_URL replaces only the primary database, and the plain tasks would migrate the others too. Rails defines
// the tasks with :primary only in an environment that has others, so the shell chooses.
std::string primary_suffix(const std::filesystem::path& root) {
  const std::vector<std::string> environments =
      environments_with_several_databases(migration::read_bytes(root / "config/database.yml").value_or(""));
  if (environments.empty()) return {};
  return "$(case ${RAILS_ENV:-${RACK_ENV:-development}} in (" + join_text(environments, "|") +
         ") echo :primary;; esac)";
}

std::optional<Preset> rails_preset(const std::filesystem::path& root) {
  if (first_existing(root, {"bin/rails"}).empty()) return std::nullopt;
  const auto task = [suffix = primary_suffix(root)](const std::string& name) {
    // With its own schema file, Rails would load that instead of migrating, and overwrite it afterwards.
    return "SCHEMA={tmp}/schema bin/rails " + name + suffix;
  };
  return Preset{"Rails",
                "bin/rails",
                {.status = task("db:migrate:status"),
                 .run = task("db:migrate"),
                 .run_to = task("db:migrate:up") + " VERSION={id}",
                 .history = {"", "schema_migrations", "version"},
                 .ignore = {"ar_internal_metadata"}}};
}

std::optional<Preset> knex_preset(const std::filesystem::path& root) {
  const std::string settings = first_existing(root, {"knexfile.js", "knexfile.cjs", "knexfile.mjs", "knexfile.ts"});
  if (settings.empty()) return std::nullopt;
  const std::string knex = "node_modules/.bin/knex --knexfile " + settings;
  return Preset{"Knex",
                settings,
                {.status = knex + " migrate:list",
                 .run = knex + " migrate:latest",
                 .run_to = knex + " migrate:up {id}",
                 .history = {"", "knex_migrations", "name"},
                 .ignore = {"knex_migrations_lock"}}};
}

// TypeORM's command line cannot stop at a migration. The arguments are the data source's file and the migration's name.
constexpr std::string_view kTypeOrmRunOne =
    "const [file, name] = process.argv.slice(1), exported = require(file); "
    "const source = [exported, ...Object.values(exported)].find((one) => one?.runMigrations); "
    "source.setOptions({ migrationsRun: false, synchronize: false, dropSchema: false }).initialize().then(async () => "
    "{ "
    "source.migrations = source.migrations.filter((one) => (one.name ?? one.constructor.name) === name); "
    "await source.runMigrations({ transaction: `each` }); await source.destroy(); })";

std::optional<Preset> typeorm_preset(const std::filesystem::path& root) {
  const std::string source =
      first_existing(root, {"data-source.js", "src/data-source.js", "data-source.ts", "src/data-source.ts",
                            "src/database/data-source.ts", "src/db/data-source.ts", "ormconfig.js", "ormconfig.ts"});
  if (source.empty() || !migration::read_bytes(root / source).value_or("").contains("typeorm")) return std::nullopt;
  const bool typescript = source.ends_with(".ts");
  const std::string typeorm = typescript ? "node_modules/.bin/typeorm-ts-node-commonjs" : "node_modules/.bin/typeorm";
  return Preset{"TypeORM",
                source,
                {.status = typeorm + " migration:show -d " + source,
                 .run = typeorm + " migration:run -d " + source,
                 .run_to = std::string(typescript ? "node -r ts-node/register" : "node") + " -e '" +
                           std::string(kTypeOrmRunOne) + "' ./" + source + " {id}",
                 .history = {"", "migrations", "name"}}};
}

}  // namespace

std::optional<Preset> detect_preset(const std::filesystem::path& root) {
  for (const auto detect : {alembic_preset, rails_preset, knex_preset, typeorm_preset}) {
    if (auto preset = detect(root)) return preset;
  }
  return std::nullopt;
}

bool runs_one_migration(const Tool& tool) {
  const std::string& command = tool.run_to;
  const bool filters_typeorm = command.contains("source.migrations = source.migrations.filter(");
  return command.contains("db:migrate:up") || command.contains("migrate:up {id}") || filters_typeorm;
}

}  // namespace syzygy::capture
