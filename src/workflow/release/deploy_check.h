// deploy_check.h - `syzygy can-deploy`: whether a release can run on the current schema. It changes nothing.
#pragma once

#include <string>

#include "workflow/daemon/calls.h"
#include "workflow/failure.h"

namespace syzygy::workflow {

struct DeployAnswer {
  v1::Compatibility compatibility;
  std::string message;  // with what to do about it
};

// For --release, as the daemon knows it.
Attempt<DeployAnswer> can_deploy_release(const Context& context, const Connect& connect);
// For --dir. The database decides if one is given, and otherwise the daemon.
Attempt<DeployAnswer> can_deploy_directory(const Context& context, const Connect& connect);

}  // namespace syzygy::workflow
