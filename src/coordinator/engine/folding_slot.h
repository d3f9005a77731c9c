// folding_slot.h - the common base of target and barrier slots. Commands are folded into the record with the pure
// step(), and stay queued until the result is committed, so that the fold can be repeated on a newer record.
//
// Machine describes the state machine: Record, Command, Decision, Asker (the caller to answer) and the functions used
// below.
#pragma once

#include <algorithm>
#include <exception>
#include <memory>
#include <utility>

#include "base/name.h"
#include "engine/replay.h"
#include "engine/slot.h"

namespace syzygy::engine {

template <class Machine>
class FoldingSlot : public Slot {
 public:
  using Record = typename Machine::Record;
  using Command = typename Machine::Command;
  using Decision = typename Machine::Decision;
  using Asker = typename Machine::Asker;

  FoldingSlot(LaneSide& lane, std::string key, std::string name) : Slot(lane, std::move(key)), name_(std::move(name)) {}

  void add(Command command, Asker asker) {
    renewals_ += Machine::is_renewal(command) ? 1 : 0;
    commands_.push_back(std::move(command));
    askers_.push_back(std::move(asker));
  }

  void extend_leases(const std::string& id) final { grace_ = id; }
  void tick() final { tick_ = true; }

  [[nodiscard]] bool has_commands() const final {
    return !commands_.empty() || tick_ || !grace_.empty() || reminder_ != nullptr;
  }
  [[nodiscard]] bool only_renewals() const final {
    return renewals_ == commands_.size() && renewals_ > 0 && !tick_ && grace_.empty() && !reminder_;
  }

  Folded fold() final {
    if (frozen_) {
      refuse(frozen_error(Machine::kWord + (" " + ascii_excerpt(name_, 200)), why_frozen_));
      return {};
    }
    if (!has_commands()) return {};
    // The engine's own commands go first: a reminder may show that the record is stale, and grace must precede lease
    // expiry.
    std::vector<Command> own;
    if (reminder_) own.push_back(*reminder_);
    if (!grace_.empty() && Machine::has_leases(record())) {
      own.push_back(Machine::grace(grace_));
    } else if (has_unrenewable_lease()) {
      own.push_back(Machine::grace(lane_.new_grace()));
    }
    own_ = static_cast<std::ptrdiff_t>(own.size());
    commands_.insert(commands_.begin(), own.begin(), own.end());
    decision_ = std::make_unique<Decision>(decide());
    if (!decision_->broken.empty()) {
      freeze_broken();
      return {};
    }
    commands_.erase(commands_.begin(), commands_.begin() + own_);
    decision_->replies.erase(decision_->replies.begin(), decision_->replies.begin() + own_);
    if (!decision_->changed) return {Folded::Kind::kUnchanged};
    std::string bytes = Machine::encode(decision_->record);
    encoded_bytes_ = bytes.size();
    return {Folded::Kind::kChanged, store::Change{.key = key_,
                                                  .expected = version_,
                                                  .bytes = std::move(bytes),
                                                  .history = Machine::rows(*decision_),
                                                  .history_floor = Machine::floor(*decision_, lane_.options()),
                                                  .hint = Machine::is_seen(record(), *decision_)}};
  }

  void committed(const store::Version& version) final {
    version_ = version;
    bytes_ = encoded_bytes_;
    adopt(std::move(decision_->record));
    learn_use();
    settle();
  }

  void settle() final {
    wake_at_ = decision_->wake_at;
    tick_ = false;
    grace_.clear();
    reminder_.reset();
    renewals_ = 0;
    if (attempts > 0) lane_.counters().answered_after(std::exchange(attempts, 0), askers_.size());
    const std::vector<Command> commands = std::exchange(commands_, {});
    std::vector<Asker> askers = std::exchange(askers_, {});
    const std::unique_ptr<Decision> decision = std::move(decision_);
    release(std::move(*decision), std::move(askers), commands);
  }

  void refuse(const Error& error) final {
    decision_.reset();
    attempts = 0;
    // Callbacks may call the engine, but their commands go through the mailbox, so the queue cannot change here.
    for (Asker& asker : std::exchange(askers_, {})) {
      if (asker.done) asker.done(std::unexpected(error));
    }
    commands_.clear();
    renewals_ = 0;
    // Ticks, grace and reminders are the engine's own commands and remain pending.
  }

