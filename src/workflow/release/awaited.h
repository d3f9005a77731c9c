// awaited.h - compares what `syzygy wait` needs with the daemon's view of the target. Pure.
#pragma once

#include <memory>
#include <string>
#include <string_view>
#include <vector>

#include "base/plan.h"
#include "base/result.h"
#include "migration/plan/plan.h"
#include "migration/source/source.h"
#include "syzygy/v1/syzygy.pb.h"
#include "workflow/release/manifest.h"

namespace syzygy::workflow {

struct Outstanding {
  std::vector<std::string> steps;  // not yet applied, in order
  std::string newer;               // the newest applied migration that this image lacks; empty if there is none
  bool unknown = false;            // the daemon does not know what is applied; the other fields are then meaningless
  StageHints stages = {};          // of a directory's pending migrations
};

class Awaited {
 public:
  virtual ~Awaited() = default;
  // Errors: those of make_plan(). They mean that the migrations can never be applied, so waiting is pointless.
  virtual Result<Outstanding> outstanding(const v1::Target& target) = 0;

  // Whether past events can show that something was applied. If so, and steps are missing, the caller should pass the
  // target's events to learn(), oldest first.
  [[nodiscard]] virtual bool learns() const { return false; }
  virtual void learn(const v1::Event& /*event*/) {}

  // The awaited directory, with the ids that the last outstanding() found; nullptr if there is none.
  [[nodiscard]] virtual const std::vector<migration::Migration>* directory() const { return nullptr; }
};

// The migrations of a directory that `request` (its stage, its --to) would apply to an empty history.
std::unique_ptr<Awaited> awaited_of(std::vector<migration::Migration> directory, migration::PlanRequest request);
// A list of pending steps, in the order in which they will be applied.
std::unique_ptr<Awaited> awaited_of(std::vector<std::string> steps);
// A run of `exec --plan-hash`. The target records the last run of each stage; older runs are found in its events.
std::unique_ptr<Awaited> awaited_of(const TargetName& target, PlanStage stage, const std::string& given);

// The steps that `plan` would apply, and the newest applied migration that its directory lacks.
Outstanding outstanding_in(const migration::MigrationPlan& plan);

// The round that contains a missing step: the active one, else the newest failed one, else nullptr.
const v1::Round* round_applying(const v1::Target& target, const Outstanding& outstanding);

// Parses the pending steps from the output of `manage.py migrate --plan` or `showmigrations --plan`, or from a list
// with one per line. Errors: kInvalidArgument STEPS_FILE, with the line number.
Result<std::vector<std::string>> steps_in(std::string_view text);

}  // namespace syzygy::workflow
