#include "migration/rules/tool_steps/locks.h"

#include <algorithm>
#include <map>
#include <set>

#include "base/join.h"
#include "migration/rules/rules.h"
#include "migration/rules/tool_steps/advice.h"
#include "migration/rules/verdict/waivers.h"
#include "migration/source/recorded_reads.h"

namespace syzygy::migration {
namespace {

// Turns the other findings off.
void merge_into_worst(const Migration& migration, const std::vector<Finding*>& locks) {
  const auto rank = [](const Finding* lock) { return std::pair(lock->severity, lock->rule == &kWorkUnderLock); };
  Finding& shown = **std::ranges::max_element(locks, {}, rank);
  std::set<std::string_view> rules;
  std::set<std::size_t> lines;
  for (Finding* lock : locks) {
    rules.insert(lock->rule->id);
    lines.insert(lock->place.line);
    if (lock != &shown) lock->severity = Severity::kOff;
  }
  shown.merged_rules = join_text(rules, ", ");
  if (lines.size() > 1)
    shown.message += "; in all, " + quantity(lines.size(), "statement") + " of this tool step block tables";
  if (loads_rows(migration.up)) shown.safe = safe_form_of_loop(orm_of(migration));
}

}  // namespace

void merge_tool_locks(const std::vector<Migration>& migrations, LintReport& report) {
  std::map<std::size_t, std::vector<Finding*>> by_step;
  for (Finding& finding : report.findings) {
    if (blocks_table(finding) && !finding.ignored_because && migrations[finding.migration].up.captured.tool_reason)
      by_step[finding.migration].push_back(&finding);
  }
  for (const auto& [index, locks] : by_step) merge_into_worst(migrations[index], locks);
  std::erase_if(report.findings, [](const Finding& finding) { return finding.severity == Severity::kOff; });
}

}  // namespace syzygy::migration
