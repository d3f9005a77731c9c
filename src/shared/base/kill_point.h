// kill_point.h - named points at which a test can make this process kill itself with SIGKILL. Compiled out unless
// SYZYGY_KILL_POINTS is defined.
//
//   SYZYGY_KILL_AT=name[:n]  trigger on the first (or n-th) pass of the point
//   SYZYGY_KILL_LOG=file     append the point's name to the file first
//   SYZYGY_KILL_WITH=STOP    stop until SIGCONT instead of dying
//   SYZYGY_KILL_ONCE=file    of the processes that share the file, trigger only in the one that creates it
#pragma once

#ifdef SYZYGY_KILL_POINTS
namespace syzygy {
void kill_point(const char* name);
}  // namespace syzygy
#define SYZYGY_KILL_POINT(name) ::syzygy::kill_point(name)
#else
#define SYZYGY_KILL_POINT(name) static_cast<void>(0)
#endif
