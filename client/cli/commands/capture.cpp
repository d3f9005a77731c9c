// syzygy capture: prints the files that it has written, checked or accepted.
#include <fmt/format.h>

#include <algorithm>
#include <boost/json.hpp>

#include "base/escaping.h"
#include "base/join.h"
#include "client/cli/commands/commands.h"
#include "client/cli/output/result.h"
#include "client/cli/run/process_exit.h"
#include "workflow/edit/capture.h"

namespace syzygy::cli {
namespace {

void show_captured(const Settings& settings, const std::vector<capture::CapturedFile>& files, bool baseline) {
  boost::json::array rows;
  std::string text;
  for (const capture::CapturedFile& file : files) {
    const std::string path = sanitize_line((std::filesystem::path(settings.dir) / file.name).string());
    rows.push_back(boost::json::object{{"file", path},
                                       {"id", file.tool_id},
                                       {"tool_step", !file.program.empty()},
                                       {"reason", sanitize_line(file.program)}});
    text += captured_text(settings, file) + "\n";
  }
  const bool has_tool_step = std::ranges::any_of(files, [](const auto& file) { return !file.program.empty(); });
  text += files.empty()   ? "nothing to capture: every migration has a file"
          : baseline      ? "next: in each existing database, syzygy history adopt --database URL"
          : has_tool_step ? "next: review the files, give each tool step a -- syzygy:stage, and run syzygy check"
                          : "next: review the SQL, and run syzygy check";
  print_result(settings, {{"files", rows}}, text);
}

Exit show_accepted(const Context& context, const CaptureArgs& args) {
  const auto changes = SYZYGY_TRY(accept_changed(context, args));
  boost::json::array rows;
  std::string text;
  for (const capture::ChangedSource& change : changes) {
    rows.push_back(
        boost::json::object{{"file", sanitize_line(change.file)}, {"id", change.tool_id}, {"source", change.source}});
    text += fmt::format("accepted the {} {}; {} stays as it is\n", change.removed ? "removal of" : "change to",
                        sanitize_line(change.source), sanitize_line(change.file));
  }
  text +=
      changes.empty()
          ? "nothing to accept: no source has changed"
          : "next: commit " +
                sanitize_line((std::filesystem::path(context.settings.dir) / capture::kAcceptedSourcesFile).string());
  print_result(context.settings, {{"accepted", rows}}, text);
  return kExitOk;
}

Exit show_mismatches(const Context& context, const CaptureArgs& args) {
  const auto mismatches = SYZYGY_TRY(check_captured(context, args));
  boost::json::array rows;
  std::string text;
  for (const capture::Mismatch& one : mismatches) {
    rows.push_back(boost::json::object{
        {"reason", one.reason}, {"file", sanitize_line(one.file)}, {"message", sanitize_text(one.message)}});
    append_item(text, "\n", sanitize_text(one.message));
  }
  print_result(context.settings, {{"problems", rows}}, text.empty() ? "the files match the tool's migrations" : text);
  return mismatches.empty() ? kExitOk : kExitFindings;
}

}  // namespace

Exit run_command(const Context& context, const CaptureArgs& args) {
  const Settings& s = context.settings;
  if (s.tool.status.empty() || s.tool.run.empty() || s.tool.history.name.empty()) {
    return exit_with(
        kExitUsage,
        "capture needs status, run and history under [capture] in syzygy.toml. For Alembic, Rails, Knex and "
        "TypeORM, syzygy init writes them in a project that has no syzygy.toml yet");
  }
  SYZYGY_TRY(require_directory(context));
  if (s.dialect == migration::Dialect::kSqlite) {
    return exit_with(kExitUsage, "capture supports only PostgreSQL; run this tool with syzygy exec");
  }
  if (!args.accept.empty()) return show_accepted(context, args);
  end_on_signal(false);  // the temporary database must be removed first
  if (args.check) return show_mismatches(context, args);
  const auto files = SYZYGY_TRY(capture_migrations(context, args));
  show_captured(s, files, !args.baseline.empty());
  return kExitOk;
}

}  // namespace syzygy::cli
