// coded_messages.h - the codes and arguments (base/coded_message.h) that the runners send beside their texts. Pure.
#pragma once

#include <string>

#include "applier/target.h"
#include "base/coded_message.h"
#include "base/result.h"
#include "client/cpp/session.h"

namespace syzygy::workflow {

v1::CodedMessage to_proto(const CodedMessage& message);

// The cause, with its place and with what the step has left in the database.
CodedMessage coded_failure(const Step& step, const applier::StepFailed& failure);

// The answer of a process that was elected and cannot apply.
Claimed declined_claim(std::string reason, const CodedMessage& coded);
Claimed declined_claim(const Error& error);

}  // namespace syzygy::workflow
