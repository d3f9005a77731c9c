// checkpoints.h - keeps states of a replay, for a command that replays nearly the same history many times.
//
// A state is reused only after the same scripts and steps, so the directory may change between calls. Not thread-safe.
#pragma once

#include <cstddef>
#include <list>
#include <memory>
#include <optional>
#include <span>
#include <string>
#include <vector>

#include "migration/source/source.h"

namespace syzygy::migration {

// State::share() must make its copies cheap, as that of Schema does.
template <class State>
class Checkpoints {
 public:
  static constexpr std::size_t kInterval = 16;  // fewer migrations than this are simply replayed again
  static constexpr std::size_t kKeptMax = 6;    // beyond that, the least recently used one goes

  // The state after the migrations. replay(state, from) applies those from that index on, in the same way in every
  // call.
  template <class Replay>
  State after(std::span<const Migration> migrations, const Replay& replay) {
    const Checkpoint* start = latest_within(migrations);
    const std::size_t known = start != nullptr ? start->scripts.size() : 0;
    State state = start != nullptr ? start->state : State();
    replay(state, known);
    if (migrations.size() - known < kInterval) return state;
    state.share();
    if (kept_.size() == kKeptMax) kept_.pop_back();
    kept_.push_front({std::vector<Identity>(migrations.begin(), migrations.end()), state});
    return state;
  }

 private:
  struct Identity {
    explicit Identity(const Migration& one)
        : content(one.up.content), stage(one.up.stage), can_run(!one.up.cannot_run), steps_file(one.steps_file) {}
    [[nodiscard]] bool is_of(const Migration& one) const {
      return content == one.up.content && stage == one.up.stage && can_run == !one.up.cannot_run &&
             steps_file == one.steps_file;
    }

    std::string content;
    std::optional<Stage> stage;
    bool can_run;
    std::shared_ptr<const StepsFile> steps_file;  // the state may refer to it
  };
  struct Checkpoint {
    std::vector<Identity> scripts;
    State state;

    [[nodiscard]] bool is_within(std::span<const Migration> migrations) const {
      if (scripts.size() > migrations.size()) return false;
      for (std::size_t i = scripts.size(); i > 0; --i) {  // histories differ near their end
        if (!scripts[i - 1].is_of(migrations[i - 1])) return false;
      }
      return true;
    }
  };

  const Checkpoint* latest_within(std::span<const Migration> migrations) {
    auto best = kept_.end();
    for (auto one = kept_.begin(); one != kept_.end(); ++one) {
      const bool is_later = best == kept_.end() || one->scripts.size() > best->scripts.size();
      if (is_later && one->is_within(migrations)) best = one;
    }
    if (best == kept_.end()) return nullptr;
    kept_.splice(kept_.begin(), kept_, best);
    return &*best;
  }

  std::list<Checkpoint> kept_;  // the most recently used is first
};

}  // namespace syzygy::migration
