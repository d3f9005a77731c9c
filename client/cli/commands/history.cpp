// syzygy history: shows the database's migration history or the daemon's events; also adopt, accept and repair.
#include <fmt/chrono.h>
#include <fmt/format.h>

#include <boost/json.hpp>

#include <algorithm>

#include "applier/compare.h"
#include "base/join.h"
#include "client/cli/commands/commands.h"
#include "client/cli/output/json.h"
#include "client/cli/output/result.h"
#include "history/foreign.h"
#include "history/ledger.h"
#include "history/undo_record.h"
#include "migration/source/amendment.h"
#include "workflow/pending/migrations.h"
#include "workflow/text/backfill_report.h"
#include "workflow/text/messages.h"

namespace syzygy::cli {
namespace {

std::string instant_text(Instant at) {
  return fmt::format("{:%Y-%m-%d %H:%M:%S} UTC", fmt::gmtime(static_cast<std::time_t>(at.ms / 1'000)));
}

void print_history_json(const std::vector<history::HistoryEntry>& entries,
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
  fmt::print("{}\n",
             boost::json::serialize(boost::json::object{
                 {"history", steps}, {"audit", acts}, {"kept_table", stays}, {"incomplete_backfills", incomplete}}));
}

void print_history_text(const std::vector<history::HistoryEntry>& entries,
                        const std::vector<history::AuditEntry>& audit, const history::Snapshot& snapshot) {
  const std::string stays = applier::kept_table_stays(snapshot);
  for (const auto& e : entries) {
    fmt::print("{}  {:<5} {:<20} {:<12} {:>9}  token {:<4} {}{}{}\n", instant_text(e.at), to_string(e.direction),
               e.id.value, e.stage ? to_string(*e.stage) : "-", workflow::duration_text(e.took), e.token.value, e.who,
               e.reverted ? "  (reverted since)" : "", e.adopted ? "  (adopted)" : "");
  }
  for (const auto& backfill : snapshot.backfills)
    fmt::print("incomplete backfill {}\n", workflow::backfill_line(backfill));
  for (const auto& a : audit) {
    fmt::print("{}  {}{}{} by {}: {}{}{}\n", instant_text(a.at), a.what, a.step.value.empty() ? "" : " ", a.step.value,
               a.who, a.detail, a.detail.empty() || a.reason.empty() ? "" : "; reason: ", a.reason);
  }
  if (!stays.empty()) fmt::print("{}\n", stays);
}

int of_database(const Context& context) {
  auto target = applier::open_target(context.settings.database, target_options(context));
  if (!target) return fail(context, kExitDatabase, target.error());
  auto history = (*target)->history();
  if (!history) return fail(context, kExitDatabase, history.error());
  auto audit = (*target)->audit();
  if (!audit) return fail(context, kExitDatabase, audit.error());
  std::erase_if(*audit, history::is_undo_entry);
  const auto snapshot = (*target)->snapshot();
  if (!snapshot) return fail(context, kExitDatabase, snapshot.error());
  if (context.settings.output == "json") {
    print_history_json(*history, *audit, *snapshot);
    return kExitOk;
  }
  if (history->empty()) fmt::print("{}: Syzygy has not applied any migrations\n", (*target)->describe());
  print_history_text(*history, *audit, *snapshot);
  return kExitOk;
}

int of_daemon(const Context& context) {
  const auto [client, code] = open_client(context);
  if (client == nullptr) return code;
  v1::ListEventsRequest request;
  request.set_target(context.settings.target);
  request.set_page_size(1'000);
  for (;;) {
    const auto page = client->list_events(request, context.call_bound());
    if (!page) return fail(context, page.error());
    for (const auto& event : page->events()) {
      request.set_after_revision(event.revision());
      if (context.settings.output == "json") {
        fmt::print("{}\n", to_json(event));
      } else {
        const std::string line = workflow::event_line(event, v1::Target{});
        if (!line.empty()) fmt::print("{:>6}  {}  {}\n", event.revision(), workflow::time_text(event.at()), line);
      }
    }
    if (!page->more()) return kExitOk;
  }
}

// If `at` is an interrupted migration, records it with its stage. Target::adopt() records none, and a post-deploy
// migration that is still pending below it would then be refused as out of order. False: it is not such a migration.
Result<bool> record_interrupted(const Settings& settings, workflow::Migrations& migrations, const StepId& at) {
  const auto current = migrations.read_plan();
  if (!current || current->snapshot.applied.empty()) return false;
  const history::BegunStep* mark = applier::unfinished(current->snapshot, at);
  const std::vector<Step>& pending = current->plan.plan.steps;
  const auto step = std::ranges::find_if(pending, [&](const Step& one) { return same_id(one.id, at); });
  if (mark == nullptr || step == pending.end() || mark->direction != step->direction) return false;
  history::RunInfo run;
  run.round = mark->round;
  run.token = mark->token;
  run.who = actor_of(settings);
  run.directory = migrations.known();
  SYZYGY_TRY(migrations.target().record_begun(run, *step, false, settings.reason));
  return true;
}

void show_adoption(const Settings& settings, const applier::Adoption& adoption) {
  const auto count = [](std::size_t n) { return fmt::format("{} migration{}", n, n == 1 ? "" : "s"); };
  std::string what = adoption.adopted.empty() && !adoption.reverted.empty() ? "" : count(adoption.adopted.size());
  if (!adoption.reverted.empty()) {
    append_item(what, " and ", "the revert of " + count(adoption.reverted.size()));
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
               fmt::format("adopted {} from {}{}", what, adoption.from,
                           adoption.kept ? "; Syzygy will keep that table up to date" : ""));
}

// Best effort, because the adoption is committed.
void warn_of_empty_tables(const Context& context, applier::Target& target) {
  const auto snapshot = target.snapshot();
  if (!snapshot) return;
  for (const history::ForeignHistory& theirs : snapshot->foreign) {
    if (theirs.kept || !theirs.refuses || !history::records_nothing(theirs)) continue;
    context.reporter.warn(theirs.tool + "'s " + theirs.table + " stays empty. Do not run " + theirs.tool +
                          " with these migrations on this database, because it would apply them again");
  }
}

int adopt(const Context& context, const HistoryArgs& args) {
  const Settings& s = context.settings;
  if (const int code = require(context, s.database, "--database", "postgresql://orders@db/orders")) return code;
  if (const int code = require(context, s.dir, "--dir", "migrations")) return code;
  auto opened = workflow::Migrations::open(context);
  if (!opened) return fail_to_plan(context, opened.error());
  if (auto prepared = opened->target().prepare(); !prepared) return fail(context, kExitDatabase, prepared.error());
  std::optional<StepId> at;
  if (!args.at.empty()) at = StepId{args.at};
  const auto recorded = at ? record_interrupted(s, *opened, *at) : false;
  if (!recorded) return fail_to_plan(context, recorded.error());
  if (*recorded) {
    show_adoption(s, {{*at}, {}, "--at " + args.at, false});
    return kExitOk;
  }
  const auto adopted = opened->target().adopt(opened->known(), at, actor_of(s));
  if (!adopted) return fail_to_plan(context, adopted.error());
  if (!adopted->kept && !adopted->adopted.empty()) warn_of_empty_tables(context, opened->target());
  show_adoption(s, *adopted);
  return kExitOk;
}

// The history tells migrations with one number apart by their checksums. After an edit it cannot, and accepting the
// wrong one would skip it and run the applied one again.
Result<void> check_unambiguous(workflow::Migrations& migrations, const migration::Migration& edited) {
  if (edited.number.empty() || edited.id.value != edited.number) return {};
  const auto shares = [&](const migration::Migration& one) {
    return &one != &edited && !one.number.empty() && same_id(StepId{one.number}, edited.id);
  };
  if (std::ranges::none_of(migrations.directory(), shares)) return {};
  const auto snapshot = SYZYGY_TRY(migrations.target().snapshot());
  const std::vector<migration::AppliedStep> applied = history::applied_steps(snapshot);
  const auto row_of = [&](const StepId& id) {
    return std::ranges::find_if(applied, [&](const migration::AppliedStep& step) { return same_id(step.id, id); });
  };
  if (const auto row = row_of(edited.id); row == applied.end() || row->content == edited.up.content) return {};
  for (const migration::Migration& other : migrations.directory()) {
    if (!shares(other) || row_of(other.id) != applied.end()) continue;
    return failure(ErrorCode::kFailedPrecondition, "STEP_AMBIGUOUS",
                   edited.up.path + " and " + other.up.path + " share the number " + edited.number +
                       ", and neither has the applied checksum, so it is not known which one was applied. Move the "
                       "migrations with that number that are not applied out of the directory, rerun this command, and "
                       "move them back.");
  }
  return {};
}

// A withdrawn or corrected migration has no checksum in a database in which its earlier text has only begun.
bool is_amended_after_begun(workflow::Migrations& migrations, const migration::Migration& file) {
  if (!migration::is_amended(file.up)) return false;
  const auto snapshot = migrations.target().snapshot();
  return snapshot && std::ranges::any_of(snapshot->begun, [&](const history::BegunStep& mark) {
           return same_id(mark.id, file.id) && mark.direction == Direction::kUp && !history::is_of_keyed_backfill(mark);
         });
}

int accept_begun(const Context& context, workflow::Migrations& migrations, const migration::Migration& file) {
  const Settings& s = context.settings;
  const auto forgotten = migrations.target().forget_begun(file.id, actor_of(s), s.reason);
  if (!forgotten) return fail_to_plan(context, forgotten.error());
  print_result(s, {{"id", file.id.value}, {"content", file.up.content}, {"previous_content", ""}},
               "accepted " + file.id.value + ": it is pending again, and will run from its first statement");
  return kExitOk;
}

int accept(const Context& context, const HistoryArgs& args) {
  const Settings& s = context.settings;
  if (const int code = require(context, s.database, "--database", "postgresql://orders@db/orders")) return code;
  if (const int code = require(context, s.dir, "--dir", "migrations")) return code;
  if (const int code = require(context, s.reason, "--reason", "only a comment changed")) return code;
  auto opened = workflow::Migrations::open(context);
  if (!opened) return fail_to_plan(context, opened.error());
  for (const migration::Migration& migration : opened->directory()) {
    if (!same_id(migration.id, StepId{args.step})) continue;
    if (migration.up.cannot_run) return fail(context, kExitPlan, migration.up.cannot_run->message);
    if (const auto clear = check_unambiguous(*opened, migration); !clear) return fail_to_plan(context, clear.error());
    if (auto prepared = opened->target().prepare(); !prepared) return fail(context, kExitDatabase, prepared.error());
    if (is_amended_after_begun(*opened, migration)) return accept_begun(context, *opened, migration);
    const auto before = opened->target().accept(migration.id, migration.up.content, actor_of(s), s.reason);
    if (!before) return fail_to_plan(context, before.error());
    print_result(s, {{"id", migration.id.value}, {"content", migration.up.content}, {"previous_content", *before}},
                 fmt::format("accepted {}: {} instead of {}", migration.id.value, migration.up.content.substr(0, 12),
                             before->substr(0, 12)));
    return kExitOk;
  }
  return fail(context, kExitPlan,
              "the directory " + s.dir + " has no migration " + args.step + "; check the ID and --dir");
}

int repair(const Context& context, const HistoryArgs& args) {
  const Settings& s = context.settings;
  if (const int code = require(context, s.database, "--database", "postgresql://orders@db/orders")) return code;
  if (const int code = require(context, s.reason, "--reason", "dropped the INVALID index")) return code;
  auto target = applier::open_target(s.database, target_options(context));
  if (!target) return fail(context, kExitDatabase, target.error());
  const auto mark = (*target)->repair(StepId{args.step}, actor_of(s), s.reason);
  if (!mark) return fail_to_plan(context, mark.error());
  print_result(s, {{"id", mark->id.value}, {"round", mark->round.value}},
               fmt::format("repaired {}, which was interrupted in round {}; it can now run again", mark->id.value,
                           mark->round.value));
  return kExitOk;
}

}  // namespace

int run_command(const Context& context, const HistoryArgs& args) {
  if (context.settings.subcommand == "adopt") return adopt(context, args);
  if (context.settings.subcommand == "accept") return accept(context, args);
  if (context.settings.subcommand == "mark-applied") return run_mark_applied(context, args);
  if (context.settings.subcommand == "repair") return repair(context, args);
  if (!context.settings.database.empty()) return of_database(context);
  if (context.settings.target.empty()) {
    return fail(context, kExitUsage,
                "pass --database URL for the applied migrations, or --target NAME for the daemon's events");
  }
  return of_daemon(context);
}

}  // namespace syzygy::cli
