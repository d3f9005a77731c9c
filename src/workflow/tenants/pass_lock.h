// pass_lock.h - lets one process at a time go through the tenants, so that two do not take each other's claims.
//
// Safety rests on the tenants' fences, not on this lock. It belongs to a transaction in the lead's database, which a
// thread keeps alive, so the server releases it one lease after the process has frozen.
#pragma once

#include <memory>
#include <stop_token>
#include <thread>

#include "applier/target_session.h"
#include "workflow/failure.h"

namespace syzygy::workflow {

class PassLock {
 public:
  // Waits for at most --timeout. Returns without the lock if `stop` is requested.
  Attempt<void> take(const Context& lead, const std::stop_token& stop);
  [[nodiscard]] bool has_waited() const { return has_waited_; }

 private:
  bool has_waited_ = false;
  std::unique_ptr<applier::TargetSession> session_;
  std::jthread keeper_;  // must be last: it uses session_
};

}  // namespace syzygy::workflow
