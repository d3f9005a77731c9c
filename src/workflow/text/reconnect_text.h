// reconnect_text.h - what to reconnect after a step has changed a result type. Pure.
#pragma once

#include <cstddef>
#include <span>
#include <string>

#include "migration/plan/plan.h"
#include "migration/schema/schema.h"

namespace syzygy::workflow {

// Replays the directory up to each step that may change a type, and continues from there for a later step.
class ReconnectText {
 public:
  explicit ReconnectText(std::span<const migration::Migration> directory) : directory_(directory) {}

  // One line; empty if the step changes no declared type.
  std::string after(const migration::PlannedStep& step);

 private:
  void replay_until(const Step& step);

  std::span<const migration::Migration> directory_;
  migration::Schema schema_;
  std::size_t replayed_ = 0;  // migrations in `schema_`
};

}  // namespace syzygy::workflow
