#include "workflow/edit/split.h"

#include <fmt/format.h>

#include <algorithm>
#include <set>
#include <utility>

#include "base/escaping.h"
#include "base/name.h"
#include "base/shell.h"
#include "migration/rewrite/questions/refusal.h"
#include "migration/rewrite/sql/reverse_expressions.h"
#include "migration/rewrite/write/steps_binding.h"
#include "migration/rules/linter/lint_checkpoints.h"
#include "migration/source/amended_files.h"
#include "migration/source/steps.h"
#include "migration/sql/generated/guard_text.h"
#include "migration/sql/uses/analysis_cache.h"
#include "workflow/check/git.h"
#include "workflow/check/repeatable_checks.h"
#include "workflow/check/stale_steps.h"
#include "workflow/database_access.h"
#include "workflow/edit/branch_migrations.h"
#include "workflow/edit/split_drafts.h"
#include "workflow/edit/stored_steps.h"
#include "workflow/pending/steps_checks.h"
#include "workflow/project.h"
#include "workflow/text/suggested_command.h"

namespace syzygy::workflow {
namespace {

namespace fs = std::filesystem;

constexpr std::size_t kBranchMigrationsMax = 200;  // each one replays the others

// The migration whose up script, down script or steps are in this file.
const migration::Migration* migration_in(const std::vector<migration::Migration>& migrations, const fs::path& file) {
  for (const migration::Migration& one : migrations) {
    if (one.up.path == file.native()) return &one;  // without a system call for each migration
  }
  std::error_code error;
  const auto same = [&](const std::string& path) { return fs::equivalent(path, file, error) && !error; };
  const auto found = std::ranges::find_if(migrations, [&](const migration::Migration& migration) {
    return std::ranges::any_of(files_of(migration), same) || (migration.down && same(migration.down->path));
  });
  return found == migrations.end() ? nullptr : &*found;
}

std::string counted_stages(const migration::SplitResult& split) {
  std::size_t pre = 0;
  for (const migration::SplitPart& part : split.parts) pre += part.stage == Stage::kPreDeploy ? 1 : 0;
  const std::size_t post = split.parts.size() - pre;
  return fmt::format("{} pre_deploy, {} post_deploy", pre, post);
}

bool has_same_parts(const Draft& a, const Draft& b) {
  const auto same = [](const migration::SplitPart& one, const migration::SplitPart& other) {
    return one.stage == other.stage && one.up == other.up && one.answered == other.answered;
  };
  return a.is_refused() == b.is_refused() && a.split.answer == b.split.answer &&
         std::ranges::equal(a.split.parts, b.split.parts, same);
}

bool asks_for(const Draft& draft, const SplitAnswer& stage) {
  return std::ranges::any_of(draft.verdict.refusals, [&](const migration::Diagnostic& question) {
    const auto is_stage = [](const migration::Fix& fix) {
      return fix.code.contains("--stage ") || fix.kind == migration::Fix::Kind::kMarker;
    };
    const bool is_here = stage.line() == 0 || stage.line() == question.place.value_or(migration::Place{}).line;
    return is_here && std::ranges::any_of(question.fixes, is_stage);
  });
}

// The command that a fix of the refusal completes. It repeats the answers that the fixes would not replace.
std::string command_before(const migration::Diagnostic& refusal, const std::string& path, SplitAnswers answers) {
  for (const migration::Fix& fix : refusal.fixes) {
    if (fix.kind != migration::Fix::Kind::kSplit) continue;
    for (const SplitAnswer& offered : answers_in(fix.code))
      std::erase_if(answers, [&](const SplitAnswer& one) { return one.question() == offered.question(); });
  }
  std::string command = "syzygy split " + for_shell(path);
  for (const SplitAnswer& answer : answers) command += " " + answer.text();
  return command;
}

// The given answers, without a --stage both that the stage which the refusal offers would leave unused.
SplitAnswers needed_beside(const migration::Diagnostic& refusal, const SplitAnswers& given,
                           const SplitAnswers& recorded, const SplitDrafts& drafts) {
  SplitAnswers others = given;
  const auto fix = std::ranges::find(refusal.fixes, migration::Fix::Kind::kSplit, &migration::Fix::kind);
  if (std::erase(others, SplitAnswer{"--stage", "both"}) == 0 || fix == refusal.fixes.end()) return given;
  const auto answered = [&](const SplitAnswers& answers) {
    return drafts.with(overridden(overridden(recorded, answers), answers_in(fix->code)));
  };
  const Draft with_both = answered(given);
  return !with_both.is_refused() && has_same_parts(with_both, answered(others)) ? others : given;
}

void explain_line_number(migration::Diagnostic& refusal) {
  const std::string line = std::to_string(refusal.place.value_or(migration::Place{}).line);
  const auto names_line = [&](const migration::Fix& fix) { return fix.code.contains("--stage " + line + "="); };
  if (std::ranges::any_of(refusal.fixes, names_line))
    refusal.notes.push_back(fmt::format("\"{0}=\" limits the answer to line {0}.", line));
}

// The recipes offer --database for a missing definition, also if it was given.
void replace_database_fix(migration::Diagnostic& refusal, const Config& config) {
  if (config.database.empty()) return;
  for (migration::Fix& fix : refusal.fixes) {
    if (fix.code != migration::database_fix().code) continue;
    fix = migration::edit_fix(
        config.tenants.empty()
            ? "split did not find it in the database either, so check the name, and qualify the table with its schema"
            : "with tenants, split reads no definitions from the database, so define it in an earlier migration");
  }
}

// Splits migrations one after another in memory, so that each sees the files of the previous ones.
class Splits {
 public:
  Splits(const Context& context, const SplitRequest& args, const AnswersByFile& own_answers, migration::Listing listing)
      : context_(context), args_(args), own_answers_(own_answers), directory_(config_, std::move(listing)) {}

