#include "tests/sim/fleet/application.h"

#include <algorithm>
#include <ranges>

namespace syzygy::fleet {
namespace {

constexpr std::size_t kFirstColumns = 4;
constexpr std::size_t kRecentSteps = 12;

// IDs count from 1.
std::size_t number_of(const StepId& id) { return std::stoul(id.value); }

}  // namespace

Application::Application() {
  for (std::size_t column = 0; column < kFirstColumns; ++column) {
    add_migration(false, column);
    apply({column});
  }
  releases_.push_back({ReleaseName{"v0"}, migrations_.size(), newest_columns_});
  service_ = {ReleaseName{"report-1"}, 0, Columns{1}};
}

void Application::add_migration(bool drops, std::size_t column) {
  const std::string number = std::to_string(10'001 + migrations_.size()).substr(1);
  migrations_.push_back(
      {drops, column, {StepId{number}, "c0de" + number, drops ? Stage::kPostDeploy : Stage::kPreDeploy}});
  newest_columns_[column] = !drops;
}

std::size_t Application::add_release(std::size_t migrations, bool reuses_name, sim::Random& random) {
  for (std::size_t i = 0; i < migrations; ++i) {
    std::vector<std::size_t> droppable;
    for (std::size_t column = 1; column < releases_.back().migrations; ++column) {
      if (newest_columns_[column]) droppable.push_back(column);
    }
    if (!droppable.empty() && random.chance(550)) {
      add_migration(true, droppable[random.below(droppable.size())]);
    } else {
      add_migration(false, migrations_.size());
    }
  }
  Release release{ReleaseName{"v" + std::to_string(releases_.size())}, migrations_.size(), newest_columns_};
  if (reuses_name) {
    release.name = releases_.back().name;
    release.shares_name = releases_.back().shares_name = true;
  }
  releases_.push_back(release);
  return newest();
}

bool Application::is_done(const Change& change) const {
  return applied_[change.migration] == (change.direction == Direction::kUp);
}

bool Application::removes_column(const Change& change) const {
  return migrations_[change.migration].drops == (change.direction == Direction::kUp);
}

Changes Application::pending(std::size_t shipped, Stage stage) const {
  Changes changes;
  for (std::size_t index = 0; index < shipped; ++index) {
    if (!applied_[index] && migrations_[index].listed.stage == stage) changes.push_back({index});
  }
  return changes;
}

Changes Application::to_revert(std::size_t kept) const {
  Changes changes;
  for (std::size_t index = migrations_.size(); index-- > kept;) {
    if (applied_[index]) changes.push_back({index, Direction::kDown});
  }
  return changes;
}

bool Application::has_moved_past(const Release& release) const {
  return std::ranges::any_of(
      history_, [&](std::size_t index) { return index >= release.migrations && migrations_[index].drops; });
}

void Application::apply(const Change& change) {
  const bool up = change.direction == Direction::kUp;
  applied_[change.migration] = up;
  columns_[migrations_[change.migration].column] = !removes_column(change);
  std::erase(history_, change.migration);
  if (up) history_.push_back(change.migration);
}

Step Application::step_of(const Change& change) const {
  const round::ListedStep& listed = migrations_[change.migration].listed;
  return {listed.id, change.direction, removes_column(change) ? Stage::kPostDeploy : Stage::kPreDeploy,
          change.direction == Direction::kUp ? listed.checksum : "dead" + listed.id.value};
}

round::Manifest Application::manifest_of(const Release& release) const {
  round::Manifest manifest;
  manifest.floor = migrations_.front().listed.id;
  manifest.steps.reserve(release.migrations);
  for (std::size_t index = 0; index < release.migrations; ++index) manifest.steps.push_back(migrations_[index].listed);
  return manifest;
}

round::Snapshot Application::snapshot(const Release& directory, bool lists_history) const {
  round::Snapshot snapshot;
  snapshot.token = token;
  snapshot.last_outcome = outcome;
  snapshot.last_step = migrations_[directory.migrations - 1].listed.id.value;
  snapshot.standing_all = true;
  if (lists_history) snapshot.applied.emplace().reserve(history_.size());
  for (const std::size_t index : history_) {
    snapshot.standing.push_back(migrations_[index].listed.id);
    if (lists_history) snapshot.applied->push_back(migrations_[index].listed);
  }
  for (auto index = history_.rbegin(); index != history_.rend() && snapshot.recent.size() < kRecentSteps; ++index) {
    snapshot.recent.push_back(step_of({*index}));
  }
  return snapshot;
}

std::string Application::hash_of(const Release& release, PlanStage stage) const {
  return migrations_[release.migrations - 1].listed.id.value + (stage == PlanStage::kPreDeploy ? "-pre" : "-post");
}

Changes Application::changes_of(const Plan& plan) const {
  if (plan.opaque) return pending(number_of(plan.steps.front().id), plan.steps.front().stage);
  Changes changes;
  for (const Step& step : plan.steps) changes.push_back({number_of(step.id) - 1, step.direction});
  return changes;
}

std::string Application::describe(const Changes& changes) const {
  std::string text;
  for (const Change& change : changes) {
    const Migration& one = migrations_[change.migration];
    text += std::string(text.empty() ? "" : ", ") + (change.direction == Direction::kDown ? "down " : "") +
            one.listed.id.value + (removes_column(change) ? " (drop c" : " (add c") + std::to_string(one.column) + ")";
  }
  return text.empty() ? "nothing" : text;
}

}  // namespace syzygy::fleet
