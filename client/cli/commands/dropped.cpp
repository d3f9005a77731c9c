// syzygy dropped: lists the copies of dropped data, restores one, or removes one.
#include <fmt/chrono.h>
#include <fmt/format.h>

#include <algorithm>
#include <array>
#include <boost/json.hpp>

#include "base/byte_size.h"
#include "base/escaping.h"
#include "base/join.h"
#include "client/cli/commands/commands.h"
#include "client/cli/output/result.h"
#include "client/cli/run/process_exit.h"
#include "dropped/definitions.h"
#include "workflow/repair/dropped.h"

namespace syzygy::cli {
namespace {

boost::json::array json_lines(const std::vector<std::string>& lines) {
  boost::json::array array;
  for (const std::string& line : lines) array.emplace_back(sanitize_text(line));
  return array;
}

boost::json::object copy_json(const dropped::Copy& copy) {
  return {{"copy", sanitize_line(copy.name)},
          {"objects", json_lines(copy.objects())},
          {"application", sanitize_line(copy.application)},
          {"migration", sanitize_line(copy.migration)},
          {"direction", copy.by_revert ? "down" : "up"},
          {"loss", sanitize_line(copy.loss)},
          {"rows", copy.rows},
          {"bytes", copy.bytes},
          {"copied_at_ms", copy.copied_at.ms},
          {"expires_at_ms", copy.expires_at.ms},
          {"state", to_string(copy.state)}};
}

std::string copies_table(const std::vector<dropped::Copy>& copies) {
  using Line = std::array<std::string, 7>;
  std::vector<Line> lines{{"OBJECT", "MIGRATION", "ROWS", "SIZE", "EXPIRES (UTC)", "STATE", "COPY"}};
  for (const dropped::Copy& copy : copies) {
    lines.push_back(
        {sanitize_line(join_text(copy.objects(), ",")),
         sanitize_line(copy.migration) + (copy.by_revert ? " (down)" : ""), std::to_string(copy.rows),
         readable_size(copy.bytes),
         fmt::format("{:%Y-%m-%d %H:%M}", fmt::gmtime(static_cast<std::time_t>(copy.expires_at.ms / 1'000))),
         std::string(to_string(copy.state)), sanitize_line(copy.name)});
  }
  std::array<std::size_t, std::tuple_size_v<Line>> widths{};
  for (const Line& line : lines) {
    for (std::size_t i = 0; i + 1 < line.size(); ++i) widths[i] = std::max(widths[i], line[i].size() + 2);
  }
  return join_text(lines, "\n", [&](const Line& line) {
    std::string text;
    for (std::size_t i = 0; i < line.size(); ++i) text += fmt::format("{:<{}}", line[i], widths[i]);
    return text;
  });
}

Exit list_copies(const Context& context) {
  const auto copies = SYZYGY_TRY(workflow::list_dropped(context));
  boost::json::array rows;
  for (const dropped::Copy& copy : copies) rows.push_back(copy_json(copy));
  const std::string none = context.config.keep_dropped.count() > 0
                               ? "no copies of dropped data"
                               : "no copies of dropped data; to keep them, write keep_dropped = \"7d\" in syzygy.toml";
  print_result(context.settings, {{"copies", rows}}, copies.empty() ? none : copies_table(copies));
  return kExitOk;
}

Exit restore_copy(const Context& context, const DroppedArgs& args) {
  end_on_signal(false);
  const auto report = SYZYGY_TRY(workflow::restore_dropped(context, args));
  const dropped::Restored& restored = report.restored;
  const dropped::RestoreForecast& counts = restored.forecast;
  std::string text = args.dry_run ? "nothing was changed (--dry-run)" : "restored " + counts.destination;
  for (const std::string& note : restored.notes) text += "\n" + note;
  for (const std::string& advice : report.advice) text += "\n" + advice;
  if (dropped::Statements script = restored.not_recreated; !script.empty()) {
    script.insert(script.begin(), "BEGIN");
    script.emplace_back("COMMIT");
    text += "\nNot recreated, because it could disturb the newer release. Once that has stopped, run this script:" +
            dropped::script_of(script);
  }
  print_result(context.settings,
               {{"destination", sanitize_line(counts.destination)},
                {"dry_run", args.dry_run},
                {"changed", counts.changed},
                {"occupied", counts.occupied},
                {"deleted", counts.deleted},
                {"added", counts.added},
                {"orphans", counts.orphans},
                {"detached", counts.detached},
                {"equal", restored.equal},
                {"different", restored.different},
                {"not_recreated", json_lines(restored.not_recreated)},
                {"notes", json_lines(restored.notes)},
                {"advice", json_lines(report.advice)}},
               sanitize_text(text));
  return kExitOk;
}

Exit purge_copy(const Context& context, const DroppedArgs& args) {
  const auto report = SYZYGY_TRY(workflow::purge_dropped(context, args));
  std::string text = "removed the copy of " + join_text(report.removed.objects(), ", ");
  if (!report.others.empty()) text += "; these copies still have values of it: " + join_text(report.others, ", ");
  print_result(context.settings, {{"removed", copy_json(report.removed)}, {"others", json_lines(report.others)}},
               sanitize_line(text));
  return kExitOk;
}

}  // namespace

Exit run_command(const Context& context, const DroppedArgs& args) {
  const Settings& s = context.settings;
  SYZYGY_TRY(require(s.database, "--database", "postgresql://orders@db/orders"));
  if (s.subcommand == "restore") return restore_copy(context, args);
  return s.subcommand == "purge" ? purge_copy(context, args) : list_copies(context);
}

}  // namespace syzygy::cli
