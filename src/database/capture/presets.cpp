#include "capture/presets.h"

#include <algorithm>
#include <initializer_list>
#include <sstream>
#include <string_view>
#include <utility>
#include <vector>

#include "base/join.h"
#include "capture/rails_databases.h"
#include "migration/plan/suggestion.h"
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

bool holds_other_peoples_code(const std::filesystem::path& directory) {
  const std::string name = directory.filename().string();
  return name.starts_with('.') || name == "node_modules" || name == "site-packages" || name == "tests" ||
         name == "examples" || !first_existing(directory, {"pyvenv.cfg", "conda-meta"}).empty();
}

// The nearest file of that name in the project, relative to `root`; empty if there is none.
std::string nearest_file(const std::filesystem::path& root, std::string_view name) {
  constexpr int kDepthMax = 5;
  std::vector<std::filesystem::path> level{""};
  for (int depth = 0; depth <= kDepthMax; ++depth) {
    std::ranges::sort(level);
    for (const std::filesystem::path& directory : level) {
      if (!first_existing(root / directory, {name}).empty()) return (directory / name).string();
    }
    for (const std::filesystem::path& directory : std::exchange(level, {})) {
      std::error_code error;
      for (const auto& entry : std::filesystem::directory_iterator(root / directory, error)) {
        if (entry.is_directory(error) && !entry.is_symlink(error) && !holds_other_peoples_code(entry.path()))
          level.push_back(directory / entry.path().filename());
      }
    }
  }
  return {};
}

// Alembic resolves a relative script_location in the working directory, which shows where the project runs it.
bool runs_beside_settings(const std::filesystem::path& root, const std::filesystem::path& settings) {
  std::istringstream lines(migration::read_bytes(root / settings).value_or(""));
  std::string location;
  for (std::string line; location.empty() && std::getline(lines, line);) {
    if (line.starts_with("script_location")) std::istringstream(line.substr(line.find_first_of("=:") + 1)) >> location;
  }
  if (location.starts_with("%(here)s/")) return true;
  return first_existing(root, {location + "/env.py"}).empty() &&
         !first_existing(root / settings.parent_path(), {location + "/env.py"}).empty();
}

std::optional<Preset> alembic_preset_with(const std::filesystem::path& root, const std::string& settings) {
  if (settings.empty()) return std::nullopt;
  const std::filesystem::path directory = std::filesystem::path(settings).parent_path();
  // Flask-Migrate's env.py works only inside the application, whose directory has the folder with both files.
  const bool flask =
      !directory.empty() && migration::read_bytes(root / directory / "env.py").value_or("").contains("from flask");
  const auto within = [](const std::filesystem::path& path, const std::string& command) {
    return path.empty() ? command : "cd " + migration::shell_argument(path.string()) + " && " + command;
  };
  const std::string alembic = flask ? within(directory.parent_path(), "flask db")
                              : directory.empty() || runs_beside_settings(root, settings)
                                  ? within(directory, "alembic")
                                  : "alembic -c " + migration::shell_argument(settings);
  return Preset{flask ? "Flask-Migrate" : "Alembic",
                settings,
                {.status = alembic + " current",
                 .run = alembic + " upgrade heads",
                 .run_to = alembic + " upgrade {id}",
                 .history = {"", "alembic_version", "version_num"}}};
}

std::optional<Preset> alembic_preset(const std::filesystem::path& root) {
  return alembic_preset_with(root,
                             first_existing(root, {"alembic.ini", "migrations/alembic.ini", "alembic/alembic.ini"}));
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
  // Last, because in a project of another tool it belongs to another service.
  return alembic_preset_with(root, nearest_file(root, "alembic.ini"));
}

std::string evidence_of_alembic(const std::filesystem::path& root) {
  std::string settings = nearest_file(root, "alembic.ini");
  return settings.empty() ? nearest_file(root, "script.py.mako") : settings;
}

bool runs_one_migration(const Tool& tool) {
  const std::string& command = tool.run_to;
  const bool filters_typeorm = command.contains("source.migrations = source.migrations.filter(");
  return command.contains("db:migrate:up") || command.contains("migrate:up {id}") || filters_typeorm;
}

}  // namespace syzygy::capture
