// bound.h - limits how long a call to the daemon may block.
#pragma once

#include "client/cpp/boot_clock.h"
#include "client/cpp/stop.h"

namespace syzygy {

// A call's deadline, and the stop source that can end it early.
struct Bound {
  BootTime until = BootTime::max();
  const StopSource* stop = nullptr;
};

}  // namespace syzygy
