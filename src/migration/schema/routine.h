// routine.h - how a function or procedure can be called, and how two overloads of one name relate. Pure.
#pragma once

#include <cstddef>
#include <string>
#include <vector>

#include "migration/sql/analysis.h"

namespace syzygy::migration {

struct Routine {
  explicit Routine(const op::CreateRoutine& created);

  // Whether every call of `old` is also a call of this routine, with a result of the same type.
  [[nodiscard]] bool accepts_calls_of(const Routine& old) const;
  // Whether some number of arguments fits both. While both exist, such a call may be ambiguous or reach the other one.
  [[nodiscard]] bool shares_calls_with(const Routine& other) const;

  std::string signature;                // as in op::Overload
  std::vector<std::string> parameters;  // the names of the input parameters; "" if unnamed
  std::string returns;
  std::size_t arguments_min = 0;
  std::size_t arguments_max = 0;
  bool for_triggers = false;
};

}  // namespace syzygy::migration
