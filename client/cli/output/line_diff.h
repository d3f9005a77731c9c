// line_diff.h - compares two texts line by line, in the format of `diff -u`. Pure.
#pragma once

#include <string>
#include <string_view>

namespace syzygy::cli {

// `replaces` is false for a new file. Texts of more than kDiffLinesMax lines are shown as entirely changed.
std::string unified_diff(const std::string& path, std::string_view before, std::string_view after, bool replaces);

}  // namespace syzygy::cli
