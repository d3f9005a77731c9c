// freshness.h - tells the user of `syzygy status --watch` whether what it has printed is current.
//
// It warns once for each cause of staleness, and remembers that the state must then be read again. Not thread-safe.
#pragma once

#include <string>

#include "syzygy/v1/syzygy.pb.h"
#include "workflow/context.h"

namespace syzygy::cli {

class Freshness {
 public:
  explicit Freshness(workflow::Reporter& reporter) : reporter_(reporter) {}

  void hear(const v1::Heartbeat& heartbeat);
  // The watch or a read has failed.
  void lose(const std::string& cause);
  // The whole state has just been read.
  void confirm();

  [[nodiscard]] bool is_stale() const { return !cause_.empty(); }
  // Whether the daemon is ready, according to its last heartbeat. A read would otherwise only wait for its timeout.
  [[nodiscard]] bool can_read() const { return last_.not_ready().empty(); }
  [[nodiscard]] bool needs_reload() const { return needs_reload_; }

 private:
  workflow::Reporter& reporter_;
  v1::Heartbeat last_;
  std::string cause_;          // of the last warning; empty: the output is current
  bool needs_reload_ = false;  // changes may have been missed; true whenever is_stale() is
};

}  // namespace syzygy::cli
