#include "workflow/edit/capture.h"

#include <fmt/format.h>

#include <algorithm>

#include "base/escaping.h"
#include "base/join.h"
#include "base/step_order.h"
#include "capture/rails.h"
#include "capture/successor.h"
#include "migration/source/detect.h"
#include "migration/source/text.h"
#include "workflow/check/captured_checks.h"
#include "workflow/check/git.h"
#include "workflow/check/replay_setup.h"
#include "workflow/edit/recapture.h"
#include "workflow/pending/migrations.h"

namespace syzygy::workflow {
namespace {

Result<capture::CaptureOptions> capture_options(const Context& context, const CaptureRequest& args) {
  const Config& config = context.config;
  migration::SourceOptions source = source_options(config);
  auto listing = SYZYGY_TRY(migration::list_or_empty(config.dir, source));
  const auto format = SYZYGY_TRY(migration::choose_format(listing, config.format));
  if (format != &migration::kPlain) {
    return failure(
        ErrorCode::kInvalidArgument, "MIGRATIONS_FORMAT",
        fmt::format("capture writes plain files, but {} is read as {}; give it a directory of its own with --dir",
                    sanitize_line(config.dir), format->name));
  }
  ProjectFiles project;
  if (!config.setup_file.empty()) project.setup = SYZYGY_TRY(read_sql_file("--setup-file", config.setup_file));
  return capture::CaptureOptions{config.tool, std::move(listing), replay_request(context),
                                 replay_options(context, project), args.time_limit,
                                 [&reporter = context.reporter](const std::string& line) { reporter.info(line); },
                                 // Without steps files, split needs free numbers.
                                 config.steps_files && capture::is_rails(config.tool)};
}

Result<capture::Capture> baseline_from(const capture::CaptureOptions& options, const std::string& path) {
  auto bytes = migration::read_bytes(path);
  const auto dump = SYZYGY_TRY(bytes ? migration::clean_text(std::move(*bytes), path) : bytes);
  return capture::capture_baseline(options, dump);
}

void warn_of_missing_initializer(const Context& context) {
  if (!capture::is_rails(context.config.tool) || capture::has_initializer(context.config.tool)) return;
  context.reporter.warn(fmt::format(
      "{} is missing, so Rails fails when a column is dropped, renamed or filled. To add it, {}. Ship the result one "
      "release ahead of such a change",
      capture::kInitializerFile, capture::kColumnListSetup));
}

Result<void> write_column_list(const Context& context, const std::string& text) {
  if (capture::read_column_list(context.config.tool) == text) return {};
  const std::filesystem::path path = (context.config.tool.root / capture::kColumnListFile).lexically_normal();
  std::error_code ignored;  // writing the file reports it
  std::filesystem::create_directories(path.parent_path(), ignored);
  SYZYGY_TRY(capture::replace_file(path, text));
  context.reporter.info("wrote " + sanitize_line(path.string()));
  return {};
}

// The names of the captured files before which the branch has since put another migration.
std::set<std::string> overtaken_files(const Config& config, const std::string& base,
                                      const migration::Listing& listing) {
  std::set<std::string> names;
  for (const capture::SourceFile& source : uncaptured_on_branch(config, base, listing)) {
    for (const migration::SourceFile& file : listing.files) {
      if (capture::runs_before(source, file)) names.insert(file.name);
    }
  }
  return names;
}

void warn_of_unbound(const Context& context, const std::vector<capture::CapturedFile>& files) {
  const auto first = std::ranges::find_if(files, &capture::CapturedFile::lacks_source);
  if (first == files.end()) return;
  const auto others = std::ranges::count_if(files, &capture::CapturedFile::lacks_source) - 1;
  context.reporter.warn(fmt::format(
      "found no file that is named after migration {}{}, so a change to its code goes unnoticed once it is merged. If "
      "there is one, set sources under [capture] in syzygy.toml, delete the new files and run syzygy capture again",
      sanitize_line(first->tool_id), others == 0 ? "" : fmt::format(" (and {} more)", others)));
}

Result<std::string> base_of(const Config& config, const CaptureRequest& args) {
  return args.base.empty() ? default_base(config.dir) : args.base;
}

Result<BranchFiles> captured_branch(const Config& config, const CaptureRequest& args) {
  const auto base = SYZYGY_TRY(base_of(config, args));
  return branch_files(config.dir, base);
}

// Without git, the advice covers both merged and unmerged files.
std::vector<capture::Mismatch> source_mismatches(capture::Merged if_added,
                                                 const std::vector<capture::ChangedSource>& changes,
                                                 const Result<BranchFiles>& branch) {
  std::vector<capture::Mismatch> mismatches;
  for (const capture::ChangedSource& change : changes) {
    const capture::Merged merged = !branch                               ? capture::Merged::kUnknown
                                   : branch->added.contains(change.name) ? if_added
                                                                         : capture::Merged::kYes;
    mismatches.push_back({"CAPTURE_OUTDATED", change.file, message_of(change, merged)});
  }
  return mismatches;
}

// What `capture --check` would report. Nullopt if the branch has no captured file that it could compare.
Attempt<std::optional<std::vector<capture::Mismatch>>> compare_unmerged(const Context& context,
                                                                        const capture::CaptureOptions& options,
                                                                        const BranchFiles& branch) {
  const auto is_handwritten = [](const migration::SourceFile& file) { return capture::tool_id_of(file).empty(); };
  const auto& files = options.listing.files;
  const auto first = std::ranges::find_if(files, [&](const migration::SourceFile& file) {
    return branch.added.contains(file.name) && !is_handwritten(file);
  });
  if (first == files.end()) return std::nullopt;
  auto mismatches = capture::check_capture(options, branch.added);
  // The tool has run without the files that follow, and may need one that was written by hand.
  if (!mismatches && mismatches.error().reason == "TOOL_FAILED" && std::any_of(first, files.end(), is_handwritten)) {
    context.reporter.warn("the captured files of this branch were not compared with the tool: " +
                          mismatches.error().message);
    return std::nullopt;
  }
  return SYZYGY_TRY(from_replay(context, std::move(mismatches)));
}

// Moves the branch's files for which the tool now sends other SQL from `listing` to `aside`.
Result<void> set_stale_aside(const Context& context, const std::string& base, const BranchFiles& branch,
                             const std::vector<capture::Mismatch>& mismatches, migration::Listing& listing,
                             std::vector<migration::SourceFile>& aside) {
  for (const capture::Mismatch& mismatch : mismatches) {
    const auto file =
        std::ranges::find(listing.files, std::filesystem::path(mismatch.file), &migration::SourceFile::path);
    if (file == listing.files.end() || !branch.added.contains(file->name)) continue;
    const auto stale = SYZYGY_TRY(set_aside(context.config, base, branch, {file->name}, listing));
    if (stale.empty()) return failure(ErrorCode::kFailedPrecondition, mismatch.reason, mismatch.message);
    aside.insert(aside.begin(), stale.begin(), stale.end());
    context.reporter.warn(sanitize_line(mismatch.file) +
                          " differs from what the tool runs now, although its source is unchanged. If the tool runs "
                          "compiled code, make sure that the build is current");
  }
  return {};
}

// A build that predates a migration must not delete its file, with the author's answers.
Result<void> check_none_is_missing(const std::vector<migration::SourceFile>& old,
                                   const std::vector<capture::ChangedSource>& edited,
                                   const std::vector<capture::CapturedFile>& captured) {
  for (const migration::SourceFile& file : old) {
    const std::string id = capture::tool_id_of(file);
    if (std::ranges::count(captured, id, &capture::CapturedFile::tool_id) > 0 ||
        std::ranges::count(edited, file.name, &capture::ChangedSource::name) > 0)
      continue;
    return failure(ErrorCode::kFailedPrecondition, "CAPTURE_OUTDATED",
                   sanitize_line(file.path.string() + ": the tool did not run migration " + id) +
                       ". Build the application, and rerun this command. If that migration was removed, delete this "
                       "file and its steps instead",
                   {{"file", file.path.string()}});
  }
  return {};
}

}  // namespace

Attempt<std::vector<capture::CapturedFile>> capture_migrations(const Context& context, const CaptureRequest& args) {
  const Config& config = context.config;
  auto options = SYZYGY_TRY(or_exit(kExitPlan, capture_options(context, args)));
  const auto branch = captured_branch(config, args);
  const std::string base = base_of(config, args).value_or("HEAD");
  std::set<std::string> outdated = overtaken_files(config, base, options.listing);
  const auto edited = capture::changed_sources(options.listing, options.tool);
  for (const capture::ChangedSource& change : edited) {
    if (args.replaces_outdated) outdated.insert(change.name);
  }
  auto old = SYZYGY_TRY(
      or_exit(kExitPlan, set_aside(config, base, branch.value_or(BranchFiles{}), outdated, options.listing)));
  if (auto changes = capture::changed_sources(options.listing, options.tool); !changes.empty()) {
    const auto mismatches =
        source_mismatches(args.replaces_outdated ? capture::Merged::kNo : unmerged(config), changes, branch);
    const std::string text = join_text(mismatches, "\n", &capture::Mismatch::message);
    return exit_with(kExitPlan, failure(ErrorCode::kFailedPrecondition, "CAPTURE_OUTDATED", text).error());
  }
  warn_of_missing_initializer(context);
  // An unchanged source proves little: the tool may have run an older build of it, or a helper may have changed.
  if (args.replaces_outdated && branch) {
    const auto mismatches = SYZYGY_TRY(compare_unmerged(context, options, *branch));
    if (mismatches && mismatches->empty() && old.empty()) return std::vector<capture::CapturedFile>{};
    if (mismatches)
      SYZYGY_TRY(or_exit(kExitPlan, set_stale_aside(context, base, *branch, *mismatches, options.listing, old)));
  }
  auto [files, column_list] = SYZYGY_TRY(from_replay(
      context, args.baseline.empty() ? capture::capture_new(options) : baseline_from(options, args.baseline)));
  SYZYGY_TRY(or_exit(kExitPlan, check_none_is_missing(old, edited, files)));
  const auto written = old.empty() ? capture::write_new_files(config.dir, files) : replace_captured(config, old, files);
  if (!written)
    return exit_with(written.error().reason == "CAPTURE_OUTDATED" ? kExitPlan : kExitUsage, written.error());
  if (column_list) SYZYGY_TRY(or_exit(kExitUsage, write_column_list(context, *column_list)));
  warn_of_unbound(context, files);
  return files;
}

std::string captured_text(const Config& config, const capture::CapturedFile& file) {
  return sanitize_line("wrote " + (std::filesystem::path(config.dir) / file.name).string() +
                       (file.program.empty() ? "" : ", a tool step because " + file.program));
}

Attempt<std::vector<capture::Mismatch>> check_captured(const Context& context, const CaptureRequest& args) {
  const auto options = SYZYGY_TRY(or_exit(kExitPlan, capture_options(context, args)));
  const auto changes = capture::changed_sources(options.listing, options.tool);
  const auto branch = captured_branch(context.config, args);
  if (!branch) return exit_with(kExitUsage, branch.error().message);
  if (!changes.empty()) return source_mismatches(unmerged(context.config), changes, branch);
  warn_of_missing_initializer(context);
  return SYZYGY_TRY(from_replay(context, capture::check_capture(options, branch->added)));
}

Attempt<std::vector<capture::ChangedSource>> accept_changed(const Context& context, const CaptureRequest& args) {
  const auto options = SYZYGY_TRY(or_exit(kExitPlan, capture_options(context, args)));
  auto changes = capture::changed_sources(options.listing, options.tool);
  const auto names = [](const std::string& id, const capture::ChangedSource& change) {
    return id == "all" || same_id(StepId{id}, StepId{change.number});
  };
  for (const std::string& id : args.accept) {
    if (id == "all" || std::ranges::any_of(changes, [&](const auto& change) { return names(id, change); })) continue;
    return exit_with(kExitUsage,
                     "no captured file with the number " + sanitize_line(id) +
                         " has a changed source, so nothing was accepted; syzygy check lists those that have");
  }
  std::erase_if(changes, [&](const capture::ChangedSource& change) {
    return std::ranges::none_of(args.accept, [&](const std::string& id) { return names(id, change); });
  });
  if (!changes.empty()) SYZYGY_TRY(or_exit(kExitUsage, capture::accept_sources(context.config.dir, changes)));
  return changes;
}

}  // namespace syzygy::workflow
