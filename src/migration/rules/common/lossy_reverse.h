// lossy_reverse.h - the name under which an ignore comment answers a question of `check --rows`, which lint never asks.
#pragma once

#include <string_view>

namespace syzygy::migration {

inline constexpr std::string_view kLossyReverse = "lossy-reverse";

}  // namespace syzygy::migration
