// service.h - what both transports serve: validates, authorises, and hands commands to the engine. No wire types here.
//
// What an identity may do is in access/role.h; a target that is none of its business is refused by name, and left out
// of lists and watches. What operators do is written down before it is done, where there is an auditor. Every function
// checks its input first (validation.h) and answers a bad one without reaching the engine. A refusal by the machines
// themselves is in the answer's reply (reply.error), together with the state; whoever shows it decides how. `done` is
// called exactly once, perhaps before the call returns, else on an engine thread; it must not block. Threads: any.
// list() and events() read the store and may block for as long as it does.
#pragma once

#include <functional>
#include <memory>
#include <optional>
#include <string>
#include <vector>

#include "access/identity.h"
#include "api/auditor.h"
#include "api/rate_limit.h"
#include "api/validation.h"
#include "engine/engine.h"
#include "round/compatibility.h"

namespace syzygy::api {

// Who asks, as the transport found out.
struct Caller {
  std::string address;      // for logs
  bool authorised = false;  // it is known who that is, or everybody may call
  access::IdentityPtr identity = {};
};

inline constexpr std::size_t kRequestBytesMax = 8 << 20;  // one request, on either port
inline constexpr std::size_t kPageSize = 100;             // of a list, where none is asked for
inline constexpr std::size_t kPageSizeMax = 1'000;

template <class T>
using Done = std::function<void(Result<T>)>;

// Asks whether a release can run on a target's schema. It needs a release, a manifest, or both.
struct ReleaseQuery {
  std::string target;
  ReleaseName release;
  std::optional<round::Manifest> manifest;
  bool record = false;  // also register the manifest for the release, if the caller may take part
};

class Service {
 public:
  // Both must outlive it.
  explicit Service(engine::Engine& engine, Auditor* auditor = nullptr) : engine_(engine), auditor_(auditor) {}

  // Every mutating command of round/command.h. A Join's fresh_round is filled in here, and row data is removed
  // (redaction.h).
  void submit(const Caller& caller, const std::string& target, round::Command command, Done<engine::TargetAnswer> done);

  void check_release(const Caller& caller, ReleaseQuery query, Done<round::Compatibility> done);
  // Records that an instance's report was refused, so that the release gate does not take its party for clear. The
  // names may come from an unauthenticated caller. submit() calls this itself.
  void note_rejected_report(const std::string& target, const std::string& party);

  // With a wait of 0: the present state. Else the answer once the target has moved beyond (epoch, after).
  engine::WaitId get(const Caller& caller, const std::string& target, const std::string& epoch, Revision after,
                     Duration wait, Done<engine::TargetStatePtr> done);
  Result<engine::SubscriptionPtr> watch(const Caller& caller, const std::string& target, const std::string& epoch,
                                        Revision after, engine::Engine::OnUpdate sink);
  Result<engine::SubscriptionPtr> watch_all(const Caller& caller, const std::string& prefix,
                                            engine::Engine::OnUpdate sink);
  // A limit of 0 stands for kPageSize; more than kPageSizeMax + 1 for kPageSizeMax (the one more tells whether there is
  // another page).
  Result<std::vector<engine::TargetStatePtr>> list(const Caller& caller, const std::string& prefix,
                                                   const std::string& after, std::size_t limit);
  // kNotFound TARGET_UNKNOWN where there is no such target.
  Result<std::vector<round::Event>> events(const Caller& caller, const std::string& target, Revision after,
                                           std::size_t limit);

  // An Enter without a lease of its own that waits gets one that lasts beyond the wait.
  engine::WaitId barrier(const Caller& caller, const std::string& name, barrier::Command command, Duration wait,
                         Done<engine::BarrierAnswer> done);

  // A limit as in list(); of barriers looked at.
  Result<engine::Engine::Barriers> barriers(const Caller& caller, const std::string& prefix, const std::string& after,
                                            std::size_t limit);

  // The audit log from `after` on, oldest first; a limit as in list(). kNotFound AUDIT_MISSING without an auditor.
  Result<Auditor::Page> audit_entries(const Caller& caller, std::uint64_t after, std::size_t limit);

  // The caller of a pending get() or barrier() is gone: its `done` gets kCancelled, unless it was called already.
  void cancel(engine::WaitId wait) { engine_.cancel(wait); }

  [[nodiscard]] Result<Instant> now() { return engine_.now(); }
  [[nodiscard]] engine::Health health() const { return engine_.health(); }
  [[nodiscard]] engine::Stats stats() const { return engine_.stats(); }

 private:
  static constexpr std::size_t kRejectionsPerSecond = 50;  // each may cost a read of the store

  engine::Engine& engine_;
  RateLimit rejections_{kRejectionsPerSecond};
  Auditor* auditor_;
};

// One line for people about a target, or one of its rounds: who is here, and why it stands so (cause.h). Pure; used by
// lists and logs.
std::string summary(const round::Record& record);
std::string summary(const round::Record& record, const round::Round& r);
std::string summary(const barrier::Record& record);

}  // namespace syzygy::api
