#include "workflow/exit_codes.h"

#include <string_view>

namespace syzygy::workflow {

int exit_code(const Error& error) {
  if (error.reason == "QUORUM_MISMATCH" || error.reason == "TARGET_MISMATCH" || error.reason == "NAME_BOUND" ||
      error.reason == "TARGET_NAME_DIFFERS" || error.reason == "SCHEMA_DIFFERS")
    return kExitDisagree;
  if (error.reason == "QUORUM_MISSING") return kExitUsage;
  if (error.reason == "STEP_ID_IN_USE") return kExitPlan;
  switch (error.code) {
    case ErrorCode::kInvalidArgument:
    case ErrorCode::kNotFound:
    case ErrorCode::kAlreadyExists:
    case ErrorCode::kUnimplemented:
      return kExitUsage;
    case ErrorCode::kPermissionDenied:
    case ErrorCode::kUnauthenticated:
      return kExitDenied;
    case ErrorCode::kResourceExhausted:
    case ErrorCode::kAborted:
      return kExitLimit;
    case ErrorCode::kFailedPrecondition:
      return kExitDisagree;
    case ErrorCode::kCancelled:
      return kExitSevered;
    case ErrorCode::kUnavailable:
    case ErrorCode::kDeadlineExceeded:
    case ErrorCode::kInternal:
    case ErrorCode::kDataLoss:
      return kExitDaemon;
  }
  return kExitDaemon;
}

int plan_exit_code(const Error& error) {
  if (error.reason == kCannotConnect) return kExitUsage;
  if (error.reason == "TARGET_NAME_DIFFERS" || error.reason == "COORDINATED") return kExitDisagree;
  return std::string_view(error.reason).starts_with("DATABASE_") ? kExitDatabase : kExitPlan;
}

}  // namespace syzygy::workflow
