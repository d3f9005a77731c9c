// syzygy list: shows which migrations of the directory are applied and which are pending. It only reads.
#include <fmt/chrono.h>
#include <fmt/format.h>

#include <algorithm>
#include <boost/json.hpp>
#include <map>
#include <set>

#include "base/escaping.h"
#include "client/cli/commands/commands.h"
#include "client/cli/output/result.h"
#include "history/ledger.h"
#include "migration/source/order.h"
#include "workflow/pending/migrations.h"

namespace syzygy::cli {
namespace {

struct ListedMigration {
  std::string id;
  std::string name = {};
  std::string file = {};
  std::string state = {};
  std::optional<Stage> stage = {};
  std::optional<Instant> applied_at = {};
  bool recorded_ahead = false;  // it is not applied, but the migration tool's history says so
};

// The stage of every migration that a run would apply, by step_key(). Changed files and the order do not matter here.
Result<std::map<std::string, Stage>> pending_stages(const workflow::Migrations& migrations,
                                                    const history::Snapshot& snapshot, migration::PlanRequest request) {
  request.allow_out_of_order = true;
  std::vector<migration::AppliedStep> applied = history::applied_steps(snapshot);
  for (migration::AppliedStep& step : applied) step.content.clear();
  const auto plan = SYZYGY_TRY(migration::make_plan(migrations.directory(), applied, request));
  std::map<std::string, Stage> stages;
  for (const Step& step : plan.plan.steps) stages.emplace(history::step_key(step.id), step.stage);
  return stages;
}

// Applied migrations without a file, then the directory in its order. `pending` is null if it is unknown.
std::vector<ListedMigration> list_migrations(const std::vector<migration::Migration>& directory,
                                             const history::Snapshot& snapshot,
                                             const std::map<std::string, Stage>* pending) {
  const migration::DirectoryOrder order(directory);
  std::vector<ListedMigration> listed;
  std::map<std::string, const history::AppliedRow*> applied;
  for (const history::AppliedRow& row : snapshot.applied) {
    applied.emplace(history::step_key(row.step.id), &row);
    if (order.find(row.step.id) != nullptr || history::is_repeatable(row.step.id)) continue;
    listed.push_back({row.step.id.value, "", "", "missing", row.step.stage, row.at});
  }
  std::set<std::string> begun;
  for (const history::BegunStep& mark : snapshot.begun) {
    if (mark.ended.empty()) begun.insert(history::step_key(mark.id));
  }
  std::map<std::string, Stage> incomplete;
  for (const history::BackfillRecord& backfill : snapshot.backfills) {
    incomplete.emplace(history::step_key(backfill.step.id), backfill.step.stage);
  }
  const history::StepStates states(snapshot);
  for (const migration::Migration& one : directory) {
    const std::string key = history::step_key(one.id);
    ListedMigration line{one.id.value, one.name, one.up.path, "pending"};
    if (const auto found = applied.find(key); found != applied.end()) {
      const migration::AppliedStep& step = found->second->step;
      const bool same = step.content.empty() || one.up.cannot_run || migration::same_file(step.content, one.up.content);
      line.state = same ? "applied" : "changed";
      line.stage = step.stage;
      line.applied_at = found->second->at;
    } else if (incomplete.contains(key)) {
      line.state = "incomplete";
      line.stage = incomplete.at(key);
    } else if (pending != nullptr && pending->contains(key)) {
      line.stage = pending->at(key);
    } else if (pending != nullptr) {
      line.state = "skipped";  // a baseline, or replaced by one
    }
    line.recorded_ahead = !line.applied_at && states.is_recorded_ahead(one.id);
    if (begun.contains(key)) line.state = "unfinished";
    listed.push_back(std::move(line));
  }
  return listed;
}

void show_migrations(const Settings& settings, const std::vector<ListedMigration>& listed) {
  constexpr std::size_t kNameWidthMax = 60;
  const auto label = [](const ListedMigration& one) {
    return shown(one.id + (one.name.empty() ? "" : " " + one.name));
  };
  std::size_t width = 0;
  for (const ListedMigration& one : listed) width = std::max(width, std::min(label(one).size(), kNameWidthMax));
  boost::json::array rows;
  std::string text;
  std::size_t applied = 0;
  std::size_t pending = 0;
  for (const ListedMigration& one : listed) {
    boost::json::object row{{"id", shown(one.id)}, {"name", shown(one.name)}, {"file", shown(one.file)},
                            {"state", one.state},  {"stage", nullptr},        {"applied_at_ms", nullptr}};
    const std::string stage(one.stage ? to_string(*one.stage) : "-");
    if (one.stage) row["stage"] = stage;
    text += fmt::format("{:<10}  {:<{}}  ", one.state, label(one), width);
    if (one.applied_at) {
      row["applied_at_ms"] = one.applied_at->ms;
      const auto seconds = static_cast<std::time_t>(one.applied_at->ms / 1'000);
      text += fmt::format("{:<11}  {:%Y-%m-%d %H:%M:%S} UTC\n", stage, fmt::gmtime(seconds));
      ++applied;
    } else {
      if (one.recorded_ahead) row["recorded_ahead"] = true;
      text += stage + (one.recorded_ahead ? "  recorded ahead\n" : "\n");
      if (one.state != "skipped") ++pending;
    }
    rows.push_back(std::move(row));
  }
  print_result(settings, {{"migrations", rows}, {"applied", applied}, {"pending", pending}},
               fmt::format("{}{} applied, {} pending", text, applied, pending));
}

}  // namespace

int run_command(const Context& context, const ListArgs&) {
  if (const int code = require_project(context)) return code;
  auto opened = workflow::Migrations::open(context);
  if (!opened) return fail_to_plan(context, opened.error());
  const auto snapshot = opened->read_history();
  if (!snapshot) return fail_to_plan(context, snapshot.error());
  const auto pending = pending_stages(*opened, *snapshot, plan_request(context.settings));
  if (!pending) context.reporter.warn(opened->in_tool_syntax(pending.error().message));
  show_migrations(context.settings, list_migrations(opened->directory(), *snapshot, pending ? &*pending : nullptr));
  return kExitOk;
}

}  // namespace syzygy::cli
