#include "client/cli/output/run_result.h"

#include <boost/json.hpp>
#include <cstdio>
#include <fstream>
#include <utility>

#include "base/escaping.h"
#include "client/cli/output/result.h"
#include "client/cli/output/steps_json.h"
#include "workflow/check/schema_file.h"

namespace syzygy::cli {
namespace {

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

void add_tenants_outcome(const workflow::TenantsOutcome& tenants, boost::json::object& result) {
  result["tenants"] =
      boost::json::object{{"total", tenants.total}, {"behind", tenants.behind}, {"failed", tenants.failed.size()}};
  result["failed_tenants"] = boost::json::array(tenants.failed.begin(), tenants.failed.end());
  boost::json::object& steps = result["tenant_steps"].emplace_object();
  for (const auto& [name, reports] : tenants.steps) steps[name] = step_reports_json(reports, false);
}

}  // namespace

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
  if (settings.command != "exec") result["steps"] = step_reports_json(ended.steps, settings.rehearse);
  if (ended.tenants) add_tenants_outcome(*ended.tenants, result);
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