  Attempt<SplitFiles> split_file() && {
    SYZYGY_TRY(add(args_.file));
    return finish();
  }

  // The files that the branch adds ship together.
  Attempt<SplitFiles> split_branch() && {
    is_branch_ = true;
    BranchFiles branch = SYZYGY_TRY(or_exit(kExitUsage, Result<BranchFiles>(branch_)));
    for (const MovedSteps& move : steps_left_behind(config_, listing_, branch)) {
      migration::LaidFile moved{move.to, directory_.take_other(move.from), false, {}};
      directory_.add(moved);
      keep_file(std::move(moved));
      result_.obsolete.push_back((listing_.path / move.from).string());
      branch.added.insert(move.to);
    }
    for (const std::string& name : branch.added) project_.released_with.insert((listing_.path / name).string());
    const auto files = SYZYGY_TRY(from_plan(migrations_to_split(config_, listing_, args_.since, branch)));
    if (files.size() > kBranchMigrationsMax) {
      return exit_with(kExitUsage,
                       fmt::format("{} migrations were added since {}, and split handles at most {} at once; pass the "
                                   "revision that the branch will be merged into, or one file",
                                   files.size(), sanitize_line(args_.since), kBranchMigrationsMax));
    }
    if (files.empty()) inform("no migration that needs splitting was added since " + sanitize_line(args_.since));
    is_sole_ = files.size() == 1;
    if (args_.names_database) SYZYGY_TRY(from_plan(choose_for_database()));
    for (const fs::path& file : files) directory_.expect(file.string());
    for (const fs::path& file : files) SYZYGY_TRY(add(file));
    // A stage that no migration asks for corrects the one that has been given before.
    const auto is_unused_stage = [&](const SplitAnswer& one) { return one.is_stage() && !used_.contains(one.text()); };
    if (!is_sole_ && staged_.size() == 1 && result_.refusals.empty() && std::ranges::any_of(given_, is_unused_stage)) {
      is_sole_ = true;
      SYZYGY_TRY(add(staged_.extract(staged_.begin()).value()));
    }
    return finish();
  }

