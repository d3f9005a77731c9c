// context.h - the values that the parts which run a step pass to each other.
#pragma once

#include <cstddef>
#include <cstdint>
#include <optional>
#include <stop_token>
#include <string>

#include "applier/target.h"
#include "db/connection.h"

namespace syzygy::applier {

// The arguments of apply_step().
struct StepContext {
  const history::RunInfo& run;
  const migration::PlannedStep& step;
  const ApplyOptions& options;
  const OnProgress& progress;
  const std::stop_token& stop;
};

// The result that ends the step early; nullopt: continue.
using EarlyResult = std::optional<ApplyResult>;

// What a failed step leaves in the database.
enum class Leftover : std::uint8_t {
  kNothing,
  kSome,          // some statements; the next run starts at the first
  kResumes,       // some statements; the next run resumes after them
  kUnknownPart,   // a statement has committed an unknown part of its work
  kCannotResume,  // some statements, which must not run again, and the others cannot run without them
};

// Whether a statement is cancelled in favour of the sessions that it blocks.
enum class YieldPolicy : std::uint8_t {
  kNever,
  kToBlockedSessions,  // after --yield-after
  kWhileWaiting,       // for a lock itself, after --lock-timeout
};

// An error of the database, and the statement that it belongs to.
struct Rejection {
  db::SqlError error;
  std::optional<std::size_t> statement;  // of the step; nullopt: one of Syzygy's own, which `what` names
  std::string what;
  bool committed = false;   // a part of an atomic step was committed despite all guards
  bool unfinished = false;  // the statement has committed a part of its work
};

inline constexpr const char* kStopped = "stopped";

// The stop was requested before a statement was sent.
inline db::SqlError stopped_error() { return {db::SqlError::Kind::kCancelled, kStopped, "", 0}; }

}  // namespace syzygy::applier
