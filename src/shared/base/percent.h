// percent.h - percent-encoding (RFC 3986) of one component of a URL. Pure.
//
// Boost.URL is not used: it exists only as a compiled library, which the WebAssembly build and the C++ client lack.
#pragma once

#include <optional>
#include <string>
#include <string_view>

namespace syzygy {

// Encodes every byte except ASCII letters, digits, "-._~" and those in `keep`, such as "/" for a path.
std::string percent_encode(std::string_view text, std::string_view keep = "");

// Returns nullopt if a "%" is not followed by two hexadecimal digits. The result may contain any byte, including NUL.
// Set `plus_is_space` for the query of an HTTP request; elsewhere, as in a password, "+" is literal.
std::optional<std::string> percent_decode(std::string_view text, bool plus_is_space = false);

}  // namespace syzygy
