// removals.h - the names that the steps of a plan take away from running statements. Pure.
//
// A name is not removed if the plan itself created it, or if the same step provides it again: a view that is recreated,
// or a column that another one is renamed to. Dropping a table or column and creating an empty one still counts.
#pragma once

#include <cstdint>
#include <map>
#include <set>
#include <span>
#include <string>
#include <utility>
#include <vector>

#include "base/result.h"
#include "migration/plan/plan.h"
#include "workload/renames.h"

namespace syzygy::workload {

enum class NameKind : std::uint8_t {
  kRelation,  // or type
  kColumn,
  kRoutine,
  kTrigger,
  kSchema,
  kExtension,
};

struct Removal {
  NameKind kind = NameKind::kRelation;
  std::string name;    // of a column: its table's
  std::string column;  // empty unless kColumn
  bool renamed = false;
  std::string description;  // "column orders.note"
  bool cascade = false;

  friend bool operator==(const Removal&, const Removal&) = default;
};

// The views, routines and triggers that a plan has dropped or replaced, whose present definitions no longer matter. The
// value is a routine's new definition, or empty.
using Redefinitions = std::map<std::pair<NameKind, std::string>, std::string>;

// The name of a trigger in Redefinitions and in the catalog.
std::string trigger_name(const std::string& table, const std::string& trigger);

struct StepRemovals {
  StepId id;
  std::string name;
  std::vector<Removal> removals;  // not empty
  Redefinitions redefined;        // by this step and the earlier ones

  friend bool operator==(const StepRemovals&, const StepRemovals&) = default;
};

struct PlanRemovals {
  std::vector<StepRemovals> steps;
  std::set<std::string> shapes;      // shape_of() each statement of the plan
  std::vector<Rename> renames = {};  // of the applied migrations; set by the caller

  friend bool operator==(const PlanRemovals&, const PlanRemovals&) = default;
};

// `ignored` are tables that only migration tools use. Error USAGE_UNCHECKABLE (kFailedPrecondition): a statement may
// drop or rename something that it does not name.
Result<PlanRemovals> removals_of(std::span<const migration::PlannedStep> steps,
                                 const std::set<std::string>& ignored = {});

}  // namespace syzygy::workload
