#include "transport/grpc/parking.h"

#include <utility>
#include <vector>

namespace syzygy::transport {

void Parking::add(const std::shared_ptr<Parked>& call, const wire::Credential& credential) {
  std::optional<Error> closed;
  {
    const std::lock_guard lock(mutex_);
    if (!closed_) calls_.emplace(call.get(), Entry{call, credential});
    closed = closed_;
  }
  if (closed) return call->end(*closed);
  // The tokens may have been replaced just before the call was listed.
  if (const auto valid = bearer_.recheck(credential); !valid) call->end(valid.error());
}

void Parking::remove(Parked* call) {
  const std::lock_guard lock(mutex_);
  calls_.erase(call);
}

// A copy, because a call that ends removes itself.
std::vector<Parking::Entry> Parking::entries() const {
  const std::lock_guard lock(mutex_);
  std::vector<Entry> all;
  all.reserve(calls_.size());
  for (const auto& [address, entry] : calls_) all.push_back(entry);
  return all;
}

void Parking::recheck_access() {
  for (const Entry& entry : entries()) {
    const auto valid = bearer_.recheck(entry.credential);
    if (const auto call = entry.call.lock(); call && !valid) call->end(valid.error());
  }
}

void Parking::close(const Error& error) {
  {
    const std::lock_guard lock(mutex_);
    closed_ = error;
  }
  for (const Entry& entry : entries()) {
    if (const auto call = entry.call.lock()) call->end(error);
  }
}

std::size_t Parking::size() const {
  const std::lock_guard lock(mutex_);
  return calls_.size();
}

}  // namespace syzygy::transport
