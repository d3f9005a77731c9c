// enabled_rules.h - the rules of one run of the linter, and which of them apply to an action. Not thread-safe.
#pragma once

#include <array>
#include <map>
#include <optional>
#include <vector>

#include "migration/rules/linter/linter.h"

namespace syzygy::migration {

// What exempts an action from some rules.
struct Exemptions {
  bool in_split_block = false;
  bool survives = false;  // old code is not affected
  bool restored = false;  // its transaction undoes it
  bool is_new = false;    // no code uses its object yet
  bool is_small = false;  // its table
};

class EnabledRules {
 public:
  explicit EnabledRules(const LintOptions& options);

  [[nodiscard]] Severity severity_of(const Rule& rule) const;
  // Those with a check, in the order of all_rules().
  const std::vector<const Rule*>& checking(Exemptions exemptions);

 private:
  std::map<const Rule*, Severity> severities_;
  std::array<std::optional<std::vector<const Rule*>>, 32> selections_;  // by combination of exemptions
};

}  // namespace syzygy::migration
