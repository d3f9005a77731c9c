// stage_decider.h - decides each migration's stage from the earlier ones in the directory, applied or not.
//
// It replays them only as far as it is asked. Refers to its constructor's arguments, which must outlive it. Pure.
#pragma once

#include <cstddef>
#include <optional>
#include <vector>

#include "migration/plan/planned_steps.h"
#include "migration/schema/schema.h"
#include "migration/sql/analysis/sqlite_replay.h"

namespace syzygy::migration::planning {

class StageDecider {
 public:
  // `start` is AppliedHistory::begins_with().
  StageDecider(const std::vector<Migration>& migrations, const PlanRequest& request, std::optional<std::size_t> start,
               bool needs_footprints)
      : migrations_(migrations),
        request_(request),
        start_(start),
        needs_footprints_(needs_footprints),
        replay_(request.quit) {}

  // Also qualifies the names in `read`, and sets its footprints if they are needed. REQUIRES: called in directory
  // order.
  StageDecision decide(const Migration& migration, Read& read);

  // Instead of decide(), for reverts, which go backwards: the first call decides every migration up to this one.
  const StageDecision& decision_of(const Migration& migration);

  // A migration is replaced by the database's baseline; any other baseline is replaced by the migrations that it
  // covers.
  [[nodiscard]] bool is_replaced(const Migration& migration) const;

 private:
  void replay(const Migration& earlier);
  [[nodiscard]] Footprint deciding_footprint(const Read& read, const std::vector<Analysis>& named) const;
  [[nodiscard]] FootprintDetail footprint_detail() const;
  [[nodiscard]] const std::vector<Analysis>& classified(const Migration& migration, const Read& read);

  const std::vector<Migration>& migrations_;
  const PlanRequest& request_;
  std::optional<std::size_t> start_;
  bool needs_footprints_;
  SqliteReplay replay_;
  std::vector<std::vector<Analysis>> effects_;  // of SQLite, by migration
  Schema schema_;                               // after the first `decided_` migrations
  bool knows_triggers_ = true;                  // `schema_` has all that those create
  std::size_t decided_ = 0;
  std::vector<StageDecision> decisions_;
};

}  // namespace syzygy::migration::planning
