#include "engine/lane.h"

#include <pthread.h>

#include <algorithm>

#include "base/kill_point.h"
#include "base/reasons.h"
#include "engine/store_format.h"

namespace syzygy::engine {
namespace {

// The retry interval after a failure. Shorter than the poll interval, so that recovery does not wait for a poll.
constexpr Duration kProbe{500};
// Each conflict means that another daemon committed. After this many in a row, the commands fail with STORE_CONTENDED.
constexpr int kAttemptsMax = 50;
constexpr int kEvictionsPerTurn = 64;
// The minimum delay before repeating a wake-up that changed nothing.
constexpr Duration kIdleWake{100};
// A sidecar's attempt to report outlasts a shorter stall.
constexpr Duration kReportPatience{5'000};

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
           std::function<void(Moved)> route)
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
void Lane::put(Item item) { mailbox_.put(std::move(item)); }
std::size_t Lane::queued() const { return mailbox_.size(); }

std::string Lane::trouble() const {
  const std::lock_guard lock(trouble_mutex_);
  return trouble_;
}

// ---- LaneSide ----

round::Settings Lane::rounds() const {
  round::Settings rounds = options_.rounds;
  rounds.quiet_until = quiet_until_;
  rounds.outage_ended = outage_ended_;
  rounds.format = counters_->format.load(std::memory_order_relaxed);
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
  touch(*waiting->second.slot);
  deadlines_.erase({waiting->second.deadline, id});
  waits_.erase(waiting);
}

// ---- the loop ----

void Lane::run() {
  while (!over()) {
    const std::optional<Steady> until = next_turn();
    mailbox_.take(items_, until, renewals_at_.has_value());
    turn_at(until);
  }
}

std::optional<Steady> Lane::due() {
  if (over()) return std::nullopt;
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
  if (expected && steady_now_ > *expected + kReportPatience) outage_ended_ = Instant{};
  turn();
  items_.clear();
  // This turn took long, and meanwhile there may be renewals in the mailbox that came in time.
  if (time_.steady() - steady_now_ > ClockWatch::kTolerance && mailbox_.size() > 0) grace_due_ = true;
}

std::optional<Steady> Lane::next_turn() const {
  std::optional<Steady> next;
  const auto at = [&](Steady when) { next = std::min(next.value_or(when), when); };
  // While the store is unreachable, work that needs it waits for the probe.
  if (!down_since_) {
    if (!wakes_.empty()) at(wake_time());
    if (poll_at_) at(*poll_at_);
    if (const auto look = look_time()) at(*look);
    if (grace_due_) at(steady_now_);
  }
  if (!deadlines_.empty()) at(deadlines_.begin()->first);
  if (renewals_at_) at(*renewals_at_);
  if (probe_at_) at(*probe_at_);
  return next;
}

// Converts a store time to local time. A time in the past becomes now_at_.
Steady Lane::when(Instant at) const { return now_at_ + std::max(Duration{0}, at - now_); }

// When the store must next be probed, so that leases near expiry can be expired. Usually the poll comes first.
std::optional<Steady> Lane::look_time() const {
  if (looks_.empty() || !store_.shared()) return std::nullopt;
  const Instant now = now_ + std::chrono::duration_cast<Duration>(steady_now_ - now_at_);
  std::optional<Duration> every;
  for (const auto& [from, slot] : looks_) {
    if (every && from > now) break;
    if (const auto look = slot->look()) every = std::min(every.value_or(look->every), look->every);
  }
  if (!every) return std::nullopt;
  const Duration since = boot_now_ - liveness_->last();
  return std::max(when(looks_.begin()->at), steady_now_ + (*every - std::min(since, *every)));
}

bool Lane::saw_the_end_of(const Lease& lease) const {
  const Duration since = liveness_->seen_since(outage_survived(lease.ttl), now_at_boot_);
  return now_ - (now_at_boot_ - since) <= watched_from(lease);
}

// Reading a remote store's clock costs a command, so a turn without work for the store skips it.
bool Lane::needs_store() const {
  if (!store_.shared() || down_since_ || probe_at_ || grace_due_) return true;
  if (route_ && (!poll_at_ || *poll_at_ <= steady_now_)) return true;
  if (!work_.empty() || !moved_.empty() || !recovered_.empty()) return true;
  if (!wakes_.empty() && wake_time() <= steady_now_) return true;
  const auto look = look_time();
  return look && *look <= steady_now_;
}

void Lane::turn() {
  Counters::add(counters_->turns);
  for (Item& item : items_) std::visit([this](auto& what) { take(what); }, item);
  if (renewals_at_ && (steady_now_ >= *renewals_at_ || stopping_)) {
    for (Slot* slot : std::exchange(renewing_, {})) {
      slot->in_renewing = false;
      put_to_work(*slot);
    }
    renewals_at_ = std::nullopt;
  }
  if (!needs_store()) {
    // Nothing in this turn needs the store.
  } else if (store_is_up()) {
    look_at_moved();
    give_grace();
    wake_due();
    work_through();
    poll();
  } else {
    work_through_without_store();
  }
  expire_waits();
  if (stopping_) end_all_waits();
  finish_touched();
  evict();
  for (const auto& done : std::exchange(recovered_, {})) {
    recovering_ = false;
    done->set_value(recovery_error_ ? Result<void>(std::unexpected(*recovery_error_)) : Result<void>{});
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
  slot->number = ++slots_made_;
  return slots_.emplace(key, std::move(slot)).first->second.get();
}

void Lane::touch(Slot& slot) {
  if (std::exchange(slot.is_touched, true)) return;
  touched_.push_back(&slot);
}

void Lane::put_to_work(Slot& slot) {
  if (std::exchange(slot.in_work, true)) return;
  work_.push_back(&slot);
  touch(slot);
}

void Lane::put_off(Slot& slot) {
  if (!probe_at_) probe_at_ = steady_now_ + std::min(kProbe, options_.poll);
  if (std::exchange(slot.in_later, true)) return;
  later_.push_back(&slot);
}

void Lane::take(ToTarget& item) {
  TargetSlot& slot = target(item.name);
  if (auto* attend = std::get_if<round::Attend>(&item.command)) {
    // An estimate of the store's time is enough here, because presence leases are long.
    const Instant now = now_ + std::chrono::duration_cast<Duration>(steady_now_ - now_at_);
    if (slot.hears(*attend, item.done, now)) return;
  }
  slot.add(std::move(item.command), {std::move(item.done), item.came});
  if (!slot.only_renewals()) {
    put_to_work(slot);
    return;
  }
  if (!renewals_at_) renewals_at_ = steady_now_ + std::min(options_.renew_window, options_.rounds.lease / 10);
  if (!std::exchange(slot.in_renewing, true)) renewing_.push_back(&slot);
}

void Lane::take(ToBarrier& item) {
  BarrierSlot& slot = barrier(item.name);
  slot.add(std::move(item.command), {std::move(item.done), item.id, item.deadline, std::move(item.place)});
  put_to_work(slot);
}

void Lane::take(ReadTarget& item) {
  TargetSlot& slot = target(item.name);
  slot.get(std::move(item.done));
  put_to_work(slot);
}

void Lane::take(WaitForTarget& item) {
  TargetSlot& slot = target(item.name);
  slot.get_after(item.id, item.deadline, std::move(item.wait));
  put_to_work(slot);
}

void Lane::take(WatchTarget& item) {
  TargetSlot& slot = target(item.name);
  slot.watch(std::move(item.sink), std::move(item.epoch), item.after);
  put_to_work(slot);
}

void Lane::take(Unwatch& item) {
  const auto found = slots_.find(std::string(kTargetPrefix) + item.name);
  if (found == slots_.end()) return;
  sweeps_.push_back(found->second.get());
  touch(*found->second);
}

void Lane::take(CancelWait& item) {
  const auto waiting = waits_.find(item.id);
  if (waiting != waits_.end()) {
    waiting->second.slot->cancel(item.id);
  } else {
    cancelled_.insert(item.id);  // the wait is in this batch, or has already ended
  }
}

void Lane::take(Moved& item) {
  const auto found = slots_.find(item.key);  // usually a hint about our own commit
  const bool known =
      found != slots_.end() && found->second->loaded() && item.version && found->second->version() == item.version;
  if (!known) moved_.push_back(std::move(item));
}
void Lane::take(Recovered& item) { recovered_.push_back(std::move(item.done)); }
void Lane::take(Stop&) { stopping_ = true; }

// ---- store availability and time ----

void Lane::store_failed(const Error& error) {
  Counters::add(counters_->store_errors);
  if (recovering_ && !recovery_error_) recovery_error_ = error;
  if (error.code != ErrorCode::kUnavailable) return;
  if (!down_since_) down_since_ = steady_now_;
  probe_at_ = time_.steady() + std::min(kProbe, options_.poll);
  const std::lock_guard lock(trouble_mutex_);
  trouble_ = error.message;
}

Error Lane::unavailable(bool reached) const {
  const std::string summary =
      (reached ? "the store does not accept writes (" : "the store cannot be reached (") + trouble() + ")";
  Error error{
      ErrorCode::kUnavailable,
      reasons::kStoreUnavailable,
      summary + ", so it is not known whether this took effect; repeat the same request, with the same request id",
      {{"summary", summary}},
      kProbe};
  return error;
}

bool Lane::store_is_up() {
  if (down_since_ && steady_now_ < *probe_at_) return false;
  const auto now = store_.now();
  if (!now) {
    store_failed(now.error());
    return false;
  }
  now_ = *now;
  now_at_ = steady_now_;
  now_at_boot_ = time_.boot();
  suspect();
  if (clock_.stepped(Duration{now_.ms}, time_.boot())) grace_due_ = true;
  // The store's clock and the boot clock both run during a suspend, so neither reveals one. Check after reading now_,
  // so that now_ cannot include an undetected suspend.
  const Duration awake = std::chrono::duration_cast<Duration>(time_.steady().time_since_epoch());
  if (sleep_.stepped(time_.boot(), awake)) {
    grace_due_ = true;
    outage_ended_ = Instant{};
  }
  const auto look = look_time();
  if (down_since_ || (look && *look <= steady_now_)) {
    // Only a read proves that the store is available; its clock does not.
    if (const auto probe = read(std::string(kTargetPrefix)); !probe) {
      store_failed(probe.error());
      return false;
    }
  }
  notice_outage();
  if (down_since_) {
    if (steady_now_ - *down_since_ > ClockWatch::kTolerance) grace_due_ = true;
    down_since_ = std::nullopt;
    const std::lock_guard lock(trouble_mutex_);
    trouble_.clear();
  }
  if (probe_at_ && steady_now_ >= *probe_at_) {
    probe_at_ = std::nullopt;
    for (Slot* slot : std::exchange(later_, {})) {
      slot->in_later = false;
      put_to_work(*slot);
    }
  }
  return true;
}

// Reports could not be stored before this daemon started, while it was paused, or while the store was unavailable. The
// store's other lanes may be the only ones that saw that.
void Lane::notice_outage() {
  const Duration gap_ended = liveness_->seen_since(kReportPatience + options_.poll, now_at_boot_);
  if (std::exchange(gap_ended_, gap_ended) != gap_ended && now_at_boot_ - gap_ended < options_.rounds.report_retry &&
      outage_ended_ != Instant{}) {
    outage_ended_ = std::max(outage_ended_, now_ - std::max(now_at_boot_ - gap_ended, Duration{0}));
  }
  if (outage_ended_ == Instant{} || down_since_) outage_ended_ = now_;
  outage_ended_ = std::min(outage_ended_, now_);  // the store's clock may have jumped back
}

void Lane::learn_format(Moved moved) {
  const auto loaded = read(moved.key);
  if (!loaded) {
    store_failed(loaded.error());
    return look_again(std::move(moved));
  }
  if (*loaded) counters_->raise_format(parse_format((*loaded)->bytes));
}

// If the store failed over or was reset, acknowledged writes may be missing. Compare every cached record, and pause
// elections so that clients can report newer state than this daemon saw.
void Lane::suspect() {
  const std::string life = store_.epoch() + " " + store_.lineage();
  const std::string before = std::exchange(life_, life);
  if (before.empty() || before == life) return;
  quiet_until_ = now_ + options_.rounds.lease;
  for (const auto& [key, slot] : slots_) {
    if (slot->loaded()) moved_.push_back(Moved{key, std::nullopt});
  }
  grace_due_ = true;
}

Result<std::optional<store::Loaded>> Lane::read(const std::string& key) {
  const Duration sent = time_.boot();
  auto loaded = store_.load(key);
  if (loaded) liveness_->answered(sent, time_.boot());
  return loaded;
}

Result<void> Lane::load(Slot& slot, bool hinted) {
  touch(slot);
  auto loaded = read(slot.key());
  if (!loaded) {
    store_failed(loaded.error());
    return std::unexpected(std::move(loaded.error()));
  }
  return slot.take(*std::move(loaded), hinted);
}

// Retries later. The poll has already recorded this version and will not report it again.
void Lane::look_again(Moved moved) {
  if (!probe_at_) probe_at_ = steady_now_ + std::min(kProbe, options_.poll);
  const auto waits = std::ranges::find(moved_, moved.key, &Moved::key);
  if (waits == moved_.end()) {
    moved_.push_back(std::move(moved));
  } else {
    waits->version = std::move(moved.version);
  }
}

// Loads the records that another user of the store changed or, at startup, all records.
void Lane::look_at_moved() {
  std::vector<Moved> moved = std::exchange(moved_, {});
  for (std::size_t i = 0; i < moved.size(); ++i) {
    if (down_since_) {  // the previous item failed and is back in moved_
      moved_.insert(moved_.end(), std::make_move_iterator(moved.begin() + static_cast<std::ptrdiff_t>(i)),
                    std::make_move_iterator(moved.end()));
      return;
    }
    if (moved[i].key == kFormatKey) {
      learn_format(std::move(moved[i]));
      continue;
    }
    Slot* slot = slot_of(moved[i].key);
    if (slot == nullptr || slot->frozen()) continue;
    if (slot->loaded() && moved[i].version && slot->version() == moved[i].version) continue;
    const auto taken = load(*slot, !recovering_);
    if (slot->has_commands()) put_to_work(*slot);  // the record regressed
    if (!taken && !slot->frozen()) {               // the read failed, but local watchers still need the change
      look_again(std::move(moved[i]));
      continue;
    }
    // A record from a newer version stops the startup. A damaged record freezes only its own target.
    if (!taken && recovering_ && taken.error().reason == reasons::kRecordNewer && !recovery_error_) {
      recovery_error_ = taken.error();
    }
    if (recovering_ && !slot->frozen() && slot->wake_at()) {
      slot->grace(options_.boot);
      put_to_work(*slot);
    }
  }
}

// Extends each lease by one full term, because renewals may have been missed.
void Lane::give_grace() {
  if (!std::exchange(grace_due_, false) || recovering_) return;
  grace_ = new_grace();
  grace_until_ = steady_now_ + std::max(options_.rounds.lease, options_.rounds.lease_unfenced);
  for (const auto& [at, slot] : wakes_) put_to_work(*slot);
}

// A record that was unknown or had no lease when grace was given gets it before any lease expires: leases that another
// daemon granted meanwhile are affected too.
void Lane::pass_grace_on(Slot& slot) {
  if (steady_now_ >= grace_until_ || slot.grace_given == grace_) return;
  slot.grace_given = grace_;
  slot.grace(grace_);
}

void Lane::wake_due() {
  for (const auto& [at, slot] : wakes_) {
    if (at > now_) break;
    slot->tick();
    put_to_work(*slot);
  }
}

// ---- fold, commit, release ----

void Lane::refuse(Slot& slot, const Error& error) {
  slot.refuse(error);
  slot.serve_reads(&error);
}

void Lane::work_through() {
  std::vector<Slot*> open = std::exchange(work_, {});
  for (Slot* slot : open) slot->in_work = false;
  std::vector<Slot*> folded;
  std::vector<Slot*> stale;
  std::vector<store::Change> changes;
  for (int attempt = 0; !open.empty(); ++attempt) {
    folded.clear();
    changes.clear();
    stale.clear();
    for (Slot* slot : open) {
      if (!slot->loaded()) {
        if (down_since_) {
          refuse(*slot, unavailable());
          put_off(*slot);
          continue;
        }
        if (auto loaded = load(*slot, false); !loaded && !slot->frozen()) {
          const bool away = loaded.error().code == ErrorCode::kUnavailable;
          refuse(*slot, away ? unavailable() : loaded.error());
          if (away || !slot->idle()) put_off(*slot);
          continue;
        }
      }
      if (attempt == kAttemptsMax) {
        Error error{ErrorCode::kUnavailable,
                    "STORE_CONTENDED",
                    "another daemon kept changing the same record; retry the same request",
                    {},
                    kProbe};
        refuse(*slot, error);
        put_off(*slot);
        continue;
      }
      pass_grace_on(*slot);
      Slot::Folded fold = slot->fold();
      if (fold.kind == Slot::Folded::Kind::kChanged) {
        folded.push_back(slot);
        changes.push_back(std::move(fold.change));
      } else {
        if (fold.kind == Slot::Folded::Kind::kUnchanged && !settle_unchanged(*slot)) stale.push_back(slot);
        slot->serve_reads(nullptr);
      }
    }
    open = changes.empty() ? std::vector<Slot*>{} : commit(folded, changes);
    open.insert(open.end(), stale.begin(), stale.end());
  }
}

// A reply that changes nothing is not validated by a commit. On a shared store, reread the record instead; otherwise a
// party that joined through another daemon would be reported as unknown. Returns false if the slot must be folded again
// on a newer record.
bool Lane::settle_unchanged(Slot& slot) {
  if (store_.shared()) {
    auto loaded = read(slot.key());
    if (!loaded) {
      store_failed(loaded.error());
      refuse(slot, loaded.error().code == ErrorCode::kUnavailable ? unavailable() : loaded.error());
      put_off(slot);
      return true;
    }
    const auto version = *loaded ? std::optional((*loaded)->version) : std::nullopt;
    if (version != slot.version()) {
      [[maybe_unused]] const auto taken =
          slot.take(*std::move(loaded), false);  // a damaged one freezes the slot, and fold() says so
      return false;
    }
  }
  slot.settle();
  return true;
}

// Returns the slots that must be folded again on the current stored record.
std::vector<Slot*> Lane::commit(const std::vector<Slot*>& folded, const std::vector<store::Change>& changes) {
  pass_kill_points("engine.before_commit", folded);
  for (Slot* slot : folded) ++slot->attempts;
  const Steady began = time_.steady();
  const Duration sent = time_.boot();
  const auto results = store_.commit(changes);
  if (results && std::ranges::any_of(*results, [](const store::CommitResult& r) {
        return r.outcome != store::CommitOutcome::kUnknown;
      }))
    liveness_->answered(sent, time_.boot());
  counters_->committed_in(static_cast<std::uint64_t>(
      std::chrono::duration_cast<std::chrono::microseconds>(time_.steady() - began).count()));

  if (!results) {
    const Error& error = results.error();
    const bool all_alike = error.code == ErrorCode::kUnavailable || error.code == ErrorCode::kResourceExhausted;
    if (!all_alike && changes.size() > 1) {
      // The store rejected one of the changes. Commit them separately so that the others succeed.
      std::vector<Slot*> again;
      for (std::size_t i = 0; i < changes.size(); ++i) {
        const auto more = commit({folded[i]}, {changes[i]});
        again.insert(again.end(), more.begin(), more.end());
      }
      return again;
    }
    store_failed(error);
    const bool reached = store::takes_no_writes(error);
    if (reached) liveness_->refused(time_.boot());
    for (Slot* slot : folded) {
      refuse(*slot, error.code == ErrorCode::kUnavailable ? unavailable(reached) : error);
      put_off(*slot);
    }
    return {};
  }

  pass_kill_points("engine.after_commit", folded);
  pass_kill_points("engine.before_reply", folded);
  Counters::add(counters_->commits);
  std::vector<Slot*> again;
  for (std::size_t i = 0; i < folded.size(); ++i) {
    const store::CommitResult& result = (*results)[i];
    if (result.outcome == store::CommitOutcome::kCommitted) {
      Counters::add(counters_->committed_records);
      folded[i]->committed(result.version);
      folded[i]->serve_reads(nullptr);
      continue;
    }
    const bool conflict = result.outcome == store::CommitOutcome::kConflict;
    Counters::add(conflict ? counters_->conflicts : counters_->unknown_commits);
    folded[i]->unload();
    if (result.held) {
      [[maybe_unused]] const auto taken =
          folded[i]->take(result.held, false);  // a damaged one freezes the slot, and fold() says so
    }
    again.push_back(folded[i]);
  }
  return again;
}

// Fails commands and reads immediately. Waits and watches stay open.
void Lane::work_through_without_store() {
  const Error error = unavailable();
  for (Slot* slot : std::exchange(work_, {})) {
    slot->in_work = false;
    refuse(*slot, error);
    put_off(*slot);
  }
  if (!recovered_.empty() && !recovery_error_) recovery_error_ = error;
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
  const Error error{ErrorCode::kUnavailable,
                    "SHUTTING_DOWN",
                    "this daemon is shutting down; try again, or use another daemon",
                    {},
                    kProbe};
  for (const auto& [key, slot] : slots_) slot->end_waits(error);
}

// ---- changes by other daemons ----

void Lane::poll() {
  if (!route_) return;
  if (poll_at_ && steady_now_ < *poll_at_) return;
  poll_at_ = steady_now_ + options_.poll;
  std::string after;
  for (;;) {
    const Duration sent = time_.boot();
    const auto page = store_.scan({}, after, kScanPage);  // targets and barriers with one command
    if (!page) {
      store_failed(page.error());
      return;
    }
    liveness_->answered(sent, time_.boot());
    for (const store::Listed& listed : *page) {
      if (seen_->note(listed.key, listed.version)) route_(Moved{listed.key, listed.version});
    }
    if (page->size() < kScanPage) break;
    after = page->back().key;
  }
}

// ---- timers and memory ----

void Lane::arm(std::set<Wake>& in, std::optional<Instant>& armed, std::optional<Instant> at, Slot& slot) {
  if (at == armed) return;
  if (armed) in.erase(Wake{*armed, &slot});
  if (at) in.insert(Wake{*at, &slot});
  armed = at;
}

void Lane::finish_touched() {
  for (Slot* slot : std::exchange(sweeps_, {})) static_cast<TargetSlot*>(slot)->sweep_closed_sinks();
  for (Slot* slot : std::exchange(touched_, {})) {
    slot->is_touched = false;
    if (store_.shared() && slot->loaded()) seen_->note(slot->key(), slot->version());

    std::optional<Instant> wake = slot->wake_at();
    if (wake && *wake <= now_) wake = now_ + kIdleWake;
    arm(wakes_, slot->armed, wake, *slot);
    arm(looks_, slot->looked_from, slot->look() ? std::optional(slot->look()->from) : std::nullopt, *slot);

    if (slot->cached) {
      cached_bytes_ -= slot->counted_bytes;
      cached_.erase(slot->cached_at);
      slot->cached = false;
    }
    if (slot->loaded() && slot->version()) {
      slot->counted_bytes = slot->bytes();
      cached_bytes_ += slot->counted_bytes;
      slot->cached_at = cached_.insert(cached_.end(), slot);
      slot->cached = true;
    } else {
      forget(*slot);
    }
  }
}

// Drops an idle slot. A slot with a pending wake-up stays, without its record.
void Lane::forget(Slot& slot) {
  if (!slot.idle() || slot.armed || slot.looked_from || slot.in_work || slot.in_renewing || slot.in_later) return;
  slots_.erase(std::string(slot.key()));
}

void Lane::evict() {
  for (int n = 0; n < kEvictionsPerTurn && cached_bytes_ > options_.cache_bytes_max && !cached_.empty(); ++n) {
    Slot* slot = cached_.front();
    if (!slot->idle() || slot->in_work || slot->in_renewing || slot->in_later) {
      cached_.splice(cached_.end(), cached_, cached_.begin());
      continue;
    }
    cached_.pop_front();
    slot->cached = false;
    cached_bytes_ -= slot->counted_bytes;
    slot->unload();
    slot->shrink();
    forget(*slot);
  }
}

}  // namespace syzygy::engine
