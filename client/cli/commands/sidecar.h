// sidecar.h - the operating system interfaces of `syzygy sidecar`: process detection, the instance file, and the port
// for a startup probe.
#pragma once

#include <sys/types.h>

#include <cstdint>
#include <optional>
#include <string>
#include <string_view>
#include <thread>
#include <vector>

#include "base/result.h"
#include "client/cpp/waker.h"

namespace syzygy::cli {

// Whether a process in /proc has this name, as its command name, its program or its interpreter's script. Zombies do
// not count.
bool runs_by_name(std::string_view name);

// Whether the process whose pid is in `file` is running. A process that started after the file was written has only
// reused the pid, and does not count.
bool runs_by_pid_file(const std::string& file);

// The instances that ran here and whose exit may be unreported, newest first. Invalid lines are skipped, and a missing
// file counts as empty.
std::vector<std::string> read_instances(const std::string& file);
// Removes the file if `instances` is empty. Errors: kInvalidArgument INSTANCE_FILE.
Result<void> write_instances(const std::string& file, const std::vector<std::string>& instances);

// Refuses connections until open() is called, then answers every request with HTTP 200. Belongs to one thread.
class ProbePort {
 public:
  ProbePort() = default;
  ~ProbePort();
  ProbePort(const ProbePort&) = delete;
  ProbePort& operator=(const ProbePort&) = delete;

  Result<void> take(std::uint16_t port);  // errors: kInvalidArgument PROBE_PORT. 0: any
  void open();                            // REQUIRES: taken
  [[nodiscard]] std::uint16_t port() const;

 private:
  void serve(const std::stop_token& over) const;

  int socket_ = -1;
  Waker waker_;
  std::jthread server_;
};

}  // namespace syzygy::cli
