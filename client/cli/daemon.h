// daemon.h - what the commands that call the daemon share.
#pragma once

#include <memory>
#include <string>
#include <vector>

#include "client/cli/context.h"
#include "workflow/daemon/calls.h"

namespace syzygy::cli {

Attempt<std::shared_ptr<Client>> open_client(const Context& context);
inline workflow::Connect connector(const Context& context) {
  return [&context] { return open_client(context); };
}

// Every target that the daemon lists, in order.
Result<std::vector<v1::TargetSummary>> known_targets(const Context& context, Client& client, bool with_archived);

// Fails unless --party is set. Where `regions` is set, the name must also be one of them or of --expect.
Attempt<void> require_party(const Context& context);

}  // namespace syzygy::cli
