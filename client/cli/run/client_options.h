// client_options.h - translates the connection settings into the client library's options. Pure.
#pragma once

#include "base/result.h"
#include "client/cli/config/settings.h"
#include "client/cpp/client.h"

namespace syzygy::cli {

// Errors: those of parse_endpoints().
Result<ClientOptions> client_options(const Settings& settings);

}  // namespace syzygy::cli
