#include "engine/lane.h"

#include <pthread.h>

#include <algorithm>
#include <cassert>
#include <iterator>
#include <tuple>

#include "base/kill_point.h"
#include "base/reasons.h"

namespace syzygy::engine {
namespace {

// The retry interval after a failure. Shorter than the poll interval, so that recovery does not wait for a poll.
constexpr Duration kRetryInterval{500};
// Each conflict means that another daemon committed. After this many in a row, the commands fail with STORE_CONTENDED.
constexpr int kAttemptsMax = 50;
// While this many slots have work, the timers of records that are not in memory wait, so that few are loaded at once.
constexpr std::size_t kBusySlotsForTimersMax = 64;
// The minimum delay before repeating a wake-up that changed nothing.
constexpr Duration kIdleWake{100};
// A sidecar's attempt to report outlasts a shorter stall.
constexpr Duration kReportPatience{5'000};
constexpr Instant kOutageOngoing{};

bool is_busy(const Slot& slot) { return !slot.idle() || slot.is_scheduled || slot.is_renewing || slot.is_deferred; }

std::vector<std::string> keys_of(const std::vector<Slot*>& slots) {
  std::vector<std::string> keys;
  keys.reserve(slots.size());
  for (const Slot* slot : slots) keys.push_back(slot->key());
  return keys;
}

void refuse_commands(Slot& slot, const Error& error) {
  slot.refuse(error);
  slot.serve_reads(&error);
}

Error retryable(std::string reason, std::string message, std::map<std::string, std::string> metadata = {}) {
  return {ErrorCode::kUnavailable, std::move(reason), std::move(message), std::move(metadata), kRetryInterval};
}

// "engine.before_commit" and, for what this commit means, "engine.before_commit.ELECTED".
void pass_kill_points([[maybe_unused]] const char* moment, [[maybe_unused]] const std::vector<Slot*>& slots) {
#ifdef SYZYGY_KILL_POINTS
  SYZYGY_KILL_POINT(moment);
  for (const Slot* slot : slots) {
    slot->for_each_milestone([&](const std::string& state) {
      const std::string name = std::string(moment) + "." + state;
      SYZYGY_KILL_POINT(name.c_str());
    });
  }
#endif
}

}  // namespace

// ---- Audience ----

void Audience::add(std::string prefix, SinkPtr sink) {
  const std::lock_guard lock(mutex_);
  auto listeners = std::make_shared<std::vector<Listener>>(*listeners_);
  listeners->push_back({std::move(prefix), std::move(sink)});
  listeners_ = std::move(listeners);
}

void Audience::sweep_closed() {
  const std::lock_guard lock(mutex_);
  auto listeners = std::make_shared<std::vector<Listener>>(*listeners_);
  std::erase_if(*listeners, [](const Listener& listener) { return listener.sink->closed(); });
  listeners_ = std::move(listeners);
}

std::size_t Audience::announce(const Update& update) const {
  std::shared_ptr<const std::vector<Listener>> listeners;
  {
    const std::lock_guard lock(mutex_);
    listeners = listeners_;
  }
  std::size_t heard = 0;
  for (const Listener& listener : *listeners) {
    if (!update.state->record.target.value.starts_with(listener.prefix)) continue;
    listener.sink->send(update);
    ++heard;
  }
  return heard;
}

// ---- Lane: from outside ----

Lane::Lane(store::Store& store, const Options& options, const Clock& time, std::shared_ptr<Counters> counters,
           std::shared_ptr<StoreLiveness> liveness, std::shared_ptr<SeenVersions> seen, Audience& audience,
           std::function<void(Changed)> route)
    : store_(store),
      options_(options),
      time_(time),
      counters_(std::move(counters)),
      liveness_(std::move(liveness)),
      seen_(std::move(seen)),
      audience_(audience),
      route_(std::move(route)),
      mailbox_(options.mailbox_max) {}

Lane::~Lane() {
  join();
  slots_.clear();
}

void Lane::start() {
  thread_ = std::thread([this] {
    ::pthread_setname_np(::pthread_self(), "lane");
    run();
  });
}

void Lane::join() {
  if (thread_.joinable()) thread_.join();
}

bool Lane::offer(Item& item) {
  const auto* command = std::get_if<ToTarget>(&item);
  return mailbox_.offer(item, command != nullptr && TargetMachine::is_renewal(command->command));
}

std::string Lane::outage_cause() const {
  const std::lock_guard lock(outage_cause_mutex_);
  return outage_cause_;
}

// ---- LaneSide ----

round::Settings Lane::rounds() const {
  round::Settings rounds = options_.rounds;
  rounds.quiet_until = quiet_until_;
  rounds.outage_ended = outage_ended_;
  return rounds;
}

void Lane::announce(const Update& update) { Counters::add(counters_->updates_sent, audience_.announce(update)); }

void Lane::wait_begins(WaitId id, Slot& slot, Steady deadline) {
  waits_.emplace(id, Waiting{&slot, deadline});
  deadlines_.emplace(deadline, id);
}

void Lane::wait_over(WaitId id) {
  const auto waiting = waits_.find(id);
  if (waiting == waits_.end()) return;
  touched_.add(*waiting->second.slot);
  deadlines_.erase({waiting->second.deadline, id});
  waits_.erase(waiting);
}

// ---- the loop ----

void Lane::run() {
  while (!stopped()) {
    const std::optional<Steady> until = next_turn();
    mailbox_.take(items_, until, renewals_at_.has_value());
    turn_at(until);
  }
}

std::optional<Steady> Lane::due() {
  if (stopped()) return std::nullopt;
  return mailbox_.ready(renewals_at_.has_value()) ? time_.steady() : next_turn();
}

void Lane::turn_now() {
  const std::optional<Steady> until = next_turn();
  mailbox_.take_now(items_);
  turn_at(until);
}

// `expected` is the latest time at which this turn should have started.
void Lane::turn_at(std::optional<Steady> expected) {
  steady_now_ = time_.steady();
  boot_now_ = time_.boot();
  // This thread was paused, so it may have missed renewals that arrived in time.
  if (expected && steady_now_ > *expected + ClockWatch::kTolerance) grace_due_ = true;
  if (expected && steady_now_ > *expected + kReportPatience) outage_ended_ = kOutageOngoing;
  turn();
  items_.clear();
  // This turn took long, and meanwhile there may be renewals in the mailbox that came in time.
  if (time_.steady() - steady_now_ > ClockWatch::kTolerance && mailbox_.size() > 0) grace_due_ = true;
}

std::optional<Steady> Lane::next_turn() const {
  std::optional<Steady> next;
  const auto at = [&](Steady when) { next = std::min(next.value_or(when), when); };
  // While the store is unreachable, work that needs it waits for the retry.
  if (!down_since_ && !is_loading()) {
    if (!wakes_.empty()) at(to_steady(wakes_.begin()->at));
    if (poll_at_) at(*poll_at_);
    if (const auto probe = probe_time()) at(*probe);
    if (grace_due_) at(steady_now_);
  }
  if (!deadlines_.empty()) at(deadlines_.begin()->first);
  if (renewals_at_) at(*renewals_at_);
  if (retry_at_) at(*retry_at_);
  return next;
}

// Converts a store time to local time. A time in the past becomes now_at_.
Steady Lane::to_steady(Instant at) const { return now_at_ + std::max(Duration{0}, at - now_); }
// The store's time, without asking the store.
Instant Lane::estimated_now() const { return now_ + std::chrono::duration_cast<Duration>(steady_now_ - now_at_); }

// When the store must next be probed, so that leases near expiry can be expired. Usually the poll comes first.
std::optional<Steady> Lane::probe_time() const {
  if (probes_.empty() || !store_.shared()) return std::nullopt;
  std::optional<Duration> every;
  for (const auto& [from, slot] : probes_) {
    if (every && from > estimated_now()) break;
    if (const auto probing = slot->probing()) every = std::min(every.value_or(probing->every), probing->every);
  }
  if (!every) return std::nullopt;
  const Duration since = boot_now_ - liveness_->last();
  return std::max(to_steady(probes_.begin()->at), steady_now_ + (*every - std::min(since, *every)));
}

bool Lane::was_renewable(const Lease& lease) const {
  const Duration since = liveness_->seen_since(outage_survived(lease.ttl), now_at_boot_);
  return now_ - (now_at_boot_ - since) <= watched_from(lease);
}

// Reading a remote store's clock costs a command, so a turn without work for the store skips it.
bool Lane::needs_store() const {
  if (!store_.shared() || down_since_ || retry_at_ || grace_due_) return true;
  if (route_ && (!poll_at_ || *poll_at_ <= steady_now_)) return true;
  if (!scheduled_.empty() || !changed_.empty() || (startup_ && startup_->done)) return true;
  return (!wakes_.empty() && to_steady(wakes_.begin()->at) <= steady_now_) || probe_is_due();
}

void Lane::turn() {
  Counters::add(counters_->turns);
  for (Item& item : items_) std::visit([this](auto& what) { take(what); }, item);
  if (renewals_at_ && (steady_now_ >= *renewals_at_ || stopping_)) {
    for (Slot* slot : renewing_.take()) schedule(*slot);
    renewals_at_ = std::nullopt;
  }
  if (!needs_store()) {
    // Nothing in this turn needs the store.
  } else if (reach_store()) {
    reload_changed();
    if (!is_loading()) {
      start_grace_period();  // before any fold, which could expire a lease
      tick_due_slots();
      process_slots();
      poll();
    }
  } else {
    refuse_slots();
  }
  expire_waits();
  if (stopping_) end_all_waits();
  // These may destroy slots, so they come last.
  update_touched();
  evict();
  if (startup_ && startup_->done) {
    std::exchange(startup_->done, nullptr)->set_value(startup_->result);
    if (!startup_->is_loading) startup_.reset();
  }
}

// ---- mailbox items ----

TargetSlot& Lane::target(const std::string& name) {
  return static_cast<TargetSlot&>(*slot_of(std::string(kTargetPrefix) + name));
}

BarrierSlot& Lane::barrier(const std::string& name) {
  return static_cast<BarrierSlot&>(*slot_of(std::string(kBarrierPrefix) + name));
}

// Returns null for a key that is neither a target nor a barrier.
Slot* Lane::slot_of(const std::string& key) {
  const auto found = slots_.find(key);
  if (found != slots_.end()) return found->second.get();
  std::unique_ptr<Slot> slot;
  if (key.starts_with(kTargetPrefix)) {
    slot = std::make_unique<TargetSlot>(*this, key, key.substr(kTargetPrefix.size()));
  } else if (key.starts_with(kBarrierPrefix)) {
    slot = std::make_unique<BarrierSlot>(*this, key, key.substr(kBarrierPrefix.size()));
  } else {
    return nullptr;
  }
  slot->number = ++slots_created_;
  return slots_.emplace(key, std::move(slot)).first->second.get();
}

void Lane::schedule(Slot& slot) {
  scheduled_.add(slot);
  touched_.add(slot);
}

void Lane::defer(Slot& slot) {
  schedule_retry();
  deferred_.add(slot);
}

void Lane::schedule_retry() {
  if (!retry_at_) retry_at_ = steady_now_ + std::min(kRetryInterval, options_.poll);
}

void Lane::take(ToTarget& item) {
  TargetSlot& slot = target(item.name);
  // Most presence heartbeats are only buffered. An estimate of the time is enough, because their leases are long.
  auto* attend = std::get_if<round::Attend>(&item.command);
  if (attend != nullptr && slot.hears(*attend, item.done, estimated_now())) return;
  slot.add(std::move(item.command), {std::move(item.done), item.came});
  if (!slot.only_renewals()) return schedule(slot);
  // Renewals wait briefly, so that several share one commit.
  if (!renewals_at_) renewals_at_ = steady_now_ + std::min(options_.renew_window, options_.rounds.lease / 10);
  renewing_.add(slot);
}

void Lane::take(ToBarrier& item) {
  BarrierSlot& slot = barrier(item.name);
  slot.add(std::move(item.command), {std::move(item.done), item.id, item.deadline, std::move(item.place)});
  schedule(slot);
}

void Lane::take(ReadTarget& item) {
  TargetSlot& slot = target(item.name);
  slot.get(std::move(item.done));
  schedule(slot);
}

void Lane::take(WaitForTarget& item) {
  TargetSlot& slot = target(item.name);
  slot.get_after(item.id, item.deadline, std::move(item.wait));
  schedule(slot);
}

void Lane::take(WatchTarget& item) {
  TargetSlot& slot = target(item.name);
  slot.watch(std::move(item.sink), std::move(item.epoch), item.after);
  schedule(slot);
}

void Lane::take(Unwatch& item) {
  const auto found = slots_.find(std::string(kTargetPrefix) + item.name);
  if (found == slots_.end()) return;
  sweeps_.push_back(&target(item.name));
  touched_.add(*found->second);
}

void Lane::take(CancelWait& item) {
  const auto waiting = waits_.find(item.id);
  if (waiting != waits_.end()) {
    waiting->second.slot->cancel(item.id);
  } else {
    cancelled_.insert(item.id);  // the wait is in this batch, or has already ended
  }
}

void Lane::take(Changed& item) {
  if (is_current(item.key, item.version)) return;  // usually this lane's own commit
  const auto [queued, is_new] = changed_.try_emplace(std::move(item.key), item.version);
  if (queued->second != item.version) queued->second = std::nullopt;  // hints can arrive out of order
}

void Lane::take(StartupStep& item) {
  assert(startup_ && !startup_->done);
  startup_->done = std::move(item.done);
  startup_->is_loading = !item.is_last;
  for (std::string& key : item.keys) changed_[std::move(key)] = std::nullopt;
  outage_ended_ = kOutageOngoing;
}

void Lane::take(Stop&) { stopping_ = true; }

// ---- store availability and time ----

// Sets this turn's time, and ends an outage. Returns false if the store is unavailable.
bool Lane::reach_store() {
  assert(!down_since_ || retry_at_);
  if (down_since_ && steady_now_ < *retry_at_) return false;
  const auto now = store_.now();
  if (!now) {
    store_failed(now.error());
    return false;
  }
  now_ = *now;
  now_at_ = steady_now_;
  now_at_boot_ = time_.boot();
  detect_failover();
  detect_clock_jumps();  // after reading now_, so that now_ cannot include an undetected suspend
  // Only a read proves that the store is available; its clock does not.
  if (const std::string absent(kTargetPrefix); (down_since_ || probe_is_due()) && !read({&absent, 1})) return false;
  update_outage_end();  // while down_since_ is still set
  if (down_since_) {
    if (steady_now_ - *down_since_ > ClockWatch::kTolerance) grace_due_ = true;
    down_since_ = std::nullopt;
    const std::lock_guard lock(outage_cause_mutex_);
    outage_cause_.clear();
  }
  if (retry_at_ && steady_now_ >= *retry_at_) {
    retry_at_ = std::nullopt;
    for (Slot* slot : deferred_.take()) schedule(*slot);
  }
  return true;
}

// If the store failed over or was reset, acknowledged writes may be missing. Compare every cached record, and pause
// elections so that clients can report newer state than this daemon saw.
void Lane::detect_failover() {
  const std::string before = std::exchange(store_identity_, store_.epoch() + " " + store_.lineage());
  if (before.empty() || before == store_identity_) return;
  quiet_until_ = now_ + options_.rounds.lease;
  for (const auto& [key, slot] : slots_) {
    if (slot->loaded()) changed_[key] = std::nullopt;
  }
  grace_due_ = true;
}

void Lane::detect_clock_jumps() {
  if (clock_.stepped(Duration{now_.ms}, time_.boot())) grace_due_ = true;
  // The store's clock and the boot clock both run during a suspend, so only the steady clock reveals one.
  const Duration awake = std::chrono::duration_cast<Duration>(time_.steady().time_since_epoch());
  if (sleep_.stepped(time_.boot(), awake)) {
    grace_due_ = true;
    outage_ended_ = kOutageOngoing;
  }
}

// Reports could not be stored before this daemon started, while it was paused, or while the store was unavailable.
void Lane::update_outage_end() {
  const Duration gap_ended = liveness_->seen_since(kReportPatience + options_.poll, now_at_boot_);
  const bool is_new_gap = std::exchange(gap_ended_, gap_ended) != gap_ended;
  const Duration gap_age = now_at_boot_ - gap_ended;
  if (outage_ended_ == kOutageOngoing || down_since_) {
    outage_ended_ = now_;
  } else if (is_new_gap && gap_age < options_.rounds.report_retry) {
    outage_ended_ = std::max(outage_ended_, now_ - gap_age);  // perhaps only other lanes saw it
  }
  outage_ended_ = std::min(outage_ended_, now_);  // the store's clock may have jumped back
}

void Lane::store_failed(const Error& error) {
  Counters::add(counters_->store_errors);
  fail_startup(error);
  if (error.code != ErrorCode::kUnavailable) return;
  if (!down_since_) down_since_ = steady_now_;
  retry_at_ = time_.steady() + std::min(kRetryInterval, options_.poll);  // from now: the call may have taken long
  const std::lock_guard lock(outage_cause_mutex_);
  outage_cause_ = error.message;
}

void Lane::fail_startup(const Error& error) {
  if (startup_ && startup_->result) startup_->result = std::unexpected(error);
}

Error Lane::unavailable(StoreFault fault) const {
  const char* what =
      fault == StoreFault::kReadOnly ? "the store does not accept writes (" : "the store cannot be reached (";
  const std::string summary = what + outage_cause() + ")";
  return retryable(
      reasons::kStoreUnavailable,
      summary + ", so it is not known whether this took effect; repeat the same request, with the same request id",
      {{"summary", summary}});
}

Error Lane::for_caller(const Error& of_read) const {
  return of_read.code == ErrorCode::kUnavailable ? unavailable() : of_read;
}

// ---- loading ----

Result<std::vector<std::optional<store::Loaded>>> Lane::read(std::span<const std::string> keys) {
  const Duration sent = time_.boot();
  auto records = store_.load_all(keys);
  if (records) {
    liveness_->answered(sent, time_.boot());
  } else {
    store_failed(records.error());
  }
  return records;
}

// If the store has failed earlier in this turn, it is not waited for again.
void Lane::read_each(std::span<const std::string> keys, const OnRecordRead& visit) {
  const auto load = [this](std::span<const std::string> batch) {
    return down_since_ ? std::unexpected(unavailable()) : read(batch);
  };
  read_in_batches(keys, load, visit);
}

// Whether reading the key would tell this lane nothing, given that the store has `version`, or an unknown one.
bool Lane::is_current(const std::string& key, const std::optional<store::Version>& version) const {
  const auto found = slots_.find(key);
  if (found == slots_.end()) return !key.starts_with(kTargetPrefix) && !key.starts_with(kBarrierPrefix);
  const Slot& slot = *found->second;
  return slot.frozen() || (slot.loaded() && version && slot.version() == version);
}

// Loads the records that another user of the store changed or, at startup, all records.
void Lane::reload_changed() {
  std::vector<std::string> keys;
  for (const auto& [key, version] : std::exchange(changed_, {})) {
    if (!is_current(key, version)) keys.push_back(key);
  }
  read_each(keys, [&](std::size_t index, RecordRead stored) {
    if (stored) return reload(*slot_of(keys[index]), *std::move(stored));
    // The poll has recorded this version and will not report it again, but local watchers still need the change.
    changed_[keys[index]] = std::nullopt;
    schedule_retry();
  });
}

// May destroy the slot, and others that have no work in this turn.
void Lane::reload(Slot& slot, std::optional<store::Loaded> stored) {
  const auto cause = startup_ ? Slot::LoadCause::kStartup : Slot::LoadCause::kChangedElsewhere;
  const auto taken = slot.take(std::move(stored), cause);
  // A record from a newer version stops the startup. A damaged record freezes only its own target.
  if (!taken && taken.error().reason == reasons::kRecordNewer) fail_startup(taken.error());
  // Their holders could not renew while this daemon was down.
  if (startup_ && slot.use() == Use::kActive && slot.wake_at()) slot.extend_leases(options_.boot);
  if (slot.has_commands()) schedule(slot);  // also if the record has regressed
  if (slot.is_touched) return;
  // At once, because all the records of a store may be loaded in one turn.
  update(slot);
  evict();
}

// ---- leases ----

// Until the period ends, each record has its leases extended by one full term before it is next folded. That includes
// records that are unknown or have no lease now, because leases that another daemon granted are affected too.
void Lane::start_grace_period() {
  if (!std::exchange(grace_due_, false) || startup_) return;  // reload() extends the leases at startup
  grace_id_ = new_grace();
  grace_until_ = steady_now_ + std::max(options_.rounds.lease, options_.rounds.lease_unfenced);
  for (const auto& [at, slot] : wakes_) {
    if (slot->use() == Use::kActive) schedule(*slot);
  }
}

void Lane::extend_leases_once(Slot& slot) {
  if (steady_now_ >= grace_until_ || slot.grace_given == grace_id_) return;
  slot.grace_given = grace_id_;
  slot.extend_leases(grace_id_);
}

void Lane::tick_due_slots() {
  for (const auto& [at, slot] : wakes_) {
    if (at > now_) break;
    const bool can_wait = !slot->loaded() && slot->use() != Use::kActive;
    if (can_wait && scheduled_.size() + deferred_.size() >= kBusySlotsForTimersMax) {
      touched_.add(*slot);  // which postpones its timer
      continue;
    }
    slot->tick();
    schedule(*slot);
  }
}

// ---- fold, commit, release ----

// Folds the scheduled slots and commits their changes in one call. Repeats for those whose record was outdated.
void Lane::process_slots() {
  std::vector<Slot*> open = scheduled_.take();
  for (int attempt = 0; !open.empty(); ++attempt) {
    std::vector<Slot*> folded;
    std::vector<store::Change> changes;  // one for each of `folded`
    std::vector<Slot*> unchanged;
    load_missing(open);
    for (Slot* slot : open) {
      if (!slot->loaded()) continue;
      if (attempt == kAttemptsMax) {
        refuse_and_defer(*slot, retryable("STORE_CONTENDED",
                                          "another daemon kept changing the same record; retry the same request"));
        continue;
      }
      extend_leases_once(*slot);
      Slot::Folded fold = slot->fold();
      switch (fold.kind) {
        case Slot::Folded::Kind::kChanged:  // its reads wait for the commit
          folded.push_back(slot);
          changes.push_back(std::move(fold.change));
          break;
        case Slot::Folded::Kind::kUnchanged:
          unchanged.push_back(slot);
          break;
        case Slot::Folded::Kind::kNothing:
          slot->serve_reads(nullptr);
          break;
      }
    }
    const std::vector<Slot*> stale = settle_unchanged(unchanged);
    for (Slot* slot : unchanged) slot->serve_reads(nullptr);
    open = changes.empty() ? std::vector<Slot*>{} : commit(folded, changes);
    open.insert(open.end(), stale.begin(), stale.end());
  }
}

// Refuses the commands of the slots that it cannot load. A record that cannot be decoded freezes its slot instead.
void Lane::load_missing(const std::vector<Slot*>& slots) {
  std::vector<Slot*> missing = slots;
  std::erase_if(missing, [](const Slot* slot) { return slot->loaded(); });
  read_each(keys_of(missing), [&](std::size_t index, RecordRead stored) {
    Slot& slot = *missing[index];
    if (stored) {
      std::ignore = slot.take(*std::move(stored), Slot::LoadCause::kNeeded);
      return;
    }
    refuse_commands(slot, for_caller(stored.error()));
    // After another error than an outage, only for the sake of its waiters and timers.
    if (stored.error().code == ErrorCode::kUnavailable || !slot.idle()) defer(slot);
  });
}

// A reply that changes nothing is not validated by a commit. On a shared store, reread the record instead; otherwise a
// party that joined through another daemon would be reported as unknown. Returns the slots that were outdated.
std::vector<Slot*> Lane::settle_unchanged(const std::vector<Slot*>& slots) {
  std::vector<Slot*> stale;
  if (!store_.shared()) {
    for (Slot* slot : slots) slot->settle();
    return stale;
  }
  read_each(keys_of(slots), [&](std::size_t index, RecordRead stored) {
    Slot& slot = *slots[index];
    if (!stored) return refuse_and_defer(slot, for_caller(stored.error()));
    const auto version = *stored ? std::optional((*stored)->version) : std::nullopt;
    if (version == slot.version()) return slot.settle();
    std::ignore = slot.take(*std::move(stored), Slot::LoadCause::kNeeded);
    stale.push_back(&slot);
  });
  return stale;
}

// Returns the slots that must be folded again on the current stored record.
std::vector<Slot*> Lane::commit(const std::vector<Slot*>& folded, const std::vector<store::Change>& changes) {
  assert(folded.size() == changes.size());
  pass_kill_points("engine.before_commit", folded);
  for (Slot* slot : folded) ++slot->attempts;
  const auto results = write(changes);
  if (!results) return commit_failed(folded, changes, results.error());
  pass_kill_points("engine.after_commit", folded);
  pass_kill_points("engine.before_reply", folded);
  Counters::add(counters_->commits);
  std::vector<Slot*> again;
  for (std::size_t i = 0; i < folded.size(); ++i) {
    Slot& slot = *folded[i];
    const store::CommitResult& result = (*results)[i];
    if (result.outcome == store::CommitOutcome::kCommitted) {
      Counters::add(counters_->committed_records);
      slot.committed(result.version);
      slot.serve_reads(nullptr);
      continue;
    }
    // If an unknown commit did happen, the next fold recognises its requests as repeated.
    const bool conflict = result.outcome == store::CommitOutcome::kConflict;
    Counters::add(conflict ? counters_->conflicts : counters_->unknown_commits);
    slot.unload();
    if (result.held) std::ignore = slot.take(result.held, Slot::LoadCause::kNeeded);
    again.push_back(&slot);
  }
  return again;
}

Result<std::vector<store::CommitResult>> Lane::write(const std::vector<store::Change>& changes) {
  const Steady began = time_.steady();
  const Duration sent = time_.boot();
  auto results = store_.commit(changes);
  const auto is_known = [](const store::CommitResult& r) { return r.outcome != store::CommitOutcome::kUnknown; };
  if (results && std::ranges::any_of(*results, is_known)) liveness_->answered(sent, time_.boot());
  counters_->committed_in(static_cast<std::uint64_t>(
      std::chrono::duration_cast<std::chrono::microseconds>(time_.steady() - began).count()));
  return results;
}

// Returns as commit() does.
std::vector<Slot*> Lane::commit_failed(const std::vector<Slot*>& folded, const std::vector<store::Change>& changes,
                                       const Error& error) {
  const bool affects_all = error.code == ErrorCode::kUnavailable || error.code == ErrorCode::kResourceExhausted;
  if (!affects_all && changes.size() > 1) {
    // The store rejected one of the changes. Commit them separately so that the others succeed.
    std::vector<Slot*> again;
    for (std::size_t i = 0; i < changes.size(); ++i)
      std::ranges::copy(commit({folded[i]}, {changes[i]}), std::back_inserter(again));
    return again;
  }
  store_failed(error);
  const StoreFault fault = store::takes_no_writes(error) ? StoreFault::kReadOnly : StoreFault::kUnreachable;
  if (fault == StoreFault::kReadOnly) liveness_->refused(time_.boot());
  for (Slot* slot : folded) refuse_and_defer(*slot, error.code == ErrorCode::kUnavailable ? unavailable(fault) : error);
  return {};
}

// Fails commands and reads. Waits, watches and the engine's own commands stay for the retry.
void Lane::refuse_and_defer(Slot& slot, const Error& error) {
  refuse_commands(slot, error);
  defer(slot);
}

void Lane::refuse_slots() {
  const Error error = unavailable();
  for (Slot* slot : scheduled_.take()) refuse_and_defer(*slot, error);
  if (startup_ && startup_->done) fail_startup(error);
}

void Lane::expire_waits() {
  while (!deadlines_.empty() && deadlines_.begin()->first <= steady_now_) {
    const WaitId id = deadlines_.begin()->second;
    waits_.at(id).slot->expire(id);
    wait_over(id);
  }
  for (const WaitId id : std::exchange(cancelled_, {})) {
    const auto waiting = waits_.find(id);
    if (waiting != waits_.end()) waiting->second.slot->cancel(id);
  }
}

void Lane::end_all_waits() {
  const Error error = retryable("SHUTTING_DOWN", "this daemon is shutting down; try again, or use another daemon");
  for (const auto& [key, slot] : slots_) slot->end_waits(error);
}

// ---- changes by other daemons ----

void Lane::poll() {
  if (!route_) return;
  if (poll_at_ && steady_now_ < *poll_at_) return;
  poll_at_ = steady_now_ + options_.poll;
  seen_->begin_scan();
  std::string after;
  for (;;) {
    const Duration sent = time_.boot();
    const auto page = store_.scan({}, after, kScanPage);  // targets and barriers with one command
    if (!page) return store_failed(page.error());
    liveness_->answered(sent, time_.boot());
    for (const store::Listed& listed : *page) {
      if (seen_->note(listed.key, listed.version)) route_(Changed{listed.key, listed.version});
    }
    if (page->size() < kScanPage) break;
    after = page->back().key;
  }
  // An idle lane never asks the store, so only this tells it that its records were lost.
  for (std::string& key : seen_->take_missing()) route_(Changed{std::move(key), std::nullopt});
  store_.review_settings();
}

// ---- timers and memory ----

void Lane::arm(std::set<Wake>& in, std::optional<Instant>& armed, std::optional<Instant> at, Slot& slot) {
  if (at == armed) return;
  if (armed) in.erase(Wake{*armed, &slot});
  if (at) in.insert(Wake{*at, &slot});
  armed = at;
}

void Lane::update_touched() {
  for (TargetSlot* slot : std::exchange(sweeps_, {})) slot->sweep_closed_sinks();
  for (Slot* slot : touched_.take()) update(*slot);
}

// Brings the timers and the cache up to date with the slot, which it may destroy.
void Lane::update(Slot& slot) {
  if (store_.shared() && slot.loaded()) seen_->note(slot.key(), slot.version());

  std::optional<Instant> wake = slot.wake_at();
  if (wake && *wake <= now_) wake = now_ + kIdleWake;
  arm(wakes_, slot.armed, wake, slot);
  arm(probes_, slot.probed_from, slot.probing() ? std::optional(slot.probing()->from) : std::nullopt, slot);

  cache_.remove(slot);
  if (slot.loaded() && slot.version()) {
    cache_.add(slot);
  } else {
    drop_if_unused(slot);
  }
}

// A slot with a pending wake-up stays, without its record.
void Lane::drop_if_unused(Slot& slot) {
  assert(!slot.cached && !slot.is_touched);
  if (!is_busy(slot) && !slot.armed && !slot.probed_from) slots_.erase(std::string(slot.key()));
}

void Lane::evict() {
  const auto is_needed = [](const Slot& slot) { return is_busy(slot) || slot.is_touched; };
  while (Slot* slot = cache_.take_excess(is_needed)) {
    slot->unload();
    slot->shrink();
    drop_if_unused(*slot);
  }
}

}  // namespace syzygy::engine
