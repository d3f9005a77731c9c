// codec.h - Record <-> versioned bytes. A malformed record, or one of a newer version, is refused. A record is written
// in the lowest version that can represent it, so that during a rolling upgrade the older daemons can read every record
// that they would not misinterpret.
#pragma once

#include <string>
#include <string_view>

#include "base/result.h"
#include "round/round.h"

namespace syzygy::round {

std::string encode(const Record& record);
// Errors: kDataLoss, reasons RECORD_NEWER and RECORD_CORRUPT.
Result<Record> decode(std::string_view bytes);
// The version of an encoded record, which may be newer than this daemon reads.
std::uint64_t format_of(std::string_view bytes);

}  // namespace syzygy::round
