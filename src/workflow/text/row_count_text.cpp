#include "workflow/text/row_count_text.h"

#include <algorithm>
#include <functional>
#include <utility>

#include "base/escaping.h"
#include "base/join.h"

namespace syzygy::workflow {
namespace {

constexpr std::size_t kCountedTablesShownMax = 20;  // of a step; its JSON has all

// "inserted 2 rows, updated 1 row and deleted 3 rows". REQUIRES: rows.any().
std::string written_rows_text(const db::RowCounts& rows) {
  std::vector<std::string> parts;
  if (rows.inserted > 0) parts.push_back("inserted " + row_quantity(rows.inserted));
  if (rows.updated > 0) parts.push_back("updated " + row_quantity(rows.updated));
  if (rows.deleted > 0) parts.push_back("deleted " + row_quantity(rows.deleted));
  const std::string last = parts.back();
  parts.pop_back();
  return join_text(parts, ", ") + (parts.empty() ? "" : " and ") + last;
}

}  // namespace

std::string with_separators(std::uint64_t number) {
  std::string digits = std::to_string(number);
  for (std::size_t end = digits.size(); end > 3; end -= 3) digits.insert(end - 3, ",");
  return digits;
}

std::string row_quantity(std::uint64_t rows) { return with_separators(rows) + (rows == 1 ? " row" : " rows"); }

std::string short_table_name(const std::string& table) {
  constexpr std::string_view kPublic = "public.";
  return table.starts_with(kPublic) ? table.substr(kPublic.size()) : table;
}

CaveatText caveat_text(applier::Caveat caveat) {
  switch (caveat) {
    case applier::Caveat::kIncomplete:
      break;
    case applier::Caveat::kRolledBack:
      return {"rolled_back", "the counts may include work that was rolled back"};
    case applier::Caveat::kOtherSessions:
      return {"other_sessions", "the counts include the writes of other sessions"};
    case applier::Caveat::kResumed:
      return {"resumed", "the counts omit the work of an earlier run"};
    case applier::Caveat::kTruncated:
      return {"truncated", "the counts omit the rows that TRUNCATE removed"};
    case applier::Caveat::kSampledLocks:
      return {"sampled_locks", "locks were sampled, so brief ones may be missing"};
  }
  return {"incomplete", "some or all of its row counts are unknown"};
}

std::vector<std::string> row_count_lines(const applier::StepReport& report) {
  // The largest losses come first, so that the limit does not hide them.
  std::multimap<std::uint64_t, std::string, std::greater<>> by_loss;
  for (const auto& [name, table] : report.tables) {
    if (!table.rows.any()) continue;
    by_loss.emplace(table.rows.deleted + table.rows.updated,
                    written_rows_text(table.rows) + " of " + sanitize_line(short_table_name(name)));
  }
  std::vector<std::string> lines;
  for (auto& [loss, line] : by_loss) {
    if (lines.size() < kCountedTablesShownMax) lines.push_back(std::move(line));
  }
  if (by_loss.size() > lines.size())
    lines.push_back("changed rows of " + quantity(by_loss.size() - lines.size(), "more table"));
  for (const applier::Caveat caveat : report.caveats) lines.emplace_back(caveat_text(caveat).sentence);
  return lines;
}

}  // namespace syzygy::workflow
