// notify.h - reports status to systemd if NOTIFY_SOCKET is set. Failures are ignored. Thread-safe.
#pragma once

#include <string_view>

namespace syzygy::daemon {

void notify(std::string_view state);  // "READY=1", "STOPPING=1", "STATUS=..."

}  // namespace syzygy::daemon
