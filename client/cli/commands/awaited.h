// awaited.h - what `syzygy wait` waits for, held against what the daemon knows of the target. Pure.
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

namespace syzygy::cli {

struct Lack {
  std::vector<std::string> steps;  // that do not stand, in their order; empty: all do
  std::string newer;               // the newest that stands and that this image does not know; empty: it knows all
  bool unknown = false;            // nobody has told the daemon yet what stands; then the rest says nothing
};

class Awaited {
 public:
  virtual ~Awaited() = default;
  // Errors: those of make_plan(): these migrations cannot be planned at all, so nobody will apply them.
  virtual Result<Lack> lacks(const v1::Target& target) = 0;

  // Whether what stood once can be learnt from the target's events: then they are best told, oldest first, where
  // something is lacking.
  [[nodiscard]] virtual bool learns() const { return false; }
  virtual void learn(const v1::Event& /*event*/) {}
};

// The migrations of a directory that `request` (its stage, its --to) would apply to an empty history.
std::unique_ptr<Awaited> awaited_of(std::vector<Migration> directory, PlanRequest request);
// Steps that were pending when somebody read them, in the order in which they will be applied.
std::unique_ptr<Awaited> awaited_of(std::vector<std::string> steps);
// What `exec --plan-hash` runs. The target names the last run of each stage; of older ones its events tell.
std::unique_ptr<Awaited> awaited_of(const TargetName& target, PlanStage stage, const std::string& given);

// What a plan of `request` says of a history. The rest is as in Lack.
Lack lack_of(const MigrationPlan& plan);

// The round that brings what is lacking: the one under way, else the newest that failed; nullptr: there is none.
const v1::Round* bringing(const v1::Target& target, const Lack& lack);

// The pending steps in what `manage.py migrate --plan` or `showmigrations --plan` prints, or one a line. Errors:
// kInvalidArgument STEPS_FILE, naming the line.
Result<std::vector<std::string>> steps_in(std::string_view text);

}  // namespace syzygy::cli
