#include "client/cli/output/row_report.h"

#include <fmt/format.h>

#include <algorithm>
#include <boost/json.hpp>

#include "base/escaping.h"

namespace syzygy::cli {
namespace {

using RowOutcome = rows::RowCheck::Outcome;

const char* row_outcome_name(RowOutcome outcome) {
  switch (outcome) {
    case RowOutcome::kSatisfied:
      return "satisfied";
    case RowOutcome::kViolated:
      return "violated";
    case RowOutcome::kUnknown:
      break;
  }
  return "unknown";
}

}  // namespace

std::string row_summary(std::span<const rows::RowCheck> checks) {
  const auto count = [&](RowOutcome outcome) { return std::ranges::count(checks, outcome, &rows::RowCheck::outcome); };
  const auto satisfied = count(RowOutcome::kSatisfied);
  return fmt::format("existing rows: {} constraint{} satisfied, {} violated, {} unknown", satisfied,
                     satisfied == 1 ? "" : "s", count(RowOutcome::kViolated), count(RowOutcome::kUnknown));
}

boost::json::array row_checks_json(std::span<const rows::RowCheck> checks) {
  boost::json::array list;
  for (const rows::RowCheck& check : checks) {
    boost::json::object one{{"file", sanitize_line(check.file)},
                            {"line", check.line},
                            {"subject", sanitize_line(check.subject)},
                            {"outcome", row_outcome_name(check.outcome)}};
    if (check.rows) one["rows"] = *check.rows;
    if (!check.query.empty()) one["query"] = sanitize_text(check.query);
    if (!check.why.empty()) one["why"] = sanitize_line(check.why);
    list.push_back(std::move(one));
  }
  return list;
}

}  // namespace syzygy::cli
