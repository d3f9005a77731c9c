// json.h - the JSON of values that several commands print.
#pragma once

#include <google/protobuf/message.h>

#include <boost/json/object.hpp>
#include <string>

#include "history/backfill_record.h"

namespace syzygy::cli {

std::string to_json(const google::protobuf::Message& message);  // one line, as in the HTTP API
boost::json::object backfill_json(const history::BackfillRecord& backfill);

}  // namespace syzygy::cli
