// backfill_marker.h - the options of `-- syzygy:backfill [background | locked] [by=COLUMN,...]`. Pure.
#pragma once

#include <expected>
#include <string>
#include <string_view>
#include <vector>

#include "migration/sql/dialect.h"

namespace syzygy::migration {

struct BackfillMarker {
  bool background = false;           // a round only queues it
  std::vector<std::string> by = {};  // the columns of the key to follow; empty: Syzygy chooses one
  bool locked = false;  // each batch first locks its rows, so that it sees what their writers commit to other tables

  friend bool operator==(const BackfillMarker&, const BackfillMarker&) = default;
};

// `options` is the text behind the marker's name. The error says what to write.
std::expected<BackfillMarker, std::string> read_backfill_marker(Dialect dialect, std::string_view options);

}  // namespace syzygy::migration
