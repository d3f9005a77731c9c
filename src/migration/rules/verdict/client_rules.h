// client_rules.h - the rules that concern only some libraries, and whether they concern a project. Pure.
#pragma once

#include <map>
#include <optional>
#include <string>

#include "migration/rules/rule.h"

namespace syzygy::migration {

// `lint` has such a rule off by default.
bool is_client_rule(const Rule& rule);

// True if [lint.severity] raises the rule, false if it lowers it, and nullopt if it does not name it.
std::optional<bool> declared_harm(const Rule& rule, const std::map<std::string, Severity>& severities);

// True for every other rule.
bool concerns_client(const Rule& rule, Orm orm, const std::map<std::string, Severity>& severities);

}  // namespace syzygy::migration
