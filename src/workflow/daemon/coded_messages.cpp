#include "workflow/daemon/coded_messages.h"

#include <utility>

#include "migration/source/step_identity.h"

namespace syzygy::workflow {
namespace {

CodedMessage coded_error(const Error& error) {
  const std::string database = metadata_of(error, "database");
  if (error.metadata.contains("error")) {
    return CodedMessage{"DATABASE_ERROR",
                        {{"database", database},
                         {"operation", metadata_of(error, "operation")},
                         {"error", metadata_of(error, "error")},
                         {"sql_state", metadata_of(error, "sql_state")}}};
  }
  if (database.empty()) return CodedMessage{"APPLIER_FAILED", {{"reason", error.reason}}};
  if (error.code == ErrorCode::kUnavailable) return CodedMessage{"DATABASE_UNREACHABLE", {{"database", database}}};
  if (error.code == ErrorCode::kPermissionDenied) return CodedMessage{"DATABASE_REFUSED", {{"database", database}}};
  return CodedMessage{"APPLIER_FAILED", {{"reason", error.reason}}};
}

// Of the whole migration, whose earlier steps have committed.
const char* leftover_of(const Step& step, const applier::StepFailed& failure) {
  if (failure.unfinished) return "UNKNOWN";
  if (!failure.nothing_left) return "SOME";
  if (step.direction == Direction::kDown) return "NOT_REVERTED";
  return migration::is_later_step(step.id) ? "SOME" : "NOTHING";
}

}  // namespace

v1::CodedMessage to_proto(const CodedMessage& message) {
  v1::CodedMessage out;
  out.set_code(message.code);
  for (const auto& [name, value] : message.arguments) {
    if (!value.empty()) (*out.mutable_arguments())[name] = value;
  }
  return out;
}

CodedMessage coded_failure(const Step& step, const applier::StepFailed& failure) {
  CodedMessage coded = failure.coded;
  coded.arguments.insert({{"file", failure.file},
                          {"line", failure.line > 0 ? std::to_string(failure.line) : ""},
                          {"leftover", leftover_of(step, failure)}});
  return coded;
}

Claimed declined_claim(std::string reason, const CodedMessage& coded) {
  Claimed claimed;
  claimed.claim = v1::ConfirmRequest::CLAIM_DECLINED;
  claimed.reason = std::move(reason);
  claimed.coded_reason = to_proto(coded);
  return claimed;
}

Claimed declined_claim(const Error& error) { return declined_claim(error.message, coded_error(error)); }

}  // namespace syzygy::workflow
