#include "client/cli/lint/findings.h"

#include <utility>

#include "client/cli/lint/exposed_down.h"
#include "migration/rules/tool_syntax.h"

namespace syzygy::cli {

Presentation adapt_to_format(const std::string& format, const std::vector<migration::Migration>& migrations,
                             const std::vector<bool>& selected, migration::LintReport& report) {
  for (std::size_t i = 0; i < migrations.size(); ++i) {
    auto finding = selected[i] ? find_exposed_down(format, migrations[i]) : std::nullopt;
    if (finding) report.findings.push_back(std::move(*finding));
  }
  Presentation presentation;
  for (migration::Finding& finding : report.findings) {
    if (!finding.safe.contains(migration::kOutsideMark) && !finding.safe.contains(migration::kDownMark)) continue;
    presentation.format = format;
    finding.safe = migration::in_words_of(format, finding.safe);
  }
  return presentation;
}

}  // namespace syzygy::cli
