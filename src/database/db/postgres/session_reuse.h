// session_reuse.h - passes a connection from one tenant's driver to the next.
//
// A new server process spends more time on filling its caches than on a small step. While a SessionReuse exists, the
// drivers of its thread with TargetOptions::is_tenant_schema leave their sessions with it, and take them from it.
#pragma once

#include <memory>

#include "db/postgres/connect.h"

namespace syzygy::db {

class PostgresSession;

class SessionReuse {
 public:
  SessionReuse();
  ~SessionReuse();
  SessionReuse(const SessionReuse&) = delete;
  SessionReuse& operator=(const SessionReuse&) = delete;

  // The next driver opens a new connection.
  void close_spare();

  // ---- for the driver
  // REQUIRES: the session is direct and idle.
  static void leave(const PostgresAddress& address, std::unique_ptr<PostgresSession> session);
  // A session with the same server and credentials, and without settings, locks or temporary objects; or null.
  static std::unique_ptr<PostgresSession> take(const PostgresAddress& address);

 private:
  SessionReuse* outer_;
  PostgresAddress address_;
  std::unique_ptr<PostgresSession> spare_;
  int reuses_ = 0;
};

}  // namespace syzygy::db
