// json.h - Protobuf's JSON mapping. Output is lowerCamelCase; input may use either spelling, but no unknown fields.
//
// Output omits fields with default values, writes 64-bit numbers as strings and is always valid UTF-8. Input may be
// arbitrary bytes; an error gives the problem and its position. Pure and thread-safe.
#pragma once

#include <string>
#include <string_view>

#include "base/result.h"

namespace google::protobuf {
class Message;
}  // namespace google::protobuf

namespace syzygy::wire {

// On one line.
std::string to_json(const google::protobuf::Message& message);

// Replaces `message`. An empty body is the empty message. Errors: kInvalidArgument, reason JSON_INVALID.
Result<void> from_json(std::string_view json, google::protobuf::Message* message);

}  // namespace syzygy::wire
