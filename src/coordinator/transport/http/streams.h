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

#include "api/heartbeats.h"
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

// Sends a greeting, then the updates, and a heartbeat only when no update is waiting.
class WatchStream : public Stream {
 public:
  virtual void add(const engine::Update& update) = 0;
  void add_heartbeat(const api::Heartbeat& heartbeat) { api::supersede(heartbeat_, heartbeat); }
  bool next(std::vector<Bytes>& pieces) final;

 private:
  virtual bool next_update(std::vector<Bytes>& pieces) = 0;

  bool greeted_ = false;
  std::optional<api::Heartbeat> heartbeat_;
};

class TargetStream final : public WatchStream {
 public:
  TargetStream(StateCache& cache, Counters& counters) : cache_(cache), counters_(counters) {}
  void add(const engine::Update& update) override;

 private:
  bool next_update(std::vector<Bytes>& pieces) override;

  StateCache& cache_;
  Counters& counters_;
  wire::Backlog backlog_;
};

// Holds at most the newest state of each target, however slow its reader is.
class SummaryStream final : public WatchStream {
 public:
  void add(const engine::Update& update) override;

 private:
  bool next_update(std::vector<Bytes>& pieces) override;

  std::map<std::string, engine::TargetStatePtr> pending_;
};

}  // namespace syzygy::http
