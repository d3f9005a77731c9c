#include "migration/rules/verdict/client_rules.h"

#include "migration/rules/rules.h"
#include "migration/source/orm_facts.h"

namespace syzygy::migration {
namespace {

// Nullopt unless the rule is about only some libraries.
std::optional<bool> harms_client(const Rule& rule, const OrmFacts& facts) {
  if (&rule == &kNewEnumValue) return facts.rejects_unknown_enum_value;
  if (&rule == &kTextToEnum) return facts.casts_to_enum;
  if (&rule == &kNullInRequiredColumn) return facts.rejects_null != RejectsNull::kNever;
  if (&rule == &kRowsWrittenBack) return facts.selects_star;
  return std::nullopt;
}

}  // namespace

bool is_client_rule(const Rule& rule) { return harms_client(rule, {}).has_value(); }

std::optional<bool> declared_harm(const Rule& rule, const std::map<std::string, Severity>& severities) {
  const auto given = severities.find(std::string(rule.id));
  if (given == severities.end()) return std::nullopt;
  return given->second >= Severity::kWarning;
}

bool concerns_client(const Rule& rule, Orm orm, const std::map<std::string, Severity>& severities) {
  if (harms_client(rule, facts_of(orm)).value_or(true)) return true;
  return rule.ruling.setting == AnsweringSetting::kSeverity && declared_harm(rule, severities).value_or(false);
}

}  // namespace syzygy::migration
