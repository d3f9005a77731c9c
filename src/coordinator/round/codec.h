// codec.h - Record <-> versioned bytes. A malformed record, or one of a newer version, is refused. A record is written
// in the lowest version that can represent it, because 0.8.0 calls any other record corrupt.
#pragma once

#include <string>
#include <string_view>

#include "base/result.h"
#include "round/round.h"

namespace syzygy::round {

std::string encode(const Record& record);
// Errors: kDataLoss, reasons RECORD_NEWER and RECORD_CORRUPT.
Result<Record> decode(std::string_view bytes);

}  // namespace syzygy::round
