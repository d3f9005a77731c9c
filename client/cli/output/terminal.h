// terminal.h - the width to which messages are wrapped.
#pragma once

#include <unistd.h>

#include <cstddef>

#ifndef __wasi__
#include <sys/ioctl.h>
#endif

namespace syzygy::cli {

// 0 if the file descriptor is not a terminal, or its width is unknown.
inline std::size_t terminal_columns([[maybe_unused]] int descriptor) {
#ifndef __wasi__
  if (winsize size{}; ::ioctl(descriptor, TIOCGWINSZ, &size) == 0) return size.ws_col;
#endif
  return 0;
}

}  // namespace syzygy::cli
