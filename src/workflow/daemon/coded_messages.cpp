#include "workflow/daemon/coded_messages.h"

#include <utility>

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

const char* leftover_of(const applier::StepFailed& failure) {
  if (failure.unfinished) return "UNKNOWN";
  return failure.nothing_left ? "NOTHING" : "SOME";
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

CodedMessage coded_failure(const applier::StepFailed& failure) {
  CodedMessage coded = failure.coded;
  coded.arguments.insert({{"file", failure.file},
                          {"line", failure.line > 0 ? std::to_string(failure.line) : ""},
                          {"leftover", leftover_of(failure)}});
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
