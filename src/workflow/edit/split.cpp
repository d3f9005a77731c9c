#include "workflow/edit/split.h"

#include <fmt/format.h>

#include <algorithm>
#include <set>
#include <utility>

#include "base/escaping.h"
#include "base/join.h"
#include "base/name.h"
#include "base/shell.h"
#include "migration/rewrite/answers.h"
#include "migration/rewrite/refusals.h"
#include "migration/rewrite/reverses.h"
#include "migration/rewrite/split_verdict.h"
#include "migration/rewrite/steps_binding.h"
#include "migration/rewrite/steps_layout.h"
#include "migration/source/steps.h"
#include "migration/source/text.h"
#include "migration/sql/analysis_cache.h"
#include "migration/sql/keywords.h"
#include "workflow/check/git.h"
#include "workflow/check/stale_steps.h"
#include "workflow/database_access.h"
#include "workflow/edit/recorded_answers.h"
#include "workflow/edit/schema_before.h"
#include "workflow/pending/steps_checks.h"
#include "workflow/project.h"

namespace syzygy::workflow {
namespace {

namespace fs = std::filesystem;

constexpr std::size_t kBranchMigrationsMax = 200;  // each one replays the directory

// The migration whose up script, down script or steps are in this file.
migration::Migration* migration_in(std::vector<migration::Migration>& migrations, const fs::path& file) {
  std::error_code error;
  const auto same = [&](const std::string& path) { return fs::equivalent(path, file, error) && !error; };
  const auto found = std::ranges::find_if(migrations, [&](const migration::Migration& migration) {
    return std::ranges::any_of(files_of(migration), same) || (migration.down && same(migration.down->path));
  });
  return found == migrations.end() ? nullptr : &*found;
}

Result<migration::SplitOptions> split_options_of(const Config& config, const SplitRequest& args) {
  migration::SplitOptions options;
  options.dialect = dialect_of(config);
  options.organize = args.organize;
  options.bridge_renames = args.bridge_renames;
  options.allow_triggers = args.allow_triggers;
  options.allow_published = args.allow_published;
  options.drop_defaults = args.drop_defaults;
  options.stages = config.stages;
  SYZYGY_TRY(migration::read_answers(args.answers, options));
  options.reverses = SYZYGY_TRY(migration::read_reverses(args.reverses));
  options.fills = SYZYGY_TRY(migration::read_fill_answers(args.fills));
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
                     "--default " + ascii_excerpt(given) + " has no expression; for an empty string, use --default \"" +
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
  for (const migration::Reverse& reverse : options.reverses) flags += " --reverse " + for_shell(assignment_of(reverse));
  return flags;
}

// Each names its column, so that it cannot answer for one that an edit adds.
std::string fill_flags_of(const migration::SplitResult& split) {
  std::string flags;
  for (const migration::SplitPart& part : split.parts) {
    for (const auto& [column, mode] : part.fills) flags += " " + migration::fill_flag(column, mode);
  }
  return flags;
}

Result<migration::SplitResult> split_asking(const migration::Migration& migration, const migration::Schema& schema,
                                            migration::SplitOptions& options, const AskDefault& ask) {
  while (true) {
    auto split = migration::split_migration(migration, schema, options);
    if (split || split.error().reason != "SPLIT_DEFAULT_NEEDED") return split;
    const std::string column = split.error().metadata.at("table") + "." + split.error().metadata.at("column");
    const std::optional<std::string> answer = ask(column);
    if (!answer) return split;
    options.defaults[column] = *answer;
  }
}

std::string counted_stages(const migration::SplitResult& split) {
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

// Whether --bridge-renames belongs among its answers. One that is recorded stays, so that the file does too.
bool records_bridge(const migration::Migration& migration, migration::Dialect dialect) {
  if (migration.steps_file && migration.steps_file->answers.contains("--bridge-renames")) return true;
  return migration::find_keyword(dialect, migration.up.text, "RENAME") != std::string::npos;
}

// A split that is not written yet.
struct Draft {
  migration::SplitResult split;
  std::vector<migration::LaidFile> files;
  migration::SplitVerdict verdict;
};

// A correction may leave only the first step. A database that has run it recognises it only as a step, so the steps
// file must stay.
bool keeps_first_step(const Draft& draft, const migration::Migration& migration, migration::Dialect dialect) {
  const migration::StepsFile& old = *migration.steps_file;
  if (draft.split.parts.empty() || old.steps.empty() || !draft.verdict.refusals.empty()) return false;
  if (draft.files.empty()) return true;
  const migration::StepsFile now = migration::read_steps_file(dialect, draft.files.front().bytes, old.path, migration);
  return !now.steps.empty() && migration::same_file(now.steps.front().up.content, old.steps.front().up.content);
}

// Splits migrations one after another in memory, so that each sees the files of the previous ones.
class Splits {
 public:
  Splits(const Context& context, const SplitRequest& args, const AskDefault& ask, migration::SplitOptions options,
         migration::Listing listing)
      : context_(context), args_(args), ask_(ask), options_(std::move(options)), listing_(std::move(listing)) {}

  // The files that `branch` adds ship together.
  Attempt<SplitFiles> split(const std::vector<fs::path>& files, const BranchFiles& branch) && {
    for (const std::string& name : branch.added) project_.released_with.insert((listing_.path / name).string());
    for (const fs::path& file : files) {
      const auto added = add(file);
      if (added) continue;
      if (added.error().exit_code != kExitPlan) return std::unexpected(added.error());
      context_.reporter.info(added.error().error.message);
      result_.any_refused = true;
    }
    return std::move(result_);
  }

 private:
  Attempt<void> add(const fs::path& file) {
    const migration::Format* format = SYZYGY_TRY(from_plan(migration::choose_format(listing_, config_.format)));
    auto migrations = SYZYGY_TRY(from_plan(migration::read_listing(listing_, source_options(config_))));
    writes_steps_ = config_.steps_files || migration::has_steps_files(migrations);
    migrations = migration::as_written(std::move(migrations));
    migration::Migration* migration = migration_in(migrations, file);
    if (migration == nullptr) {
      return exit_with(kExitPlan, ascii_excerpt(file.string(), 4096) + " is not a migration of directory " +
                                      config_.dir + " (read in format " + std::string(format->name) +
                                      "); check --dir and --format");
    }
    is_stale_ = has_stale_steps(migrations, *migration);
    if (!is_stale_ && keeps_steps(*migration)) return {};
    auto proposed_reverses = migration::reverses_in_down(*migration);
    if (writes_steps_) migration->down.reset();  // it stays whole, and reverts all of the steps
    auto schema = SYZYGY_TRY(from_plan(schema_before(context_, migrations, *migration)));
    auto options = SYZYGY_TRY(from_plan(options_for(migrations, *migration)));
    SYZYGY_TRY(from_plan(check_recorded_reverses(*migration, options)));
    add_recorded_fills(*migration, options.fills);
    keeps_following_ = options.fills.empty() && !is_stale_ && has_unasked_fills(*migration);
    if (keeps_following_) options.fills.emplace("", migration::FillMode::kFollow);
    binding_.reset();
    options.writes_steps = writes_steps_;
    options.effects = std::move(schema.effects);
    if (const auto losses = migration::losses_of(*migration, migrations, options, project_); !losses.empty())
      return exit_with(kExitPlan, join_text(losses, "\n"));
    options.proposed_reverses = std::move(proposed_reverses);
    if (schema.database) options.catalogue = &*schema.database;
    options.earlier = {migrations.data(), migration};
    options.later = {migration + 1, migrations.data() + migrations.size()};
    auto draft = SYZYGY_TRY(from_plan(draft_of(*format, migrations, *migration, schema.directory, options)));
    if (draft.files.empty() && !draft.verdict.refusals.empty() && draft.verdict.only_asks) {
      options.record_stage = true;  // --stage, if given, is the answer
      draft = SYZYGY_TRY(from_plan(draft_of(*format, migrations, *migration, schema.directory, options)));
    }
    if (draft.split.parts.empty() && migration->steps_file) {
      options.keeps_single_step = true;
      auto single = draft_of(*format, migrations, *migration, schema.directory, options);
      if (single && keeps_first_step(*single, *migration, options.dialect)) draft = std::move(*single);
    }
    if (!draft.verdict.refusals.empty()) {
      if (!options.proposed_reverses.empty()) report_notes(draft);  // one of them may be the answer
      return exit_with(kExitPlan, join_text(draft.verdict.refusals, "\n"));
    }
    if (schema.database)
      SYZYGY_TRY(from_plan(context_.database.run_guards(context_, *migration, draft.split, schema.is_settled)));
    report(draft, file, migration->up.path);
    if (!writes_steps_ && !draft.files.empty() && !migration::tool_can_run(*format, draft.split))
      warn_about_tool(*format);
    if (draft.split.parts.empty() && migration->steps_file) result_.obsolete.push_back(migration->steps_file->path);
    for (migration::LaidFile& one : draft.files) keep_file(std::move(one));
    return {};
  }

  // For a file without a binding, only Git can show that the tables have changed.
  [[nodiscard]] bool has_stale_steps(const std::vector<migration::Migration>& migrations,
                                     const migration::Migration& migration) const {
    if (!has_current_steps(migration)) return false;
    const auto is_it = [&](const migration::Migration& one) { return &one == &migration; };
    if (!migration::with_stale_steps(options_.dialect, migrations, is_it).empty()) return true;
    if (migration.steps_file->binding) return false;
    const auto base = args_.since.empty() ? default_base(config_.dir) : args_.since;
    const auto branch = base ? branch_files(config_.dir, *base) : std::unexpected(base.error());
    if (!branch) return false;
    const auto stale = stale_on_branch(config_, *base, *branch, listing_, migrations);
    return stale && stale->contains(migration.up.path);
  }

  // The text of a migration with stale steps is unchanged, so its author's answers still hold.
  [[nodiscard]] Result<migration::SplitOptions> options_for(const std::vector<migration::Migration>& migrations,
                                                            const migration::Migration& migration) const {
    if (!is_stale_) return options_;
    const migration::StepsFile& file = *migration.steps_file;
    context_.reporter.info(migration.up.path + ": " + file.path + " was written for other tables");
    if (file.binding && file.binding->used_database && config_.database.empty()) {
      context_.reporter.warn(file.path +
                             " was written with --database. If that database has objects that no migration creates, "
                             "pass it again");
    }
    return split_options_of(config_, with_recorded_answers(args_, options_.dialect, migrations, migration));
  }

  // Current steps are written again only for new answers, or to check them against a database. Reports if they stay.
  [[nodiscard]] bool keeps_steps(const migration::Migration& migration) const {
    if (!has_current_steps(migration) || !answers_of(options_).empty() || !args_.answers.empty() ||
        !args_.fills.empty())
      return false;
    const migration::StepsFile& file = *migration.steps_file;
    const bool checks = !config_.database.empty();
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
    auto split = split_asking(migration, before, scoped, ask_);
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
      return Draft{
          std::move(split), {}, migration::judge_split(migration, migrations, paths, sources, options, project_)};
    auto laid = SYZYGY_TRY(
        writes_steps_ ? steps_file_of(format, migrations, migration, split, options)
                      : migration::lay_out(listing_, format.name, options.dialect, migrations, migration, split));
    if (laid.empty() && writes_steps_) return Draft{std::move(split), {}, {}};
    migration::Listing listing = listing_;
    for (const migration::LaidFile& one : laid) {
      add_to_listing(one, listing);
      paths.insert((listing.path / one.name).string());
    }
    const auto after = SYZYGY_TRY(migration::read_listing(listing, source_options(config_)));
    return Draft{std::move(split), std::move(laid),
                 migration::judge_split(migration, after, paths, sources, options, project_)};
  }

  // None if the file is there already. A new binding alone is no reason to write it, unless the old one is stale.
  [[nodiscard]] Result<std::vector<migration::LaidFile>> steps_file_of(
      const migration::Format& format, const std::vector<migration::Migration>& migrations,
      const migration::Migration& migration, const migration::SplitResult& split,
      migration::SplitOptions options) const {
    options.bridge_renames = options.bridge_renames && records_bridge(migration, options.dialect);
    const auto steps_format = static_cast<migration::StepsFormat>(config_.steps_format);
    const std::string answers = answers_of(options) + (keeps_following_ ? "" : fill_flags_of(split));
    auto file = SYZYGY_TRY(migration::lay_out_steps(listing_, format, migration, split, answers, steps_format));
    const auto old = migration.steps_file ? migration.steps_file->binding : std::nullopt;
    if (!is_stale_ && (old ? with_binding(file.bytes, *old) : file.bytes) == file.was)
      return std::vector<migration::LaidFile>{};
    if (!binding_) binding_ = migration::binding_of(options.dialect, migrations, migration);
    binding_->used_database = options.catalogue != nullptr;
    file.bytes = with_binding(std::move(file.bytes), *binding_);
    return std::vector{std::move(file)};
  }

  void warn_about_tool(const migration::Format& format) const {
    context_.reporter.warn(std::string(format.name) +
                           " runs migrations in a transaction, so it cannot apply the files that split writes for "
                           "this one. Use syzygy migrate --local on development and test databases. Or restore the "
                           "migration, add steps_files = true to syzygy.toml and split it again, which leaves the "
                           "tool's files as they are");
  }

  void report_notes(const Draft& draft) const {
    for (const std::string& note : draft.split.notes) context_.reporter.info("note: " + note);
  }

  void report(const Draft& draft, const fs::path& file, const std::string& path) const {
    report_notes(draft);
    for (const std::string& note : draft.verdict.notes) context_.reporter.warn(note);
    if (!args_.fills.empty() && !args_.file.empty() && fill_flags_of(draft.split).empty())
      context_.reporter.info("note: " + path + ": --fill is not used, because split has no question about an input");
    if (draft.split.parts.empty()) {
      context_.reporter.info(path + ": nothing to split: " + draft.split.why_not);
    } else if (draft.files.empty()) {
      context_.reporter.info(path + ": nothing to split: it is already in the form that split writes");
    } else if (args_.check) {
      context_.reporter.info(path + ": needs to be split into " + counted_stages(draft.split) +
                             "; preview the result with syzygy split " + file.string() + " --diff");
    }
  }

  void keep_file(migration::LaidFile laid) {
    add_to_listing(laid, listing_);
    project_.released_with.insert((listing_.path / laid.name).string());
    // A journal or a list of checksums is rewritten for each migration.
    const auto earlier = std::ranges::find(result_.files, laid.name, &migration::LaidFile::name);
    if (earlier == result_.files.end()) {
      result_.files.push_back(std::move(laid));
    } else {
      earlier->bytes = std::move(laid.bytes);
    }
  }

  const Context& context_;
  const Config& config_ = context_.config;
  const SplitRequest& args_;
  const AskDefault& ask_;
  migration::ProjectVerdict project_{verdict_options(config_).severities};
  migration::SplitOptions options_;
  migration::Listing listing_;  // as it will be
  SplitFiles result_{listing_.path};
  bool writes_steps_ = false;  // instead of migrations
  // Of the current migration.
  bool is_stale_ = false;
  bool keeps_following_ = false;                            // see has_unasked_fills()
  mutable std::optional<migration::StepsBinding> binding_;  // costs a replay, so it is computed on first use
};

// The files of the branch's new migrations, and of those whose steps it has made stale, in order. A stage marker is the
// author's decision, or that of an earlier split.
Result<std::vector<fs::path>> unmarked_files(const Config& config, const migration::Listing& listing,
                                             const std::string& base, const BranchFiles& branch) {
  auto read = SYZYGY_TRY(migration::read_listing(listing, source_options(config)));
  const auto migrations = migration::as_written(std::move(read));
  const auto stale = SYZYGY_TRY(stale_on_branch(config, base, branch, listing, migrations));
  std::vector<fs::path> files;
  for (const migration::Migration& migration : migrations) {
    const fs::path path(migration.up.path);
    const bool is_open = migration.steps_file ? !has_current_steps(migration) : !migration.up.stage;
    const bool is_new = branch.added.contains(path.lexically_relative(config.dir).string());
    if ((is_open && is_new) || stale.contains(migration.up.path)) files.push_back(path);
  }
  return files;
}

Attempt<std::vector<fs::path>> files_of_branch(const Context& context, const SplitRequest& args,
                                               const migration::Listing& listing, const BranchFiles& branch) {
  auto files = SYZYGY_TRY(from_plan(unmarked_files(context.config, listing, args.since, branch)));
  if (files.size() > kBranchMigrationsMax) {
    return exit_with(kExitUsage,
                     fmt::format("{} migrations were added since {}, and split handles at most {} at once; pass the "
                                 "revision that the branch will be merged into, or one file",
                                 files.size(), sanitize_line(args.since), kBranchMigrationsMax));
  }
  if (files.empty())
    context.reporter.info("no migration without a stage marker was added since " + sanitize_line(args.since));
  return files;
}

}  // namespace

Attempt<SplitFiles> split_files(const Context& context, const SplitRequest& args, const AskDefault& ask) {
  const migration::AnalysisCache cache;
  const Config& config = context.config;
  auto options = SYZYGY_TRY(or_exit(kExitUsage, split_options_of(config, args)));
  auto listing = SYZYGY_TRY(from_plan(migration::list_directory(config.dir, source_options(config))));
  std::vector<fs::path> files{args.file};
  BranchFiles branch;
  if (args.file.empty() || args.file == config.dir) {
    branch = SYZYGY_TRY(or_exit(kExitUsage, branch_files(config.dir, args.since)));
    files = SYZYGY_TRY(files_of_branch(context, args, listing, branch));
  }
  if (files.size() > 1 && !options.answers.empty())
    return exit_with(kExitUsage, "--stage LINE=STAGE is about one file; pass that file instead of --since");
  if (files.size() > 1 && !options.reverses.empty())
    return exit_with(kExitUsage, "--reverse is about one file; pass that file instead of --since");
  return Splits(context, args, ask, std::move(options), std::move(listing)).split(files, branch);
}

}  // namespace syzygy::workflow
