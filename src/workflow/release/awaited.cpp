#include "workflow/release/awaited.h"

#include <algorithm>
#include <optional>
#include <set>
#include <utility>

#include "base/escaping.h"
#include "base/text.h"
#include "migration/source/order.h"

namespace syzygy::workflow {
namespace {

struct InOrder {
  bool operator()(const std::string& a, const std::string& b) const { return compare_ids(a, b) < 0; }
};

// The ID of one text of a repeatable migration, such as R__views@5d41402a, which has no place in the order.
bool has_no_number(const std::string& id) { return id.starts_with("R__") && id.find('@') != std::string::npos; }

class AwaitedDirectory final : public Awaited {
 public:
  AwaitedDirectory(std::vector<migration::Migration> directory, migration::PlanRequest request)
      : directory_(std::move(directory)), request_(std::move(request)) {
    request_.allow_out_of_order = true;  // `migrate` enforces the order
  }

  Result<Outstanding> outstanding(const v1::Target& target) override {
    // Target.standing has the IDs of the newest applied migrations, and standing_all says that there are no others. So
    // an empty list means either an empty database, or that no `migrate` has reported yet.
    const std::vector<std::string> standing(target.standing().begin(), target.standing().end());
    if (standing.empty() && !target.standing_all()) return Outstanding{.steps = {}, .newer = {}, .unknown = true};
    // Most changes of a target apply nothing, and planning is costly.
    if (known_ && standing == standing_ && target.standing_all() == all_) return *known_;
    const std::set<std::string, InOrder> ids(standing.begin(), standing.end());
    std::vector<migration::AppliedStep> applied;
    for (const std::string& id : standing) applied.push_back({StepId{id}, "", std::nullopt});
    migration::match_history(directory_, applied);
    // The daemon keeps only the newest ids. Anything older than all of them is assumed to be applied.
    const migration::DirectoryOrder order(directory_);
    std::optional<StepId> oldest;
    for (const migration::AppliedStep& step : applied) {
      if (!has_no_number(step.id.value) && (!oldest || order.precedes(step.id, *oldest))) oldest = step.id;
    }
    for (const migration::Migration& migration : directory_) {
      if (!target.standing_all() && oldest && !ids.contains(migration.id.value) &&
          order.precedes(migration.id, *oldest))
        applied.push_back({migration.id, "", std::nullopt});
    }
    auto outstanding = SYZYGY_TRY(plan(applied));
    standing_ = standing;
    all_ = target.standing_all();
    known_ = outstanding;
    return outstanding;
  }

  [[nodiscard]] const std::vector<migration::Migration>* directory() const override { return &directory_; }

 private:
  Result<Outstanding> plan(const std::vector<migration::AppliedStep>& applied) {
    auto made = migration::make_plan(directory_, applied, request_);
    if (made) return outstanding_in(*made);
    const std::string& reason = made.error().reason;
    if (request_.stage == PlanStage::kAll || (reason != "STAGE_AMBIGUOUS" && reason != "PLAN_AMBIGUOUS"))
      return std::unexpected(made.error());
    // A first deployment applies everything regardless of stage, including migrations whose stage is ambiguous.
    migration::PlanRequest everything = request_;
    everything.stage = PlanStage::kAll;
    made = migration::make_plan(directory_, applied, everything);
    if (!made) return std::unexpected(made.error());
    Outstanding outstanding = outstanding_in(*made);
    const Stage other = request_.stage == PlanStage::kPreDeploy ? Stage::kPostDeploy : Stage::kPreDeploy;
    outstanding.steps.clear();
    for (const migration::PlannedStep& step : made->steps) {
      if (step.step.stage != other) outstanding.steps.push_back(step.step.id.value);
    }
    return outstanding;
  }

  std::vector<migration::Migration> directory_;
  migration::PlanRequest request_;
  std::vector<std::string> standing_;
  bool all_ = false;
  std::optional<Outstanding> known_;
};

class AwaitedSteps final : public Awaited {
 public:
  explicit AwaitedSteps(std::vector<std::string> steps) : steps_(std::move(steps)) {}

  Result<Outstanding> outstanding(const v1::Target& target) override {
    Outstanding outstanding;
    const std::set<std::string, InOrder> ids(target.standing().begin(), target.standing().end());
    auto from = steps_.begin();
    // If more steps were applied than the daemon keeps, assume that those before the first known one are applied.
    if (!target.standing_all()) {
      from = std::ranges::find_if(steps_, [&](const std::string& id) { return ids.contains(id); });
      if (from == steps_.end()) from = steps_.begin();
    }
    std::copy_if(from, steps_.end(), std::back_inserter(outstanding.steps),
                 [&](const std::string& id) { return !ids.contains(id); });
    return outstanding;
  }

 private:
  const std::vector<std::string> steps_;
};

class AwaitedRun final : public Awaited {
 public:
  AwaitedRun(const TargetName& target, PlanStage stage, const std::string& given)
      : stage_(stage == PlanStage::kPreDeploy    ? v1::STAGE_PRE_DEPLOY
               : stage == PlanStage::kPostDeploy ? v1::STAGE_POST_DEPLOY
                                                 : v1::STAGE_ALL),
        given_(given) {
    for (const OnApplierLost lost : {OnApplierLost::kStop, OnApplierLost::kRetry})
      hashes_.insert(plan_hash(opaque_plan(target, stage, given, lost)).value);
  }

