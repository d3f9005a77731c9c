#include "engine/clock.h"

#include "store/server_clock.h"

namespace syzygy::engine {
namespace {

class MachineClock final : public Clock {
 public:
  [[nodiscard]] Steady steady() const override { return std::chrono::steady_clock::now(); }
  [[nodiscard]] Duration boot() const override { return store::ServerClock::boot(); }
};

}  // namespace

const Clock& machine_clock() {
  static const MachineClock clock;
  return clock;
}

}  // namespace syzygy::engine
