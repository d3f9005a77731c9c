// coded_message.h - what happened, as data: a code and named arguments.
//
// A client sends one beside each text that it reports. The daemon writes its own text from it, and so decides what may
// be stored without reading the client's sentences. api/message_codes.cpp lists the codes and their arguments, and
// tests/architecture/messages_test.py checks every use against that list. Arguments may contain row data.
#pragma once

#include <functional>
#include <map>
#include <string>

#include "base/time.h"

namespace syzygy {

struct CodedMessage {
  std::string code = {};                                           // UPPER_SNAKE_CASE; empty: there is no message
  std::map<std::string, std::string, std::less<>> arguments = {};  // an empty value counts as absent
};

// The form of a duration in an argument.
inline std::string in_milliseconds(Duration time) { return std::to_string(time.count()); }

}  // namespace syzygy
