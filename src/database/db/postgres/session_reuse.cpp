#include "db/postgres/session_reuse.h"

#include <utility>

#include "db/postgres/session.h"

namespace syzygy::db {
namespace {

constexpr int kSessionReusesMax = 50;  // then it is closed, because its caches grow with each schema

thread_local SessionReuse* active_session_reuse = nullptr;

}  // namespace

SessionReuse::SessionReuse() : outer_(std::exchange(active_session_reuse, this)) {}

SessionReuse::~SessionReuse() { active_session_reuse = outer_; }

void SessionReuse::close_spare() { spare_.reset(); }

void SessionReuse::leave(const PostgresAddress& address, std::unique_ptr<PostgresSession> session) {
  if (active_session_reuse == nullptr) return;
  active_session_reuse->address_ = address;
  active_session_reuse->spare_ = std::move(session);
}

std::unique_ptr<PostgresSession> SessionReuse::take(const PostgresAddress& address) {
  if (active_session_reuse == nullptr) return nullptr;
  SessionReuse& reuse = *active_session_reuse;
  std::unique_ptr<PostgresSession> session = std::move(reuse.spare_);
  const bool fits = session != nullptr && address.keywords == reuse.address_.keywords &&
                    address.password_command == reuse.address_.password_command;
  if (fits && ++reuse.reuses_ <= kSessionReusesMax && session->one("discard all", {})) return session;
  reuse.reuses_ = 0;
  return nullptr;
}

}  // namespace syzygy::db
