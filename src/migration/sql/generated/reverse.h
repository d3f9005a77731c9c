// reverse.h - how to compute an old column from the new ones that replace it.
#pragma once

#include <string>

namespace syzygy::migration {

struct Reverse {
  std::string table;  // without its schema; empty: whichever has the column
  std::string column;
  std::string value;  // SQL

  friend bool operator==(const Reverse&, const Reverse&) = default;
};

}  // namespace syzygy::migration
