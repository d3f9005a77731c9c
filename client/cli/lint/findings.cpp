#include "client/cli/lint/findings.h"

#include <utility>

#include "base/name.h"
#include "client/cli/lint/exposed_down.h"
#include "migration/rules/tool_syntax.h"

namespace syzygy::cli {

Result<std::map<std::string, migration::Severity>> chosen_severities(const Settings& settings,
                                                                     const std::vector<std::string>& flags) {
  std::map<std::string, migration::Severity> chosen;
  const auto set = [&](const std::string& name, const std::string& level) -> Result<void> {
    const migration::Rule* rule = migration::find_rule(name);
    const auto severity = migration::severity_of(level);
    if (rule == nullptr) {
      return failure(
          ErrorCode::kInvalidArgument, "RULE_UNKNOWN",
          "cannot set the severity of unknown rule \"" + printable(name) + "\"; syzygy explain lists the rules");
    }
    if (!severity) {
      return failure(
          ErrorCode::kInvalidArgument, "SEVERITY_UNKNOWN",
          "\"" + printable(level) + "\" is not a valid severity for " + name + "; use off, note, warning or error");
    }
    chosen[std::string(rule->id)] = *severity;
    return {};
  };
  for (const auto& [name, level] : settings.lint_severities) {
    if (auto done = set(name, level); !done) return std::unexpected(done.error());
  }
  for (const std::string& given : flags) {
    const auto equals = given.find('=');
    const std::string level = equals == std::string::npos ? "" : given.substr(equals + 1);
    if (auto done = set(given.substr(0, equals), level); !done) return std::unexpected(done.error());
  }
  return chosen;
}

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
