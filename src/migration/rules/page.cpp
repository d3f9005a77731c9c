#include "migration/rules/page.h"

#include <algorithm>

#include "base/join.h"

namespace syzygy::migration {
namespace {

std::string names(const std::vector<std::string_view>& aliases) { return join_text(aliases, ", "); }

std::string indented(std::string_view text, std::string_view by) {
  std::string out(by);
  for (const char c : text) {
    out.push_back(c);
    if (c == '\n') out += by;
  }
  return out;
}

// Wraps the text at word boundaries.
std::string wrapped(std::string_view text, std::string_view by, std::size_t columns = 100) {
  std::string out(by);
  std::size_t column = by.size();
  for (std::size_t i = 0; i < text.size();) {
    const std::size_t end = std::min(text.find(' ', i), text.size());
    if (column + (end - i) > columns && column > by.size()) {
      out += "\n" + std::string(by);
      column = by.size();
    }
    out += text.substr(i, end - i);
    column += end - i;
    if (end < text.size()) {
      out.push_back(' ');
      ++column;
    }
    i = end + 1;
  }
  // Remove trailing spaces.
  for (auto at = out.find(" \n"); at != std::string::npos; at = out.find(" \n", at)) out.erase(at, 1);
  return out;
}

std::string severity(const Rule& rule) {
  return std::string(to_string(rule.severity)) + (rule.group == HazardGroup::kQuality ? ", with --quality" : "");
}

std::string about(const Rule& rule) {
  std::string text = std::string(to_string(rule.group)) + "; " + severity(rule);
  // The verdict asks about a drop from the whole release, and not from the finding.
  const bool may_ask = rule.consequence == Consequence::kAdvice && !rule.ruling.question.empty();
  text += "; for syzygy check, " +
          std::string(may_ask ? "a question unless it is shown to be harmless" : to_string(rule.consequence));
  if (rule.when == When::kBeforeDeployment) text += "; only before the deployment";
  if (rule.when == When::kAfterDeployment) text += "; only after the deployment";
  if (rule.tables == Tables::kInUse) text += "; not on tables that the same plan creates";
  if (rule.tables == Tables::kFilled) text += "; not on new tables, or on small ones with --database";
  text += rule.sqlite ? "; PostgreSQL and SQLite" : "; PostgreSQL";
  return text;
}

constexpr std::size_t kPageColumns = 140;

// The text, wrapped, after a leading label.
std::string behind(std::string_view word, std::string_view text) {
  return wrapped(std::string(word) + " " + std::string(text), "", kPageColumns);
}

// The example's SQL, followed by `end` and by the next migration of its release.
std::string with_sequel(const Example& example, std::string_view end) {
  const std::string sql = std::string(example.sql) + std::string(end);
  return example.then.empty() ? sql : sql + "\n-- and after the deployment: " + std::string(example.then);
}

// PostgreSQL's observed behaviour for an example.
std::string proof(const Rule& rule, const Example& example) {
  if (!example.refused_as.empty()) return "PostgreSQL rejects it: SQLSTATE " + std::string(example.refused_as);
  std::string text;
  if (const auto claim = example.claim ? example.claim : rule.claim) text = describe(*claim);
  if (!example.breaks.empty()) {
    append_item(text, "; ",
                std::string(example.breaks_when == Breaks::kIfPrepared ? "then this fails if it was prepared before: "
                            : example.breaks_when == Breaks::kBetweenTransactions ? "this fails in between: "
                                                                                  : "then this fails: ") +
                    std::string(example.breaks));
  }
  if (!example.seen.empty()) {
    text += text.empty() ? "" : "; ";
    text += example.seen.starts_with("SELECT") ? "afterwards this is true: " : "only afterwards does this work: ";
    text += example.seen;
  }
  return text;
}

}  // namespace

std::string explain(const Rule& rule) {
  std::string out = std::string(rule.id) + ": " + std::string(rule.title) + "\n  " + about(rule) + "\n";
  if (!rule.aliases.empty()) out += "  also known as " + names(rule.aliases) + "\n";
  out += "\nWhen\n" + wrapped(rule.triggers, "  ") + "\n\nWhy\n" + wrapped(rule.why, "  ") + "\n\nInstead\n" +
         indented(rule.safe, "  ") + "\n";
  out += "\nIt fires on\n";
  for (const Example& example : rule.fires) {
    if (!example.before.empty()) {
      out += indented("-- after a release with: " + std::string(example.before), "  ") + "\n";
    }
    out += indented(with_sequel(example, ""), "  ") + "\n";
    if (const std::string seen = proof(rule, example); !seen.empty()) out += wrapped("-> " + seen, "  ") + "\n";
    out += "\n";
  }
  out += "It is silent on\n";
  for (const Example& example : rule.silent) {
    if (!example.before.empty()) {
      out += indented("-- after a release with: " + std::string(example.before), "  ") + "\n";
    }
    out += indented(with_sequel(example, ""), "  ") + "\n\n";
  }
  out += "To suppress it for one statement, add above it:\n  -- syzygy:ignore " + std::string(rule.id) +
         " because <the reason>\n";
  return out;
}

std::string list_of_rules() {
  std::string out;
  const Rule* before = nullptr;
  for (const Rule* rule : all_rules()) {
    if (before == nullptr || before->group != rule->group) {
      out += (before == nullptr ? "" : "\n") + std::string(to_string(rule->group)) +
             (rule->group == HazardGroup::kQuality ? " (with --quality)" : "") + "\n";
    }
    std::string id(rule->id);
    id.resize(std::max<std::size_t>(id.size() + 2, 28), ' ');
    out += "  " + id + std::string(rule->title) + "\n";
    before = rule;
  }
  return out + "\nRun syzygy explain RULE for details.\n";
}

std::string rules_page() {
  std::string out =
      "# Lint rules\n\n<!-- Generated from src/migration/rules/*.cpp by the test RulesPage.IsCurrent; do not edit. "
      "-->\n\nThis page lists every rule of `syzygy lint`; `syzygy explain RULE` prints the same text. See "
      "[lint.md](lint.md) for usage.\n\nThe tests verify each claim about locks, scans and rewrites on a real "
      "PostgreSQL server. They run each example, check\n`pg_locks`, sequential scans and relfilenodes, and run the old "
      "code's statement that is expected to break,\nbefore and after. The examples use these tables, which have rows "
      "and are in use:\n\n```sql\n" +
      std::string(kExampleTables) + "```\n\n";
  const Rule* before = nullptr;
  std::string line;
  for (const Rule* rule : all_rules()) {
    if (before == nullptr || before->group != rule->group) line = "- **" + std::string(to_string(rule->group)) + "**:";
    line += " [" + std::string(rule->id) + "](#" + std::string(rule->id) + ")";
    const auto next = std::ranges::upper_bound(all_rules(), rule->group, {}, &Rule::group);
    if (next == all_rules().end() ? rule == all_rules().back() : *(next - 1) == rule) {
      out += wrapped(line, "", kPageColumns) + "\n";
    }
    before = rule;
  }
  for (const Rule* rule : all_rules()) {
    out += "\n## " + std::string(rule->id) + "\n\n" +
           behind("**" + std::string(rule->title) + "**", "(" + about(*rule) + ")") + "\n\n";
    if (!rule->aliases.empty()) out += "Also known as " + names(rule->aliases) + ".\n\n";
    out += behind("When:", rule->triggers) + "\n\n" + behind("Why:", rule->why) + "\n\nInstead:\n\n```sql\n" +
           std::string(rule->safe) + "\n```\n\nFires on (with the observed behaviour of PostgreSQL):\n\n```sql\n";
    for (const Example& example : rule->fires) {
      if (&example != &rule->fires.front()) out += "\n";
      if (!example.before.empty()) out += "-- after a release with:\n" + indented(example.before, "--   ") + "\n";
      out += with_sequel(example, ";") + "\n";
      if (const std::string seen = proof(*rule, example); !seen.empty()) out += "-- -> " + seen + "\n";
    }
    out += "```\n\nSilent on:\n\n```sql\n";
    for (const Example& example : rule->silent) {
      if (!example.before.empty()) out += "-- after a release with:\n" + indented(example.before, "--   ") + "\n";
      out += with_sequel(example, ";") + "\n";
    }
    out += "```\n";
  }
  return out;
}

}  // namespace syzygy::migration
