// presence.h - the application's running instances and their releases, as the instances report them.
//
// A live instance renews its lease. A silent one may still be running, so it is kept until it is known to have ended.
// Ten thousand instances are normal, so copies of a record share them until one copy changes them.
#pragma once

#include <cstdint>
#include <functional>
#include <map>
#include <memory>
#include <string>

#include "base/ids.h"
#include "base/time.h"

namespace syzygy::round {

struct Presence {
  PartyName party;
  ReleaseName release;
  std::string host;
  Instant since;
  Instant lease_until;
  bool held_back = false;  // it started while a round was applying a step that breaks it
  bool silent = false;     // its lease has expired
  Instant silent_since;    // set only where silent instances expire

  friend bool operator==(const Presence&, const Presence&) = default;
};

class Presences {
 public:
  using Map = std::map<std::string, Presence, std::less<>>;  // by instance

  [[nodiscard]] const Map& all() const {
    static const Map kNone;
    return map_ ? *map_ : kNone;
  }
  // Unshares the map first.
  Map& change() {
    if (!map_ || map_.use_count() > 1) map_ = std::make_shared<Map>(all());
    return *map_;
  }
  [[nodiscard]] const Presence* find(const std::string& instance) const {
    const auto found = all().find(instance);
    return found == all().end() ? nullptr : &found->second;
  }

  friend bool operator==(const Presences& a, const Presences& b) { return a.map_ == b.map_ || a.all() == b.all(); }

 private:
  std::shared_ptr<Map> map_;
};

enum class GateMode : std::uint8_t { kEnforce, kWarn, kOff };

}  // namespace syzygy::round