 private:
  // Steps that are merged may have run in another database, so those are written again only for a named file.
  Result<void> choose_for_database() {
    SYZYGY_TRY(directory_.read());
    const std::vector<migration::Migration>& migrations = directory_.written();
    const auto begun = SYZYGY_TRY(files_in_history(context_, migrations, DatabaseAccess::Applied::kBegunAnywhere));
    for (const migration::Migration& one : migrations) {
      if (!one.steps_file || !branch_->added.contains(name_in(listing_, one.up))) continue;
      if (begun.contains(one.up.path)) {
        context_.reporter.info("note: " + one.up.path +
                               " is not split for this database, which has already begun or applied it");
      } else {
        result_.split_again.insert(one.up.path);
      }
    }
    return {};
  }

  SplitFiles finish() {
    for (const SplitAnswer& answer : given_) {
      if (used_.contains(answer.text()) || !result_.refusals.empty()) continue;
      context_.reporter.warn(sanitize_line(answer.text()) +
                             " is not used, because split has no question that it answers");
    }
    return std::move(result_);
  }

  Attempt<void> add(const fs::path& file) {
    auto added = split_one(file);
    if (added || added.error().exit_code != kExitPlan) return added;
    result_.refusals.push_back(problem_of(added.error().error));
    return {};
  }

  Attempt<void> split_one(const fs::path& file) {
    SYZYGY_TRY(from_plan(directory_.read()));
    const migration::Format* format = &directory_.format();
    const std::vector<migration::Migration>& migrations = directory_.written();
    const bool writes_steps = directory_.writes_steps();
    const migration::Migration* migration = migration_in(migrations, file);
    if (migration == nullptr) {
      return exit_with(kExitPlan, ascii_excerpt(file.string(), 4096) + " is not a migration of directory " +
                                      config_.dir + " (read in format " + std::string(format->name) +
                                      "); check --dir and --format");
    }
    directory_.expect(migration->up.path);
    const bool is_stale = has_stale_steps(migrations, *migration);
    const bool may_stay = !is_stale && is_up_to_date(*migration);
    const auto own = own_answers_.find(migration->up.path);
    if (may_stay && given_.empty() && own == own_answers_.end()) return keep_steps(*migration);
    if (is_stale) report_stale(*migration);
    auto proposed_reverses = migration::reverses_in_down(*migration);
    const auto schema = SYZYGY_TRY(from_plan(
        schema_before(context_, migrations, *migration, schemas_, repeatables_before(migrations, *migration))));
    const SplitDrafts drafts({config_, directory_, *migration, schema, project_, proposed_reverses, is_stale,
                              writes_steps ? unreleased_before(migrations, *migration) : 0});
    const SplitAnswers recorded = recorded_answers(dialect_of(config_), migrations, *migration, is_stale);
    if (std::ranges::any_of(recorded, &SplitAnswer::is_stage)) staged_.insert(file);

    SplitAnswers given = concerning(*migration, drafts, recorded);
    if (own != own_answers_.end()) given = overridden(std::move(given), own->second);
    if (may_stay && given.empty()) return keep_steps(*migration);
    Draft draft = drafts.with(overridden(recorded, given));
    if (draft.is_refused()) {
      if (!proposed_reverses.empty()) report_notes(draft);  // one of them may be the answer
      for (migration::Diagnostic& refusal : draft.verdict.refusals) {
        refusal.split_command =
            command_before(refusal, migration->up.path, needed_beside(refusal, given, recorded, drafts)) +
            database_flags();
        explain_line_number(refusal);
        replace_database_fix(refusal, config_);
        name_source(refusal, migrations);
        result_.refusals.push_back({draft.reason, std::move(refusal)});
      }
      return {};
    }
    if (remove_unused(given, recorded, drafts, draft)) {
      if (may_stay && given.empty()) return keep_steps(*migration);
      draft = drafts.with(overridden(recorded, given));
    }
    if (auto refusal =
            is_stale ? std::nullopt : check_stored_steps(*migration, draft, overridden(recorded, given), schema)) {
      result_.refusals.push_back({"STEPS_MAY_HAVE_RUN", std::move(*refusal)});
      return {};
    }
    if (schema.database) SYZYGY_TRY(from_plan(run_guards(*migration, draft, given, schema.is_settled)));
    if (!draft.files.empty()) warn_of_forgotten_database(*migration);
    report(draft, file, migration->up.path);
    if (!writes_steps && !draft.files.empty() && !migration::tool_can_run(*format, draft.split))
      warn_about_tool(*format);
    if (draft.split.parts.empty() && migration->steps_file) remove_steps(migration->steps_file->path);
    directory_.add_split(*migration, draft.files);
    for (migration::LaidFile& one : draft.files) keep_file(std::move(one));
    return {};
  }

