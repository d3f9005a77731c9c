// sidecar.h - the parts of `syzygy sidecar` that touch the machine: the application's process, the file in which an
// instance leaves its name for the next one, and the port that a startup probe asks.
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

// Whether one of the processes that /proc shows is called `name`: by its own name, its program, or the script that its
// interpreter runs. One that has ended and waits for its parent does not run.
bool runs_by_name(std::string_view name);

// The process whose pid stands in `file`. One that began after the file was written has only got its number.
bool runs_by_pid_file(const std::string& file);

// The instances that ran in this place and are not known to be told of, newest first. What is no instance's name is
// passed over; a file that is not there is empty.
std::vector<std::string> read_instances(const std::string& file);
// Errors: kInvalidArgument INSTANCE_FILE. Without names the file is removed.
Result<void> write_instances(const std::string& file, const std::vector<std::string>& instances);

// Answers HTTP 200 to whoever connects, once it is open; before that connections are refused. Belongs to one thread.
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
