// syzygy split: asks its questions, and shows or writes the result of splitting migrations.
#include <unistd.h>

#include <algorithm>
#include <cstdio>
#include <iostream>
#include <set>
#include <utility>

#include "base/escaping.h"
#include "base/name.h"
#include "client/cli/commands/check.h"
#include "client/cli/commands/commands.h"
#include "client/cli/output/line_diff.h"
#include "client/cli/output/question.h"
#include "client/cli/output/terminal.h"
#include "client/cli/run/process_exit.h"
#include "migration/rewrite/write/staged_write.h"
#include "migration/source/steps_folding.h"
#include "migration/source/text.h"
#include "workflow/check/git.h"
#include "workflow/database_access.h"
#include "workflow/edit/chosen_fix.h"
#include "workflow/edit/split.h"

namespace syzygy::cli {
namespace {

namespace fs = std::filesystem;

Exit finish_interrupted(const Context& context, const SplitArgs& args) {
  end_on_signal(false);
  std::error_code error;
  if (!fs::is_directory(args.finish, error)) {
    return exit_with(kExitUsage,
                     args.finish + " is not a directory; pass the migrations directory of the interrupted split");
  }
  const auto moved = SYZYGY_TRY(or_exit(kExitPlan, without_reason(migration::finish_staged_write(args.finish))));
  if (moved.empty()) context.reporter.info("no split was interrupted in " + args.finish);
  for (const std::string& name : moved) context.reporter.info("moved " + name + " into place");
  return kExitOk;
}

Exit print_text(const std::string& text) {
  if (std::fwrite(text.data(), 1, text.size(), stdout) == text.size()) return kExitOk;
  return exit_with(kExitUsage, "cannot write to standard output; check the pipe or the free disk space");
}

Exit print_folded(const std::string& path) {
  const auto bytes = SYZYGY_TRY(or_exit(kExitUsage, without_reason(migration::read_bytes(path))));
  auto document = migration::steps_grammar::read_document(bytes);
  if (!document || document->sections.empty())
    return exit_with(kExitPlan, sanitize_line(path) + " is not a steps file of format 2; omit --fold to split it");
  const std::string text = text_of(folded(std::move(*document)));
  return print_text(::isatty(STDOUT_FILENO) == 1 ? sanitize_text(text) : text);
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

Exit show_diff(const fs::path& directory, const std::vector<migration::LaidFile>& files) {
  const bool terminal = ::isatty(STDOUT_FILENO) == 1;  // only terminal output is escaped
  for (const migration::LaidFile& laid : files) {
    std::string text = unified_diff((directory / laid.name).string(), laid.was, laid.bytes, laid.replaces);
    if (terminal) text = sanitize_text(text);
    SYZYGY_TRY(print_text(text));
  }
  return kExitOk;
}

Exit write_split_files(const Context& context, const fs::path& directory,
                       const std::vector<migration::LaidFile>& files) {
  if (files.empty()) return kExitOk;
  std::vector<migration::StagedFile> staged;
  for (const migration::LaidFile& laid : files) staged.push_back({laid.name, laid.bytes, laid.replaces});
  end_on_signal(false);
  const auto written = migration::write_staged(directory, staged);
  end_on_signal(true);
  SYZYGY_TRY(or_exit(kExitPlan, without_reason(written)));
  for (const migration::LaidFile& laid : files) {
    context.reporter.info((laid.replaces ? "rewrote " : "wrote ") + (directory / laid.name).string());
  }
  return kExitOk;
}

Exit remove_steps_files(const Context& context, const SplitArgs& args, const std::vector<std::string>& paths) {
  for (const std::string& path : paths) {
    std::error_code error;
    if (args.check || args.diff) {
      context.reporter.info(path + " is no longer needed, and split would remove it");
    } else if (fs::remove(path, error)) {
      context.reporter.info("removed " + path + ", which is no longer needed");
    } else {
      return exit_with(kExitPlan, "cannot remove " + path + ": " + error.message() + "; remove it by hand");
    }
  }
  return args.check && !paths.empty() ? kExitFindings : kExitOk;
}

// The steps file of a renumbered migration holds the author's answers until its successor is written.
Exit deliver(const Context& context, const SplitArgs& args, const workflow::SplitFiles& split) {
  if (!args.check) {
    SYZYGY_TRY(args.diff ? show_diff(split.directory, split.files)
                         : write_split_files(context, split.directory, split.files));
  }
  const int removed = conclude(context, remove_steps_files(context, args, split.obsolete));
  return args.check && !split.files.empty() ? std::max<int>(removed, kExitFindings) : removed;
}

// Asks in a terminal, and remembers the answers.
class Dialogue {
 public:
  Dialogue(const Context& context, const SplitArgs& args)
      : context_(context),
        may_write_(!args.diff),
        asks_(!args.check && ::isatty(STDIN_FILENO) == 1 && ::isatty(STDERR_FILENO) == 1) {}

  [[nodiscard]] const workflow::AnswersByFile& answers() const { return answers_; }

  // True once one of them has been answered. The others may have changed with it.
  Attempt<bool> answer_one(const std::vector<workflow::CheckProblem>& problems) {
    const auto is_usable = [&](const migration::Fix& fix) {
      return workflow::is_automatic(fix) && (may_write_ || fix.kind == migration::Fix::Kind::kSplit);
    };
    for (const auto& [reason, question] : problems) {
      const std::string key = question.file + question.statement + question.problem;
      if (!asks_ || skipped_.contains(key) || std::ranges::none_of(question.fixes, is_usable)) continue;
      const auto fix = choose_fix(question, terminal_columns(STDERR_FILENO), std::cin, std::cerr);
      if (!fix || !is_usable(*fix)) {
        if (fix) context_.reporter.info("make that change, and then rerun this command");
        skipped_.insert(key);
        continue;
      }
      const auto files = SYZYGY_TRY(from_plan(apply_fix(context_.settings, question, *fix, answers_)));
      SYZYGY_TRY(write_split_files(context_, context_.settings.dir, files));
      return true;
    }
    return false;
  }

 private:
  const Context& context_;
  bool may_write_;
  bool asks_;
  workflow::AnswersByFile answers_;
  std::set<std::string> skipped_;
};

Exit split_only(const Context& context, const SplitArgs& args) {
  Dialogue dialogue(context, args);
  for (bool is_first = true;; is_first = false) {
    const auto split = SYZYGY_TRY(split_files(context, args, dialogue.answers()));
    if (is_first) advise_init(context, split.refusals);
    const bool is_answered = SYZYGY_TRY(dialogue.answer_one(split.refusals));
    if (is_answered) continue;
    for (const workflow::CheckProblem& refusal : split.refusals)
      context.reporter.info(
          describe(refusal.diagnostic, {.columns = terminal_columns(STDERR_FILENO), .wraps_answers = true}));
    return std::max<int>(split.refusals.empty() ? kExitOk : kExitPlan,
                         conclude(context, deliver(context, args, split)));
  }
}

// Captures and splits the branch's migrations, and prints the verdict of `check`.
Exit prepare_branch(const Context& context, SplitArgs args) {
  const workflow::CheckOptions options{.base = args.base, .database = {}, .names_directory = true};
  args.precedes_verdict = true;
  if (!context.settings.tool.run.empty()) {
    end_on_signal(false);  // the temporary database must be removed first
    const auto captured = context.database.capture_branch(context, args.since);
    end_on_signal(true);
    SYZYGY_TRY(captured);
  }
  Dialogue dialogue(context, args);
  while (true) {
    auto split = split_files(context, args, dialogue.answers());
    if (!split && split.error().exit_code != kExitPlan) return std::unexpected(split.error());
    if (split) SYZYGY_TRY(deliver(context, args, *split));
    auto report = SYZYGY_TRY(check_branch(context, options));
    if (!split && report.problems.empty()) return std::unexpected(split.error());
    if (split) put_refusals(std::move(split->refusals), !answers_in(args).empty(), split->split_again, report);
    const bool is_answered = SYZYGY_TRY(dialogue.answer_one(report.problems));
    if (!is_answered) return finish_check(context, options, std::move(report));
  }
}

// With steps files, no argument means the whole branch.
Exit split_branch(const Context& given, SplitArgs args) {
  Settings settings = given.settings;
  if (!args.file.empty()) settings.dir = std::exchange(args.file, "");
  if (settings.dir.empty()) settings.dir = SYZYGY_TRY(or_exit(kExitUsage, without_reason(find_directory(settings))));
  const bool only_shows = args.check || args.diff;
  if (std::error_code ignored; !settings.tool.run.empty() && !only_shows) fs::create_directories(settings.dir, ignored);
  args.since = SYZYGY_TRY(or_exit(kExitUsage, args.base.empty() ? workflow::default_base(settings.dir) : args.base));
  return only_shows ? split_only(given.with(settings), args) : prepare_branch(given.with(settings), args);
}

// Sets the directory from the file, unless --dir contains it.
Attempt<void> choose_directory(const SplitArgs& args, Settings& settings) {
  if (args.file.empty() && args.since.empty()) {
    return exit_with(kExitUsage,
                     "no migration file given. To let split write steps beside the migrations of a branch, run syzygy "
                     "init, or add steps_files = true to an existing syzygy.toml. To replace a migration with several "
                     "files instead, pass that file, or --since origin/main");
  }
  const fs::path file(args.file);
  std::error_code error;
  if (!args.since.empty() && fs::is_directory(file, error)) {
    settings.dir = args.file;
    return {};
  }
  if (args.file.empty()) return require(settings.dir, "--dir", "migrations");
  if (!fs::is_regular_file(file, error)) {
    return exit_with(kExitUsage,
                     ascii_excerpt(args.file, 4096) +
                         (fs::is_directory(file, error)
                              ? " is a directory; pass one of its migration files, or add --since origin/main"
                              : " does not exist or is not a regular file; pass a migration file"));
  }
  const fs::path within = settings.dir.empty() ? fs::path("..") : file.lexically_proximate(settings.dir);
  if (within.empty() || *within.begin() == "..") settings.dir = directory_of(file).string();
  return {};
}

}  // namespace

Exit run_command(const Context& context, const SplitArgs& args) {
  Settings settings = context.settings;
  if (!args.finish.empty()) return finish_interrupted(context, args);
  if (args.fold) return print_folded(args.file);
  if (args.check && args.diff) {
    return exit_with(kExitUsage, "--check and --diff cannot be used together; pass only one");
  }
  if (std::error_code ignored;
      settings.steps_files && args.since.empty() && (args.file.empty() || fs::is_directory(args.file, ignored)))
    return split_branch(context, args);
  SYZYGY_TRY(choose_directory(args, settings));
  return split_only(context.with(settings), args);
}

}  // namespace syzygy::cli
