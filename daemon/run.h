// run.h - the composition root: creates and connects the components, waits for a signal, and stops them in order.
//
// REQUIRES: SIGTERM, SIGINT and SIGHUP are blocked in every thread (hold_signals()). SIGHUP reloads the certificate and
// tokens. The first SIGTERM or SIGINT shuts down cleanly; a second exits immediately. Call once, from the main thread.
#pragma once

#include <string>

#include "daemon/config.h"

namespace syzygy::daemon {

inline constexpr int kExitData = 65;         // the store is damaged, foreign, or from a newer version
inline constexpr int kExitUnavailable = 69;  // a port or the state directory is unavailable

void hold_signals();
int run(const Config& config);        // the exit code
int replay(const std::string& path);  // the same

}  // namespace syzygy::daemon
