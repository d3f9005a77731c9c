#include "schema/down.h"

#include <cstdlib>
#include <optional>
#include <utility>

#include "migration/source/order.h"

namespace syzygy::schema {
namespace {

using Verdict = Result<std::optional<DownProblem>>;

// Runs a step that should lead to the `expected` schema. `problem` has the kind to report if it does not.
Verdict run_expecting(Replay& replay, const migration::PlannedStep& step, const Description& expected,
                      DownProblem problem) {
  if (auto done = replay.apply(step, {}); !done) {
    Error& error = done.error();
    if (error.reason != "MIGRATION_FAILED") return std::unexpected(error);
    problem.error = error.metadata["cause"];
    if (problem.kind == DownProblem::Kind::kDiffers) {
      problem.kind = DownProblem::Kind::kFails;
      problem.line = std::strtoul(error.metadata["line"].c_str(), nullptr, 10);
    }
    return problem;
  }
  const auto actual = SYZYGY_TRY(replay.describe());
  problem.differences = compare(expected, actual);
  if (problem.differences.empty()) return std::nullopt;
  return problem;
}

// Unless there is a problem, `up` is applied afterwards.
Verdict prove_down(Replay& replay, const migration::PlannedStep& up, const migration::PlannedStep& down) {
  const auto before = SYZYGY_TRY(replay.describe());
  SYZYGY_TRY(replay.apply_all({&up, 1}));
  const auto after = SYZYGY_TRY(replay.describe());
  auto reverted = run_expecting(replay, down, before, {DownProblem::Kind::kDiffers, down});
  if (!reverted || *reverted) return reverted;
  return run_expecting(replay, up, after, {DownProblem::Kind::kCannotRerun, down});
}

// nullopt if there is none. An empty one, as tools and `syzygy new` create it, claims nothing.
Result<std::optional<migration::PlannedStep>> down_step(const migration::Migration& file,
                                                        const migration::PlanRequest& request) {
  if (!file.down || file.repeatable) return std::nullopt;
  auto step = SYZYGY_TRY(single_step(file, Direction::kDown, request));
  if (step.statements.empty()) return std::nullopt;
  return step;
}

}  // namespace

Result<DownProof> prove_downs(const Directory& directory, const Steps& current, const Steps& pending,
                              const migration::PlanRequest& request, const ReplayOptions& options) {
  DownProof proof;
  const migration::DirectoryOrder order(directory);
  std::unique_ptr<Replay> replay;  // started when the first down migration is found
  bool usable = false;             // it has `current`, and the pending steps before `next`
  std::size_t next = 0;
  for (std::size_t i = 0; i < pending.size(); ++i) {
    const auto down = SYZYGY_TRY(down_step(*order.find(pending[i].step.id), request));
    ++(down ? proof.checked : proof.without_down);
    if (!down) continue;

    Result<void> ready;
    if (replay == nullptr) {
      replay = SYZYGY_TRY(Replay::open(options));
    } else if (!usable) {
      ready = replay->reset();
    }
    if (ready && !usable) ready = replay->apply_all(current);
    if (ready) ready = replay->apply_all(std::span(pending).subspan(next, i - next));
    if (!ready) return std::unexpected(ready.error());

    auto problem = SYZYGY_TRY(prove_down(*replay, pending[i], *down));
    usable = !problem;
    next = usable ? i + 1 : 0;
    if (problem) proof.problems.push_back(std::move(*problem));
  }
  return proof;
}

}  // namespace syzygy::schema
