// tool_syntax.h - translates advice into the syntax of the directory's migration tool.
//
// Rules recommend `-- syzygy:no-transaction`, which Syzygy honours in every format. The directory's own tool may run
// the same file later, so the advice names that tool's directive or setting instead. Likewise for
// `-- syzygy:down`, below which some tools would go on running the file. Pure.
#pragma once

#include <string>
#include <string_view>

namespace syzygy::migration {

inline constexpr std::string_view kOutsideMark = "-- syzygy:no-transaction";
inline constexpr std::string_view kDownMark = "-- syzygy:down";

// `format` is a name from formats(), or empty if unknown.
std::string in_words_of(std::string_view format, std::string_view advice);

}  // namespace syzygy::migration
