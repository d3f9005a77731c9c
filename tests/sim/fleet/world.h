// world.h - what all parts of one simulated week share: time, randomness, the daemon, the trace and the verdict.
//
// The daemon is round::step and its record. It gets a Tick only at Decision::wake_at. One thread; no clock is read.
#pragma once

#include <cstdint>
#include <functional>
#include <map>
#include <optional>
#include <string>
#include <vector>

#include "round/step.h"
#include "tests/sim/fleet/application.h"
#include "tests/sim/fleet/counts.h"
#include "tests/sim/fleet/shape.h"

namespace syzygy::fleet {

inline constexpr Instant kWeekBegins{1'800'000'000'000};
inline constexpr Instant kWeekEnds = kWeekBegins + std::chrono::days{7};
inline constexpr Instant kNever = kWeekBegins + std::chrono::days{10'000};

enum class Property : std::uint8_t {
  kInstances,  // no step runs under an instance that it breaks
  kHold,
  kVotes,
  kPause,
  kCanDeploy,
  kLiveness,
  kAdvice,     // the operator's advice is a command that works
  kInvariant,  // the daemon's own checks
};
std::string_view to_string(Property property);

struct Violation {
  Property property = Property::kInvariant;
  std::string what;
};

struct Options {
  bool trace = false;
  bool daemon_invariants = true;  // false: only the fleet's own properties can fail
};

class World {
 public:
  World(std::uint64_t seed, Options options);

  sim::Random random;
  const Shape shape;
  Application application;

  [[nodiscard]] Instant now() const { return now_; }
  // Faults are injected only during the week. Afterwards the fleet must finish its drops.
  [[nodiscard]] bool strikes(unsigned per_mille) { return now_ < kWeekEnds && random.chance(per_mille); }
  Duration between(Duration low, Duration high) { return Duration{random.between(low.count(), high.count())}; }

  // No two actions run in the same millisecond.
  void after(Duration delay, std::function<void()> action);
  // The daemon is down for this long. Every action waits for it, as a client retries.
  void stop_daemon(Duration duration);
  // The store is emptied, and the daemon notices that.
  void lose_store();
  [[nodiscard]] bool is_daemon_down() const { return restarts_; }
  // When the sidecars have had time to report after the last outage.
  [[nodiscard]] Instant reports_due() const { return settings_.outage_ended + settings_.report_retry; }
  // When advance() will run the next action or Tick.
  [[nodiscard]] Instant next_instant() const;
  void advance();

  [[nodiscard]] const round::Record& record() const { return record_; }
  round::Reply call(round::Command command);
  std::string fresh_id(const char* prefix) { return prefix + std::to_string(++ids_); }
  // Runs before each call, when the sender of the previous one has recorded its effect.
  std::function<void()> before_call;

  void count(Count what) { ++counts_[static_cast<std::size_t>(what)]; }
  [[nodiscard]] const Counts& counts() const { return counts_; }
  // `line` returns the text, and is called only if the week is traced.
  void trace(const auto& line) {
    if (options_.trace) trace_.push_back(time_of(now_) + "  " + line());
  }
  [[nodiscard]] const std::vector<std::string>& lines() const { return trace_; }
  static std::string time_of(Instant at);

  // Only the first violation is kept.
  void fail(Property property, std::string what);
  [[nodiscard]] const std::optional<Violation>& violation() const { return violation_; }

 private:
  [[nodiscard]] Instant next_action() const;
  void trace_event(const round::Event& event);

  Options options_;
  round::Settings settings_;
  round::Record record_;
  std::optional<Instant> wake_at_;
  bool restarts_ = false;  // at settings_.outage_ended
  Instant now_ = kWeekBegins;
  std::multimap<Instant, std::function<void()>> actions_;
  std::uint64_t ids_ = 0;
  Counts counts_{};
  std::vector<std::string> trace_;
  std::optional<Violation> violation_;
};

}  // namespace syzygy::fleet
