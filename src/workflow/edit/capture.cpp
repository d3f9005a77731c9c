#include "workflow/edit/capture.h"

#include <fmt/format.h>

#include <algorithm>

#include "base/escaping.h"
#include "base/join.h"
#include "base/step_order.h"
#include "capture/rails.h"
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

}  // namespace

Attempt<std::vector<capture::CapturedFile>> capture_migrations(const Context& context, const CaptureRequest& args) {
  const Config& config = context.config;
  auto options = SYZYGY_TRY(or_exit(kExitPlan, capture_options(context, args)));
  const auto branch = captured_branch(config, args);
  const std::string base = base_of(config, args).value_or("HEAD");
  std::set<std::string> outdated = overtaken_files(config, base, options.listing);
  for (const capture::ChangedSource& change : capture::changed_sources(options.listing, options.tool)) {
    if (args.replaces_outdated) outdated.insert(change.name);
  }
  const auto old = SYZYGY_TRY(
      or_exit(kExitPlan, set_aside(config, base, branch.value_or(BranchFiles{}), outdated, options.listing)));
  if (auto changes = capture::changed_sources(options.listing, options.tool); !changes.empty()) {
    const auto mismatches =
        source_mismatches(args.replaces_outdated ? capture::Merged::kNo : unmerged(config), changes, branch);
    const std::string text = join_text(mismatches, "\n", &capture::Mismatch::message);
    return exit_with(kExitPlan, failure(ErrorCode::kFailedPrecondition, "CAPTURE_OUTDATED", text).error());
  }
  auto [files, column_list] = SYZYGY_TRY(from_replay(
      context, args.baseline.empty() ? capture::capture_new(options) : baseline_from(options, args.baseline)));
  const auto written = old.empty() ? capture::write_new_files(config.dir, files) : replace_captured(config, old, files);
  if (!written)
    return exit_with(written.error().reason == "CAPTURE_OUTDATED" ? kExitPlan : kExitUsage, written.error());
  if (column_list) SYZYGY_TRY(or_exit(kExitUsage, write_column_list(context, *column_list)));
  warn_of_unbound(context, files);
  warn_of_missing_initializer(context);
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
