// streams.h - server-sent events: the updates of one target, or summaries of many. Used on the connection's thread.
//
// An event's ID is EPOCH-REVISION; a client resumes by sending it as Last-Event-ID. Updates that arrive during a write
// are merged into the next event (backlog.h). A reader that falls too far behind loses events but never the newest
// state, and gets `gap`.
#pragma once

#include <map>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "engine/engine.h"
#include "transport/http/counters.h"
#include "transport/http/exchange.h"
#include "transport/wire/backlog.h"
#include "transport/wire/update_cache.h"

namespace syzygy::http {

struct Seen {
  std::string epoch;
  Revision revision;
};

// nullopt: not EPOCH-REVISION.
std::optional<Seen> parse_event_id(std::string_view id);

// Serialises each state once for all readers. Thread-safe.
class StateCache {
 public:
  Response respond(const engine::TargetStatePtr& state);  // a GetTargetResponse
  std::vector<Bytes> encode(const wire::Unsent& unsent) { return cache_.encode(unsent); }

 private:
  wire::Encoded<engine::TargetState> whole_;
  wire::UpdateCache cache_{wire::UpdateCache::Form::kJson};
};

class TargetStream final : public Stream {
 public:
  TargetStream(StateCache& cache, Counters& counters) : cache_(cache), counters_(counters) {}
  void add(const engine::Update& update);
  bool next(std::vector<Bytes>& pieces) override;

 private:
  StateCache& cache_;
  Counters& counters_;
  bool greeted_ = false;
  wire::Backlog backlog_;
};

// Holds at most the newest state of each target, however slow its reader is.
class SummaryStream final : public Stream {
 public:
  void add(const engine::Update& update);
  bool next(std::vector<Bytes>& pieces) override;

 private:
  bool greeted_ = false;
  std::map<std::string, engine::TargetStatePtr> pending_;
};

}  // namespace syzygy::http
