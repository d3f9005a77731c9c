#include "migration/schema/routine.h"

#include <algorithm>

namespace syzygy::migration {

Routine::Routine(const op::CreateRoutine& created)
    : signature(created.signature),
      parameters(created.parameters),
      returns(created.returns),
      arguments_min(created.arguments_min),
      arguments_max(created.arguments_max),
      for_triggers(created.for_triggers) {}

bool Routine::accepts_calls_of(const Routine& old) const {
  if (old.signature.empty() || returns != old.returns || parameters.size() < old.parameters.size()) return false;
  if (arguments_min > old.arguments_min || arguments_max < old.arguments_max) return false;
  const bool appends =
      old.parameters.empty() || signature.starts_with(old.signature.substr(0, old.signature.size() - 1) + ",");
  // A call may name its arguments.
  const auto keeps_name = [](const std::string& was, const std::string& is) { return was.empty() || was == is; };
  return (signature == old.signature || appends) &&
         std::equal(old.parameters.begin(), old.parameters.end(), parameters.begin(), keeps_name);
}

bool Routine::shares_calls_with(const Routine& other) const {
  return arguments_min <= other.arguments_max && other.arguments_min <= arguments_max;
}

}  // namespace syzygy::migration
