// Flyway's directories and subfolders: V1_2__name.sql, U1_2__name.sql (down migration), B1_2__name.sql (baseline for
// new databases) and R__name.sql (rerun when it changes), each with an optional NAME.sql.conf.
#include <algorithm>
#include <boost/crc.hpp>
#include <set>

#include "base/name.h"
#include "base/sha256.h"
#include "base/text.h"
#include "migration/source/flyway_settings.h"
#include "migration/source/formats.h"
#include "migration/source/markers.h"
#include "migration/source/project.h"

namespace syzygy::migration {
namespace {

// "V1_2__add_email.sql" -> V, "1.2", "add_email"; nullopt: no such name.
struct Name {
  char prefix = 'V';
  std::string version;
  std::string description;
};

std::string_view base_name(std::string_view name) { return name.substr(name.find_last_of('/') + 1); }

std::optional<Name> parse(std::string_view file_name, std::string_view ending = ".sql") {
  const std::string_view name = base_name(file_name);
  if (!name.ends_with(ending)) return std::nullopt;
  const std::string_view stem = name.substr(0, name.size() - ending.size());
  const auto cut = std::min(stem.find("__"), stem.size());  // the description is optional
  if (cut == 0) return std::nullopt;
  Name parsed{stem.front(), std::string(stem.substr(1, cut - 1)),
              std::string(stem.substr(std::min(cut + 2, stem.size())))};
  if (parsed.prefix == 'R') return parsed.version.empty() ? std::optional(parsed) : std::nullopt;
  if (parsed.prefix != 'V' && parsed.prefix != 'U' && parsed.prefix != 'B') return std::nullopt;
  std::ranges::replace(parsed.version, '_', '.');
  const bool numbers = !parsed.version.empty() && parsed.version.front() != '.' && parsed.version.back() != '.' &&
                       !parsed.version.contains("..") &&
                       parsed.version.find_first_not_of("0123456789.") == std::string::npos;
  return numbers ? std::optional(parsed) : std::nullopt;
}

// "V2.sql" is too common a name to identify the tool.
bool recognises_flyway(const Listing& listing) {
  return std::ranges::any_of(listing.files, [](const SourceFile& file) {
    return base_name(file.name).contains("__") && parse(file.name).has_value();
  });
}

// afterMigrate.sql, beforeEachMigrate__grants.sql. New versions of Flyway add events.
bool is_callback(std::string_view name) {
  const auto has_event = [&](std::string_view when) {
    return name.starts_with(when) && name.size() > when.size() && name[when.size()] >= 'A' && name[when.size()] <= 'Z';
  };
  return has_event("before") || has_event("after") || name.starts_with("createSchema");
}

// Skips a file that is no migration, as Flyway does, unless the schema may depend on it.
Result<void> skip_other_file(const Listing& listing, const SourceFile& file, const SourceOptions& options) {
  const std::string_view name = base_name(file.name);
  if (is_callback(name)) {
    return bad_name(file,
                    "this is a callback of Flyway, and callbacks are not run by syzygy. Move its statements into a "
                    "migration or into your pipeline, then add this as the first line of syzygy.toml: exclude = [\"" +
                        escape_controls(name) + "\"]");
  }
  // It may be the Flyway file that is out of place, among the migrations of another format.
  const bool numbered = file.name.find_first_not_of("0123456789") != 0;
  if (numbered && options.format.empty() && listing.settings.empty()) {
    return bad_name(file,
                    "the other files of this directory are Flyway's (V1__name.sql, U1__name.sql, R__name.sql), and "
                    "this one is not; rename it, or move it elsewhere (callbacks are not run by syzygy)");
  }
  note_skipped(options, file.path, "Flyway reads only names such as V1__name.sql, U1__name.sql and R__name.sql");
  return {};
}

// Notes what Flyway would run besides the directory's SQL.
void tell_other_code(const Listing& listing, const SourceOptions& options, const FlywaySettings& settings) {
  constexpr std::string_view kNoCallbacks = "syzygy does not run Flyway's callbacks";
  if (!settings.callback_locations.empty()) note_skipped(options, settings.callback_locations, kNoCallbacks);
  for (const auto& [name, unused] : listing.others) {
    for (const std::string_view ending : {".sh", ".bash", ".py", ".ps1", ".cmd", ".bat"}) {
      if (!name.ends_with(ending)) continue;
      if (is_callback(base_name(name))) note_skipped(options, listing.path / name, kNoCallbacks);
      if (parse(name, ending)) note_skipped(options, listing.path / name, "syzygy does not run Flyway's scripts");
    }
  }
}

// refinery has V and U files too, but only with whole numbers.
bool certainly_flyway(const Listing& listing) {
  return !listing.settings.empty() || std::ranges::any_of(listing.files, [](const SourceFile& file) {
    const auto name = parse(file.name);
    return name && (name->prefix == 'R' || name->prefix == 'B' || name->version.contains('.'));
  });
}

// As Flyway computes it: CRC32 over the lines, without their ends; a signed number.
std::string checksum(std::string_view text) {
  boost::crc_32_type crc;
  for (const Line& line : lines_of(text)) crc.process_bytes(line.text.data(), line.text.size());
  return std::to_string(static_cast<std::int32_t>(crc.checksum()));
}

// "1.0" and "1" are one version to Flyway.
std::string without_zeros(std::string version) {
  while (version.ends_with(".0")) version.resize(version.size() - 2);
  return version;
}

// NAME.sql.conf
struct Settings {
  std::optional<bool> in_transaction;
  std::optional<bool> fills_placeholders;  // nullopt: use the directory's settings
  std::string should_execute;              // "true", "${env}==prod"; empty if not set
  std::size_t should_execute_line = 0;
};

Result<Settings> read_settings(const Listing& listing, const SourceFile& file) {
  Settings settings;
  const auto found = listing.others.find(file.name + ".conf");
  if (found == listing.others.end()) return settings;
  const SourceFile conf{found->first, listing.path / found->first, {}, {}};
  for (const Line& line : lines_of(found->second)) {
    std::string_view text = trimmed(line.text);
    if (text.ends_with('\r')) text = trimmed(text.substr(0, text.size() - 1));
    if (text.empty() || text.starts_with('#') || text.starts_with('!')) continue;
    const auto equals = text.find_first_of("=:");
    const std::string key(trimmed(text.substr(0, equals)));
    const std::string_view written = equals == std::string_view::npos ? "" : trimmed(text.substr(equals + 1));
    const std::string value = to_lower(written);
    if (key == "shouldExecute") {
      settings.should_execute = written;
      settings.should_execute_line = line.number;
    } else if ((key == "executeInTransaction" || key == "placeholderReplacement") &&
               (value == "true" || value == "false")) {
      if (key == "executeInTransaction") settings.in_transaction = value == "true";
      if (key == "placeholderReplacement") settings.fills_placeholders = value == "true";
    } else if (key != "encoding" || value != "utf-8") {
      return bad_line("MIGRATIONS_FORMAT", conf, line.number,
                      "\"" + ascii_excerpt(text) +
                          "\" is not a supported setting; syzygy supports executeInTransaction, "
                          "placeholderReplacement, shouldExecute, and encoding=UTF-8");
    }
  }
  return settings;
}

// Where the values come from, the later ones winning: flyway.conf, flyway.toml, the environment, --placeholder.
Result<FlywaySettings> directory_settings(const Listing& listing, const SourceOptions& options) {
  FlywaySettings settings;
  for (const SourceFile& file : listing.settings) {
    if (file.name.ends_with(".toml")) {
      SYZYGY_TRY(read_flyway_toml(file.text, file.path.string(), options.environment, settings));
    } else {
      read_flyway_conf(file.text, options.environment, settings);
    }
  }
  read_flyway_environment(options.environment, settings);
  auto& values = settings.placeholders.values;
  const std::string built_in = "flyway" + settings.separator;
  values[to_lower(built_in + "table")] = settings.table;
  values[to_lower(built_in + "environment")] = settings.environment;
  const std::string schema = settings.first_schema();
  values[to_lower(built_in + "defaultSchema")] = !schema.empty()                       ? schema
                                                 : options.dialect == Dialect::kSqlite ? "main"
                                                                                       : "public";
  for (const auto& [name, value] : options.placeholders) {
    const bool of_connection = name.starts_with("flyway:");
    values[to_lower(of_connection ? built_in + name.substr(7) : name)] = value;
  }
  return settings;
}

// As in Flyway: the default schema comes first, and missing schemas are created.
ProjectSchemas schemas_of(const FlywaySettings& settings) {
  ProjectSchemas schemas;
  schemas.first = settings.first_schema();
  schemas.create = settings.create_schemas;
  schemas.history = settings.table;
  if (!schemas.first.empty()) schemas.all.push_back(schemas.first);
  for (const std::string& schema : settings.schemas) {
    if (std::ranges::find(schemas.all, schema) == schemas.all.end()) schemas.all.push_back(schema);
  }
  return schemas;
}

// Evaluates shouldExecute in NAME.sql.conf: true, false, A==B or A!=B, with placeholders. If false, Flyway skips the
// file.
Result<bool> should_execute(const Listing& listing, const SourceFile& file, const FlywaySettings& flyway) {
  const auto settings = read_settings(listing, file);
  if (!settings || settings->should_execute.empty()) return true;  // read_one() reports invalid settings
  const auto refuse = [&](const std::string& why) {
    const SourceFile conf{file.name + ".conf", listing.path / (file.name + ".conf"), {}, {}};
    return bad_line("MIGRATIONS_FORMAT", conf, settings->should_execute_line,
                    "shouldExecute=" + escape_controls(settings->should_execute) + " " + why);
  };
  FlywayPlaceholders placeholders = flyway.placeholders;
  placeholders.filled_in = true;
  const auto text = fill_flyway(settings->should_execute, placeholders);
  if (!text) {
    return refuse("has the placeholder " + escape_controls(text.error().what) + ", which " + text.error().why +
                  "; give it with --placeholder NAME=VALUE");
  }
  const std::string word = to_lower(trimmed(*text));
  if (word == "true" || word == "false") return word == "true";
  const std::string& rule = settings->should_execute;
  const auto sign = std::min(text->find("=="), text->find("!="));
  const bool more = rule.contains("&&") || rule.contains("||") || rule.contains('(');
  if (sign == std::string::npos || more) {
    return refuse("is not a supported condition; syzygy supports true, false, A==B and A!=B");
  }
  const bool same =
      trimmed(std::string_view(*text).substr(0, sign)) == trimmed(std::string_view(*text).substr(sign + 2));
  return same == ((*text)[sign] == '=');
}

// The file with its placeholders substituted. Values may be secret, so messages contain only names.
Result<std::string> filled(const SourceFile& file, const FlywaySettings& settings) {
  FlywayPlaceholders placeholders = settings.placeholders;
  const std::string built_in = "flyway" + settings.separator;
  placeholders.values[to_lower(built_in + "filename")] = base_name(file.name);
  auto text = fill_flyway(file.text, placeholders);
  if (text) return std::move(*text);
  const auto& [offset, what, why] = text.error();
  const auto line = 1 + std::count(file.text.begin(), file.text.begin() + static_cast<std::ptrdiff_t>(offset), '\n');
  const std::string name = what.substr(std::min(placeholders.prefix.size(), what.size()));
  const bool changes = to_lower(name).starts_with(to_lower(built_in));
  const bool forces_rerun =
      parse(file.name)->prefix == 'R' && to_lower(name).starts_with(to_lower(built_in + "timestamp"));
  const std::string rerun =
      forces_rerun ? ". The file then runs only when its text changes, not at every deployment" : "";
  return bad_line(
      "MIGRATIONS_FORMAT", file, static_cast<std::size_t>(line),
      "\"" + escape_controls(what) + "\" is a placeholder of Flyway that " + why +
          (changes ? " here, since it would differ from region to region; write it out" + rerun
                   : "; give it with --placeholder NAME=VALUE, as flyway.placeholders.NAME in flyway.conf, or as "
                     "FLYWAY_PLACEHOLDERS_NAME, or, if it is literal text, write placeholderReplacement=false into " +
                         escape_controls(base_name(file.name)) + ".conf"));
}

Result<Marked> read_one(const Listing& listing, const SourceFile& file, Dialect dialect, const FlywaySettings& flyway) {
  if (file.refused) return std::unexpected(*file.refused);
  auto settings = SYZYGY_TRY(read_settings(listing, file));
  const auto text =
      SYZYGY_TRY(settings.fills_placeholders.value_or(flyway.placeholders.filled_in) ? filled(file, flyway)
                                                                                     : Result<std::string>(file.text));
  auto marked = SYZYGY_TRY(read_markers(dialect, text, file.path.string()));
  // A repeatable migration reruns when a value changes; the others do not.
  if (parse(file.name)->prefix != 'R') {
    marked.up.content = content_of_filled(sha256_hex(file.text), marked.up.content);
  }
  if (marked.down) {
    return bad_line("MIGRATIONS_BAD_MARKER", file, marked.down_line,
                    "-- syzygy:down is not allowed in Flyway's format; the down migration is the file U" +
                        parse(file.name)->version + "__....sql");
  }
  if (marked.depends && parse(file.name)->prefix == 'U') {
    return bad_line("MIGRATIONS_BAD_MARKER", file, marked.depends_line,
                    "-- syzygy:depends is not allowed in a down migration; move it to the V file");
  }
  // Without a setting, Flyway detects statements that cannot run in a transaction.
  const bool outside =
      settings.in_transaction ? !*settings.in_transaction : only_outside_transaction(dialect, marked.up);
  marked.up.no_transaction = marked.up.no_transaction || outside;
  return marked;
}

// V3__fill.java, or the same as .kt or .class.
std::optional<Migration> written_in_java(const Listing& listing, const std::string& file_name) {
  for (const std::string_view ending : {".java", ".kt", ".class"}) {
    const auto name = parse(file_name, ending);
    if (!name || name->prefix != 'V' || name->description.contains('$')) continue;  // a nested class
    const SourceFile file{file_name, listing.path / file_name, {}, {}};
    const auto why = bad_name(
        file, "a migration written in " + std::string(ending == ".kt" ? "Kotlin" : "Java") +
                  ", which only a program that contains it can run; write it as SQL, or finish the earlier migrations, "
                  "run flyway migrate -target=VERSION with its version, and then syzygy history adopt");
    return only_known(file, {name->version, name->description}, why.error());
  }
  return std::nullopt;
}

Result<std::vector<Migration>> read_flyway(const Listing& listing, const SourceOptions& options) {
  std::map<std::string, Migration> found;  // by version, without trailing zeros
  for (const auto& [file_name, unused] : listing.others) {
    auto migration = written_in_java(listing, file_name);
    if (!migration) continue;
    const std::string path = migration->up.path;
    const auto [at, is_new] = found.try_emplace(without_zeros(migration->id.value), std::move(*migration));
    if (!is_new) return two_of_one_number(at->second.id.value, at->second.up.path, path);
  }
  const auto flyway = SYZYGY_TRY(directory_settings(listing, options));
  tell_other_code(listing, options, flyway);
  std::set<std::string> skipped;  // versions
  std::map<std::string, std::pair<const SourceFile*, Script>> downs;
  std::vector<Migration> migrations;
  for (const SourceFile& file : listing.files) {
    const auto name = parse(file.name);
    if (!name) {
      SYZYGY_TRY(skip_other_file(listing, file, options));
      continue;
    }
    const auto executes = should_execute(listing, file, flyway);
    if (executes && !*executes) {
      note_skipped(options, file.path, "disabled by shouldExecute in its .conf");
      if (name->prefix == 'V') skipped.insert(without_zeros(name->version));
      continue;
    }
    Marked marked = or_cannot_run(
        executes ? read_one(listing, file, options.dialect, flyway) : Result<Marked>(std::unexpected(executes.error())),
        file.path.string());
    Migration migration;
    migration.name = name->description;
    migration.script = file.name;
    migration.checksum = checksum(name->prefix == 'R' && !marked.up.cannot_run ? marked.up.text : file.text);
    if (name->prefix == 'V') {
      migration.checksum += refinery_sum(name->description, name->version, file.raw()) +
                            refinery_int8_sum(name->description, name->version, file.raw());
    }
    if (name->prefix == 'R') {
      // Each version is a separate migration, so a changed file is pending again.
      migration.id = StepId{"R__" + name->description + "@" + marked.up.content.substr(0, 12)};
      migration.repeatable = true;
      migration.up = std::move(marked.up);
      migration.depends = std::move(marked.depends);
      migrations.push_back(std::move(migration));
      continue;
    }
    const std::string key = without_zeros(name->version);
    if (name->prefix == 'U') {
      const auto [at, is_new] = downs.try_emplace(key, &file, std::move(marked.up));
      if (!is_new) return two_of_one_number(name->version, at->second.first->path.string(), file.path.string());
      continue;
    }
    migration.baseline = name->prefix == 'B';
    migration.id = StepId{name->version + std::string(migration.baseline ? kBaselineSuffix : "")};
    migration.up = std::move(marked.up);
    migration.depends = std::move(marked.depends);
    if (migration.baseline) {
      migrations.push_back(std::move(migration));
      continue;
    }
    const auto [at, is_new] = found.try_emplace(key, std::move(migration));
    if (!is_new) return two_of_one_number(name->version, at->second.up.path, file.path.string());
  }
  for (auto& [version, down] : downs) {
    const auto up = found.find(version);
    if (up == found.end() && skipped.contains(version)) continue;
    if (up == found.end()) {
      return bad_name(*down.first, "this is a down migration, but there is no V" + version +
                                       "__....sql that it belongs to; add that file, or remove this one. For refinery, "
                                       "where a U file is an up migration, pass --format refinery");
    }
    up->second.down = std::move(down.second);
  }
  for (auto& [version, migration] : found) migrations.push_back(std::move(migration));
  if (options.dialect == Dialect::kPostgres) {
    for (Migration& migration : migrations) migration.schema = flyway.first_schema();
  }
  return migrations;
}

}  // namespace

Project project_of(const Listing& listing, const SourceOptions& options) {
  Project project;
  if (const auto format = choose_format(listing, options.format)) {
    project.format = (*format)->name;
    project.certain = !options.format.empty() || is_certain(**format, listing);
  }
  if (project.format != kFlyway.name) return project;
  if (const auto settings = directory_settings(listing, options)) project.schemas = schemas_of(*settings);
  return project;
}

const Format kFlyway{.name = "flyway",
                     .recognises = recognises_flyway,
                     .read = read_flyway,
                     .folders = true,
                     .wants = [](std::string_view name) { return name.ends_with(".sql.conf"); },
                     .certain = certainly_flyway};

}  // namespace syzygy::migration