  // Without Git, nothing shows that a migration is unmerged.
  [[nodiscard]] bool may_have_run(const migration::Migration& migration) const {
    if (!branch_ || !branch_->added.contains(name_in(listing_, migration.up))) return true;
    if (config_.database.empty()) return false;
    const auto begun = files_in_history(context_, directory_.written(), DatabaseAccess::Applied::kBegunAnywhere);
    return begun && begun->contains(migration.up.path);
  }

  // The directory with the text that the migration's steps were written for, if Git has that.
  [[nodiscard]] migration::Listing before_edit(const migration::Migration& migration) const {
    migration::Listing listing = listing_;
    const std::string name = name_in(listing_, migration.up);
    if (has_current_steps(migration) || !branch_ || !branch_->changed.contains(name)) return listing;
    const auto merged = contents_at_merge_base(config_.dir, *base_, {name});
    if (merged && merged->contains(name)) add_to_listing({name, merged->at(name), true, {}}, listing);
    return listing;
  }

  // Splits the migration as it was before the edit, to tell the edit's effects from those of newer recipes.
  [[nodiscard]] std::optional<migration::Diagnostic> check_stored_steps(const migration::Migration& migration,
                                                                        const Draft& draft, const SplitAnswers& answers,
                                                                        SchemaBefore schema) const {
    const migration::StepsFile* stored = migration.steps_file.get();
    if (stored == nullptr || args_.splits_again || !changes_stored_steps(*stored, draft)) return std::nullopt;
    // The catalog that such steps were written for is gone, so they cannot be written again for comparison.
    if ((stored->binding && stored->binding->used_database) || !may_have_run(migration)) return std::nullopt;
    SplitDirectory directory(config_, before_edit(migration));
    const migration::Migration* unedited =
        directory.read() ? migration_in(directory.written(), migration.up.path) : nullptr;
    if (unedited == nullptr || !has_current_steps(*unedited)) return std::nullopt;
    directory.expect(unedited->up.path);
    schema.database.reset();
    const migration::ProjectVerdict project{.severities = project_.severities, .released_with = project_.released_with};
    const SplitDrafts drafts(
        {config_, directory, *unedited, schema, project, {}, false, unreleased_before(directory.written(), *unedited)});
    return refusal_to_rewrite(*stored, draft,
                              drafts.with(recorded_answers(dialect_of(config_), directory.written(), *unedited, false)),
                              command_before({}, migration.up.path, answers) + database_flags());
  }

  [[nodiscard]] std::string database_flags() const {
    return args_.names_database ? command_flags(config_).database : "";
  }

  Result<void> run_guards(const migration::Migration& migration, const Draft& draft, const SplitAnswers& given,
                          bool is_settled) const {
    std::vector<std::string> steps;
    steps.reserve(draft.split.parts.size());
    for (const migration::SplitPart& part : draft.split.parts) steps.push_back(part.up);
    auto passed = context_.database.run_guards(context_, migration, steps, is_settled);
    if (passed) return passed;
    const std::string flag(flag_accepting(migration::guard_cause_of(metadata_of(passed.error(), "obstacle"))));
    if (!flag.empty()) {
      passed.error().message +=
          "\nTo accept what the message describes, run: " + command_before({}, migration.up.path, given) +
          database_flags() + " " + flag;
    }
    return passed;
  }

