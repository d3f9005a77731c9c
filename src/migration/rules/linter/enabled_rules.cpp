#include "migration/rules/linter/enabled_rules.h"

#include "migration/rules/rules.h"

namespace syzygy::migration {
namespace {

// A block that split wrote guards its own steps, which the rules would misjudge one by one.
bool applies_to_split_blocks(const Rule& rule) {
  return rule.severity == Severity::kNote || rule.group == HazardGroup::kCannotWork || &rule == &kLateSwap ||
         &rule == &kPreparedResultType || &rule == &kRowsWrittenBack || &rule == &kLateKeyAction;
}

bool is_exempt(const Rule& rule, Exemptions exemptions) {
  return (exemptions.in_split_block && !applies_to_split_blocks(rule)) ||
         (exemptions.survives && rule.group == HazardGroup::kBreaksOldCode && !rule.despite_stage) ||
         (exemptions.restored && rule.group == HazardGroup::kBreaksNewCode) ||
         (exemptions.is_new && rule.tables != Tables::kAny) || (exemptions.is_small && rule.tables == Tables::kFilled);
}

}  // namespace

EnabledRules::EnabledRules(const LintOptions& options) {
  for (const Rule* rule : all_rules()) {
    if (options.dialect == Dialect::kSqlite && !rule->sqlite) continue;
    Severity severity = rule->group == HazardGroup::kQuality && !options.quality ? Severity::kOff : rule->severity;
    if (const auto given = options.severities.find(std::string(rule->id)); given != options.severities.end()) {
      severity = given->second;
    }
    severities_.emplace(rule, severity);
  }
}

Severity EnabledRules::severity_of(const Rule& rule) const {
  const auto found = severities_.find(&rule);
  return found != severities_.end() ? found->second : Severity::kOff;
}

const std::vector<const Rule*>& EnabledRules::checking(Exemptions exemptions) {
  std::size_t combination = 0;
  for (const bool one :
       {exemptions.in_split_block, exemptions.survives, exemptions.restored, exemptions.is_new, exemptions.is_small}) {
    combination = 2 * combination + static_cast<std::size_t>(one);
  }
  std::optional<std::vector<const Rule*>>& selection = selections_.at(combination);
  if (selection) return *selection;
  selection.emplace();
  for (const Rule* rule : all_rules()) {
    if (rule->check != nullptr && severity_of(*rule) != Severity::kOff && !is_exempt(*rule, exemptions))
      selection->push_back(rule);
  }
  return *selection;
}

}  // namespace syzygy::migration
