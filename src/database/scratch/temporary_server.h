// temporary_server.h - a PostgreSQL server for the lifetime of one object, from the programs on this machine.
//
// It listens only on a socket in its private directory, and runs as `nobody` if this process is root. It ends with the
// thread that started it, even after SIGKILL; the next server then removes its files (temporary_directory.h).
#pragma once

#include <memory>
#include <optional>
#include <stop_token>
#include <string>
#include <vector>

#include "base/result.h"
#include "db/postgres/connect.h"
#include "scratch/postgres_programs.h"
#include "scratch/temporary_directory.h"

namespace syzygy::scratch {

inline constexpr int kMajorVersionMin = 13;  // for DROP DATABASE ... WITH (FORCE)

struct WantedVersion {
  int major = 0;            // 0: any
  std::string required_by;  // "the database": another version is an error. Empty: it is only preferred
};

class TemporaryServer {
 public:
  // Errors: SCRATCH_MISSING, which says what to install; SCRATCH_FAILED; STOPPED.
  static Result<std::unique_ptr<TemporaryServer>> start(const WantedVersion& version, const std::stop_token& quit);

  // Of its superuser. No PG* variable of the environment changes where that leads.
  [[nodiscard]] db::PostgresAddress address() const;

 private:
  TemporaryServer() = default;
  Result<void> create_directory();
  Result<void> run(const std::vector<std::string>& command, bool until_ready, const std::stop_token& quit);
  [[nodiscard]] bool is_ready() const;
  [[nodiscard]] std::filesystem::path data() const { return directory_->path() / "data"; }

  std::optional<Account> account_;
  std::unique_ptr<TemporaryDirectory> directory_;
  std::optional<ServerProcess> process_;  // ends before the directory is removed
};

std::unexpected<Error> stopped();

}  // namespace syzygy::scratch
