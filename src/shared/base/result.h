// result.h - expected failures are values: Result<T> holds a T or an Error.
//
// `message` says what happened, to which object, and what to do next. `reason` is for programs: UPPER_SNAKE_CASE,
// stable, and listed in the API documentation. `metadata` holds the objects that the message names. The codes are
// gRPC's canonical status codes.
#pragma once

#include <expected>
#include <map>
#include <optional>
#include <string>
#include <utility>

#include "base/time.h"

namespace syzygy {

enum class ErrorCode {
  kInvalidArgument,
  kNotFound,
  kAlreadyExists,
  kPermissionDenied,
  kUnauthenticated,
  kResourceExhausted,
  kFailedPrecondition,
  kAborted,
  kDeadlineExceeded,
  kCancelled,
  kUnimplemented,
  kUnavailable,
  kInternal,
  kDataLoss,
};

struct Error {
  ErrorCode code = ErrorCode::kInternal;
  std::string reason;   // e.g. "QUORUM_MISMATCH"
  std::string message;  // one or two human-readable sentences
  std::map<std::string, std::string> metadata;
  std::optional<Duration> retry_after;  // set if a retry can succeed

  friend bool operator==(const Error&, const Error&) = default;
};

template <class T>
using Result = std::expected<T, Error>;

inline std::unexpected<Error> failure(ErrorCode code, std::string reason, std::string message,
                                      std::map<std::string, std::string> metadata = {}) {
  return std::unexpected(Error{code, std::move(reason), std::move(message), std::move(metadata), std::nullopt});
}

// Empty if the error has no such key.
inline std::string metadata_of(const Error& error, const std::string& key) {
  const auto found = error.metadata.find(key);
  return found == error.metadata.end() ? std::string() : found->second;
}

}  // namespace syzygy

// The value of a std::expected. If that holds an error, the enclosing function returns the error instead. Use it as a
// whole statement or a whole right-hand side, because some compilers leak the temporaries of an unfinished expression.
#define SYZYGY_TRY(...)                                                         \
  __extension__({                                                               \
    auto syzygy_tried = (__VA_ARGS__);                                          \
    if (!syzygy_tried) return std::unexpected(std::move(syzygy_tried).error()); \
    std::move(syzygy_tried).value();                                            \
  })
