// calls.h - what the workflows that call the daemon share: the client, and the failures and exit codes of its answers.
#pragma once

#include <functional>
#include <memory>
#include <string>
#include <utility>

#include "client/cpp/client.h"
#include "client/cpp/session.h"
#include "workflow/failure.h"

namespace syzygy::workflow {

// Opens a client of the daemon. A workflow calls it only once it needs the daemon.
using Connect = std::function<Attempt<std::shared_ptr<Client>>()>;

Result<v1::GetTargetResponse> get_target(Client& client, const std::string& name, const Bound& bound);

// Whether the target's pause is only the daemon's precaution after a lost store, and not for an incident or a revert.
bool is_paused_by_store_loss(const v1::Target& target);

// The message of a failed call to the daemon, with its commands completed. For a rejected token, it names the token
// file.
std::string error_text(const Config& config, const Error& error);

// For a failed call to the daemon. It completes the commands in the daemon's text.
std::unexpected<Failure> daemon_failure(const Config& config, Error error);
template <class T>
Attempt<T> from_daemon(const Context& context, Result<T> result) {
  return to_attempt(std::move(result), [&](const Error& error) { return daemon_failure(context.config, error); });
}

// "the daemon is up, but the store cannot be reached (...)". REQUIRES: is_store_trouble(error).
std::string store_trouble_text(const Error& error);
void warn_of_store_trouble(Reporter& reporter, const Error& error);

int exit_code(const happening::Finished& finished);
int exit_code(WaitsFor waited_for);
// For `can-deploy`: safe, kExitPlan if not safe, or kExitGate if that is unknown.
int exit_code(const v1::Compatibility& answer);

}  // namespace syzygy::workflow
