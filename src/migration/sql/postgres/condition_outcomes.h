// condition_outcomes.h - what a CHECK or the WHERE of an index can yield, once some of its columns have known values.
//
// It evaluates comparisons, value lists, tests for NULL, AND, OR and NOT. Anything else can yield every result. Pure.
#pragma once

#include <functional>
#include <map>
#include <string>
#include <string_view>

namespace syzygy::migration {

struct Outcomes {
  bool may_be_true = true;
  bool may_be_false = true;
  bool may_be_null = true;

  [[nodiscard]] bool is_always_false() const { return !may_be_true && !may_be_null; }
};

// By column. The values are results of condition_text(), or kNullConstant.
using ColumnConstants = std::map<std::string, std::string, std::less<>>;
inline constexpr std::string_view kNullConstant = R"({"A_Const":{"isnull":true}})";

// `condition` is a result of condition_text().
Outcomes outcomes_of(const std::string& condition, const ColumnConstants& constants);

}  // namespace syzygy::migration
