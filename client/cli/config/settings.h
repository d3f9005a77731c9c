// settings.h - the options that several commands share, as plain values. Those of one command are in arguments.h.
//
// Precedence: the flag, then SYZYGY_<FLAG>, then the key in syzygy.toml (`[command]` before top level), then the
// default. Each value is resolved once.
#pragma once

#include <optional>
#include <string>

#include "workflow/config.h"

namespace syzygy::cli {

struct PrintedResult;  // output/result.h

struct Settings : workflow::Config {
  std::string command;          // "migrate"
  std::string subcommand;       // "set" of "target set"
  std::string output = "text";  // or "json"
  std::string result_file;
  bool has_configuration = false;  // --config is given, or syzygy.toml exists
  // While a command visits tenants; see each_tenant.h.
  PrintedResult* collected = nullptr;  // print_result() stores the result here
  bool is_brief = false;               // the text omits times and counts, so that tenants in one state share it
};

// Parses "30s", "500ms", "2h", "1h30m" or "45" (seconds). nullopt if invalid or longer than 30 days.
std::optional<Duration> parse_duration(const std::string& text);

}  // namespace syzygy::cli
