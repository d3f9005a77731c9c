// sidecar_machine.h - the operating system interfaces of `syzygy sidecar`: process detection, the instance file, and
// the port for a startup probe.
#pragma once

#include <sys/types.h>

#include <cstdint>
#include <string>
#include <string_view>
#include <thread>
#include <utility>
#include <vector>

#include "base/result.h"
#include "client/cpp/waker.h"

namespace syzygy::cli {

// Whether a process in /proc has this name, as its command name, its program or its interpreter's script. Zombies do
// not count.
bool runs_by_name(std::string_view name);

// Follows the first running process that a pid file names, whatever is written to the file later. A process that
// started after the file was written has only reused the pid, and does not count. Neither does one that another sidecar
// of the target follows: that is the previous release, which has not stopped yet. Belongs to one thread.
class PidFileWatch {
 public:
  PidFileWatch(std::string file, std::string target) : file_(std::move(file)), target_(std::move(target)) {}
  ~PidFileWatch();
  PidFileWatch(const PidFileWatch&) = delete;
  PidFileWatch& operator=(const PidFileWatch&) = delete;

  // False until a process is found, and again once it has exited.
  bool is_running();

 private:
  bool claim(const std::string& process);

  std::string file_;
  std::string target_;
  std::string pid_;   // empty until a process is found
  double began_ = 0;  // its start time, which tells it from a later process with the same pid
  int claim_ = -1;
};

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
