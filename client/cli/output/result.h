// result.h - prints a command's result or failure on standard output. With --output json, each is one line of JSON.
#pragma once

#include <boost/json/object.hpp>
#include <string>

#include "client/cli/context.h"

namespace syzygy::cli {

struct PrintedResult {
  boost::json::object json;
  std::string text;
};

// Prints `json` with --output json, and otherwise `text` and a line break.
void print_result(const Settings& settings, const boost::json::object& json, const std::string& text);

// The value of the key "error": reason, message, exit_code, and the error's metadata. An error without a reason gets
// the name of the exit code.
boost::json::object error_json(int exit_code, const Error& error);

// Prints {"error": ...}. A failed write is ignored, because the exit code reports a failure already.
void print_error_json(int exit_code, const Error& error);

}  // namespace syzygy::cli
