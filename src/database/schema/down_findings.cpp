#include <fmt/format.h>

#include <algorithm>
#include <array>

#include "base/escaping.h"
#include "base/join.h"
#include "base/sha256.h"
#include "schema/down.h"

namespace syzygy::schema {
namespace {

constexpr std::size_t kDifferencesShownMax = 10;
constexpr std::size_t kDefinitionBytesMax = 120;  // a longer one is not quoted
constexpr std::size_t kSourceBytesMax = 2'000;

const migration::Rule kDownFails{
    .id = "down-fails",
    .title = "A down migration fails",
    .group = migration::HazardGroup::kBreaksOldCode,
    .severity = migration::Severity::kError,
    .consequence = migration::Consequence::kCannotRun,
    .triggers = "A down migration is refused directly after its up migration.",
    .why = "A down migration usually runs for the first time during an incident.",
    .safe = "Fix the down migration, or remove it if the migration cannot be reverted.",
};
const migration::Rule kDownDiffers{
    .id = "down-differs",
    .title = "A down migration does not restore the schema",
    .group = migration::HazardGroup::kBreaksOldCode,
    .severity = migration::Severity::kError,
    .consequence = migration::Consequence::kAdvice,
    .triggers = "The schema after a down migration differs from the one before its up migration.",
    .why = "After a revert, the previous release runs on a schema that it was never tested with, and drift reports it.",
    .safe = "Undo these changes in the down migration. If that is impossible, accept them with --write-baseline.",
};
const migration::Rule kCannotReapply{
    .id = "cannot-reapply",
    .title = "A migration cannot be applied again after its down migration",
    .group = migration::HazardGroup::kBreaksOldCode,
    .severity = migration::Severity::kError,
    .consequence = migration::Consequence::kCannotRun,
    .triggers = "After its down migration, an up migration fails or builds another schema.",
    .why = "A release that was reverted could not be deployed again.",
    .safe = "Remove the rows that the up migration inserts in the down migration, or make the up migration repeatable.",
};

// "changed column a on table public.t (expected text NOT NULL, found text)"
std::string difference_text(const Difference& difference) {
  std::string text = fmt::format("{} {}", change_of(difference), subject_of(difference));
  const auto is_short = [](const std::optional<std::string>& definition) {
    return definition && !definition->empty() && definition->size() <= kDefinitionBytesMax;
  };
  if (!is_short(difference.expected) || !is_short(difference.actual)) return text;
  return text + fmt::format(" (expected {}, found {})", *difference.expected, *difference.actual);
}

std::string detail_of(const DownProblem& problem) {
  std::string text = problem.error;
  const std::size_t listed = std::min(problem.differences.size(), kDifferencesShownMax);
  for (const Difference& difference : std::span(problem.differences).first(listed)) {
    append_item(text, "; ", difference_text(difference));
  }
  if (listed < problem.differences.size()) text += fmt::format("; and {} more", problem.differences.size() - listed);
  return text;
}

std::pair<const migration::Rule*, const char*> rule_and_summary(DownProblem::Kind kind) {
  switch (kind) {
    case DownProblem::Kind::kFails:
      return {&kDownFails, "the down migration fails"};
    case DownProblem::Kind::kDiffers:
      return {&kDownDiffers, "the down migration does not restore the schema"};
    case DownProblem::Kind::kCannotRerun:
      break;
  }
  return {&kCannotReapply, "after this down migration, the up migration cannot be applied again"};
}

}  // namespace

std::span<const migration::Rule* const> down_rules() {
  static constexpr std::array kRules{&kDownFails, &kDownDiffers, &kCannotReapply};
  return kRules;
}

migration::Finding finding_of(const DownProblem& problem) {
  const auto [rule, summary] = rule_and_summary(problem.kind);
  const std::vector<migration::Statement>& statements = problem.down.statements;
  const auto failed = std::ranges::find(statements, problem.line, [](const auto& one) { return one.place.line; });
  const migration::Statement& statement = failed != statements.end() ? *failed : statements.front();
  migration::Finding finding;
  finding.rule = rule;
  finding.severity = rule->severity;
  finding.id = problem.down.step.id;
  finding.file = problem.down.file;
  finding.place = statement.place;
  finding.line = sanitize_line(statement.text.substr(0, std::min(statement.text.find('\n'), kSourceBytesMax)));
  finding.line_column = statement.place.column;
  finding.length = finding.line.size();
  finding.message = sanitize_line(fmt::format("{}: {}", summary, detail_of(problem)));
  finding.safe = rule->safe;
  // Without definitions and the server's message, so that it survives a new server version.
  std::string identity = fmt::format("{}\n{}", rule->id, finding.id.value);
  for (const Difference& difference : problem.differences) identity += "\n" + subject_of(difference);
  finding.fingerprint = sha256_hex(identity).substr(0, 16);
  return finding;
}

}  // namespace syzygy::schema
