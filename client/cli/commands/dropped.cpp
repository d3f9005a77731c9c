// syzygy dropped: lists the copies of dropped data, restores one, or removes one.
#include <fmt/chrono.h>
#include <fmt/format.h>

#include <algorithm>
#include <array>
#include <boost/json.hpp>
#include <variant>

#include "base/byte_size.h"
#include "base/escaping.h"
#include "base/join.h"
#include "client/cli/commands/commands.h"
#include "client/cli/each_tenant.h"
#include "client/cli/output/result.h"
#include "client/cli/run/process_exit.h"
#include "dropped/definitions.h"
#include "workflow/repair/dropped.h"
#include "workflow/tenants/repairs.h"
#include "workflow/tenants/tenant_copies.h"

namespace syzygy::cli {
namespace {

boost::json::array json_lines(const std::vector<std::string>& lines) {
  boost::json::array array;
  for (const std::string& line : lines) array.emplace_back(sanitize_text(line));
  return array;
}

boost::json::array gaps_json(const std::vector<dropped::Gap>& gaps) {
  boost::json::array array;
  for (const dropped::Gap& gap : gaps)
    array.push_back(boost::json::object{{"table", sanitize_line(gap.table)}, {"reason", sanitize_line(gap.reason)}});
  return array;
}

// Each on a new line.
std::string gap_lines(const std::string& migration, const std::vector<dropped::Gap>& gaps) {
  return join_text(gaps, "", [&](const dropped::Gap& gap) {
    return "\n" + sanitize_line(fmt::format("The changes of {}{} were not all kept: {}.", migration,
                                            gap.table.empty() ? "" : " to " + gap.table, gap.reason));
  });
}

std::string objects_text(const dropped::Copy& copy, std::string_view separator) {
  std::string objects = join_text(copy.objects(), separator);
  if (copy.is_of_overwrite()) return "overwritten values of " + objects;
  if (!copy.is_change_log()) return objects;
  return objects.empty() ? "changed rows" : "changed rows of " + objects;
}

std::string objects_in_any_schema(dropped::Copy copy) {
  if (copy.is_change_log()) return "changed rows";
  copy.schema = "public";  // which a name omits
  return objects_text(copy, ", ");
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
          {"state", to_string(copy.state)},
          {"missing_rows", copy.missing_rows},
          {"gaps", gaps_json(copy.gaps)}};
}

bool has_missing_rows(const dropped::Copy& copy) {
  return copy.state == dropped::Copy::State::kRestored && copy.missing_rows > 0;
}

std::string copy_state_text(const dropped::Copy& copy) {
  return std::string(to_string(copy.state)) + (copy.gaps.empty() && !has_missing_rows(copy) ? "" : " (incomplete)");
}

// Each on a new line.
std::string incompleteness_lines(const dropped::Copy& copy) {
  std::string gaps = gap_lines(copy.migration, copy.gaps);
  if (!has_missing_rows(copy)) return gaps;
  return gaps + "\n" +
         sanitize_line(fmt::format("The last restore of {} could not return {}; rerun it to see why.", copy.migration,
                                   quantity(copy.missing_rows, "row")));
}

std::string copies_table(const std::vector<dropped::Copy>& copies) {
  using Line = std::array<std::string, 7>;
  std::vector<Line> lines{{"OBJECT", "MIGRATION", "ROWS", "SIZE", "EXPIRES (UTC)", "STATE", "COPY"}};
  for (const dropped::Copy& copy : copies) {
    lines.push_back(
        {sanitize_line(objects_text(copy, ",")), sanitize_line(copy.migration) + (copy.by_revert ? " (down)" : ""),
         std::to_string(copy.rows), readable_size(copy.bytes),
         fmt::format("{:%Y-%m-%d %H:%M}", fmt::gmtime(static_cast<std::time_t>(copy.expires_at.ms / 1'000))),
         copy_state_text(copy), sanitize_line(copy.name)});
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

std::string copies_summary(const std::vector<dropped::Copy>& copies) {
  return join_text(copies, "\n", [](const dropped::Copy& copy) {
    return sanitize_line(fmt::format("{}, by migration {}{}: {}", objects_in_any_schema(copy), copy.migration,
                                     copy.by_revert ? " (down)" : "", copy_state_text(copy)));
  });
}

Exit list_copies(const Context& context) {
  const auto copies = SYZYGY_TRY(workflow::list_dropped(context));
  boost::json::array rows;
  for (const dropped::Copy& copy : copies) rows.push_back(copy_json(copy));
  const std::string none = context.config.keep_dropped.count() > 0
                               ? "no copies of dropped data"
                               : "no copies of dropped data; none are kept, because keep_dropped is 0";
  const std::string gaps = join_text(copies, "", incompleteness_lines);
  const std::string table = context.settings.is_brief ? copies_summary(copies) : copies_table(copies);
  print_result(context.settings, {{"copies", rows}}, copies.empty() ? none : table + gaps);
  return kExitOk;
}

std::string changes_headline(const DroppedArgs& args, const workflow::ChangesReport& report) {
  const dropped::ChangesRestored& restored = report.restored;
  if (!args.as.empty()) {
    return fmt::format(
        "{} table {} with {} that migration {} changed. It does not expire, so drop it when you are done.",
        args.dry_run ? "would create" : "created", args.as, quantity(restored.exported, "row"), report.migration);
  }
  if (restored.is_refused) {
    return fmt::format("{} nothing, because undoing migration {} could erase values that it has moved",
                       args.dry_run ? "would restore" : "restored", report.migration);
  }
  if (restored.counts.empty()) return "no rows of migration " + report.migration + " are left to restore";
  return fmt::format("{} {} of {} that migration {} changed{}", args.dry_run ? "would restore" : "restored",
                     restored.returned(), quantity(restored.returned() + restored.skipped(), "row"), report.migration,
                     restored.resumes ? ", besides those of an earlier restore" : "");
}

Exit print_restore(const Context& context, const DroppedArgs& args, const workflow::ChangesReport& report) {
  std::string text = sanitize_line(changes_headline(args, report));
  boost::json::array outcomes;
  for (const dropped::OutcomeCount& count : report.restored.counts) {
    text +=
        "\n  " + sanitize_line(fmt::format("{}: {} {}{}", count.table, quantity(count.rows, "row"), count.outcome.text,
                                           count.cause.empty() ? "" : " (" + count.cause + ")"));
    outcomes.push_back(boost::json::object{{"table", sanitize_line(count.table)},
                                           {"outcome", count.outcome.name},
                                           {"cause", sanitize_line(count.cause)},
                                           {"rows", count.rows}});
  }
  boost::json::array inserted;
  for (const dropped::NamedCount& table : report.restored.found.inserted)
    inserted.push_back(boost::json::object{{"table", sanitize_line(table.name)}, {"rows", table.rows}});
  text += gap_lines(report.migration, report.gaps);
  for (const std::string& note : report.notes) text += "\n" + note;
  if (args.dry_run) text += "\nnothing was changed (--dry-run), so constraints and triggers were not tried";
  print_result(context.settings,
               {{"migration", sanitize_line(report.migration)},
                {"dry_run", args.dry_run},
                {"restored", report.restored.returned()},
                {"skipped", report.restored.skipped()},
                {"refused", report.restored.is_refused},
                {"overwritten", report.restored.overwritten},
                {"exported", report.restored.exported},
                {"outcomes", outcomes},
                {"inserted", inserted},
                {"gaps", gaps_json(report.gaps)},
                {"notes", json_lines(report.notes)}},
               sanitize_text(text));
  const bool was_to_write = !args.dry_run && args.as.empty();
  return was_to_write && report.has_failed() ? kExitPlan : kExitOk;
}

Exit print_restore(const Context& context, const DroppedArgs& args, const workflow::RestoreReport& report) {
  const dropped::Restored& restored = report.restored;
  const dropped::RestoreForecast& counts = restored.forecast;
  const std::string& what = context.settings.is_brief ? args.name : counts.destination;
  std::string text = args.dry_run ? "nothing was changed (--dry-run)" : "restored " + what;
  if (report.is_repetition) text = "nothing was changed, because " + what + " has been restored already";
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

Exit restore_copy(const Context& context, const DroppedArgs& args, bool only_once) {
  end_on_signal(false);
  const auto report = SYZYGY_TRY(workflow::restore_dropped(context, args, only_once));
  return std::visit([&](const auto& restored) { return print_restore(context, args, restored); }, report);
}

Exit restore_in_each_tenant(const Context& context, const TenantRules& rules, const DroppedArgs& args) {
  // A rerun after one tenant has failed passes over those that are done.
  const bool visits_all = !context.config.tenants.empty() && context.config.tenant.empty();
  std::vector<std::string> without_copy;
  std::vector<std::string> skipped;
  Exit exit = for_each_tenant(context, rules, [&](const Context& tenant) {
    Exit restored = restore_copy(tenant, args, visits_all);
    const std::string reason = restored ? "" : restored.error().error.reason;
    if (reason == "COPY_UNKNOWN") without_copy.push_back(visited_name(tenant.config));
    if (reason == "COPY_RESTORED") skipped.push_back(visited_name(tenant.config));
    return restored;
  });
  if (!skipped.empty() && args.into_existing) {
    context.reporter.info("skipped " + workflow::tenant_names_text(skipped) +
                          ", where this restore was completed earlier");
  }
  if (exit && !without_copy.empty() && !args.into_existing && args.as.empty()) {
    context.reporter.warn(
        "there is no copy in " + workflow::tenant_names_text(without_copy) +
        "; none is kept where no data is lost. A dropped table or column is still missing there, so create "
        "it before a release needs it");
  }
  return exit;
}

Exit purge_copy(const Context& context, const DroppedArgs& args) {
  const auto report = SYZYGY_TRY(workflow::purge_dropped(context, args));
  const dropped::Copy& first = report.removed.front();
  const std::string objects = context.settings.is_brief ? objects_in_any_schema(first) : objects_text(first, ", ");
  std::string text = report.removed.size() == 1 ? "removed the copy of " + objects
                                                : fmt::format("removed {} copies of the rows that migration {} changed",
                                                              report.removed.size(), dropped::migration_of(first));
  boost::json::array further;
  for (std::size_t i = 1; i < report.removed.size(); ++i) further.push_back(copy_json(report.removed[i]));
  if (!report.others.empty()) text += "; these copies still have values of it: " + join_text(report.others, ", ");
  print_result(context.settings,
               {{"removed", copy_json(first)}, {"also_removed", further}, {"others", json_lines(report.others)}},
               sanitize_line(text));
  return kExitOk;
}

}  // namespace

Exit run_command(const Context& context, const DroppedArgs& args) {
  const Settings& s = context.settings;
  SYZYGY_TRY(require(s.database, "--database", "postgresql://orders@db/orders"));
  if (s.subcommand.empty())
    return for_each_tenant(context, {.list = workflow::list_with_owners_of_copies}, list_copies);
  SYZYGY_TRY(from_plan(check_copy_name_unique(context, args.name)));
  TenantRules rules{.done = {"COPY_RESTORED"}, .absent = {"COPY_UNKNOWN", "COPY_UNUSED"}};
  if (s.subcommand == "restore") return restore_in_each_tenant(context, rules, args);
  rules.list = workflow::list_with_owners_of_copies;
  return for_each_tenant(context, rules, [&](const Context& tenant) { return purge_copy(tenant, args); });
}

}  // namespace syzygy::cli
