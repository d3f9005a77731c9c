#include "workflow/daemon/calls.h"

#include "base/name.h"
#include "round/pause.h"
#include "workflow/text/daemon_text.h"
#include "workflow/text/region_terms.h"
#include "workflow/text/suggested_command.h"

namespace syzygy::workflow {

Result<v1::GetTargetResponse> get_target(Client& client, const std::string& name, const Bound& bound) {
  v1::GetTargetRequest request;
  request.set_target(name);
  return client.get_target(request, bound);
}

bool is_paused_by_store_loss(const v1::Target& target) {
  return target.paused().steps_size() == 1 && target.paused().steps(0) == round::kStoreLossStep;
}

std::string error_text(const Config& config, const Error& error) {
  if (error.reason == "TARGET_UNKNOWN") {
    return "target " + escape_controls(config.target) +
           " not found: no region has joined it and it has no settings. List the known targets with: " +
           migration::suggest(migration::suggested::kTargetList, command_flags(config));
  }
  if (error.code == ErrorCode::kPermissionDenied) return error.message;  // "party" is the name of a role here
  if (error.reason != "UNAUTHENTICATED" || config.token_file.empty())
    return complete_daemon_text(config, in_region_terms(config, error.message));
  return "the daemon rejected the token in " + escape_controls(config.token_file) +
         ": it is invalid or revoked. Pass a valid token with --token-file";
}

std::unexpected<Failure> daemon_failure(const Config& config, Error error) {
  error.message = error_text(config, error);
  return exit_with(error);
}

std::string store_trouble_text(const Error& error) {
  const std::string start = "the daemon is up, but ";
  if (error.code == ErrorCode::kResourceExhausted) {
    return start + "the store does not accept writes (" + escape_controls(error.message) + ")";
  }
  // The full message explains how to retry, which this client does itself.
  const auto summary = error.metadata.find("summary");
  if (summary != error.metadata.end()) return start + escape_controls(summary->second);
  return start + error.message;
}

void warn_of_store_trouble(Reporter& reporter, const Error& error) {
  reporter.warn(store_trouble_text(error) + "; this command resumes when the store recovers");
}

int exit_code(const happening::Finished& finished) {
  switch (finished.ending) {
    case happening::Ending::kApplied:
    case happening::Ending::kNothingPending:
    case happening::Ending::kAlreadyApplied:
    case happening::Ending::kVoted:
      return kExitOk;
    case happening::Ending::kFailed:
      return finished.round && !finished.round->sever_reason().empty() ? kExitSevered : kExitFailed;
    case happening::Ending::kIndeterminate:
      return kExitIndeterminate;
    case happening::Ending::kDissolved:
      return kExitSevered;
  }
  return kExitIndeterminate;
}

int exit_code(WaitsFor waited_for) {
  switch (waited_for) {
    case WaitsFor::kParties:
    case WaitsFor::kApplier:
      return kExitNoQuorum;
    case WaitsFor::kAgreement:
      return kExitDisagree;
    case WaitsFor::kTarget:
    case WaitsFor::kOutcome:
      return kExitElsewhere;
    case WaitsFor::kGate:
      return kExitGate;
    case WaitsFor::kOperator:
      return kExitIndeterminate;
    case WaitsFor::kDaemon:
      return kExitDaemon;
  }
  return kExitDaemon;
}

int exit_code(const v1::Compatibility& answer) {
  switch (answer.kind()) {
    case v1::Compatibility::KIND_COMPATIBLE:
      return kExitOk;
    case v1::Compatibility::KIND_CHECKSUM_DIFFERS:
    case v1::Compatibility::KIND_LACKS_APPLIED:
    case v1::Compatibility::KIND_NEEDS_PENDING:
      return kExitPlan;
    default:
      return kExitGate;
  }
}

}  // namespace syzygy::workflow
