// syzygy split FILE, syzygy split --since REVISION: splits migrations into pre-deploy and post-deploy migrations.
#include <fmt/format.h>
#include <unistd.h>

#include <algorithm>
#include <cstdio>
#include <filesystem>
#include <iostream>
#include <optional>
#include <set>
#include <utility>

#include "base/escaping.h"
#include "base/name.h"
#include "base/shell.h"
#include "client/cli/commands/commands.h"
#include "client/cli/output/line_diff.h"
#include "client/cli/run/process_exit.h"
#include "migration/rewrite/answers.h"
#include "migration/rewrite/layout.h"
#include "migration/rewrite/refusals.h"
#include "migration/rewrite/split.h"
#include "migration/rewrite/split_verdict.h"
#include "migration/rewrite/staged_write.h"
#include "migration/rewrite/steps_layout.h"
#include "migration/schema/replay.h"
#include "migration/source/order.h"
#include "migration/source/steps.h"
#include "migration/source/text.h"
#include "migration/sql/sqlite_replay.h"
#include "workflow/check/git.h"
#include "workflow/check/live_schema.h"
#include "workflow/check/split_guards.h"
#include "workflow/pending/migrations.h"

namespace syzygy::cli {
namespace {

namespace fs = std::filesystem;

constexpr std::size_t kBranchMigrationsMax = 200;  // each one replays the directory

int finish_interrupted(const Context& context, const SplitArgs& args) {
  end_on_signal(false);
  std::error_code error;
  if (!fs::is_directory(args.finish, error)) {
    return fail(context, kExitUsage,
                args.finish + " is not a directory; pass the migrations directory of the interrupted split");
  }
  const auto moved = migration::finish_staged_write(args.finish);
  if (!moved) return fail(context, kExitPlan, moved.error().message);
  if (moved->empty()) context.reporter.info("no split was interrupted in " + args.finish);
  for (const std::string& name : *moved) context.reporter.info("moved " + name + " into place");
  return kExitOk;
}

// The migrations directory that contains the file. Prisma and Diesel have a folder per migration.
fs::path directory_of(const fs::path& file) {
  fs::path directory = file.parent_path();
  const fs::path name = file.filename();
  if (!directory.empty() && (name.stem() == "migration" || name.stem() == "up" || name == "down.sql")) {
    directory = directory.parent_path();
  }
  return directory.empty() ? "." : directory;
}

// The migration whose up script, down script or steps are in this file.
migration::Migration* migration_of(std::vector<migration::Migration>& migrations, const fs::path& file) {
  std::error_code error;
  const auto same = [&](const std::string& path) { return fs::equivalent(path, file, error) && !error; };
  const auto found = std::ranges::find_if(migrations, [&](const migration::Migration& migration) {
    return std::ranges::any_of(files_of(migration), same) || (migration.down && same(migration.down->path));
  });
  return found == migrations.end() ? nullptr : &*found;
}

Result<migration::SplitOptions> options_of(const Settings& settings, const SplitArgs& args) {
  migration::SplitOptions options;
  options.dialect = dialect_of(settings);
  options.organize = args.organize;
  options.bridge_renames = args.bridge_renames;
  options.allow_triggers = args.allow_triggers;
  options.allow_published = args.allow_published;
  options.drop_defaults = args.drop_defaults;
  options.stages = settings.stages;
  SYZYGY_TRY(migration::read_answers(args.answers, options));
  for (const std::string& given : args.bridging_defaults) {
    // COLUMN=EXPRESSION or "A Column"=EXPRESSION. In a bare expression, an = does not follow a plain name.
    const bool quoted = given.starts_with('"') && given.find("\"=") != std::string::npos;
    const auto equals = quoted ? given.find("\"=") + 1 : given.find('=');
    const std::string name = quoted ? given.substr(1, equals - 2) : given.substr(0, equals);
    const bool named =
        quoted || (equals != std::string::npos && !name.empty() && name.find_first_of(" '\"()") == std::string::npos);
    const std::string expression = named ? given.substr(equals + 1) : given;
    if (expression.empty()) {
      return failure(ErrorCode::kInvalidArgument, "SPLIT_REFUSED",
                     "--default " + printable(given) + " has no expression; for an empty string, use --default \"" +
                         (named ? name : std::string("COLUMN")) + "=''\"");
    }
    options.defaults[named ? name : ""] = expression;
  }
  return options;
}

// The flags that shape the steps, for the command that writes them again. `options` has the prompted defaults too.
// --stage is left out: once the migration is edited, it might answer a question that the author has not seen.
std::string answers_of(const migration::SplitOptions& options) {
  std::string flags;
  for (const auto& [given, flag] : {std::pair{options.organize, " --organize"},
                                    {options.bridge_renames, " --bridge-renames"},
                                    {options.allow_triggers, " --allow-triggers"},
                                    {options.allow_published, " --allow-published"},
                                    {options.drop_defaults, " --drop-defaults"}}) {
    if (given) flags += flag;
  }
  for (const auto& [column, expression] : options.defaults) {
    const bool is_plain = column.find_first_of(" '\"()=") == std::string::npos;
    const std::string name = is_plain ? column : "\"" + column + "\"";
    flags += " --default " + for_shell(column.empty() ? expression : name + "=" + expression);
  }
  return flags;
}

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

// The schema before the migration: from the earlier migrations, which determines stages, and from the database, if one
// is given.
struct Before {
  migration::Schema directory;
  std::optional<migration::Schema> database;
  bool is_settled = true;  // as for run_split_guards()
};

Result<Before> schema_before(const Context& context, const std::vector<migration::Migration>& migrations,
                             const migration::Migration& migration, std::vector<migration::Analysis>& effects) {
  const Settings& settings = context.settings;
  const migration::Dialect dialect = dialect_of(settings);
  Before before;
  std::set<std::string> applied;  // the files
  if (!settings.database.empty()) {
    auto target = SYZYGY_TRY(applier::open_target(settings.database, target_options(context)));
    const auto snapshot = SYZYGY_TRY(target->snapshot());
    const std::vector<migration::AppliedStep> history = history::applied_steps(snapshot);
    std::vector<migration::Migration> matched = migrations;
    migration::match_history(matched, history);
    matched = migration::as_written(std::move(matched));
    const migration::DirectoryOrder order(matched);
    for (const migration::AppliedStep& step : history) {
      if (const migration::Migration* found = order.find(step.id)) applied.insert(found->up.path);
    }
    if (dialect == migration::Dialect::kPostgres) {
      auto live = SYZYGY_TRY(workflow::read_live_schema(settings.database, settings.password_command));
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
    before.directory = sqlite_before(migrations, migration, effects);
    return before;
  }
  for (const migration::Migration* one = migrations.data(); one != &migration; ++one) {
    const std::vector<migration::Analysis> analyses =
        migration::replay(dialect, migration::statements_of(dialect, one->up), before.directory, one->schema);
    if (!before.database || is_applied(*one)) continue;
    before.is_settled = before.is_settled && workflow::leaves_obstacles(analyses);
    before.database->begin_migration();
    for (const migration::Analysis& analysis : analyses) before.database->apply(analysis);
  }
  if (before.database) before.database->prefer_definitions_of(before.directory);
  return before;
}

// Prompts for a missing default when run on a terminal.
Result<migration::SplitResult> split_asking(const migration::Migration& migration, const migration::Schema& schema,
                                            migration::SplitOptions& options) {
  while (true) {
    auto split = migration::split_migration(migration, schema, options);
    if (split || split.error().reason != "SPLIT_DEFAULT_NEEDED") return split;
    if (::isatty(STDIN_FILENO) == 0 || ::isatty(STDERR_FILENO) == 0) return split;
    const std::string column = split.error().metadata.at("table") + "." + split.error().metadata.at("column");
    std::cerr << "Until the deployment has finished, old code inserts rows without " << shown(column)
              << ".\nDefault for those rows (an SQL expression, or empty to cancel): " << std::flush;
    std::string answer;
    if (!std::getline(std::cin, answer) || answer.find_first_not_of(" \t") == std::string::npos) return split;
    options.defaults[column] = answer;
  }
}

std::string stages_of(const migration::SplitResult& split) {
  std::size_t pre = 0;
  for (const migration::SplitPart& part : split.parts) pre += part.stage == Stage::kPreDeploy ? 1 : 0;
  const std::size_t post = split.parts.size() - pre;
  return fmt::format("{} pre_deploy, {} post_deploy", pre, post);
}

void add_to_listing(const migration::LaidFile& laid, migration::Listing& listing) {
  if (!laid.name.ends_with(".sql")) {
    listing.others[laid.name] = laid.bytes;
    return;
  }
  auto place = std::ranges::lower_bound(listing.files, laid.name, {}, &migration::SourceFile::name);
  if (place == listing.files.end() || place->name != laid.name) {
    place = listing.files.insert(place, {laid.name, listing.path / laid.name, {}, {}});
  }
  place->text = migration::clean_text(laid.bytes, laid.name).value_or(laid.bytes);
  place->bytes = place->text == laid.bytes ? "" : laid.bytes;
}

bool has_current_steps(const migration::Migration& migration) {
  return migration.steps_file && !migration.steps_file->refusal && !migration.steps_file->edited;
}

// A split that is not written yet.
struct Draft {
  migration::SplitResult split;
  std::vector<migration::LaidFile> files;
  migration::SplitVerdict verdict;
};

// Splits migrations one after another in memory, so that each sees the files of the previous ones.
class Splits {
 public:
  Splits(const Context& context, const Settings& settings, const SplitArgs& args, migration::SplitOptions options,
         migration::Listing listing)
      : context_(context),
        settings_(settings),
        args_(args),
        options_(std::move(options)),
        listing_(std::move(listing)) {}

  [[nodiscard]] const std::vector<migration::LaidFile>& files() const { return files_; }
  // The steps files of migrations that no longer need any.
  [[nodiscard]] const std::vector<std::string>& obsolete() const { return obsolete_; }

  // Reports what it finds, and returns an exit code.
  int add(const fs::path& file) {
    const auto format = migration::choose_format(listing_, settings_.format);
    if (!format) return fail(context_, workflow::plan_exit_code(format.error()), format.error().message);
    auto migrations = migration::read_listing(listing_, source_options(settings_));
    if (!migrations) return fail(context_, workflow::plan_exit_code(migrations.error()), migrations.error().message);
    writes_steps_ = settings_.steps_files || migration::has_steps_files(*migrations);
    *migrations = migration::as_written(std::move(*migrations));
    migration::Migration* migration = migration_of(*migrations, file);
    if (migration == nullptr) {
      return fail(context_, kExitPlan,
                  printable(file.string(), 4096) + " is not a migration of directory " + settings_.dir +
                      " (read in format " + std::string((*format)->name) + "); check --dir and --format");
    }
    if (keeps_steps(*migration)) return kExitOk;
    if (writes_steps_) migration->down.reset();  // it stays whole, and reverts all of the steps
    migration::SplitOptions options = options_;
    options.writes_steps = writes_steps_;
    const auto schema = schema_before(context_, *migrations, *migration, options.effects);
    if (!schema) return fail(context_, workflow::plan_exit_code(schema.error()), schema.error().message);
    if (const auto losses = migration::losses_of(*migration, *migrations, options); !losses.empty())
      return fail(context_, kExitPlan, fmt::format("{}", fmt::join(losses, "\n")));
    if (schema->database) options.catalogue = &*schema->database;
    options.earlier = {migrations->data(), migration};
    options.later = {migration + 1, migrations->data() + migrations->size()};
    auto draft = draft_of(**format, *migrations, *migration, schema->directory, options);
    if (draft && draft->files.empty() && !draft->verdict.refusals.empty() && draft->verdict.only_asks) {
      options.record_stage = true;  // --stage, if given, is the answer
      draft = draft_of(**format, *migrations, *migration, schema->directory, options);
    }
    if (!draft) return fail(context_, workflow::plan_exit_code(draft.error()), draft.error().message);
    if (!draft->verdict.refusals.empty()) {
      return fail(context_, kExitPlan, fmt::format("{}", fmt::join(draft->verdict.refusals, "\n")));
    }
    if (schema->database) {
      const auto passed = run_split_guards(context_, *migration, draft->split, schema->is_settled);
      if (!passed) return fail(context_, workflow::plan_exit_code(passed.error()), passed.error().message);
    }
    report(*draft, file, migration->up.path);
    if (!writes_steps_ && !draft->files.empty() && !migration::tool_can_run(**format, draft->split))
      warn_about_tool(**format);
    if (draft->split.parts.empty() && migration->steps_file) obsolete_.push_back(migration->steps_file->path);
    for (migration::LaidFile& one : draft->files) keep_file(std::move(one));
    return kExitOk;
  }

 private:
  // Current steps are written again only for new answers, or to check them against a database. Reports if they stay.
  [[nodiscard]] bool keeps_steps(const migration::Migration& migration) const {
    if (!has_current_steps(migration) || !answers_of(options_).empty() || !args_.answers.empty()) return false;
    const migration::StepsFile& file = *migration.steps_file;
    const bool checks = !settings_.database.empty();
    if (checks && file.answers.empty()) return false;
    context_.reporter.info(
        migration.up.path + ": nothing to split: " + file.path + " is up to date" +
        (checks ? ". To check it against the database, repeat its answers: " + file.split_command() + " --database URL"
                : ""));
    return true;
  }

  [[nodiscard]] Result<Draft> draft_of(const migration::Format& format,
                                       const std::vector<migration::Migration>& migrations,
                                       const migration::Migration& migration, const migration::Schema& before,
                                       migration::SplitOptions& options) const {
    const auto attempt = [&](const migration::SplitOptions& assumed) {
      return verdict_on(format, migrations, migration, before, assumed);
    };
    auto scoped = SYZYGY_TRY(migration::with_scoped_answers(migration, options, attempt));
    auto split = split_asking(migration, before, scoped);
    options.defaults = scoped.defaults;
    if (split) {
      if (auto note = migration::note_on_shared_answer(migration, options, scoped)) split->notes.push_back(*note);
      return laid_out(format, migrations, migration, std::move(*split), scoped);
    }
    const auto as_typed = [&](const migration::SplitOptions& typed) -> Result<migration::SplitVerdict> {
      if (!typed.unclear) return attempt(typed);
      const auto assumed = SYZYGY_TRY(migration::with_scoped_answers(migration, typed, attempt));
      return attempt(assumed);
    };
    return std::unexpected(migration::with_later_refusals(
        migration::with_unsplit_stages(split.error(), migration, migrations, options), options, as_typed));
  }

  [[nodiscard]] Result<migration::SplitVerdict> verdict_on(const migration::Format& format,
                                                           const std::vector<migration::Migration>& migrations,
                                                           const migration::Migration& migration,
                                                           const migration::Schema& before,
                                                           migration::SplitOptions options) const {
    options.record_stage = true;
    auto split = SYZYGY_TRY(migration::split_migration(migration, before, options));
    auto draft = SYZYGY_TRY(laid_out(format, migrations, migration, std::move(split), options));
    return std::move(draft.verdict);
  }

  [[nodiscard]] Result<Draft> laid_out(const migration::Format& format,
                                       const std::vector<migration::Migration>& migrations,
                                       const migration::Migration& migration, migration::SplitResult split,
                                       const migration::SplitOptions& options) const {
    std::set<std::string> paths{migration.up.path};
    const std::vector<migration::SplitSource> sources = std::move(split.sources);
    if (split.parts.empty())
      return Draft{std::move(split), {}, migration::judge_split(migration, migrations, paths, sources, options)};
    auto laid = SYZYGY_TRY(
        writes_steps_ ? steps_file_of(format, migration, split, options)
                      : migration::lay_out(listing_, format.name, options.dialect, migrations, migration, split));
    if (laid.empty() && writes_steps_) return Draft{std::move(split), {}, {}};
    migration::Listing listing = listing_;
    for (const migration::LaidFile& one : laid) {
      add_to_listing(one, listing);
      paths.insert((listing.path / one.name).string());
    }
    const auto after = SYZYGY_TRY(migration::read_listing(listing, source_options(settings_)));
    return Draft{std::move(split), std::move(laid), migration::judge_split(migration, after, paths, sources, options)};
  }

  // None if the file is there already.
  [[nodiscard]] Result<std::vector<migration::LaidFile>> steps_file_of(const migration::Format& format,
                                                                       const migration::Migration& migration,
                                                                       const migration::SplitResult& split,
                                                                       const migration::SplitOptions& options) const {
    auto file = SYZYGY_TRY(migration::lay_out_steps(listing_, format, migration, split, answers_of(options)));
    if (file.bytes == file.was) return std::vector<migration::LaidFile>{};
    return std::vector{std::move(file)};
  }

  void warn_about_tool(const migration::Format& format) const {
    context_.reporter.warn(std::string(format.name) +
                           " runs migrations in a transaction, so it cannot apply the files that split writes for "
                           "this one. Use syzygy migrate --local on development and test databases. Or restore the "
                           "migration, add steps_files = true to syzygy.toml and split it again, which leaves the "
                           "tool's files as they are");
  }

  void report(const Draft& draft, const fs::path& file, const std::string& path) const {
    for (const std::string& note : draft.split.notes) context_.reporter.info("note: " + note);
    for (const std::string& note : draft.verdict.notes) context_.reporter.warn(note);
    if (draft.split.parts.empty()) {
      context_.reporter.info(path + ": nothing to split: " + draft.split.why_not);
    } else if (draft.files.empty()) {
      context_.reporter.info(path + ": nothing to split: it is already in the form that split writes");
    } else if (args_.check) {
      context_.reporter.info(path + ": needs to be split into " + stages_of(draft.split) +
                             "; preview the result with syzygy split " + file.string() + " --diff");
    }
  }

  void keep_file(migration::LaidFile laid) {
    add_to_listing(laid, listing_);
    // A journal or a list of checksums is rewritten for each migration.
    const auto earlier = std::ranges::find(files_, laid.name, &migration::LaidFile::name);
    if (earlier == files_.end()) {
      files_.push_back(std::move(laid));
    } else {
      earlier->bytes = std::move(laid.bytes);
    }
  }

  const Context& context_;
  const Settings& settings_;
  const SplitArgs& args_;
  migration::SplitOptions options_;
  migration::Listing listing_;  // as it will be
  std::vector<migration::LaidFile> files_;
  std::vector<std::string> obsolete_;
  bool writes_steps_ = false;  // instead of migrations
};

// The files of the branch's new migrations, in order. A stage marker is the author's decision, or that of an earlier
// split.
Result<std::vector<fs::path>> unmarked_files(const Settings& settings, const migration::Listing& listing,
                                             const workflow::BranchFiles& branch) {
  const auto migrations = SYZYGY_TRY(migration::read_listing(listing, source_options(settings)));
  std::vector<fs::path> files;
  for (const migration::Migration& migration : migration::as_written(migrations)) {
    const fs::path path(migration.up.path);
    const bool is_open = migration.steps_file ? !has_current_steps(migration) : !migration.up.stage;
    if (is_open && branch.added.contains(path.lexically_relative(settings.dir).string())) files.push_back(path);
  }
  return files;
}

int show_diff(const Context& context, const fs::path& directory, const std::vector<migration::LaidFile>& files) {
  const bool terminal = ::isatty(STDOUT_FILENO) == 1;  // only terminal output is escaped
  for (const migration::LaidFile& laid : files) {
    std::string text = unified_diff((directory / laid.name).string(), laid.was, laid.bytes, laid.replaces);
    if (terminal) text = shown_lines(text);
    if (std::fwrite(text.data(), 1, text.size(), stdout) != text.size()) {
      return fail(context, kExitUsage, "cannot write to standard output; check the pipe or the free disk space");
    }
  }
  return kExitOk;
}

int write_split_files(const Context& context, const fs::path& directory,
                      const std::vector<migration::LaidFile>& files) {
  end_on_signal(false);
  std::vector<migration::StagedFile> staged;
  for (const migration::LaidFile& laid : files) staged.push_back({laid.name, laid.bytes, laid.replaces});
  if (auto written = migration::write_staged(directory, staged); !written)
    return fail(context, kExitPlan, written.error().message);
  for (const migration::LaidFile& laid : files) {
    context.reporter.info((laid.replaces ? "rewrote " : "wrote ") + (directory / laid.name).string());
  }
  return kExitOk;
}

int remove_steps_files(const Context& context, const SplitArgs& args, const std::vector<std::string>& paths) {
  for (const std::string& path : paths) {
    std::error_code error;
    if (args.check || args.diff) {
      context.reporter.info(path + " is no longer needed, and split would remove it");
    } else if (fs::remove(path, error)) {
      context.reporter.info("removed " + path + ", which is no longer needed");
    } else {
      return fail(context, kExitPlan, "cannot remove " + path + ": " + error.message() + "; remove it by hand");
    }
  }
  return args.check && !paths.empty() ? kExitFindings : kExitOk;
}

// Sets the directory from the file, unless --dir contains it. Returns an exit code.
int choose_directory(const Context& context, const SplitArgs& args, Settings& settings) {
  if (args.file.empty() && args.since.empty()) {
    return fail(context, kExitUsage,
                "no migration file given; for example: syzygy split migrations/0007_drop_email.sql, or for a whole "
                "branch: syzygy split --dir migrations --since origin/main");
  }
  const fs::path file(args.file);
  std::error_code error;
  if (!args.since.empty() && fs::is_directory(file, error)) {
    settings.dir = args.file;
    return kExitOk;
  }
  if (args.file.empty()) return require(context, settings.dir, "--dir", "migrations");
  if (!fs::is_regular_file(file, error)) {
    return fail(context, kExitUsage,
                printable(args.file, 4096) +
                    (fs::is_directory(file, error)
                         ? " is a directory; pass one of its migration files, or add --since origin/main"
                         : " does not exist or is not a regular file; pass a migration file"));
  }
  const fs::path within = settings.dir.empty() ? fs::path("..") : file.lexically_proximate(settings.dir);
  if (within.empty() || *within.begin() == "..") settings.dir = directory_of(file).string();
  return kExitOk;
}

}  // namespace

int run_command(const Context& context, const SplitArgs& args) {
  Settings settings = context.settings;
  if (!args.finish.empty()) return finish_interrupted(context, args);
  if (args.check && args.diff) {
    return fail(context, kExitUsage, "--check and --diff cannot be used together; pass only one");
  }
  if (const int code = choose_directory(context, args, settings)) return code;
  const auto options = options_of(settings, args);
  if (!options) return fail(context, kExitUsage, options.error().message);
  const auto listing = migration::list_directory(settings.dir, source_options(settings));
  if (!listing) return fail(context, workflow::plan_exit_code(listing.error()), listing.error().message);

  std::vector<fs::path> files{args.file};
  if (args.file.empty() || args.file == settings.dir) {
    const auto branch = workflow::branch_files(settings.dir, args.since);
    if (!branch) return fail(context, kExitUsage, branch.error().message);
    auto unmarked = unmarked_files(settings, *listing, *branch);
    if (!unmarked) return fail(context, workflow::plan_exit_code(unmarked.error()), unmarked.error().message);
    files = std::move(*unmarked);
    if (files.size() > kBranchMigrationsMax) {
      return fail(context, kExitUsage,
                  fmt::format("{} migrations were added since {}, and split handles at most {} at once; pass the "
                              "revision that the branch will be merged into, or one file",
                              files.size(), shown(args.since), kBranchMigrationsMax));
    }
    if (files.size() > 1 && !options->answers.empty())
      return fail(context, kExitUsage, "--stage LINE=STAGE is about one file; pass that file instead of --since");
    if (files.empty())
      context.reporter.info("no migration without a stage marker was added since " + shown(args.since));
  }
  // A migration that is refused stays as it is, and does not hold back the others.
  Splits splits(context, settings, args, *options, *listing);
  int refused = kExitOk;
  for (const fs::path& file : files) {
    const int code = splits.add(file);
    if (code != kExitOk && code != kExitPlan) return code;
    refused = std::max(refused, code);
  }
  refused = std::max(refused, remove_steps_files(context, args, splits.obsolete()));
  if (splits.files().empty()) return refused;
  const int code = args.check  ? kExitFindings
                   : args.diff ? show_diff(context, listing->path, splits.files())
                               : write_split_files(context, listing->path, splits.files());
  return std::max(refused, code);
}

}  // namespace syzygy::cli
