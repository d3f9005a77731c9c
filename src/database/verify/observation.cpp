#include "verify/observation.h"

#include <fmt/format.h>

#include <algorithm>

namespace syzygy::verify {
namespace {

constexpr std::uint32_t kFirstUserOid = 16'384;

// Planning also evaluates some functions, which may fail for lack of data or of the application's settings (42704).
// 55000 is a published table without a replica identity, or a view that cannot be written to.
bool blames_schema(const Refusal& refusal) {
  const std::string& state = refusal.state;
  return (state.starts_with("42") && state != "42704") || state.starts_with("0A") || state.starts_with("3F") ||
         state == "55000";
}

std::optional<Problem> breakage(const Observation& before, const Observation& after) {
  if (!before.plan) return std::nullopt;
  if (after.plan_refusal && blames_schema(*after.plan_refusal)) return broken_by(*after.plan_refusal);
  for (const std::string& column : after.unfilled) {
    if (before.unfilled.contains(column)) continue;
    return Problem{Problem::Kind::kBroken, "it gives no value for " + column + ", which is NOT NULL without a default"};
  }
  for (const auto& [sql, failure] : after.row_copies) {
    const auto earlier = before.row_copies.find(sql);
    if (failure.empty() || earlier == before.row_copies.end() || !earlier->second.empty()) continue;
    return Problem{Problem::Kind::kBroken, failure};
  }
  return std::nullopt;
}

// Only the first difference, so that later changes do not alter the detail.
std::optional<Problem> changed_result(const std::vector<ResultColumn>& before, const std::vector<ResultColumn>& after) {
  const auto [was, is] = std::ranges::mismatch(
      before, after, [](const ResultColumn& a, const ResultColumn& b) { return a.name == b.name && a.type == b.type; });
  const auto about = [](const ResultColumn& column, const std::string& change) {
    return Problem{Problem::Kind::kResultType, "column " + column.name + " " + change, column.table};
  };
  if (was == before.end() && is == after.end()) return std::nullopt;
  if (was != before.end() && std::ranges::find(is, after.end(), was->name, &ResultColumn::name) == after.end()) {
    return about(*was, "is removed");
  }
  if (std::ranges::find(was, before.end(), is->name, &ResultColumn::name) == before.end())
    return about(*is, "is added");
  if (is->name == was->name) return about(*was, "changes from " + was->type + " to " + is->type);
  return about(*was, "changes its position");
}

// On empty tables, any change can tip the planner to another join order. A lost condition counts only with its index.
std::optional<Problem> lost_index(const PlanFacts& before, const PlanFacts& after, const IndexIsGone& is_gone) {
  for (const auto& [alias, scan] : before.scans) {
    const auto now = after.scans.find(alias);
    if (now == after.scans.end() || !now->second.indexes.empty()) continue;
    if (const auto index = std::ranges::find_if(scan.indexes, is_gone); index != scan.indexes.end()) {
      return Problem{Problem::Kind::kLostIndex, fmt::format("without {}, it reads all of {}", *index, scan.table)};
    }
  }
  return std::nullopt;
}

}  // namespace

Problem broken_by(const Refusal& refusal) {
  return {Problem::Kind::kBroken, refusal.message, 0, refusal.state == kInsufficientPrivilege};
}

std::vector<Problem> problems_between(const Observation& before, const Observation& after, const IndexIsGone& is_gone) {
  if (const auto broken = breakage(before, after)) return {*broken};
  std::vector<Problem> problems;
  if (const auto changed = changed_result(before.columns, after.columns)) problems.push_back(*changed);
  if (before.plan && after.plan) {
    if (const auto lost = lost_index(*before.plan, *after.plan, is_gone)) problems.push_back(*lost);
  }
  return problems;
}

std::vector<std::uint32_t> client_types(const Observation& before) {
  std::vector<std::uint32_t> types = before.parameters;
  std::ranges::replace_if(types, [](std::uint32_t type) { return type >= kFirstUserOid; }, std::uint32_t{0});
  return types;
}

}  // namespace syzygy::verify