  Result<Outstanding> outstanding(const v1::Target& target) override {
    const bool is_last = std::ranges::any_of(target.opaque_applied(), [&](const v1::OpaqueApplied& last) {
      return last.stage() == stage_ && hashes_.contains(last.plan_hash());
    });
    if (is_last) return Outstanding{};
    const bool is_applied = applied_ || std::ranges::any_of(target.rounds(), [&](const v1::Round& round) {
                              return round.state() == v1::ROUND_STATE_SUCCEEDED && hashes_.contains(round.plan_hash());
                            });
    return is_applied ? Outstanding{{}, newest(target), false} : Outstanding{{given_}, {}, false};
  }

  [[nodiscard]] bool learns() const override { return true; }
  void learn(const v1::Event& event) override {
    switch (event.kind()) {
      case v1::EVENT_KIND_ROUND_OPENED:
        if (hashes_.contains(event.plan_hash())) rounds_.insert(event.round_id());
        break;
      case v1::EVENT_KIND_ROUND_MOVED:
        if (event.state_to() == v1::ROUND_STATE_SUCCEEDED && rounds_.contains(event.round_id())) applied_ = true;
        break;
      case v1::EVENT_KIND_BOUND:  // possibly to another database
        applied_ = false;
        break;
      default:
        break;
    }
  }

 private:
  // The name that the caller gave to the latest run, or an empty string if it is no longer known.
  std::string newest(const v1::Target& target) const {
    const auto name = [&](const v1::Round& round) {
      const bool another = round.state() == v1::ROUND_STATE_SUCCEEDED && round.plan().opaque() &&
                           round.plan().stage() == stage_ && round.plan().steps_size() == 1;
      return another && round.plan().steps(0).id() != given_ ? round.plan().steps(0).id() : "";
    };
    for (const v1::Round& round : target.rounds()) {
      if (std::string found = name(round); !found.empty()) return found;
    }
    return name(target.last_round());
  }

  const v1::Stage stage_;
  const std::string given_;
  std::set<std::string> hashes_;
  std::set<std::string> rounds_;  // opened for this plan hash
  bool applied_ = false;
};

}  // namespace

std::unique_ptr<Awaited> awaited_of(std::vector<migration::Migration> directory, migration::PlanRequest request) {
  return std::make_unique<AwaitedDirectory>(std::move(directory), std::move(request));
}
std::unique_ptr<Awaited> awaited_of(std::vector<std::string> steps) {
  return std::make_unique<AwaitedSteps>(std::move(steps));
}
std::unique_ptr<Awaited> awaited_of(const TargetName& target, PlanStage stage, const std::string& given) {
  return std::make_unique<AwaitedRun>(target, stage, given);
}

Outstanding outstanding_in(const migration::MigrationPlan& plan) {
  Outstanding outstanding;
  outstanding.stages = stage_hints(plan);
  for (const migration::PlannedStep& step : plan.steps) outstanding.steps.push_back(step.step.id.value);
  if (plan.newer) outstanding.newer = plan.newer->value;
  return outstanding;
}

const v1::Round* round_applying(const v1::Target& target, const Outstanding& outstanding) {
  const v1::Round* failed = nullptr;
  for (const v1::Round& round : target.rounds()) {
    const bool applies = std::ranges::any_of(round.plan().steps(), [&](const v1::Step& step) {
      return step.direction() != v1::DIRECTION_DOWN &&
             std::ranges::any_of(outstanding.steps,
                                 [&](const std::string& id) { return compare_ids(id, step.id()) == 0; });
    });
    if (!applies) continue;
    switch (round.state()) {
      case v1::ROUND_STATE_GATHERING:
      case v1::ROUND_STATE_ELECTED:
      case v1::ROUND_STATE_APPLYING:
      case v1::ROUND_STATE_RECOVERING:
      case v1::ROUND_STATE_INDETERMINATE:
        return &round;
      case v1::ROUND_STATE_FAILED:
        if (failed == nullptr) failed = &round;  // rounds are listed newest first
        break;
      default:
        break;
    }
  }
  return failed;
}

Result<std::vector<std::string>> steps_in(std::string_view text) {
  std::vector<std::string> steps;
  std::size_t number = 0;
  while (!text.empty()) {
    const std::size_t end = text.find('\n');
    const std::string_view line = text.substr(0, end);
    text.remove_prefix(end == std::string_view::npos ? text.size() : end + 1);
    ++number;
    std::string_view word = trim(line);
    const bool indented = !line.empty() && (line.front() == ' ' || line.front() == '\t');
    // Django indents a migration's operations below it, and marks an applied migration with "[X]".
    if (word.empty() || word.front() == '#' || indented || word == "Planned operations:" || word.starts_with("[X]") ||
        word.starts_with("[-]"))
      continue;
    if (word.starts_with("[ ]")) word = trim(word.substr(3));
    if (const std::size_t behind = word.find(" ... ("); behind != std::string_view::npos)
      word = trim(word.substr(0, behind));  // --verbosity 2 appends the dependencies
    if (word.empty() || word.find_first_of(" \t") != std::string_view::npos) {
      return failure(ErrorCode::kInvalidArgument, "STEPS_FILE",
                     "line " + std::to_string(number) + " of --steps-file is not a migration name: \"" +
                         sanitize_line(word.substr(0, 80)) +
                         "\"; list one migration per line, or use the output of manage.py migrate --plan or "
                         "showmigrations --plan");
    }
    steps.emplace_back(word);
  }
  return steps;
}

}  // namespace syzygy::workflow
