#include "transport/wire/backlog.h"

#include <utility>

namespace syzygy::wire {

std::size_t Backlog::put(const engine::Update& update) {
  const std::size_t more = update.events ? update.events->size() : 0;
  if (!unsent_) {
    unsent_.emplace();
    events_ = 0;
  }
  unsent_->state = update.state;
  unsent_->gap = unsent_->gap || update.gap;
  if (more == 0) return 0;
  const bool waits = !unsent_->events.empty();
  if (waits && (unsent_->events.size() >= kUpdatesMax || events_ + more > kEventsMax)) {
    unsent_->gap = true;
    events_ = 0;
    return std::exchange(unsent_->events, {}).size() + 1;
  }
  unsent_->events.push_back(update.events);
  events_ += more;
  return 0;
}

std::optional<Unsent> Backlog::take() { return std::exchange(unsent_, std::nullopt); }

}  // namespace syzygy::wire
