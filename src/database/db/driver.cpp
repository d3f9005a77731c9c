#include "db/driver.h"

#include <map>
#include <utility>

#include "base/name.h"
#include "base/sha256.h"

namespace syzygy::db {

std::string_view to_string(DdlGuard::Mode mode) {
  switch (mode) {
    case DdlGuard::Mode::kReject:
      return "reject";
    case DdlGuard::Mode::kRequire:
      return "require";
    case DdlGuard::Mode::kNone:
      break;
  }
  return "none";
}

Sql<std::vector<Rows>> Connection::query_and_roll_back(std::vector<Query> queries) {
  queries.push_back({"rollback"});
  auto all = query_all(queries);
  rollback();  // an error has skipped that statement
  if (all) all->pop_back();
  return all;
}

Sql<void> Connection::read_ahead(FollowUps& /*follow_ups*/, const std::function<Sql<void>()>& body) {
  SYZYGY_TRY(begin_read());
  return body();
}

std::string place_of(const std::vector<std::string>& traits) {
  std::string text = "syzygy place";
  for (const std::string& trait : traits) text += "\n" + trait;
  return sha256_hex(text).substr(0, 16);
}

std::string session_name(const RoundId& round, Token token) {
  constexpr std::size_t kNameBytesMax = 63;  // PostgreSQL cuts longer ones, silently
  const std::string tail = ":" + std::to_string(token.value);
  return ("syzygy:" + ascii_excerpt(round.value, 64)).substr(0, kNameBytesMax - tail.size()) + tail;
}

Error to_error(const SqlError& error, Driver& driver, std::string_view doing) {
  ErrorCode code = ErrorCode::kFailedPrecondition;
  std::string reason = "DATABASE_REFUSED";
  std::map<std::string, std::string> metadata;
  std::string otherwise;  // where the driver has no advice
  switch (error.kind) {
    case SqlError::Kind::kLost:
      code = ErrorCode::kUnavailable;
      reason = "DATABASE_UNREACHABLE";
      otherwise = "Check that the server is running, then rerun this command.";
      break;
    case SqlError::Kind::kLockTimeout:
      code = ErrorCode::kUnavailable;
      reason = "DATABASE_BUSY";
      otherwise = "Another session holds a lock. Wait for it or end it, then rerun this command.";
      break;
    case SqlError::Kind::kPermissionDenied:
      code = ErrorCode::kPermissionDenied;
      otherwise = "Run `syzygy doctor` to see the missing privilege and the command that grants it.";
      break;
    case SqlError::Kind::kReadOnly:
      code = ErrorCode::kPermissionDenied;
      metadata["read_only"] = "true";
      otherwise = "The database is read-only. Set --database to one that accepts writes.";
      break;
    case SqlError::Kind::kCancelled:
    case SqlError::Kind::kYielded:
    case SqlError::Kind::kUnmet:
    case SqlError::Kind::kRefused:
      break;
  }
  metadata.insert({{"database", driver.describe()}, {"operation", std::string(doing)}, {"error", error.message}});
  if (!error.state.empty()) metadata["sql_state"] = error.state;
  std::string message = driver.describe() + ": could not " + std::string(doing) + ": " + error.message;
  std::string next = driver.advice(error);
  if (next.empty()) next = std::move(otherwise);
  if (!next.empty()) message += (std::string_view(".?!").contains(message.back()) ? " " : ". ") + next;
  return {code, std::move(reason), std::move(message), std::move(metadata), std::nullopt};
}

}  // namespace syzygy::db
