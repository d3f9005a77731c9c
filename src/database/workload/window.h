// window.h - the decision of --unused-for: whether samples of the statistics show an object as unused for long enough.
//
// A pure function of the samples, which carry their times. Call counts are cumulative, so two equal readings prove that
// nothing was counted between them. Whatever could have hidden a call restarts the window, as a call does.
#pragma once

#include <cstdint>
#include <map>
#include <optional>
#include <set>
#include <string>
#include <vector>

#include "base/time.h"

namespace syzygy::workload {

// One eviction rarely removes an entry that is younger than the previous sample. Several can.
inline constexpr std::uint64_t kEvictionsPerSampleMax = 1;

// A statement that uses a watched object.
struct Use {
  std::string object = {};     // "column orders.note"
  std::string route = {};      // "view recent"; empty: directly
  std::string statement = {};  // scrubbed
  std::string role = {};
  std::uint64_t calls = 0;  // since the entry was created
  std::string stamp = {};   // changes with every call, even if a reset brings `calls` back to its earlier value
  std::string reset = {};   // the SQL that removes the entry
};

struct ServerSample {
  std::string server = {};
  std::string error = {};  // why it could not be read; if set, nothing else is
  std::string epoch = {};  // changes when the statistics are reset, or another server answers
  std::uint64_t evictions = 0;
  std::map<std::string, Use> counted = {};  // by entry
  std::set<std::string> unrelated = {};     // entries that were counted, and use the object no longer
  std::vector<Use> running = {};            // now, or started since the previous sample
  std::vector<Use> unidentified = {};       // called since then, under a text that is missing or outdated
};

struct Sample {
  Duration began{0};  // on any monotonic clock
  Duration ended{0};
  std::vector<ServerSample> servers = {};  // the same ones in every sample
  std::string unnamed_replicas = {};       // a description, if there are standbys that were not read
};

// A reason to restart the window.
struct Obstacle {
  // In the order of their importance to the operator.
  enum class Kind : std::uint8_t {
    kCalled,
    kRunning,
    kUnreadable,
    kUnnamedReplica,
    kReset,
    kVanished,  // an entry was removed, or its count fell
    kEvicted,   // more than kEvictionsPerSampleMax times
    kUnidentified,
  };
  Kind kind = Kind::kCalled;
  std::string server = {};
  Use use = {};
  std::string detail = {};  // of kUnreadable and kUnnamedReplica
};

struct UsageVerdict {
  bool unused = false;
  Duration quiet{0};                     // proven to be without use, up to the last sample
  std::vector<Obstacle> obstacles = {};  // those that last restarted the window, by Kind; empty if none has
  std::uint64_t earlier_calls = 0;       // of all statements that are known to use the objects
};

class UsageWindow {
 public:
  // REQUIRES: it began after the previous sample ended.
  void add(Sample sample);
  [[nodiscard]] UsageVerdict verdict(Duration window) const;

 private:
  std::optional<Sample> last_;
  Duration quiet_since_{0};
  std::vector<Obstacle> obstacles_;
};

}  // namespace syzygy::workload
