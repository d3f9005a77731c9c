// json.h - formats an API message as one line of JSON, in the same form as the HTTP API.
#pragma once

#include <google/protobuf/message.h>

#include <string>

namespace syzygy::cli {

std::string to_json(const google::protobuf::Message& message);

}  // namespace syzygy::cli
