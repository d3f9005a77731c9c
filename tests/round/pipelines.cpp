#include "pipelines.h"

#include <algorithm>
#include <string>

#include "base/sha256.h"

namespace syzygy::round {
namespace {

constexpr std::size_t kNewestRelease = 4;

Step numbered_step(std::size_t number, bool edited) {
  const std::string id = std::to_string(number);
  return {StepId{id}, Direction::kUp, number == 1 ? Stage::kPreDeploy : Stage::kPostDeploy,
          sha256_hex(edited ? id + " edited" : id), true};
}

}  // namespace

Pipelines::Pipelines(std::uint64_t seed, bool enabled)
    : random_(seed * 0xD6E8FEB86659FD93ULL + 2),
      enabled_(enabled && chance(50)),
      untidy_(chance(50)),
      deploys_(seed % 2 == 0) {}

bool Pipelines::chance(int percent) { return static_cast<int>(random_() % 100) < percent; }
std::size_t Pipelines::below(std::size_t n) { return static_cast<std::size_t>(random_() % n); }

ReleaseName Pipelines::release() {
  if (untidy_ && chance(20)) return ReleaseName{"latest"};
  return ReleaseName{"v" + std::to_string(chance(10) ? 1 : 2 + below(kNewestRelease - 1))};
}

std::vector<Step> Pipelines::directory(const ReleaseName& release) {
  const std::size_t last = release.value.starts_with('v') ? std::stoul(release.value.substr(1)) : 2 + below(2);
  std::vector<Step> steps;
  for (std::size_t number = 1; number <= last; ++number) steps.push_back(numbered_step(number, untidy_ && chance(5)));
  return steps;
}

Manifest Pipelines::manifest(const std::vector<Step>& directory) {
  Manifest manifest;
  const std::size_t first = untidy_ && chance(15) ? below(directory.size()) : 0;
  if (first > 0 || chance(50)) manifest.floor = directory[first].id;
  for (std::size_t i = first; i < directory.size(); ++i) {
    const Step& step = directory[i];
    manifest.steps.push_back(
        {step.id, untidy_ && chance(4) ? "" : step.content, chance(10) ? Stage::kUnknown : step.stage});
  }
  return manifest;
}

std::optional<Plan> Pipelines::plan(const std::vector<Step>& pending, bool pre_deploy) {
  Plan plan;
  plan.target = TargetName{"orders"};
  plan.stage = pre_deploy ? PlanStage::kPreDeploy : PlanStage::kAll;
  plan.steps = pending;
  if (pre_deploy) std::erase_if(plan.steps, [](const Step& step) { return step.stage != Stage::kPreDeploy; });
  if (plan.steps.empty()) return std::nullopt;
  if (chance(15)) plan.steps.resize(1 + below(plan.steps.size()));
  if (untidy_ && !pre_deploy && chance(8)) {
    std::ranges::reverse(plan.steps);
    for (Step& step : plan.steps) step.direction = Direction::kDown;
  }
  return plan;
}

void Pipelines::adjust(Join& join, const Record& record) {
  if (!enabled_ || chance(10)) return;
  if (chance(60)) join.request.incarnation = IncarnationId{join.party.value + "-" + std::to_string(++serial_)};
  join.release = release();
  const std::vector<Step> shipped = directory(join.release);
  if (chance(5)) join.release = {};
  if (chance(85)) join.manifest = manifest(shipped);

  // The history is usually the one that the record knows, and sometimes that of a restored backup.
  std::size_t applied = 1;
  while (applied < kNewestRelease && record.catalog->is_applied(StepId{std::to_string(applied + 1)})) ++applied;
  if (chance(applied == kNewestRelease ? 40 : 8)) applied = below(applied + 1);
  if (join.snapshot) join.snapshot->recent.clear();
  if (join.snapshot && chance(80)) join.snapshot->applied.emplace();
  for (std::size_t number = 1; join.snapshot && number <= applied; ++number) {
    const Step step = numbered_step(number, untidy_ && chance(10));
    join.snapshot->recent.push_back(step);
    if (join.snapshot->applied) {
      join.snapshot->applied->push_back({step.id, untidy_ && chance(5) ? "" : step.content, step.stage});
    }
  }
  join.checked = join.checked || chance(20);

  join.pre_deploy = chance(8);
  const auto done = static_cast<std::ptrdiff_t>(std::min(applied, shipped.size()));
  join.plan = plan({shipped.begin() + done, shipped.end()}, join.pre_deploy);
  join.accepts_prefix = chance(85);
  if (join.quorum && join.quorum->roster.empty() && chance(80)) join.quorum->parties = 2;
  if (chance(75)) join.vote_for = Duration{static_cast<std::int64_t>(1 + below(400'000))};
  if (join.vote_for.count() > 0 && chance(25)) join.vote_for = Settings{}.vote_default;
  join.deployed = chance(30) && deploys_;
  join.fixed_expiry = chance(15);
  if (chance(10)) join.hold = Duration{static_cast<std::int64_t>(1 + below(30'000))};
}

void Pipelines::adjust(Attend& attend, const Record& record) {
  if (enabled_ && record.gate.presences.find(attend.instance) == nullptr) attend.release = release();
}

void Pipelines::adjust(SetGate& set) {
  if (!enabled_) return;
  set.close = chance(15);
  if (chance(15)) set.pause = chance(40);
}

void Pipelines::adjust(Report& report) {
  if (enabled_ && report.result == RunResult::kFailed) report.steps_done = static_cast<std::uint32_t>(below(3));
}

std::optional<Command> Pipelines::extra(const Record& record) {
  if (!enabled_ || record.revision.value == 0 || !chance(14)) return std::nullopt;
  const RequestId request{IncarnationId{"admin"}, ++serial_};
  const std::size_t kind = below(100);
  if (kind < 20) {
    const ReleaseName name = release();
    return RegisterRelease{name, manifest(directory(name))};
  }
  if (kind < 32) {
    std::vector<PartyName> parties(record.gate.reporters.begin(), record.gate.reporters.end());
    parties.push_back(PartyName{"stranger"});
    return RejectedReport{parties[below(parties.size())]};
  }
  if (kind < 42) {
    SetTarget set;
    set.request = request;
    set.actor = "ann";
    set.archive = chance(80);
    return set;
  }
  SetGate set;
  set.request = request;
  set.actor = "ann";
  set.reason = "seen";
  if (kind < 62) {
    set.open = true;
  } else if (kind < 72) {
    set.pause = !record.gate.paused && chance(50);
  } else if (kind < 85) {
    set.expire_after = Duration{chance(80) ? static_cast<std::int64_t>(1 + below(40'000)) : 0};
  } else {
    set.compatible = chance(75) ? release().value : chance(50) ? "v*" : "*";
    set.compatible_scope = static_cast<CompatibleScope>(chance(50) ? 0 : 1 + below(2));
  }
  return set;
}

}  // namespace syzygy::round
