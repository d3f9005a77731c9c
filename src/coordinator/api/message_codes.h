// message_codes.h - writes the text that the daemon stores and shows for a client's coded message. Pure; any input is
// accepted.
//
// The daemon has a sentence for each code, and a rule for each argument's name that says what may be kept of its value.
// Arguments without a rule are dropped. The rules do not depend on the code, so a code from a newer client is shown
// with its known arguments, and is as safe as any other.
#pragma once

#include <string>

#include "base/coded_message.h"

namespace syzygy::api {

std::string describe(const CodedMessage& message);

}  // namespace syzygy::api
