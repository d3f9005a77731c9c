// syzygy capture: writes SQL files for the new migrations of a tool that runs code, or checks that they are current.
#include "capture/capture.h"

#include <fmt/format.h>

#include <algorithm>
#include <boost/json.hpp>

#include "base/escaping.h"
#include "base/join.h"
#include "base/step_order.h"
#include "capture/source_binding.h"
#include "client/cli/commands/commands.h"
#include "client/cli/output/result.h"
#include "client/cli/run/process_exit.h"
#include "migration/source/detect.h"
#include "migration/source/text.h"
#include "workflow/check/git.h"
#include "workflow/check/replay_setup.h"
#include "workflow/pending/migrations.h"

namespace syzygy::cli {
namespace {

Result<capture::CaptureOptions> capture_options(const Context& context, const CaptureArgs& args) {
  const Settings& s = context.settings;
  migration::SourceOptions source = source_options(s);
  auto listing = SYZYGY_TRY(migration::list_or_empty(s.dir, source));
  const auto format = SYZYGY_TRY(migration::choose_format(listing, s.format));
  if (format != &migration::kPlain) {
    return failure(
        ErrorCode::kInvalidArgument, "MIGRATIONS_FORMAT",
        fmt::format("capture writes plain files, but {} is read as {}; give it a directory of its own with --dir",
                    shown(s.dir), format->name));
  }
  workflow::ProjectFiles project;
  if (!s.setup_file.empty()) project.setup = SYZYGY_TRY(workflow::read_sql_file("--setup-file", s.setup_file));
  return capture::CaptureOptions{s.tool,
                                 std::move(listing),
                                 replay_request(context),
                                 replay_options(context, project),
                                 args.time_limit,
                                 [&reporter = context.reporter](const std::string& line) { reporter.info(line); }};
}

Result<std::vector<capture::CapturedFile>> baseline_from(const capture::CaptureOptions& options,
                                                         const std::string& path) {
  auto bytes = migration::read_bytes(path);
  const auto dump = SYZYGY_TRY(bytes ? migration::clean_text(std::move(*bytes), path) : bytes);
  auto file = SYZYGY_TRY(capture::capture_baseline(options, dump));
  return std::vector{std::move(file)};
}

void show_captured(const Settings& settings, const std::vector<capture::CapturedFile>& files, bool baseline) {
  boost::json::array rows;
  std::string text;
  for (const capture::CapturedFile& file : files) {
    const std::string path = shown((std::filesystem::path(settings.dir) / file.name).string());
    rows.push_back(boost::json::object{
        {"file", path}, {"id", file.tool_id}, {"tool_step", !file.program.empty()}, {"reason", shown(file.program)}});
    text += "wrote " + path + (file.program.empty() ? "" : ", a tool step because " + shown(file.program)) + "\n";
  }
  const bool has_tool_step = std::ranges::any_of(files, [](const auto& file) { return !file.program.empty(); });
  text += files.empty()   ? "nothing to capture: every migration has a file"
          : baseline      ? "next: in each existing database, syzygy history adopt --database URL"
          : has_tool_step ? "next: review the files, give each tool step a -- syzygy:stage, and run syzygy check"
                          : "next: review the SQL, and run syzygy check";
  print_result(settings, {{"files", rows}}, text);
}

void warn_of_unbound(const Context& context, const std::vector<capture::CapturedFile>& files) {
  const auto first = std::ranges::find_if(files, &capture::CapturedFile::lacks_source);
  if (first == files.end()) return;
  const auto others = std::ranges::count_if(files, &capture::CapturedFile::lacks_source) - 1;
  context.reporter.warn(fmt::format(
      "found no file that is named after migration {}{}, so a change to its code goes unnoticed once it is merged. If "
      "there is one, set sources under [capture] in syzygy.toml, delete the new files and run syzygy capture again",
      shown(first->tool_id), others == 0 ? "" : fmt::format(" (and {} more)", others)));
}

Result<workflow::BranchFiles> captured_branch(const Settings& settings, const CaptureArgs& args) {
  const auto base = args.base.empty() ? workflow::default_base(settings.dir) : args.base;
  return base ? workflow::branch_files(settings.dir, *base) : std::unexpected(base.error());
}

// Without git, the advice covers both merged and unmerged files.
std::vector<capture::Mismatch> source_mismatches(const std::vector<capture::ChangedSource>& changes,
                                                 const Result<workflow::BranchFiles>& branch) {
  std::vector<capture::Mismatch> mismatches;
  for (const capture::ChangedSource& change : changes) {
    const capture::Merged merged = !branch                               ? capture::Merged::kUnknown
                                   : branch->added.contains(change.name) ? capture::Merged::kNo
                                                                         : capture::Merged::kYes;
    mismatches.push_back({"CAPTURE_OUTDATED", change.file, message_of(change, merged)});
  }
  return mismatches;
}

int refuse_changed(const Context& context, const CaptureArgs& args,
                   const std::vector<capture::ChangedSource>& changes) {
  std::string text;
  for (const capture::Mismatch& one : source_mismatches(changes, captured_branch(context.settings, args)))
    append_item(text, "\n", one.message);
  return fail(context, kExitPlan, failure(ErrorCode::kFailedPrecondition, "CAPTURE_OUTDATED", text).error());
}

int accept_changed(const Context& context, const CaptureArgs& args, std::vector<capture::ChangedSource> changes) {
  const auto names = [](const std::string& id, const capture::ChangedSource& change) {
    return id == "all" || same_id(StepId{id}, StepId{change.number});
  };
  for (const std::string& id : args.accept) {
    if (id == "all" || std::ranges::any_of(changes, [&](const auto& change) { return names(id, change); })) continue;
    return fail(context, kExitUsage,
                "no captured file with the number " + shown(id) +
                    " has a changed source, so nothing was accepted; syzygy check lists those that have");
  }
  std::erase_if(changes, [&](const capture::ChangedSource& change) {
    return std::ranges::none_of(args.accept, [&](const std::string& id) { return names(id, change); });
  });
  const std::filesystem::path directory = context.settings.dir;
  if (const auto written = changes.empty() ? Result<void>{} : capture::accept_sources(directory, changes); !written)
    return fail(context, kExitUsage, written.error());
  boost::json::array rows;
  std::string text;
  for (const capture::ChangedSource& change : changes) {
    rows.push_back(
        boost::json::object{{"file", shown(change.file)}, {"id", change.tool_id}, {"source", change.source}});
    text += fmt::format("accepted the {} {}; {} stays as it is\n", change.removed ? "removal of" : "change to",
                        shown(change.source), shown(change.file));
  }
  text += changes.empty() ? "nothing to accept: no source has changed"
                          : "next: commit " + shown((directory / capture::kAcceptedSourcesFile).string());
  print_result(context.settings, {{"accepted", rows}}, text);
  return kExitOk;
}

int check_captured(const Context& context, const CaptureArgs& args, const capture::CaptureOptions& options,
                   const std::vector<capture::ChangedSource>& changes) {
  const auto branch = captured_branch(context.settings, args);
  if (!branch) return fail(context, kExitUsage, branch.error().message);
  const auto mismatches =
      changes.empty() ? capture::check_capture(options, branch->added) : source_mismatches(changes, branch);
  if (!mismatches) return fail_replay(context, mismatches.error());
  boost::json::array rows;
  std::string text;
  for (const capture::Mismatch& one : *mismatches) {
    rows.push_back(
        boost::json::object{{"reason", one.reason}, {"file", shown(one.file)}, {"message", shown_lines(one.message)}});
    append_item(text, "\n", shown_lines(one.message));
  }
  print_result(context.settings, {{"problems", rows}}, text.empty() ? "the files match the tool's migrations" : text);
  return mismatches->empty() ? kExitOk : kExitFindings;
}

}  // namespace

int run_command(const Context& context, const CaptureArgs& args) {
  const Settings& s = context.settings;
  if (s.tool.status.empty() || s.tool.run.empty() || s.tool.history.name.empty()) {
    return fail(context, kExitUsage,
                "capture needs status, run and history under [capture] in syzygy.toml. For Alembic, Rails, Knex and "
                "TypeORM, syzygy init writes them in a project that has no syzygy.toml yet");
  }
  if (const int code = require_directory(context)) return code;
  if (s.dialect == migration::Dialect::kSqlite) {
    return fail(context, kExitUsage, "capture supports only PostgreSQL; run this tool with syzygy exec");
  }
  const auto options = capture_options(context, args);
  if (!options) return fail(context, kExitPlan, options.error());
  const auto changes = capture::changed_sources(options->listing, s.tool);
  if (!args.accept.empty()) return accept_changed(context, args, changes);
  if (!args.check && !changes.empty()) return refuse_changed(context, args, changes);
  end_on_signal(false);  // the temporary database must be removed first
  if (args.check) return check_captured(context, args, *options, changes);
  const auto files = args.baseline.empty() ? capture::capture_new(*options) : baseline_from(*options, args.baseline);
  if (!files) return fail_replay(context, files.error());
  if (const auto written = capture::write_new_files(s.dir, *files); !written)
    return fail(context, kExitUsage, written.error());
  warn_of_unbound(context, *files);
  show_captured(s, *files, !args.baseline.empty());
  return kExitOk;
}

}  // namespace syzygy::cli
