// syzygy capture: writes SQL files for the new migrations of a tool that runs code, or checks that they are current.
#include "capture/capture.h"

#include <fmt/format.h>

#include <algorithm>
#include <boost/json.hpp>

#include "base/escaping.h"
#include "client/cli/commands/commands.h"
#include "client/cli/lint/git.h"
#include "client/cli/output/exit_codes.h"
#include "client/cli/output/result.h"
#include "client/cli/run/migrations.h"
#include "client/cli/run/process_exit.h"
#include "client/cli/run/replay_setup.h"
#include "migration/source/detect.h"
#include "migration/source/text.h"

namespace syzygy::cli {
namespace {

Result<capture::CaptureOptions> capture_options(const Context& context, const CaptureArgs& args) {
  const Settings& s = context.settings;
  migration::SourceOptions source = source_options(s);
  auto listing = migration::list_or_empty(s.dir, source);
  const auto format = listing ? migration::choose_format(*listing, s.format) : std::unexpected(listing.error());
  if (!format) return std::unexpected(format.error());
  if (*format != &migration::kPlain) {
    return failure(
        ErrorCode::kInvalidArgument, "MIGRATIONS_FORMAT",
        fmt::format("capture writes plain files, but {} is read as {}; give it a directory of its own with --dir",
                    shown(s.dir), (*format)->name));
  }
  ProjectFiles project;
  if (!s.setup_file.empty()) {
    auto setup = read_sql_file("--setup-file", s.setup_file);
    if (!setup) return std::unexpected(setup.error());
    project.setup = std::move(*setup);
  }
  return capture::CaptureOptions{s.tool,
                                 std::move(*listing),
                                 replay_request(context),
                                 replay_options(context, project),
                                 args.time_limit,
                                 [&reporter = context.reporter](const std::string& line) { reporter.info(line); }};
}

Result<std::vector<capture::CapturedFile>> baseline_from(const capture::CaptureOptions& options,
                                                         const std::string& path) {
  auto bytes = migration::read_bytes(path);
  const auto dump = bytes ? migration::clean_text(std::move(*bytes), path) : bytes;
  auto file = dump ? capture::capture_baseline(options, *dump) : std::unexpected(dump.error());
  if (!file) return std::unexpected(file.error());
  return std::vector{std::move(*file)};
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

int check_captured(const Context& context, const CaptureArgs& args, const capture::CaptureOptions& options) {
  const std::string& directory = context.settings.dir;
  const auto base = args.base.empty() ? default_base(directory) : args.base;
  const auto branch = base ? branch_files(directory, *base) : std::unexpected(base.error());
  if (!branch) return fail(context, kExitUsage, branch.error().message);
  const auto mismatches = capture::check_capture(options, branch->added);
  if (!mismatches) return fail_replay(context, mismatches.error());
  boost::json::array rows;
  std::string text;
  for (const capture::Mismatch& one : *mismatches) {
    rows.push_back(
        boost::json::object{{"reason", one.reason}, {"file", shown(one.file)}, {"message", shown_lines(one.message)}});
    text += (text.empty() ? "" : "\n") + shown_lines(one.message);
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
  if (!s.dialect.empty() && dialect_of(s) != migration::Dialect::kPostgres) {
    return fail(context, kExitUsage, "capture supports only PostgreSQL; run this tool with syzygy exec");
  }
  const auto options = capture_options(context, args);
  if (!options) return fail(context, kExitPlan, options.error());
  end_on_signal(false);  // the temporary database must be removed first
  if (args.check) return check_captured(context, args, *options);
  const auto files = args.baseline.empty() ? capture::capture_new(*options) : baseline_from(*options, args.baseline);
  if (!files) return fail_replay(context, files.error());
  if (const auto written = capture::write_new_files(s.dir, *files); !written)
    return fail(context, kExitUsage, written.error());
  show_captured(s, *files, !args.baseline.empty());
  return kExitOk;
}

}  // namespace syzygy::cli
