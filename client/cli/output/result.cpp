#include "client/cli/output/result.h"

#include <fmt/format.h>

#include <boost/json.hpp>
#include <cstdio>
#include <fstream>
#include <utility>

#include "base/escaping.h"
#include "workflow/check/schema_file.h"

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

const char* outcome_name(workflow::Outcome outcome) {
  using enum workflow::Outcome;
  switch (outcome) {
    case kApplied:
      return "applied";
    case kNothingPending:
      return "nothing_pending";
    case kAlreadyApplied:
      return "already_applied";
    case kVoted:
      return "voted";
    case kVoteReplaced:
      return "vote_replaced";
    case kPending:
      return "pending";
    case kFailed:
      return "failed";
    case kIndeterminate:
      return "indeterminate";
    case kSevered:
      return "severed";
    case kLeft:
      return "left";
    case kDiverged:
      return "diverged";
    case kTimeout:
      return "timeout";
    case kStillApplying:
      return "still_applying";
    case kRefused:
      return "refused";
    case kUnreachable:
      return "unreachable";
    case kPlanFailed:
      return "plan_failed";
    case kNotDeployable:
      return "not_deployable";
    case kReplicaBehind:
      return "replica_behind";
  }
  return "unknown";
}

}  // namespace

void print_result(const Settings& settings, const boost::json::object& json, const std::string& text) {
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

int finish(const Context& context, const workflow::Ended& ended) {
  const Settings& settings = context.settings;
  const std::string message = ended.message + (ended.cause.empty() ? "" : "\n" + ended.cause);
  context.reporter.info(message);
  boost::json::object result{
      {"outcome", outcome_name(ended.outcome)},
      {"exit_code", ended.exit_code},
      {"message", sanitize_text(message)},
      {"target", settings.target},
      {"party", settings.party},
      {"round", ended.round_id},
      {"plan_hash", ended.plan_hash},
      {"applier", ended.applier_party},
      {"token", ended.token},
      {"by_this_process", ended.by_this_process},
      {"steps_done", ended.steps_done},
  };
  if (!settings.regions.empty()) result["pending"] = boost::json::array(ended.pending.begin(), ended.pending.end());
  if (ended.exit_code != kExitOk) {
    Error error = workflow::plain_error(message);
    error.reason = ended.reason;
    result["error"] = error_json(ended.exit_code, error);
  }
  const std::string line = boost::json::serialize(result) + "\n";
  if (settings.output == "json") std::fputs(line.c_str(), stdout);
  if (settings.result_file.empty()) return ended.exit_code;
  std::ofstream file(settings.result_file, std::ios::trunc);
  file << line;
  file.flush();
  if (!file)
    context.reporter.warn("could not write the result to " + settings.result_file +
                          "; check that its directory exists and is writable");
  return ended.exit_code;
}

Exit finish_direct(const Context& context, Result<workflow::Ended> result) {
  const auto ended = SYZYGY_TRY(from_plan(std::move(result)));
  const int code = finish(context, ended);
  if (code == kExitOk && context.settings.local) refresh_schema_file(context);
  return code;
}

}  // namespace syzygy::cli
