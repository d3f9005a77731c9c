#include "verify/findings.h"

#include <fmt/format.h>

#include <algorithm>
#include <functional>

#include "base/escaping.h"
#include "base/join.h"
#include "base/sha256.h"
#include "base/utf8.h"

namespace syzygy::verify {
namespace {

constexpr std::size_t kQueryHalfMax = 150;     // bytes of a query's start, and of its end, in a message
constexpr std::size_t kSourceLineMax = 2'000;  // bytes kept on each side of a finding's place

const migration::Rule& rule_of(const Regression& regression) {
  if (regression.problem.kind == Problem::Kind::kResultType) return kResultType;
  if (regression.problem.kind == Problem::Kind::kLostIndex) return kLostIndex;
  return regression.step->step.stage == Stage::kPostDeploy ? kMustBeGone : kBrokenQuery;
}

// "a query of role app (12 calls)"
std::string query_named(const workload::WorkloadStatement& statement, const std::string& workload_path) {
  std::string text = statement.line > 0 ? fmt::format("the query at {}:{}", workload_path, statement.line) : "a query";
  if (!statement.role.empty()) text += " of role " + statement.role;
  if (statement.calls > 0) text += fmt::format(" ({} call{})", statement.calls, statement.calls == 1 ? "" : "s");
  return text;
}

std::string message_of(const Regression& regression, const migration::Rule& rule, const std::string& workload_path) {
  const char* effect = &rule == &kResultType  ? "changes the result of"
                       : &rule == &kLostIndex ? "removes the index of"
                                              : "breaks";
  return sanitize_line(
      fmt::format("{} {}{}: {}; query: {}", effect, query_named(*regression.statement, workload_path),
                  &rule == &kMustBeGone ? ", which must be gone by then" : "", regression.problem.detail,
                  abbreviated(regression.respelled.empty() ? regression.statement->text : regression.respelled)));
}

// In an ALTER TABLE with several commands, the one about the column that the problem names.
std::size_t offset_of_cause(const migration::Statement& statement, const migration::Analysis& analysis,
                            const Problem& problem) {
  const migration::Action* cause = nullptr;
  for (const migration::Action& action : analysis.actions) {
    if (action.part.empty() || !problem.detail.contains(action.part)) continue;
    if (cause == nullptr || action.part.size() > cause->part.size()) cause = &action;
  }
  return analysis.alters_table && cause != nullptr
             ? migration::offset_of(migration::Dialect::kPostgres, statement.text, *cause)
             : 0;
}

void set_source(migration::Finding& finding, const migration::Statement& statement, std::size_t offset) {
  const std::string_view text = statement.text;
  const std::size_t line_start = text.substr(0, offset).rfind('\n') + 1;  // 0 in the first line
  const std::size_t begin = offset - line_start > kSourceLineMax ? offset : line_start;
  const std::size_t end =
      character_start(text, std::min({text.find('\n', offset), text.size(), offset + kSourceLineMax}));
  finding.place = migration::place_in(statement, offset);
  finding.line = text.substr(begin, end - begin);
  finding.line_column = migration::place_in(statement, begin).column;
  finding.length = end - offset;
}

migration::Finding finding_of(const Regression& regression, const workload::Workload& workload,
                              const std::string& workload_path) {
  const migration::Rule& rule = rule_of(regression);
  const migration::PlannedStep& step = *regression.step;
  migration::Finding finding;
  finding.rule = &rule;
  finding.severity = rule.severity;
  finding.id = step.step.id;
  finding.file = step.file;
  const migration::Statement& statement = step.statements[regression.index];
  set_source(finding, statement, offset_of_cause(statement, step.analyses[regression.index], regression.problem));
  finding.message = message_of(regression, rule, workload_path);
  finding.safe = rule.safe;
  if (const std::string reset = reset_commands(workload, *regression.statement); !reset.empty()) {
    finding.safe +=
        "\nThe server counts a corrected query under its first text. If this one is corrected, run this as a superuser "
        "on each exported server, and export again after its next call:\n" +
        reset;
  }
  // Without the call count and the server's message, so that it survives a new export and a new server.
  finding.fingerprint = sha256_hex(fmt::format("{}\n{}\n{}\n{}", rule.id, step.step.id.value,
                                               regression.statement->role, regression.statement->text))
                            .substr(0, 16);
  return finding;
}

// Other skipped statements are listed as assumptions.
bool is_finding(const scratch::Skipped& skipped, const Steps& steps) {
  const std::less<> before{};
  return skipped.may_change_schema && !before(skipped.step, steps.pending.data()) &&
         before(skipped.step, steps.pending.data() + steps.pending.size());
}

migration::Finding finding_of(const scratch::Skipped& skipped) {
  const migration::Statement& statement = skipped.step->statements[skipped.index];
  migration::Finding finding;
  finding.rule = &kSkippedStatement;
  finding.severity = kSkippedStatement.severity;
  finding.id = skipped.step->step.id;
  finding.file = skipped.step->file;
  set_source(finding, statement, 0);
  finding.message = "this statement may change the schema, but was skipped because " + skipped.why;
  finding.safe = kSkippedStatement.safe;
  finding.fingerprint =
      sha256_hex(fmt::format("{}\n{}\n{}", kSkippedStatement.id, skipped.step->step.id.value, statement.text))
          .substr(0, 16);
  return finding;
}

std::vector<std::string> assumptions_of(const Verification& verification, const Steps& steps,
                                        const workload::Workload& workload) {
  std::vector<std::string> assumed;
  const int ours = verification.server_version / 10'000;
  if (const int theirs = workload.server_version / 10'000; theirs != 0 && theirs != ours) {
    assumed.push_back(fmt::format("PostgreSQL {} behaves like {}, where the workload ran", ours, theirs));
  }
  if (workload.evictions > 0) {
    assumed.push_back(
        fmt::format("no query was lost when pg_stat_statements evicted entries ({} times)", workload.evictions));
  }
  if (!verification.migrated_as.empty()) {
    assumed.push_back("the migrations run as role " + sanitize_line(verification.migrated_as) +
                      ", which owns Syzygy's history");
  }
  if (!steps.not_in_directory.empty()) {
    assumed.push_back(fmt::format(
        "the applied migrations that are not in the directory do not matter ({}, the first is {}; check with --schema)",
        steps.not_in_directory.size(), sanitize_line(steps.not_in_directory.front().value)));
  }
  for (const migration::PlannedStep& step : steps.pending) {
    if (step.step.stage != Stage::kUnknown) continue;
    assumed.push_back(sanitize_line(step.file) +
                      " runs before the deployment, because it has no stage (set one with -- syzygy:stage)");
  }
  for (const scratch::Skipped& skipped : verification.skipped) {
    if (is_finding(skipped, steps)) continue;
    const std::string where = migration::at(skipped.step->file, skipped.step->statements[skipped.index].place);
    assumed.push_back("no query depends on " + sanitize_line(where) + ", which was skipped because " + skipped.why);
  }
  if (verification.without_privileges > 0) {
    assumed.push_back(fmt::format(
        "privileges do not change for {} of the statements, whose roles have no access in the temporary database "
        "(check with --schema)",
        verification.without_privileges));
  }
  if (verification.without_plan > 0) {
    assumed.push_back(fmt::format("plans do not change for {} of the statements, which could only be prepared",
                                  verification.without_plan));
  }
  return assumed;
}

}  // namespace

std::string reset_commands(const workload::Workload& workload, const workload::WorkloadStatement& statement) {
  std::string commands;
  for (const workload::EntryId& entry : statement.entries) {
    append_item(commands, " ", workload::reset_command(workload.extension_schema, entry));
  }
  return sanitize_line(commands);
}

std::string abbreviated(const std::string& statement) {
  std::string line = migration::excerpt(migration::Dialect::kPostgres, statement, 2 * statement.size() + 4);
  if (line.size() <= 2 * kQueryHalfMax) return line;
  return line.substr(0, character_start(line, kQueryHalfMax)) + " ... " +
         line.substr(character_start(line, line.size() - kQueryHalfMax));
}

migration::LintReport report_of(const Verification& verification, const Steps& steps,
                                const workload::Workload& workload, const std::string& workload_path) {
  migration::LintReport report;
  for (const Regression& regression : verification.regressions) {
    report.findings.push_back(finding_of(regression, workload, workload_path));
    if (regression.problem.denied && steps.dump && verification.migrated_as.empty()) {
      report.findings.back().safe +=
          "\nIf production is not migrated by a superuser, check that --scratch ends with ?role= and the migrating "
          "role.";
    }
  }
  for (const scratch::Skipped& skipped : verification.skipped) {
    if (is_finding(skipped, steps)) report.findings.push_back(finding_of(skipped));
  }
  report.assumptions = assumptions_of(verification, steps, workload);
  report.migrations = steps.pending.size();
  report.statements = workload.statements.size() + workload.withheld;
  return report;
}

}  // namespace syzygy::verify
