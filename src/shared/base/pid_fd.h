// pid_fd.h - a descriptor that becomes readable when a process ends.
#pragma once

#include <sys/syscall.h>
#include <unistd.h>

namespace syzygy {

// The caller closes it. Returns -1 before Linux 5.3.
inline int open_pid_fd(pid_t pid) {
#ifdef SYS_pidfd_open
  constexpr long kPidFdOpen = SYS_pidfd_open;
#else
  constexpr long kPidFdOpen = 434;  // on x86-64 and arm64; the headers may be older than the kernel
#endif
  return static_cast<int>(::syscall(kPidFdOpen, pid, 0));
}

}  // namespace syzygy