  // The given answers that can be meant for this migration. A stage would otherwise move a whole file.
  [[nodiscard]] SplitAnswers concerning(const migration::Migration& migration, const SplitDrafts& drafts,
                                        const SplitAnswers& recorded) const {
    SplitAnswers answers = given_;
    if (is_sole_) return answers;
    std::erase_if(answers, [&](const SplitAnswer& one) {
      if (one.flag != "--reverse") return one.is_stage();
      const auto options = split_options_of(config_, {one});
      return !options || !migration::check_reverses(migration, *options);
    });
    if (std::ranges::none_of(given_, &SplitAnswer::is_stage)) return answers;
    const Draft unstaged = drafts.with(overridden(recorded, answers));
    for (const SplitAnswer& one : given_) {
      const bool repeats = std::ranges::count(recorded, one) > 0;
      if (one.is_stage() && (repeats || asks_for(unstaged, one))) answers.push_back(one);
    }
    return answers;
  }

  // An answer is used if the result would differ without it. Returns whether any was removed.
  bool remove_unused(SplitAnswers& given, const SplitAnswers& recorded, const SplitDrafts& drafts, const Draft& draft) {
    const std::size_t before = given.size();
    for (const SplitAnswer& answer : SplitAnswers(given)) {
      SplitAnswers others = overridden(recorded, given);
      std::erase(others, answer);
      const bool replaces_another = overridden(recorded, {answer}).size() <= recorded.size();
      if (!replaces_another && has_same_parts(draft, drafts.with(others))) {
        std::erase(given, answer);
      } else {
        used_.insert(answer.text());
      }
    }
    return given.size() < before;
  }

  // Only Git can show it for a file that has no binding, or that relies on its branch.
  [[nodiscard]] bool has_stale_steps(const std::vector<migration::Migration>& migrations,
                                     const migration::Migration& migration) {
    if (!has_current_steps(migration)) return false;
    if (directory_.has_steps_for_other_tables(migration)) return true;
    if (!branch_ || (migration.steps_file->binding && migration.steps_file->released_with == 0)) return false;
    if (!stale_on_branch_)
      stale_on_branch_ =
          stale_on_branch(config_, *base_, *branch_, listing_, migrations).value_or(std::set<std::string>{});
    return stale_on_branch_->contains(migration.up.path);
  }

  // Nullopt unless the branch adds the migration, because only then does its base show which texts have run.
  [[nodiscard]] std::optional<EarlierRepeatables> repeatables_before(
      const std::vector<migration::Migration>& migrations, const migration::Migration& migration) const {
    const auto is_added = [&](const migration::Migration& one) {
      return branch_->added.contains(name_in(listing_, one.up));
    };
    if (!branch_ || !is_added(migration)) return std::nullopt;
    auto texts = repeatables_of_base(config_, *base_, *branch_, listing_);
    if (!texts) return std::nullopt;
    if (texts->empty()) return EarlierRepeatables{};
    return EarlierRepeatables{
        std::move(*texts), static_cast<std::size_t>(std::ranges::find_if(migrations, is_added) - migrations.begin())};
  }

  // The steps of a merged migration may have begun, so a correction must assume what they did.
  [[nodiscard]] std::size_t unreleased_before(const std::vector<migration::Migration>& migrations,
                                              const migration::Migration& migration) const {
    if (branch_ && branch_->added.contains(name_in(listing_, migration.up)))
      return added_before(*branch_, listing_, migrations, migration);
    return migration.steps_file ? migration.steps_file->released_with : 0;
  }

