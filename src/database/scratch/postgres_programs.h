// postgres_programs.h - finds the PostgreSQL server programs that are installed on this machine, and runs them.
#pragma once

#include <filesystem>
#include <optional>
#include <string>
#include <vector>

#include "base/process.h"

namespace syzygy::scratch {

struct Installation {
  std::filesystem::path bin;  // has initdb and postgres
  int major = 0;
};

// Those on PATH in its order, and then the newest first from where distributions keep them.
std::vector<Installation> find_installations();

// A child process, which gets none of this process's secrets and none of the terminal's signals. The destructor ends it
// with SIGQUIT, PostgreSQL's immediate shutdown, and waits. The kernel sends the same if the starting thread dies.
class ServerProcess {
 public:
  // Both of its output streams go to the descriptor `output`.
  static std::expected<int, std::error_code> start(const std::vector<std::string>& command, int output,
                                                   const std::optional<Account>& account);
  explicit ServerProcess(int pid) : pid_(pid) {}  // from start()
  ~ServerProcess();

  ServerProcess(const ServerProcess&) = delete;
  ServerProcess& operator=(const ServerProcess&) = delete;

  // Whether it has succeeded; nullopt while it is running.
  std::optional<bool> outcome();

 private:
  int pid_;
  std::optional<bool> outcome_;
};

}  // namespace syzygy::scratch
