// plan.h - the steps that one invocation would apply now, and their hash. Clients and daemon must agree on it exactly.
//
// The hash is SHA-256 over a versioned canonical encoding (plan.cpp; golden vectors in tests/base). The daemon
// recomputes it from the plan in each join. The types are plain data; only check_plan() validates.
#pragma once

#include <cstddef>
#include <cstdint>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "base/ids.h"
#include "base/result.h"

namespace syzygy {

enum class Direction : std::uint8_t { kUp = 0, kDown = 1 };
// kUnknown: the stage is not declared and cannot be inferred. Allowed only in a PlanStage::kAll plan, where it has no
// effect.
enum class Stage : std::uint8_t { kPreDeploy = 0, kPostDeploy = 1, kUnknown = 2 };
enum class PlanStage : std::uint8_t { kPreDeploy = 0, kPostDeploy = 1, kAll = 2 };

// What to do with an opaque plan whose applier is lost (PROTOCOL.md, "Applier lost"). Part of the plan hash.
enum class OnApplierLost : std::uint8_t { kStop = 0, kRetry = 1 };

// One migration in one direction. `content` is the hexadecimal SHA-256 over that direction's text without BOM and CR.
// `atomic`: its text runs inside one transaction, and the parser found no transaction control in it.
struct Step {
  StepId id;
  Direction direction = Direction::kUp;
  Stage stage = Stage::kPreDeploy;
  std::string content;
  bool atomic = true;

  friend bool operator==(const Step&, const Step&) = default;
};

// The pending steps, in order. An opaque plan has one non-atomic step, whose content and pending state cannot be
// checked; its id and content are the value of --plan-hash.
struct Plan {
  TargetName target;
  PlanStage stage = PlanStage::kAll;
  bool opaque = false;
  OnApplierLost on_applier_lost = OnApplierLost::kStop;
  std::vector<Step> steps;

  friend bool operator==(const Plan&, const Plan&) = default;
};

inline constexpr std::size_t kPlanStepsMax = 10'000;

std::string canonical(const Plan& plan);
PlanHash plan_hash(const Plan& plan);

// The opaque plan for `exec --plan-hash`. `given` is any text of 1 to 200 bytes that identifies the work.
Plan opaque_plan(TargetName target, PlanStage stage, std::string given, OnApplierLost on_applier_lost);

// The index at which `tail` starts in `whole`, if its steps are a non-empty proper suffix. Target, stage and policy
// must match, and neither plan may be opaque.
std::optional<std::size_t> proper_suffix_at(const Plan& whole, const Plan& tail);

bool shares_a_step(const Plan& a, const Plan& b);

// Rejects a plan with no steps or more than kPlanStepsMax, a duplicate step (same id and direction), an empty or
// overlong step id, or content that is not a hexadecimal SHA-256. An opaque plan may have other content, but must have
// exactly one, non-atomic step. Errors: kInvalidArgument, reason PLAN_INVALID (NAME_INVALID for a step id).
Result<void> check_plan(const Plan& plan);

std::string_view to_string(Direction direction);  // "up", "down"
std::string_view to_string(Stage stage);          // "pre_deploy", "post_deploy", "unknown"
std::string_view to_string(PlanStage stage);      // "pre_deploy", "post_deploy", "all"

}  // namespace syzygy
