// target_list.h - what lists show of each target, kept so that a list need not read and decode every record.
//
// A list is as current as the store: it scans the versions there, and reads the targets whose summaries are of another
// version. Thread-safe. page() blocks on the store, and returns its errors.
#pragma once

#include <cstddef>
#include <functional>
#include <memory>
#include <mutex>
#include <optional>
#include <string>
#include <unordered_map>
#include <vector>

#include "api/cause.h"
#include "engine/engine.h"

namespace syzygy::api {

struct TargetSummary {
  std::string name;
  Revision revision;
  std::optional<round::State> state;  // of the foremost round, like the next two
  std::size_t present = 0;
  std::size_t needed = 0;
  std::string text;
  Cause cause;
  bool archived = false;
  bool paused = false;
  bool store_lost = false;
  Instant changed_at;
};
using TargetSummaryPtr = std::shared_ptr<const TargetSummary>;

TargetSummary summarize(const engine::TargetState& state);

struct TargetPage {
  std::vector<TargetSummaryPtr> targets;
  bool more = false;  // there are further targets after these
  Instant now;        // the store's time
};

class TargetList {
 public:
  // The engine must outlive it.
  explicit TargetList(engine::Engine& engine) : engine_(engine) {}

  // Takes the updates of the engine's observer, which spare the first list from reading every target again.
  void see(const engine::Update& update);

  using Filter = std::function<bool(const std::string& name)>;
  Result<TargetPage> page(const std::string& prefix, const std::string& after, std::size_t limit, const Filter& wanted);

 private:
  using Stored = engine::Engine::StoredTarget;
  struct Known {
    std::string commit;
    TargetSummaryPtr summary;
  };

  Result<std::vector<Stored>> scan(const std::string& prefix, std::string after, std::size_t limit,
                                   const Filter& wanted);
  // Null if the summary is missing or of another version.
  TargetSummaryPtr find(const Stored& target) const;
  TargetSummaryPtr remember(const engine::TargetState& state);

  engine::Engine& engine_;
  mutable std::mutex mutex_;
  std::unordered_map<std::string, Known> known_;
};

}  // namespace syzygy::api
