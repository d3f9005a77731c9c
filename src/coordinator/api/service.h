// service.h - the API behind both transports: authorises and validates requests, and passes them to the engine. It has
// no wire types.
//
// access/role.h defines the permissions. A target that an identity has no access to is refused if named, and omitted
// from lists and watches. With an auditor, operators' commands are recorded before they are executed. Invalid input
// (validation.h) never reaches the engine. A refusal by a state machine is returned in reply.error, together with the
// state. `done` is called exactly once, before the call returns or on an engine thread, and must not block.
// Thread-safe. list() and events() read the store and may block.
#pragma once

#include <functional>
#include <memory>
#include <optional>
#include <string>
#include <vector>

#include "access/identity.h"
#include "api/activity_keeper.h"
#include "api/auditor.h"
#include "api/heartbeats.h"
#include "api/rate_limit.h"
#include "api/target_list.h"
#include "api/validation.h"
#include "engine/engine.h"
#include "round/compatibility.h"

namespace syzygy::api {

// The caller, as the transport identified it.
struct Caller {
  std::string address;      // for logs
  bool authorised = false;  // authenticated, or the daemon requires no authentication
  access::IdentityPtr identity = {};

  // Printable, and without the scheme of gRPC's "ipv4:127.0.0.1:50000".
  [[nodiscard]] std::string plain_address() const;
};

inline constexpr std::size_t kRequestBytesMax = 8 << 20;  // one request, on either port
inline constexpr std::size_t kPageSize = 100;             // the default for lists
inline constexpr std::size_t kPageSizeMax = 1'000;

template <class T>
using Done = std::function<void(Result<T>)>;

// Asks whether a release can run on a target's schema. It needs a release, a manifest, or both.
struct ReleaseQuery {
  std::string target;
  ReleaseName release;
  std::optional<round::Manifest> manifest;
  bool record = false;  // also register the manifest for the release, if the caller may report instances
  std::optional<std::vector<round::ListedStep>> applied = {};  // compare the manifest with this history instead
  bool may_lack_indexes = false;  // the caller warns of the step that a compatible answer names
};

class Service {
 public:
  // The arguments must outlive it.
  explicit Service(engine::Engine& engine, Auditor* auditor = nullptr, ActivityKeeper* keeper = nullptr)
      : engine_(engine), targets_(engine), auditor_(auditor), keeper_(keeper) {}

  // Every mutating command of round/command.h. A Join's fresh_round is filled in here, and row data is removed
  // (redaction.h).
  void submit(const Caller& caller, const std::string& target, round::Command command, Done<engine::TargetAnswer> done);

  void check_release(const Caller& caller, ReleaseQuery query, Done<round::Compatibility> done);
  // Records that an instance's report was refused, so that the release gate does not take its party for clear. The
  // names may come from an unauthenticated caller. submit() calls this itself.
  void note_rejected_report(const Caller& caller, const std::string& target, const std::string& party);

  // With a wait of 0, returns the current state. Otherwise waits until the target has moved past (epoch, after).
  engine::WaitId get(const Caller& caller, const std::string& target, const std::string& epoch, Revision after,
                     Duration wait, Done<engine::TargetStatePtr> done);
  // With `on_heartbeat`, a watch also receives the heartbeats.
  Result<engine::SubscriptionPtr> watch(const Caller& caller, const std::string& target, const std::string& epoch,
                                        Revision after, engine::Engine::OnUpdate sink,
                                        Heartbeats::Sink on_heartbeat = {});
  Result<engine::SubscriptionPtr> watch_all(const Caller& caller, const std::string& prefix,
                                            engine::Engine::OnUpdate sink, Heartbeats::Sink on_heartbeat = {});
  // Call it once a second.
  void send_heartbeats() { heartbeats_.send(engine_.health()); }
  // Pass it the updates of the engine's observer.
  void see(const engine::Update& update) { targets_.see(update); }
  // A limit of 0 means kPageSize, and one above kPageSizeMax means that.
  Result<TargetPage> list(const Caller& caller, const std::string& prefix, const std::string& after, std::size_t limit);
  // kNotFound TARGET_UNKNOWN if there is no such target.
  Result<std::vector<round::Event>> events(const Caller& caller, const std::string& target, Revision after,
                                           std::size_t limit);

  // An Enter that waits and specifies no lease gets one that outlasts the wait.
  engine::WaitId barrier(const Caller& caller, const std::string& name, barrier::Command command, Duration wait,
                         Done<engine::BarrierAnswer> done);

  // The limit is as in list(), and counts the barriers examined.
  Result<engine::Engine::Barriers> barriers(const Caller& caller, const std::string& prefix, const std::string& after,
                                            std::size_t limit);

  // The audit log from `after` on, oldest first; a limit as in list(). kNotFound AUDIT_MISSING without an auditor.
  Result<Auditor::Page> audit_entries(const Caller& caller, std::uint64_t after, std::size_t limit);

  // Backfills and --unused-for holds (activity.h). The target need not have had a round. An empty `target` lists all;
  // the limit is as in list(). Neither blocks. kUnimplemented ACTIVITY_MISSING without a keeper.
  void report_activity(const Caller& caller, const std::string& target, activity::Report report, Done<void> done);
  Result<ActivityPage> list_activity(const Caller& caller, const std::string& target, const std::string& after,
                                     std::size_t limit);

  // Cancels a pending get() or barrier(). Its `done` receives kCancelled, unless it was already called.
  void cancel(engine::WaitId wait) { engine_.cancel(wait); }

  [[nodiscard]] engine::Health health() const { return engine_.health(); }
  [[nodiscard]] engine::Stats stats() const { return engine_.stats(); }

 private:
  // Per second, because each may cost a read of the store.
  static constexpr std::size_t kRejectionsMax = 100;
  static constexpr std::size_t kRejectionsOfPartyMax = 5;

  engine::SubscriptionPtr with_heartbeats(engine::SubscriptionPtr watch, Heartbeats::Sink sink);

  engine::Engine& engine_;
  TargetList targets_;
  Heartbeats heartbeats_;
  RateLimit rejections_{kRejectionsMax, kRejectionsOfPartyMax};
  Auditor* auditor_;
  ActivityKeeper* keeper_;
};

// A one-line summary of a target, a round or a barrier: the parties present and the cause (cause.h). Pure.
std::string summary(const round::Record& record);
std::string summary(const round::Record& record, const round::Round& r);
std::string summary(const barrier::Record& record);

}  // namespace syzygy::api
