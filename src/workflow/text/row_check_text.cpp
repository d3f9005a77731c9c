#include "workflow/text/row_check_text.h"

#include <fmt/format.h>

#include "base/escaping.h"
#include "base/join.h"
#include "migration/rules/common/lossy_reverse.h"

namespace syzygy::workflow {
namespace {

std::string row_verdict(const rows::RowCheck& check) {
  using enum rows::RowCheck::Outcome;
  if (check.outcome == kUnknown) return "unknown, because " + check.why;
  if (check.outcome == kSatisfied) return "no row violates it";
  if (!check.reversed.empty()) {
    return fmt::format(
        "it does not give back the value of {}. If old code needs the exact values, split again with a corrected "
        "--reverse. If old code may read the other values, write this above the UPDATE, and split again: -- "
        "syzygy:ignore {} because REASON",
        check.rows ? quantity(*check.rows, "row") : "at least one row", migration::kLossyReverse);
  }
  if (!check.rows) return "at least one row violates it: " + check.why + ". Correct the rows in an earlier migration";
  if (check.rows == 1U) return "1 row violates it. Correct it in an earlier migration";
  return fmt::format("{} rows violate it. Correct them in an earlier migration", *check.rows);
}

}  // namespace

std::string row_check_text(const rows::RowCheck& check) {
  return sanitize_line(fmt::format("{}:{}: {}: {}", check.file, check.line, check.subject, row_verdict(check))) +
         (check.query.empty() ? "" : "\n  " + sanitize_line(check.query));
}

}  // namespace syzygy::workflow
