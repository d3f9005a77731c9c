// syzygy split FILE, syzygy split --since REVISION: shows or writes the result of splitting migrations.
#include <unistd.h>

#include <algorithm>
#include <cstdio>
#include <iostream>

#include "base/escaping.h"
#include "base/name.h"
#include "client/cli/commands/commands.h"
#include "client/cli/output/line_diff.h"
#include "client/cli/run/process_exit.h"
#include "migration/rewrite/staged_write.h"
#include "migration/source/steps_folding.h"
#include "migration/source/text.h"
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

std::optional<std::string> prompt_for_default(const std::string& column) {
  if (::isatty(STDIN_FILENO) == 0 || ::isatty(STDERR_FILENO) == 0) return std::nullopt;
  std::cerr << "Until the deployment has finished, old code inserts rows without " << sanitize_line(column)
            << ".\nDefault for those rows (an SQL expression, or empty to cancel): " << std::flush;
  std::string answer;
  if (!std::getline(std::cin, answer) || answer.find_first_not_of(" \t") == std::string::npos) return std::nullopt;
  return answer;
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
  end_on_signal(false);
  std::vector<migration::StagedFile> staged;
  for (const migration::LaidFile& laid : files) staged.push_back({laid.name, laid.bytes, laid.replaces});
  SYZYGY_TRY(or_exit(kExitPlan, without_reason(migration::write_staged(directory, staged))));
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

// Sets the directory from the file, unless --dir contains it.
Attempt<void> choose_directory(const SplitArgs& args, Settings& settings) {
  if (args.file.empty() && args.since.empty()) {
    return exit_with(
        kExitUsage,
        "no migration file given; for example: syzygy split migrations/0007_drop_email.sql, or for a whole "
        "branch: syzygy split --dir migrations --since origin/main");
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
  SYZYGY_TRY(choose_directory(args, settings));
  const auto split = SYZYGY_TRY(split_files(context.with(settings), args, prompt_for_default));
  const int refused = std::max<int>(split.any_refused ? kExitPlan : kExitOk,
                                    conclude(context, remove_steps_files(context, args, split.obsolete)));
  if (split.files.empty()) return refused;
  const Exit written = args.check  ? kExitFindings
                       : args.diff ? show_diff(split.directory, split.files)
                                   : write_split_files(context, split.directory, split.files);
  return std::max(refused, conclude(context, written));
}

}  // namespace syzygy::cli