  // A file that is named together with a database is checked against that.
  [[nodiscard]] bool is_up_to_date(const migration::Migration& migration) const {
    return !args_.splits_again && has_current_steps(migration) &&
           (is_branch_ ? !result_.split_again.contains(migration.up.path) : config_.database.empty());
  }

  Attempt<void> keep_steps(const migration::Migration& migration) const {
    inform(migration.up.path + ": nothing to split: " + migration.steps_file->path + " is up to date");
    return {};
  }

  void inform(const std::string& line) const {
    if (!args_.precedes_verdict) context_.reporter.info(line);
  }

  void report_stale(const migration::Migration& migration) const {
    context_.reporter.info(migration.up.path + ": " + migration.steps_file->path + " was written for other tables");
  }

  void warn_of_forgotten_database(const migration::Migration& migration) const {
    const migration::StepsFile* file = migration.steps_file.get();
    if (file == nullptr || !file->binding || !file->binding->used_database || !config_.database.empty()) return;
    context_.reporter.warn(file->path +
                           " was written with --database. If that database has objects that no migration creates, "
                           "pass it again: syzygy split " +
                           for_shell(migration.up.path) + " --database URL");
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
    for (const std::string& one : draft.split.decisions)
      context_.reporter.info(sanitize_line("note: " + path + ": " + one));
    if (args_.precedes_verdict) return;
    for (const migration::Diagnostic& note : draft.verdict.notes)
      context_.reporter.warn(describe(note, {.severity = ""}));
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
    stale_on_branch_.reset();
    std::erase(result_.obsolete, (listing_.path / laid.name).string());
    project_.released_with.insert((listing_.path / laid.name).string());
    // A journal or a list of checksums is rewritten for each migration.
    const auto earlier = std::ranges::find(result_.files, laid.name, &migration::LaidFile::name);
    if (earlier == result_.files.end()) {
      result_.files.push_back(std::move(laid));
    } else {
      earlier->bytes = std::move(laid.bytes);
    }
  }

  void remove_steps(const std::string& path) {
    const auto is_unwritten = [&](const migration::LaidFile& one) { return listing_.path / one.name == path; };
    if (std::erase_if(result_.files, is_unwritten) == 0) result_.obsolete.push_back(path);
  }

  const Context& context_;
  const Config& config_ = context_.config;
  const SplitRequest& args_;
  const AnswersByFile& own_answers_;
  const SplitAnswers given_ = answers_in(args_);
  const Result<std::string> base_ = args_.since.empty() ? default_base(config_.dir) : args_.since;
  const Result<BranchFiles> branch_ = base_ ? branch_files(config_.dir, *base_) : std::unexpected(base_.error());
  migration::Checkpoints<migration::Schema> schemas_;
  migration::LintCheckpoints linted_;
  migration::ProjectVerdict project_{.severities = verdict_options(config_).severities, .checkpoints = &linted_};
  SplitDirectory directory_;  // as it will be
  const migration::Listing& listing_ = directory_.listing();
  std::optional<std::set<std::string>> stale_on_branch_;  // until the next file changes
  SplitFiles result_{listing_.path};
  bool is_branch_ = false;
  bool is_sole_ = true;         // every given answer is meant for the current migration
  std::set<std::string> used_;  // of the given answers
  std::set<fs::path> staged_;   // the migrations with a recorded stage
};

}  // namespace

Attempt<SplitFiles> split_files(const Context& context, const SplitRequest& args, const AnswersByFile& own_answers) {
  const migration::AnalysisCache cache;
  const Config& config = context.config;
  SYZYGY_TRY(or_exit(kExitUsage, split_options_of(config, answers_in(args))));
  auto listing = SYZYGY_TRY(from_plan(migration::list_directory(config.dir, source_options(config))));
  Splits splits(context, args, own_answers, std::move(listing));
  return args.file.empty() || args.file == config.dir ? std::move(splits).split_branch()
                                                      : std::move(splits).split_file();
}

}  // namespace syzygy::workflow
