// syzygy history: shows the database's migration history or the daemon's events, and prints the result of an edit.
#include <fmt/chrono.h>
#include <fmt/format.h>

#include <boost/json.hpp>

#include "applier/compare.h"
#include "base/escaping.h"
#include "base/join.h"
#include "client/cli/commands/commands.h"
#include "client/cli/daemon.h"
#include "client/cli/each_tenant.h"
#include "client/cli/output/json.h"
#include "client/cli/output/result.h"
#include "client/cli/reason.h"
#include "history/undo_record.h"
#include "workflow/repair/history_edits.h"
#include "workflow/tenants/repairs.h"
#include "workflow/text/backfill_report.h"
#include "workflow/text/messages.h"

namespace syzygy::cli {
namespace {

std::string instant_text(Instant at) {
  return fmt::format("{:%Y-%m-%d %H:%M:%S} UTC", fmt::gmtime(static_cast<std::time_t>(at.ms / 1'000)));
}

boost::json::object history_json(const std::vector<history::HistoryEntry>& entries,
                                 const std::vector<history::AuditEntry>& audit, const history::Snapshot& snapshot) {
  const std::string stays = applier::kept_table_stays(snapshot);
  boost::json::array steps, acts, incomplete;
  for (const auto& backfill : snapshot.backfills) incomplete.push_back(backfill_json(backfill));
  for (const auto& e : entries) {
    steps.push_back(
        boost::json::object{{"id", e.id.value},
                            {"direction", to_string(e.direction)},
                            {"stage", e.stage ? boost::json::value(to_string(*e.stage)) : boost::json::value(nullptr)},
                            {"content", e.content},
                            {"who", e.who},
                            {"at_ms", e.at.ms},
                            {"took_ms", e.took.count()},
                            {"round", e.round.value},
                            {"token", e.token.value},
                            {"reverted", e.reverted},
                            {"adopted", e.adopted}});
  }
  for (const auto& a : audit) {
    acts.push_back(boost::json::object{{"what", a.what},
                                       {"step", a.step.value},
                                       {"detail", a.detail},
                                       {"who", a.who},
                                       {"reason", a.reason},
                                       {"at_ms", a.at.ms},
                                       {"token", a.token.value}});
  }
  return {{"history", steps}, {"audit", acts}, {"kept_table", stays}, {"incomplete_backfills", incomplete}};
}

std::string history_lines(const std::vector<history::HistoryEntry>& entries,
                          const std::vector<history::AuditEntry>& audit, const history::Snapshot& snapshot) {
  const std::string stays = applier::kept_table_stays(snapshot);
  std::string text;
  for (const auto& e : entries) {
    text +=
        fmt::format("{}  {:<5} {:<20} {:<12} {:>9}  token {:<4} {}{}{}\n", instant_text(e.at), to_string(e.direction),
                    e.id.value, e.stage ? to_string(*e.stage) : "-", workflow::duration_text(e.took), e.token.value,
                    e.who, e.reverted ? "  (reverted since)" : "", e.adopted ? "  (adopted)" : "");
  }
  for (const auto& backfill : snapshot.backfills)
    text += fmt::format("incomplete backfill {}\n", workflow::backfill_line(backfill));
  for (const auto& a : audit) {
    text +=
        fmt::format("{}  {}{}{} by {}: {}{}{}\n", instant_text(a.at), a.what, a.step.value.empty() ? "" : " ",
                    a.step.value, a.who, a.detail, a.detail.empty() || a.reason.empty() ? "" : "; reason: ", a.reason);
  }
  if (!stays.empty()) text += fmt::format("{}\n", stays);
  return text;
}

std::string history_summary(const history::Snapshot& snapshot) {
  std::string text = quantity(snapshot.applied.size(), "step") + " applied";
  if (!snapshot.applied.empty()) text += ", the last is " + snapshot.applied.back().step.id.value;
  for (const history::BegunStep& step : snapshot.begun) text += "; " + step.id.value + " has begun";
  return sanitize_line(text) + "; for the entries, add --tenant NAME";
}

Exit of_database(const Context& context) {
  auto target =
      SYZYGY_TRY(or_exit(kExitDatabase, applier::open_target(context.settings.database,
                                                             target_options(context, workflow::Reach::kToRead))));
  const auto entries = SYZYGY_TRY(or_exit(kExitDatabase, target->history()));
  auto audit = SYZYGY_TRY(or_exit(kExitDatabase, target->audit()));
  std::erase_if(audit, history::is_undo_entry);
  const auto snapshot = SYZYGY_TRY(or_exit(kExitDatabase, target->snapshot()));
  std::string text = entries.empty() ? target->describe() + ": Syzygy has not applied any migrations\n" : "";
  text += history_lines(entries, audit, snapshot);
  text.pop_back();
  print_result(context.settings, history_json(entries, audit, snapshot),
               context.settings.is_brief ? history_summary(snapshot) : text);
  return kExitOk;
}

Exit of_daemon(const Context& context) {
  const auto client = SYZYGY_TRY(open_client(context));
  v1::ListEventsRequest request;
  request.set_target(context.settings.target);
  request.set_page_size(1'000);
  for (;;) {
    const auto page = SYZYGY_TRY(from_daemon(context, client->list_events(request, context.call_bound())));
    for (const auto& event : page.events()) {
      request.set_after_revision(event.revision());
      if (context.settings.output == "json") {
        fmt::print("{}\n", to_json(event));
      } else {
        const std::string line = workflow::event_line(event, v1::Target{});
        if (!line.empty()) fmt::print("{:>6}  {}  {}\n", event.revision(), workflow::time_text(event.at()), line);
      }
    }
    if (!page.more()) return kExitOk;
  }
}

void show_adoption(const Settings& settings, const applier::Adoption& adoption) {
  std::string what =
      adoption.adopted.empty() && !adoption.reverted.empty() ? "" : quantity(adoption.adopted.size(), "migration");
  if (!adoption.reverted.empty()) {
    append_item(what, " and ", "the revert of " + quantity(adoption.reverted.size(), "migration"));
  }
  const auto ids = [](const std::vector<StepId>& steps) {
    boost::json::array all;
    for (const StepId& id : steps) all.emplace_back(id.value);
    return all;
  };
  print_result(settings,
               {{"adopted", ids(adoption.adopted)},
                {"reverted", ids(adoption.reverted)},
                {"from", adoption.from},
                {"kept", adoption.kept}},
               fmt::format("adopted {}{}{}", what, settings.is_brief ? "" : " from " + adoption.from,
                           adoption.kept ? "; Syzygy will keep that table up to date" : ""));
}

Exit adopt(const Context& context, const HistoryArgs& args) {
  const Settings& s = context.settings;
  auto opened = SYZYGY_TRY(from_plan(workflow::Migrations::open(context)));
  if (s.is_brief) SYZYGY_TRY(from_plan(check_has_tables(opened, s.database)));
  const auto adopted = SYZYGY_TRY(adopt_history(context, opened, args.at));
  show_adoption(s, adopted);
  return kExitOk;
}

Exit accept(const Context& context, const HistoryArgs& args) {
  const Settings& s = context.settings;
  auto opened = SYZYGY_TRY(from_plan(workflow::Migrations::open(context)));
  const auto accepted = SYZYGY_TRY(accept_file(s, opened, args.step));
  const auto& [id, content, previous] = accepted;
  print_result(s, {{"id", id.value}, {"content", content}, {"previous_content", previous.value_or("")}},
               "accepted " + id.value + ": " +
                   (previous ? content.substr(0, 12) + " instead of " + previous->substr(0, 12)
                             : "it is pending again, and will run from its first statement"));
  return kExitOk;
}

Exit mark(const Context& context, const HistoryArgs& args) {
  const Settings& s = context.settings;
  auto opened = SYZYGY_TRY(from_plan(workflow::Migrations::open(context)));
  const auto step = SYZYGY_TRY(mark_applied(s, opened, args.step, args.required));
  print_result(
      s, {{"id", step.id.value}, {"stage", to_string(step.stage)}, {"content", step.content}},
      "marked " + sanitize_line(step.id.value) + " as applied in " + opened.describe() + ", without running it");
  return kExitOk;
}

Exit repair(const Context& context, const HistoryArgs& args) {
  const Settings& s = context.settings;
  auto target = SYZYGY_TRY(or_exit(kExitDatabase, applier::open_target(s.database, target_options(context))));
  const auto mark = SYZYGY_TRY(from_plan(target->repair(StepId{args.step}, actor_of(s), s.reason)));
  print_result(s, {{"id", mark.id.value}, {"round", mark.round.value}},
               fmt::format("repaired {}, which was interrupted in round {}; it can now run again", mark.id.value,
                           mark.round.value));
  return kExitOk;
}

// The lead goes last, because a step in its history permits a release, and `migrate` would run it in the tenants.
Exit edit_history(const Context& context, const HistoryArgs& args) {
  const Settings& s = context.settings;
  const auto in_each = [&](auto edit, TenantRules rules) {
    rules.order = VisitOrder::kLeadLast;
    return for_each_tenant(context, rules, [&](const Context& tenant) { return edit(tenant, args); });
  };
  if (s.subcommand == "mark-applied") {
    SYZYGY_TRY(require_project(context));
    SYZYGY_TRY(require_reason(s, "created by hand during INC-1234"));
    return in_each(mark, {.done = {"STEP_APPLIED"}});
  }
  SYZYGY_TRY(require(s.database, "--database", "postgresql://orders@db/orders"));
  if (s.subcommand == "repair") {
    SYZYGY_TRY(require_reason(s, "dropped the INVALID index"));
    return in_each(repair, {.absent = {"STEP_NOT_BEGUN"}});
  }
  SYZYGY_TRY(require(s.dir, "--dir", "migrations"));
  if (s.subcommand == "adopt") return in_each(adopt, {.done = {"HISTORY_NOT_EMPTY"}, .absent = {"SCHEMA_EMPTY"}});
  SYZYGY_TRY(require_reason(s, "only a comment changed"));
  return in_each(accept, {.absent = {"STEP_UNKNOWN"}});
}

}  // namespace

Exit run_command(const Context& context, const HistoryArgs& args) {
  if (!context.settings.subcommand.empty()) return edit_history(context, args);
  if (!context.settings.database.empty()) return for_each_tenant(context, {}, of_database);
  if (context.settings.target.empty()) {
    return exit_with(kExitUsage,
                     "pass --database URL for the applied migrations, or --target NAME for the daemon's events");
  }
  return of_daemon(context);
}

}  // namespace syzygy::cli
