// waker.h - sleeps until a BootTime, a wake-up from another thread, or a readable descriptor (a stop request).
//
// One thread waits. Any thread may call wake(), before or during a wait, and no wake-up is lost. A wait checks the
// clock at least once a second, because the kernel's timeouts pause during suspend and BootTime does not.
#pragma once

#include "client/cpp/boot_clock.h"

namespace syzygy {

class Waker {
 public:
  Waker();  // throws std::system_error where the process has no descriptor left
  ~Waker();
  Waker(const Waker&) = delete;
  Waker& operator=(const Waker&) = delete;

  void wake() noexcept;
  void clear() noexcept;
  // True if it was woken (which consumes the wake-up) or `other` is readable; false at `until`.
  bool wait(BootTime until, int other = -1) noexcept;
  [[nodiscard]] int fd() const noexcept { return fd_; }

 private:
  int fd_;
};

}  // namespace syzygy
