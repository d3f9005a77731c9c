// percent.h - percent-decoding (RFC 3986) of one component of a URL. Pure.
#pragma once

#include <optional>
#include <string>
#include <string_view>

namespace syzygy {

// Returns nullopt if a "%" is not followed by two hexadecimal digits. The result may contain any byte, including NUL.
// Set `plus_is_space` for the query of an HTTP request; elsewhere, as in a password, "+" is literal.
std::optional<std::string> percent_decode(std::string_view text, bool plus_is_space = false);

}  // namespace syzygy
