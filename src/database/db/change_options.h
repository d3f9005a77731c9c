// change_options.h - whether and how a step keeps the rows that it overwrites or deletes; see change_log.h.
#pragma once

#include <cstdint>
#include <string>
#include <vector>

#include "base/time.h"

namespace syzygy::db {

enum class KeepChanged : std::uint8_t {
  kOff,
  kTry,      // a gap is reported, but one for a lock or the size limit rolls back the step or batch
  kRequire,  // any gap does
};

// A column that the release has added, whose NULLs are not worth keeping.
struct FreshColumn {
  std::string table;  // as SQL
  std::string column;

  friend bool operator==(const FreshColumn&, const FreshColumn&) = default;
};

struct ChangeOptions {
  KeepChanged mode = KeepChanged::kOff;
  Duration time{0};
  std::uint64_t bytes_max = 0;
  std::vector<FreshColumn> fresh = {};
};

}  // namespace syzygy::db
