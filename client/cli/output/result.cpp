#include "client/cli/output/result.h"

#include <fmt/format.h>

#include <boost/json.hpp>
#include <cstdio>

#include "base/escaping.h"

namespace syzygy::cli {
namespace {

const char* exit_code_name(int code) {
  switch (code) {
    case kExitUsage:
      return "USAGE";
    case kExitPlan:
      return "PLAN_INVALID";
    case kExitDatabase:
      return "DATABASE_ERROR";
    case kExitDaemon:
      return "DAEMON_UNREACHABLE";
    case kExitLimit:
      return "LIMIT_REACHED";
    case kExitDenied:
      return "PERMISSION_DENIED";
    case kExitNoQuorum:
      return "QUORUM_NOT_REACHED";
    case kExitDisagree:
      return "PARTIES_DISAGREE";
    case kExitSevered:
      return "ABORTED";
    case kExitIndeterminate:
      return "OUTCOME_UNKNOWN";
    case kExitElsewhere:
      return "STILL_APPLYING";
    case kExitGate:
      return "GATE_CLOSED";
    default:
      return code > kExitSignalBase ? "INTERRUPTED" : "FAILED";
  }
}

}  // namespace

void print_result(const Settings& settings, const boost::json::object& json, const std::string& text) {
  if (settings.collected != nullptr) {
    settings.collected->json = json;
    settings.collected->text = text;
    return;
  }
  fmt::print("{}\n", settings.output == "json" ? boost::json::serialize(json) : text);
}

boost::json::object error_json(int exit_code, const Error& error) {
  // Paths and arguments can hold any bytes, and JSON must be UTF-8.
  boost::json::object about;
  about["reason"] = error.reason.empty() ? exit_code_name(exit_code) : error.reason;
  about["message"] = sanitize_text(error.message);
  about["exit_code"] = exit_code;
  for (const auto& [key, value] : error.metadata) about.emplace(key, sanitize_text(value));
  return about;
}

void print_error_json(int exit_code, const Error& error) {
  boost::json::object line;
  line["error"] = error_json(exit_code, error);
  std::fputs((boost::json::serialize(line) + "\n").c_str(), stdout);
}

}  // namespace syzygy::cli