  [[nodiscard]] bool idle() const override { return !frozen_ && !has_commands(); }

  void freeze(std::string why) {
    if (!frozen_) lane_.counters().frozen.fetch_add(1, std::memory_order_relaxed);
    frozen_ = true;
    why_frozen_ = std::move(why);
    tick_ = false;
    grace_.clear();
    reminder_.reset();
  }

 protected:
  // Call when the stored record is older than one seen here. `reminder` goes first in every fold until one is
  // committed.
  void remind(Command reminder) {
    if (!reminder_) reminder_ = std::make_unique<Command>(std::move(reminder));
  }

  // REQUIRES: loaded().
  [[nodiscard]] virtual const Record& record() const = 0;
  // Takes `record` as the current stored state.
  virtual void adopt(Record record) = 0;
  // Sends the updates and replies of a decision that is durable or changed nothing. `askers` has one entry per reply.
  virtual void release(Decision decision, std::vector<Asker> askers, const std::vector<Command>& commands) = 0;
  virtual void frozen_now() {}

  // Computes the next wake-up time of a freshly loaded record, without changing it.
  void learn_wake(const Record& loaded) {
    learn_use();
    try {
      wake_at_ = Machine::step(loaded, {}, loaded.now, lane_).wake_at;
    } catch (const std::exception& e) {
      freeze(std::string("its record cannot be evaluated (") + e.what() + ")");
    }
  }

  const std::string name_;
  std::string why_frozen_;

 private:
  // Whether a lease has expired during a possible store outage. Any fold would end it, whatever its commands.
  [[nodiscard]] bool has_unrenewable_lease() const {
    bool found = false;
    Machine::for_each_lease(record(), [&](const Lease& lease) {
      found = found || (lease.until <= lane_.now() && !lease.graced && !lane_.was_renewable(lease));
    });
    return found;
  }

  void learn_use() {
    use_ = Machine::use_of(record(), lane_);
    probing_ = std::nullopt;
    Machine::for_each_lease(record(), [this](const Lease& lease) {
      if (lease.graced) return;
      const Probing needed{watched_from(lease), probe_interval(lease.ttl)};
      if (!probing_) probing_ = needed;
      probing_->from = std::min(probing_->from, needed.from);
      probing_->every = std::min(probing_->every, needed.every);
    });
  }

  Decision decide() {
    static const std::vector<Command> kTick{Machine::tick()};
    try {
      return Machine::step(record(), commands_.empty() ? kTick : commands_, lane_.now(), lane_);
    } catch (const std::exception& e) {
      Decision decision;
      decision.broken = std::string("step() threw: ") + e.what();
      return decision;
    }
  }

  // Commits nothing, writes a replay file and freezes only this record.
  void freeze_broken() {
    std::string why = "an invariant failed (" + decision_->broken + ")";
    const Options& options = lane_.options();
    if (!options.replay_directory.empty()) {
      Replay replay;
      replay.is_barrier = Machine::kIsBarrier;
      replay.broken = decision_->broken;
      replay.now = lane_.now();
      replay.round_settings = lane_.rounds();
      replay.barrier_settings = options.barriers;
      replay.record = Machine::encode(record());
      for (const Command& command : commands_) replay.commands.push_back(Machine::encode_command(command));
      const auto path = write_replay(options.replay_directory, name_, replay);
      why += path ? "; " + *path + " replays it" : "; " + path.error().message;
    }
    commands_.erase(commands_.begin(), commands_.begin() + own_);
    freeze(std::move(why));
    refuse(frozen_error(Machine::kWord + (" " + ascii_excerpt(name_, 200)), why_frozen_));
    frozen_now();
  }

  std::vector<Command> commands_;
  std::vector<Asker> askers_;  // one for each command
  std::size_t renewals_ = 0;   // how many of the commands are renewals
  bool tick_ = false;
  std::string grace_;
  // This and `decision_` are on the heap, because a slot stays in memory for as long as its record has a timer.
  std::unique_ptr<Command> reminder_;
  std::ptrdiff_t own_ = 0;              // number of the engine's own commands at the front
  std::unique_ptr<Decision> decision_;  // folded, not committed yet
  std::size_t encoded_bytes_ = 0;

  void for_each_milestone(const std::function<void(const std::string&)>& visit) const final {
    Machine::for_each_milestone(*decision_, visit);
  }
};

}  // namespace syzygy::engine
