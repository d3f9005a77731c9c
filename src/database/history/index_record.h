// index_record.h - the row of the audit table that marks a step which only validates constraints, or changes
// indexes that are not unique (applier/index_steps.h). Pure.
#pragma once

#include <algorithm>
#include <span>
#include <string>
#include <string_view>

#include "base/step_order.h"
#include "history/records.h"

namespace syzygy::history {

inline constexpr std::string_view kIndexEntry = "indexes";

inline AuditEntry index_entry(const RunInfo& run, const Step& step) {
  return {.what = std::string(kIndexEntry),
          .step = step.id,
          .detail = step.content,
          .who = run.who,
          .reason = "no statement can notice it, so an earlier release can run without it",
          .at = {},
          .token = run.token};
}

inline bool is_index_step(std::span<const AuditEntry> audit, const StepId& id, const std::string& content) {
  return std::ranges::any_of(audit, [&](const AuditEntry& entry) {
    return entry.what == kIndexEntry && same_id(entry.step, id) && entry.detail == content;
  });
}

}  // namespace syzygy::history
