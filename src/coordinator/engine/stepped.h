// stepped.h - an engine without threads, whose owner runs the turns. Used by the simulation, which controls time.
//
// It behaves exactly like the threaded engine. Call everything from one thread. A callback may submit commands but must
// not call turn().
#pragma once

#include <memory>
#include <optional>

#include "engine/clock.h"
#include "engine/engine.h"

namespace syzygy::engine {

class SteppedEngine : public Engine {
 public:
  // When turn() next has work; nullopt: not until something is submitted. Call it again after every engine call.
  virtual std::optional<Steady> due() = 0;
  // Runs one turn of every lane that is due.
  virtual void turn() = 0;
};

// Store and clock must outlive the engine.
std::unique_ptr<SteppedEngine> make_stepped_engine(store::Store& store, Options options, const Clock& clock);

}  // namespace syzygy::engine
